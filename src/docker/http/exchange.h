// One request to the Engine API, and its response. A handler responds in one of four ways: it
// returns an error, calls a Send method, calls StartStream and Write, or calls Hijack.
//
// Threads: each connection has a thread, on which its handler runs and may block. One more thread
// may read while another writes, and writes of several threads do not interleave. The handler must
// join such threads before it returns.
#pragma once

#include <cstdint>
#include <functional>
#include <initializer_list>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "docker/http/filters.h"
#include "docker/http/json.h"
#include "http/client.h"
#include "http/message.h"

namespace skiff::docker {

// Versions are the N of "1.N".
inline constexpr int kOldestApiVersion = 24;
inline constexpr int kNewestApiVersion = 44;

inline constexpr char kJsonType[] = "application/json";
inline constexpr char kTarType[] = "application/x-tar";
inline constexpr char kRawStreamType[] = "application/vnd.docker.raw-stream";
inline constexpr char kMultiplexedStreamType[] = "application/vnd.docker.multiplexed-stream";

class Connection;

class Exchange {
 public:
  // Keeps a callback of OnClose registered. The callback does not run after the destructor returns.
  class CloseWatch {
   public:
    virtual ~CloseWatch() = default;
  };

  // `connection` outlives the exchange.
  Exchange(Connection* connection, http::Request head);
  Exchange(const Exchange&) = delete;
  Exchange& operator=(const Exchange&) = delete;

  // The method, path, query and headers; the body is not in it.
  const http::Request& request() const { return head_; }
  // The version in the path's prefix, or the newest.
  int version() const { return version_; }
  // What the "{name}" or "{name...}" of the route matched.
  const std::string& name() const { return name_; }

  std::string Query(absl::string_view key) const { return std::string(head_.Query(key)); }
  std::vector<std::string> QueryAll(absl::string_view key) const;
  // As Docker reads a flag: "", "0", "no", "false" and "none", in any case, are false.
  bool QueryBool(absl::string_view key, bool if_absent = false) const;
  // kInvalidArgument names the parameter. An empty value counts as absent.
  absl::StatusOr<int64_t> QueryInt(absl::string_view key, int64_t if_absent) const;
  absl::StatusOr<Filters> QueryFilters(std::initializer_list<absl::string_view> allowed) const {
    return Filters::Parse(head_.Query("filters"), allowed);
  }

  // Returns the next bytes of the body, or after Hijack of the connection. They stay valid until
  // the next call. Empty: the end, or the client has closed its sending half. kCancelled: the
  // client went away in the middle of a body.
  absl::StatusOr<absl::string_view> Read();
  // Read, as a runtime::ByteSource.
  std::function<absl::StatusOr<absl::string_view>()> Body() {
    return [this] { return Read(); };
  }
  // The whole body, of at most 16 MiB. An empty body gives null. kInvalidArgument.
  absl::StatusOr<Json> ReadJson();

  // Adds a header to the response. Call it before the response begins.
  void SetHeader(absl::string_view header, absl::string_view value);

  // Complete responses. They return OK, so that a handler can end with `return exchange.Send(204)`.
  absl::Status Send(int status);
  absl::Status SendJson(const Json& body, int status = 200);
  absl::Status SendBytes(absl::string_view content_type, absl::string_view body, int status = 200);

  // Sends the headers of a chunked response at once. The response ends when the handler returns.
  // If the handler then returns an error, a kJsonType stream ends with {"errorDetail","error"}, and
  // any other stream is cut off so that the client sees a failure.
  absl::Status StartStream(absl::string_view content_type, int status = 200);
  // Discards the rest of the body, and takes over the connection: responds 101 if the client asked
  // for an upgrade, and 200 otherwise. Read and Write then carry raw bytes. The connection closes
  // when the handler returns.
  absl::Status Hijack(absl::string_view content_type);
  // Sends at once, and blocks while the client does not read. kCancelled: the client is gone.
  absl::Status Write(absl::string_view bytes);
  // One line of a kJsonType stream.
  absl::Status WriteJson(const Json& message);
  // After Hijack: the client reads end of file.
  void CloseWrite();
  // After Hijack: makes a Read on another thread, and all later ones, return the end.
  void CloseRead();
  bool responded() const { return state_ != State::kNew; }

  // Is cancelled when the client has closed the connection (not only its sending half), or the
  // daemon stops. Every wait of a handler must end then.
  http::Cancellation* cancellation() const;
  bool closed() const { return cancellation()->cancelled(); }
  // Calls `callback` once at that moment, on any thread; from within this call if it has passed.
  // The callback must not block or use the exchange. Do not call this, or destroy the result, while
  // holding a lock that the callback takes.
  [[nodiscard]] std::unique_ptr<CloseWatch> OnClose(std::function<void()> callback);

  // For the router and the server.
  void SetRoute(int version, std::string name);
  // Completes the response with the handler's result. Returns whether the connection can be reused.
  bool Finish(const absl::Status& result);

 private:
  enum class State { kNew, kSent, kStreaming, kHijacked };
  std::string Head(int status, absl::string_view content_type, absl::string_view framing) const;
  bool DiscardBody();

  Connection* const connection_;
  const http::Request head_;
  int version_ = kNewestApiVersion;
  std::string name_;
  std::string headers_;
  State state_ = State::kNew;
  bool json_stream_ = false;
};

}  // namespace skiff::docker
