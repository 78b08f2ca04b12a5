// The basic and external authentication of one request.
//
// Threads: the proxy loop's.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "http/async_client.h"
#include "network/ingress/endpoint_wait.h"
#include "network/ingress/password_checker.h"
#include "network/ingress/request_limiter.h"
#include "network/ingress/route_table.h"

namespace skiff::network::ingress {

class ProxyLoop;

struct AuthVerdict {
  int status = 0;  // If not 0, the proxy responds with it and `text`.
  absl::string_view text;
  OwnedFields to_client;
  OwnedFields to_backend;
  std::vector<std::string> cookies;  // The Set-Cookie values of the authentication server.
};

class Authentication : public std::enable_shared_from_this<Authentication> {
 public:
  using Callback = std::function<void(AuthVerdict verdict)>;

  // Copies what it needs of the request. The policy authenticates.
  Authentication(ProxyLoop* loop, std::shared_ptr<const RoutePolicy> policy,
                 const Request& request);

  // Calls `done` once, possibly before it returns, unless Cancel comes first.
  void Start(Callback done);
  void Cancel();

 private:
  void OnPassword(PasswordChecker::Result result);
  void AskServer();
  void OnEndpoints(const absl::StatusOr<EndpointWait::Group>& group);
  void SendSubrequest();
  void OnServer(const absl::StatusOr<http::ClientResponse>& response);
  void Fail(int status, absl::string_view cause);
  void Finish(AuthVerdict verdict);

  ProxyLoop* const loop_;
  const std::shared_ptr<const RoutePolicy> policy_;
  Callback done_;
  std::string user_;
  std::string password_;
  absl::StatusOr<http::ClientRequest> subrequest_;
  EndpointWait::Group server_;  // Null if the server is not a Service.
  std::shared_ptr<EndpointWait> server_wait_;
  std::string sign_in_;
  http::AsyncClient::RequestId call_ = 0;
  RequestLimiter::Slot slots_[2];
  OwnedFields challenges_;  // Of the methods that have failed.
};

}  // namespace skiff::network::ingress
