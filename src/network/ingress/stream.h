// One request and its response on one connection, whatever the protocol version. A Relay joins the
// stream of a client to the stream of an endpoint.
//
// Threads: the proxy loop's.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "absl/numeric/int128.h"
#include "absl/strings/string_view.h"

namespace skiff::network::ingress {

inline constexpr size_t kMaxHeadBytes = 64 << 10;
inline constexpr size_t kMaxFields = 128;
// A stream is congested while more than this waits to be sent.
inline constexpr size_t kCongestedBytes = 128 << 10;

struct Field {
  absl::string_view name;
  absl::string_view value;
};
using Fields = absl::InlinedVector<Field, 24>;
using OwnedFields = std::vector<std::pair<std::string, std::string>>;

// The head of a request or response. It refers to text that is valid only during a call.
struct Head {
  absl::string_view method;
  absl::string_view target;
  absl::string_view authority;
  int status = 0;
  absl::string_view reason;
  // End-to-end fields only. Each connection writes Host, framing and hop-by-hop fields itself.
  Fields fields;
  std::optional<uint64_t> length;
  // If false, the head is the whole message and neither data nor an end follows.
  bool has_body = false;
  absl::string_view upgrade;
  bool expects_continue = false;
  bool accepts_trailers = false;
};

enum class Failure : uint8_t {
  kNotConnected,  // The peer has received nothing.
  kClosed,
  kMalformed,
};

// The client of a connection.
struct Peer {
  absl::uint128 ip = 0;  // A ClientIp.
  absl::string_view address;
  bool tls = false;
};

// No method is called from within a method of a Stream.
class StreamHandler {
 public:
  virtual ~StreamHandler() = default;
  virtual void OnResponse(const Head& head) = 0;  // Also for informational ones, except 100.
  virtual void OnData(absl::string_view data) = 0;
  virtual void OnEnd(const Fields& trailers) = 0;
  virtual void OnWritable() = 0;                // The stream is not congested any more.
  virtual void OnFailure(Failure failure) = 0;  // The handler must release the stream.
};

class Stream {
 public:
  virtual ~Stream() = default;
  // Informational responses may precede the final one. After 101 the data is that of the new
  // protocol.
  virtual void SendResponse(const Head& head) = 0;
  virtual void SendData(absl::string_view data) = 0;
  virtual void SendEnd(const Fields& trailers) = 0;
  // While paused, the peer comes to wait. Data that it has already sent is still delivered.
  virtual void Pause(bool paused) = 0;
  // Ends the use of the stream and all calls of its handler. An incomplete message is aborted in a
  // way that the peer can tell.
  virtual void Release() = 0;
  virtual bool congested() const = 0;
  virtual bool connected() const = 0;
};

}  // namespace skiff::network::ingress
