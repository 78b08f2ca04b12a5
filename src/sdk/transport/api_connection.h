// The HTTPS connection to an API server, as a kubeconfig describes it: TLS, proxies, credentials
// and impersonation. It repeats a request once with new credentials after a 401, and for 10 seconds
// while the server throttles it.
//
//   SKIFF_ASSIGN_OR_RETURN(const auto connection, ApiConnection::Open(config));
//   SKIFF_ASSIGN_OR_RETURN(const api::JsonValue version, connection->GetJson("/version"));
//
// Threads: any, also several at once.
#pragma once

#include <functional>
#include <initializer_list>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "api/json_value.h"
#include "client/remote/credentials.h"
#include "client/remote/kubeconfig.h"
#include "http/async_client.h"
#include "http/websocket_client.h"

namespace skiff::sdk {

// An API server ends a request after 60 seconds.
inline constexpr absl::Duration kApiRequestTimeout = absl::Seconds(70);

struct ApiCall {
  std::string method = "GET";
  std::string path = {};  // Begins with a slash, and includes the encoded query.
  std::string body = {};
  std::string content_type = "application/json";
  std::string accept = "application/json, */*";
  absl::Duration timeout = kApiRequestTimeout;
  absl::string_view borrowed_body = {};  // As in http::ClientRequest.
  bool follows = false;                  // The response may go on for ever, as a watch does.
};

struct ApiConnectionOptions {
  std::string unix_socket = {};  // Connects to this path instead of the server's address.
  std::function<void(const std::string& warning)> on_warning = {};
  bool use_proxy_variables = true;  // HTTPS_PROXY and HTTP_PROXY.
};

// A request that ApiConnection::Start has begun. Call its methods on the request's loop.
class PendingCall {
 public:
  virtual ~PendingCall() = default;
  virtual void Cancel() = 0;  // No callback runs afterwards.
  virtual void SetPaused(bool paused) = 0;
};

class ApiConnection {
 public:
  // Sends nothing yet. kInvalidArgument: the server's URL.
  static absl::StatusOr<std::unique_ptr<ApiConnection>> Open(const client::RestConfig& config,
                                                             ApiConnectionOptions options = {});
  ~ApiConnection() { Close(); }

  // Returns the response, whatever its status. kUnavailable: the server cannot be reached or is not
  // trusted, or the connection is closed. kDeadlineExceeded: the call's timeout. kUnauthenticated:
  // a credential plugin failed. `cancellation` is null or a child of closing().
  absl::StatusOr<http::ClientResponse> Send(const ApiCall& call,
                                            const http::BodyStream& stream = {},
                                            http::Cancellation* cancellation = nullptr);
  // Returns the body of a 2xx response, and ErrorOfResponse otherwise. A timeout is kUnavailable.
  absl::StatusOr<std::string> Call(const ApiCall& call, const http::BodyStream& stream = {},
                                   http::Cancellation* cancellation = nullptr);
  // As Call, for a response that is a JSON object.
  absl::StatusOr<api::JsonValue> CallJson(const ApiCall& call);
  absl::StatusOr<api::JsonValue> GetJson(const std::string& path) {
    return CallJson({.path = path});
  }

  // Call without blocking: `on_done` gets a 2xx response or Call's error. `handlers.loop` must be
  // set. Whatever its timeout, the server may be silent for at most kApiRequestTimeout, except
  // in the body of a call that `follows`. The request continues if the result is dropped.
  std::shared_ptr<PendingCall> Start(ApiCall call, http::AsyncHandlers handlers);

  // Upgrades a GET to a WebSocket with that subprotocol. The errors are those of Call.
  absl::StatusOr<std::unique_ptr<http::WebSocketClient>> OpenWebSocket(const std::string& path,
                                                                       const std::string& protocol);

  // Ends current and future requests with kUnavailable. Idempotent.
  void Close();
  http::Cancellation* closing() { return &closing_; }
  // In a forked child, before the first request: continues with the credentials of `parents`.
  void InheritCredentials(const ApiConnection& parents) {
    credentials_.Inherit(parents.credentials_);
  }
  const std::string& server() const { return server_; }

 private:
  class AsyncCall;
  struct Attempts {
    int throttled = 0;
    bool renewed_credential = false;
  };

  ApiConnection(const client::RestConfig& config, http::ClientOptions http_options,
                ApiConnectionOptions options);
  http::ClientRequest RequestOf(const ApiCall& call, const client::Credential& credential) const;
  absl::StatusOr<http::ClientResponse> AwaitRequest(http::ClientRequest request);
  // Returns the pause before the next attempt, or nothing if `response` is final.
  std::optional<absl::Duration> RetryDelay(const http::ClientResponse& response,
                                           const client::Credential& used, Attempts* attempts);
  absl::Status TransportError(const absl::Status& status) const;
  void ReportWarnings(const http::ClientResponse& response) const;

  const std::string server_;
  const http::ClientOptions http_options_;
  const ApiConnectionOptions options_;
  http::ClientRequest common_;  // The base URL and the headers of every request.
  http::Cancellation closing_;
  client::Credentials credentials_;
  // Open watches must not count against the connections that are kept for short requests.
  http::AsyncClient requests_;
  http::AsyncClient streams_;
  http::Client
      blocking_;  // For a body that the calling thread reads, or a call that it may cancel.
};

// Returns the error for a response that is not 2xx, with its Status object if it has one. The HTTP
// status decides the code: a gateway's timeout is kUnavailable, and a full disk kResourceExhausted.
absl::Status ErrorOfResponse(int http_status, absl::string_view body);

absl::Status ConnectionClosedError();

// Returns "?a=1&b=2" for the parameters whose values are not empty, or "" if there is none.
std::string EncodeQuery(
    std::initializer_list<std::pair<absl::string_view, absl::string_view>> parameters);

// Returns "/" and the encoded name. kInvalidArgument: it would change the meaning of the path.
absl::StatusOr<std::string> PathSegment(const std::string& name);

}  // namespace skiff::sdk
