// One stream of an Http2Session, which owns it until it is both closed and released.
//
// Threads: the proxy loop's.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "network/ingress/http2_session.h"

namespace skiff::network::ingress {

class Http2Stream final : public Stream {
 public:
  Http2Stream(Http2Session* session, int32_t id) : session_(session), id_(id) {}
  ~Http2Stream() override;

  // Returns the new stream's identifier, or a negative error of nghttp2.
  int32_t SendRequest(const Head& head, StreamHandler* handler);
  void SendResponse(const Head& head) override;
  void SendData(absl::string_view data) override;
  void SendEnd(const Fields& trailers) override;
  void Pause(bool paused) override;
  void Release() override;
  bool congested() const override;
  bool connected() const override { return session_->established(); }

  // Calls of the session.
  void OnField(absl::string_view name, absl::string_view value);
  void OnHeaders(bool ends);
  void OnData(absl::string_view data);
  void OnEnd(const Fields& trailers);
  void OnEndSent();
  void OnClosed(Failure failure);
  void NotifyIfWritable();
  bool finished() const { return closed_ && handler_ == nullptr; }

 private:
  // Text and the sizes of the names and values in it.
  struct FieldBlock {
    std::string text;
    absl::InlinedVector<std::pair<uint32_t, uint32_t>, 16> sizes;

    void Add(absl::string_view name, absl::string_view value);
    Fields View() const;
  };

  nghttp2_data_provider BodyProvider();
  ssize_t ReadBody(uint8_t* buffer, size_t size, uint32_t* flags);
  void Reset(uint32_t error);
  size_t pending_bytes() const { return pending_.size() - taken_; }

  Http2Session* const session_;
  int32_t id_;
  StreamHandler* handler_ = nullptr;
  FieldBlock received_;
  FieldBlock trailers_;
  std::string pending_;  // Body that is to be sent, from `taken_` on.
  size_t taken_ = 0;
  size_t unconsumed_bytes_ = 0;  // Received while paused.
  uint32_t informational_count_ = 0;
  bool too_many_fields_ = false;
  bool has_head_ = false;
  bool received_all_ = false;
  bool sent_head_ = false;
  bool queued_all_ = false;
  bool paused_ = false;
  bool closed_ = false;
  mutable bool writable_wanted_ = false;
};

}  // namespace skiff::network::ingress
