// An HTTP/1.1 connection to a client or to an endpoint. It carries one stream at a time.
//
// Threads: the proxy loop's.
#pragma once

#include <string>

#include "network/ingress/http1_syntax.h"
#include "network/ingress/proxy_connection.h"

namespace skiff::network::ingress {

class Http1Connection final : public ProxyConnection, private Stream {
 public:
  using ProxyConnection::ProxyConnection;
  Stream* Open(const Head& request, StreamHandler* handler) override;

 private:
  enum class Input : uint8_t { kHead, kBody, kComplete };
  enum class Framing : uint8_t { kLength, kChunks, kRestOfConnection };

  void SendResponse(const Head& head) override;
  void SendData(absl::string_view data) override;
  void SendEnd(const Fields& trailers) override;
  void Pause(bool paused) override;
  void Release() override;
  bool congested() const override;
  bool connected() const override { return established(); }

  void OnInput(absl::string_view bytes) override;
  void OnEndOfInput() override;
  void Work() override;
  void OnDeadline() override;
  void OnGone(Failure failure) override;
  bool AwaitsUs() const override { return handler_ != nullptr && state_ == Input::kComplete; }

  // These consume from the front of `input`. The last two return whether to go on.
  void Parse(absl::string_view* input);
  bool ParseHead(absl::string_view* input);
  bool ParseBody(absl::string_view* input);
  void ParseBuffered();
  void OnRequest(absl::string_view text);
  void OnResponseHead(absl::string_view text);
  void Reject(int status);
  void FinishHead(const Head& head, bool may_chunk);
  void StartTunnel();
  void UpdateReading();

  StreamHandler* handler_ = nullptr;
  std::string input_;  // Received and not parsed yet.
  size_t searched_ = 0;
  Input state_ = Input::kHead;
  BodyDecoder decoder_;
  Framing framing_ = Framing::kLength;
  uint64_t unsent_bytes_ = 0;  // Of a body with a length.
  bool sent_all_ = false;
  bool keep_alive_ = true;
  bool http10_ = false;
  bool head_request_ = false;
  bool upgrade_requested_ = false;
  bool paused_ = false;
  bool first_request_ = true;
  bool head_started_ = false;
  bool parse_wanted_ = false;
  mutable bool writable_wanted_ = false;
};

}  // namespace skiff::network::ingress
