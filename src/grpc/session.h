// One end of a gRPC connection, without I/O: HTTP/2 by nghttp2, and gRPC's message framing.
//
//   Session session({});
//   const int32_t id = session.SendRequest({.authority = "db:50051", .method = "/a.B/C"});
//   Send(session.TakeOutput());
//   session.Feed(Receive());
//   session.streams()[id].TakeMessage();
//
// Threads: one at a time.
#pragma once

#include <nghttp2/nghttp2.h>

#include <limits>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

namespace skiff::grpc {

using Metadata = std::vector<std::pair<std::string, std::string>>;

// Both directions of one call.
struct Stream {
  // Returns the next message if it is complete. The view is valid until the next Session::Feed.
  // kInternal: the message is compressed.
  absl::StatusOr<std::optional<absl::string_view>> TakeMessage();
  // Returns the bytes that have arrived and that TakeMessage has not taken.
  absl::string_view unread() const { return absl::string_view(input).substr(taken); }

  std::string method;  // On a server, the request's `:path`.
  std::string status;  // On a client, the trailers `grpc-status` and `grpc-message`.
  std::string status_message;
  bool input_ended = false;
  bool dispatched = false;  // For the owner of a server's session.

  // These belong to the session.
  std::string input;
  size_t taken = 0;
  std::string output;
  size_t sent = 0;
  bool keep_open = false;
};

class Session {
 public:
  struct Options {
    bool is_server = false;
    // Whether headers must be valid HTTP. Many clients of Unix sockets send the socket's path as
    // `:authority`, which is not.
    bool check_headers = true;
    uint32_t max_streams = 0;  // How many calls the peer may have open; 0 is no limit.
    int32_t window_bytes = 0;  // For flow control; 0 is HTTP/2's default.
    // The connection fails if a stream has more unread input than this.
    size_t max_input_bytes = std::numeric_limits<size_t>::max();
  };

  struct Request {
    absl::string_view scheme = "http";
    absl::string_view authority;
    absl::string_view method;  // Such as "/etcdserverpb.KV/Range".
    absl::string_view message;
    Metadata metadata;
    bool keep_open = false;  // Whether the request's half of the stream stays open.
  };

  explicit Session(const Options& options);
  ~Session() { nghttp2_session_del(http2_); }
  Session(const Session&) = delete;
  Session& operator=(const Session&) = delete;

  // Starts a call with one message. Returns the ID of its stream, which exists even on failure.
  int32_t SendRequest(const Request& request);
  // Ends a call with a message or an error. Does nothing if the client has cancelled the call.
  void SendResponse(int32_t id, const absl::StatusOr<std::string>& response);

  // Takes what the peer has sent, in pieces of any size. Does nothing after a failure.
  void Feed(absl::string_view bytes);
  // Returns what is to be sent now, which is often nothing.
  std::string TakeOutput();

  // By stream ID. A server's stream is erased when it closes; a client's owner erases it.
  std::map<int32_t, Stream>& streams() { return streams_; }
  // Returns the IDs of a client's streams that have closed since the last call.
  std::vector<int32_t> TakeClosed() { return std::exchange(closed_, {}); }

  // Whether HTTP/2 has ended, so that no more input is expected.
  bool ended() const { return nghttp2_session_want_read(http2_) == 0; }
  // False after GOAWAY, and when the stream IDs are used up.
  bool accepts_requests() const { return nghttp2_session_check_request_allowed(http2_) != 0; }
  // Empty while the connection works.
  const std::string& failure() const { return failure_; }
  // Records a failure of the transport. The first failure is kept.
  void Fail(absl::string_view why);

 private:
  static Stream* StreamOf(void* self, int32_t id);
  static int OnHeader(nghttp2_session* http2, const nghttp2_frame* frame, const uint8_t* name,
                      size_t name_size, const uint8_t* value, size_t value_size, uint8_t flags,
                      void* self);
  static int OnData(nghttp2_session* http2, uint8_t flags, int32_t id, const uint8_t* data,
                    size_t size, void* self);
  static int OnFrame(nghttp2_session* http2, const nghttp2_frame* frame, void* self);
  static int OnStreamClose(nghttp2_session* http2, int32_t id, uint32_t error, void* self);
  static ssize_t ReadOutput(nghttp2_session* http2, int32_t id, uint8_t* buffer, size_t limit,
                            uint32_t* flags, nghttp2_data_source* source, void* self);

  const Options options_;
  nghttp2_session* http2_ = nullptr;
  std::map<int32_t, Stream> streams_;
  std::vector<int32_t> closed_;
  std::string failure_;
};

}  // namespace skiff::grpc
