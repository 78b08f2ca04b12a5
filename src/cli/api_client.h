// A cluster's API over HTTP, as the command line speaks it. Requests share one connection.
// sdk::ApiConnection sends them; this class adds --request-timeout and prints warnings.
//
// Threads: one at a time.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "api/json_value.h"
#include "client/remote/kubeconfig.h"
#include "sdk/transport/api_connection.h"

namespace skiff::cli {

class ApiClient {
 public:
  // `timeout` bounds each request.
  static absl::StatusOr<ApiClient> FromConfig(const client::RestConfig& config,
                                              absl::Duration timeout = absl::InfiniteDuration());

  // The socket of the member over that data directory.
  static absl::StatusOr<ApiClient> OfMember(const std::string& data_dir);

  // Returns the body. `path` begins with a slash.
  // A status of 300 and above is an error with the server's message.
  // The server's warnings go to standard error, each once.
  absl::StatusOr<std::string> Call(const std::string& method, const std::string& path,
                                   const std::string& body = "",
                                   const std::string& content_type = "application/json",
                                   const std::string& accept = "application/json");
  // A GET whose response is a JSON object.
  absl::StatusOr<api::JsonValue> GetJson(const std::string& path,
                                         const std::string& accept = "application/json");
  // Hands on the body as it comes, until it ends or `take` returns false. kDeadlineExceeded: it
  // has lasted for `timeout`.
  absl::Status Stream(const std::string& path, std::function<bool(absl::string_view)> take,
                      absl::Duration timeout = absl::InfiniteDuration());
  // Upgrades a GET to a WebSocket with that subprotocol. Errors are as for Call.
  absl::StatusOr<std::unique_ptr<http::WebSocketClient>> OpenWebSocket(const std::string& path,
                                                                       const std::string& protocol);

  sdk::ApiConnection* connection() { return connection_.get(); }

 private:
  ApiClient(std::unique_ptr<sdk::ApiConnection> connection, std::string socket,
            absl::Duration timeout)
      : connection_(std::move(connection)), socket_(std::move(socket)), timeout_(timeout) {}
  static absl::StatusOr<ApiClient> Open(const client::RestConfig& config, const std::string& socket,
                                        absl::Duration timeout);
  absl::StatusOr<std::string> Send(const sdk::ApiCall& call, const http::BodyStream& stream);

  std::unique_ptr<sdk::ApiConnection> connection_;
  std::string socket_;  // In the file system, instead of the server's address.
  absl::Duration timeout_;
};

// For a URL's path or query (RFC 3986).
std::string Escape(const std::string& text);

}  // namespace skiff::cli
