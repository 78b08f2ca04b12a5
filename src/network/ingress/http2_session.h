// An HTTP/2 connection to a client or to an endpoint, on nghttp2 (RFC 9113). Back pressure is per
// stream: a paused stream gets no window updates, and the other streams go on.
//
// Threads: the proxy loop's.
#pragma once

#include <nghttp2/nghttp2.h>

#include <memory>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "network/ingress/proxy_connection.h"

namespace skiff::network::ingress {

class Http2Stream;

class Http2Session final : public ProxyConnection {
 public:
  Http2Session(ProxyLoop* loop, bool to_client);
  ~Http2Session() override;
  Stream* Open(const Head& request, StreamHandler* handler) override;

 private:
  friend class Http2Stream;

  void OnInput(absl::string_view bytes) override;
  void OnEndOfInput() override { Close(); }
  void Work() override;
  void OnDeadline() override;
  void OnGone(Failure failure) override;
  bool AwaitsUs() const override { return held_bytes_ == 0 && active_ != 0; }

  static void SetCallbacks(nghttp2_session_callbacks* callbacks);
  Http2Stream* Find(int32_t id);
  void OnBeginHeaders(int32_t id);
  void OnFrame(const nghttp2_frame& frame);
  void OnStreamClosed(int32_t id, uint32_t error);
  // Counts the streams that have a handler. A session without any has a deadline.
  void CountActive(int change);

  nghttp2_session* session_ = nullptr;
  absl::flat_hash_map<int32_t, std::unique_ptr<Http2Stream>> streams_;
  // Streams for Work: to be freed, or no longer congested.
  std::vector<int32_t> changed_;
  size_t held_bytes_ = 0;
  int active_ = 0;
};

}  // namespace skiff::network::ingress
