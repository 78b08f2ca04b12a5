// One end of a gRPC connection without TLS: HTTP/2 by nghttp2, and gRPC's message framing.
//
// Threads: the loop's. Destroy it before the loop stops.
#pragma once

#include <nghttp2/nghttp2.h>

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "network/dns/sockets.h"

namespace skiff::node {

// Both directions of one call.
struct GrpcStream {
  std::map<std::string, std::string> headers;  // `:path` and gRPC's status, from the peer.
  std::string input;
  std::string output;
  bool input_ended = false;
  bool dispatched = false;  // Belongs to the server.

  // Removes the next message from `input` if it is complete. kInternal: it is compressed.
  absl::StatusOr<std::optional<std::string>> TakeMessage();
};

class GrpcTransport {
 public:
  enum class Role { kClient, kServer };
  using Headers = std::vector<std::pair<std::string, std::string>>;

  // `on_progress` runs after the socket was read or written, and may destroy the transport.
  static absl::StatusOr<std::shared_ptr<GrpcTransport>> Open(Role role, UniqueFd socket,
                                                             UvExecutor* loop,
                                                             std::function<void()> on_progress);
  GrpcTransport(Role role, std::function<void()> on_progress);
  ~GrpcTransport() { nghttp2_session_del(session_); }
  GrpcTransport(const GrpcTransport&) = delete;
  GrpcTransport& operator=(const GrpcTransport&) = delete;

  // Starts a call with one message. The stream lives as long as the transport.
  GrpcStream* SendRequest(const Headers& headers, absl::string_view message);
  // Ends a call with a message or an error. Does nothing if the client has cancelled the call.
  void SendResponse(int32_t id, const absl::StatusOr<std::string>& response);

  // By stream ID. A server's stream is erased when it closes.
  std::map<int32_t, GrpcStream>& streams() { return streams_; }
  // Empty while the connection works.
  const std::string& failure() const { return failure_; }

 private:
  void OnReady();
  void Read();
  void Write();

  static GrpcStream* StreamOf(void* self, int32_t id);
  static int OnHeader(nghttp2_session* session, const nghttp2_frame* frame, const uint8_t* name,
                      size_t name_size, const uint8_t* value, size_t value_size, uint8_t flags,
                      void* self);
  static int OnData(nghttp2_session* session, uint8_t flags, int32_t id, const uint8_t* data,
                    size_t size, void* self);
  static int OnFrame(nghttp2_session* session, const nghttp2_frame* frame, void* self);
  static int OnStreamClose(nghttp2_session* session, int32_t id, uint32_t error, void* self);
  static ssize_t ReadOutput(nghttp2_session* session, int32_t id, uint8_t* buffer, size_t limit,
                            uint32_t* flags, nghttp2_data_source* source, void* self);

  const Role role_;
  const std::function<void()> on_progress_;
  nghttp2_session* session_ = nullptr;
  std::unique_ptr<network::dns::WatchedSocket> socket_;
  std::map<int32_t, GrpcStream> streams_;
  std::string unsent_;
  std::string failure_;
};

}  // namespace skiff::node
