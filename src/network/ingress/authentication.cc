#include "network/ingress/authentication.h"

#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "network/ingress/forwarded_head.h"
#include "network/ingress/proxy_loop.h"
#include "network/ingress/request_routing.h"

namespace skiff::network::ingress {
namespace {

constexpr size_t kMaxAuthResponseBytes = 1 << 20;

// Returns "USER:PASSWORD", or the empty string (RFC 7617).
std::string BasicCredentials(const Head& request) {
  constexpr absl::string_view kScheme = "basic ";
  const absl::string_view value = FieldValue(request.fields, "authorization");
  std::string decoded;
  return absl::StartsWithIgnoreCase(value, kScheme) &&
                 absl::Base64Unescape(value.substr(kScheme.size()), &decoded)
             ? decoded
             : "";
}

// Returns the endpoints of the route that serves `target` on the request's own host, and applies
// that route's rewrite to `target`.
absl::StatusOr<EndpointWait::Group> OwnHostServer(const RouteTable& table, const Request& request,
                                                  std::string* target) {
  const Head head{.method = "GET", .target = *target, .authority = request.head.authority};
  Client client = request.client;
  client.https = true;  // It never leaves the proxy, so it needs no redirect.
  const Routing routing = RouteRequest(table, {head, client, request.host});
  if (routing.status != 0 || routing.route->policy->authenticates() ||
      routing.route->backend->protocol.http2) {
    return absl::NotFoundError("no Ingress serves its path over HTTP/1.1 without authentication");
  }
  if (!routing.target.empty()) *target = routing.target;
  return routing.route->backend;
}

// Sets `group` if the server is a Service. The caller then chooses the endpoint.
absl::StatusOr<http::ClientRequest> MakeSubrequest(const RouteTable& table,
                                                   const RoutePolicy& policy,
                                                   const Request& request,
                                                   EndpointWait::Group* group) {
  const ExternalAuth& auth = *policy.external_auth;
  std::string target = auth.target.Expand(request);
  absl::string_view authority = auth.authority;
  *group = auth.service;
  if (auth.server == ExternalAuth::Server::kOwnHost) {
    const absl::StatusOr<EndpointWait::Group> own = OwnHostServer(table, request, &target);
    if (!own.ok()) return own.status();
    *group = *own;
    authority = request.head.authority;
  }
  http::ClientRequest out{.method = auth.method,
                          .timeout = absl::Milliseconds(std::min(policy.limits.read_ms, 60'000U)),
                          .connect_timeout = absl::Milliseconds(policy.limits.connect_ms),
                          .max_body_bytes = kMaxAuthResponseBytes,
                          .refuse_local_addresses = true};
  bool tls = auth.tls;
  if (*group != nullptr) {
    tls = (*group)->protocol.tls;
    out.tls = http::ClientTls{.insecure = true};  // As with all endpoints.
  }
  out.url = absl::StrCat(tls ? "https://" : "http://", authority, target);
  ForwardedHead forwarded;
  forwarded.Assign(request, "");
  forwarded.Edit(auth.request_edits, request);
  for (const Field& field : forwarded.head().fields)
    out.headers.emplace_back(field.name, field.value);
  return out;
}

}  // namespace

Authentication::Authentication(ProxyLoop* loop, std::shared_ptr<const RoutePolicy> policy,
                               const Request& request)
    : loop_(loop), policy_(std::move(policy)) {
  if (policy_->basic_auth) {
    const std::string credentials = BasicCredentials(request.head);
    if (const size_t colon = credentials.find(':'); colon != std::string::npos) {
      user_ = credentials.substr(0, colon);
      password_ = credentials.substr(colon + 1);
    }
  }
  if (policy_->external_auth) {
    subrequest_ = MakeSubrequest(loop->routes(), *policy_, request, &server_);
    sign_in_ = policy_->external_auth->sign_in.Expand(request);
  }
}

void Authentication::Start(Callback done) {
  done_ = std::move(done);
  if (!policy_->basic_auth) return AskServer();
  const auto& hashes = policy_->basic_auth->hashes;
  const auto hash = user_.empty() ? hashes.end() : hashes.find(user_);
  if (hash == hashes.end()) return OnPassword(PasswordChecker::Result::kWrong);
  loop_->passwords()->Check(policy_->ingress, password_, hash->second,
                            [weak = weak_from_this()](PasswordChecker::Result result) {
                              if (const auto self = weak.lock()) self->OnPassword(result);
                            });
}

void Authentication::Cancel() {
  done_ = nullptr;
  server_wait_.reset();
  if (call_ != 0) loop_->auth_client()->Cancel(std::exchange(call_, 0));
  for (RequestLimiter::Slot& slot : slots_) slot.reset();
}

void Authentication::OnPassword(PasswordChecker::Result result) {
  if (!done_) return;
  if (result == PasswordChecker::Result::kBusy) {
    return Fail(503, "too many passwords are waiting to be checked");
  }
  const bool right = result == PasswordChecker::Result::kRight;
  if (!right) challenges_.emplace_back("WWW-Authenticate", policy_->basic_auth->challenge);
  if (policy_->external_auth && right != policy_->satisfy_any) return AskServer();
  Finish(right ? AuthVerdict() : AuthVerdict{401, "authentication is required", challenges_});
}

void Authentication::AskServer() {
  if (!subrequest_.ok()) {
    return Fail(500, absl::StrCat("auth-url: ", subrequest_.status().message()));
  }
  if (server_ == nullptr) return SendSubrequest();
  if (server_->gate == nullptr) return OnEndpoints(server_);
  server_wait_ = std::make_shared<EndpointWait>(server_, loop_->executor());
  server_wait_->Start([this](const auto& group) { OnEndpoints(group); });
}

void Authentication::OnEndpoints(const absl::StatusOr<EndpointWait::Group>& group) {
  if (!group.ok()) return Fail(503, absl::StrCat("auth-url: ", group.status().message()));
  const std::vector<Endpoint>& endpoints = (*group)->endpoints;
  if (endpoints.empty()) return Fail(503, "auth-url: it has no ready endpoint");
  const Endpoint& endpoint = endpoints[(*group)->next++ % endpoints.size()];
  subrequest_->connect_to = endpoint.ip().WithPort(endpoint.port);
  SendSubrequest();
}

void Authentication::SendSubrequest() {
  // Each call has a socket. A slow server gets half of them at most.
  slots_[0] = loop_->limiter()->Acquire("auth", "", ShareOfOpenFiles(16));
  slots_[1] = loop_->limiter()->Acquire("auth", policy_->ingress, ShareOfOpenFiles(32));
  if (slots_[0] == nullptr || slots_[1] == nullptr) {
    return Fail(503, "too many requests are waiting for the server of auth-url");
  }
  call_ = loop_->auth_client()->Start(
      *std::move(subrequest_),
      {.loop = loop_->executor(),
       .on_done = [weak = weak_from_this()](const absl::StatusOr<http::ClientResponse>& response) {
         if (const auto self = weak.lock()) self->OnServer(response);
       }});
}

void Authentication::OnServer(const absl::StatusOr<http::ClientResponse>& response) {
  call_ = 0;
  if (!response.ok()) return Fail(500, absl::StrCat("auth-url: ", response.status().message()));
  const int status = response->status;
  if (status / 100 != 2 && status != 401 && status != 403) {
    return Fail(500, absl::StrCat("auth-url: the status is ", status, ", not 2xx, 401 or 403"));
  }
  AuthVerdict verdict;
  for (const auto& [name, value] : response->headers) {
    const auto is_named = [&given = name](const std::string& wanted) {
      return absl::EqualsIgnoreCase(given, wanted);
    };
    if (absl::c_any_of(value, [](char c) { return c != '\t' && absl::ascii_iscntrl(c); })) continue;
    if (is_named("set-cookie")) verdict.cookies.push_back(value);
    if (is_named("www-authenticate")) challenges_.emplace_back(name, value);
    if (absl::c_any_of(policy_->external_auth->response_fields, is_named)) {
      verdict.to_backend.emplace_back(name, value);
    }
  }
  if (status / 100 != 2) {
    verdict.status = status == 401 && !sign_in_.empty() ? 302 : status;
    verdict.text = status == 403 ? "access is denied" : "authentication is required";
    if (verdict.status == 302) verdict.to_client.emplace_back("Location", sign_in_);
    if (verdict.status == 401) verdict.to_client = challenges_;
  }
  Finish(std::move(verdict));
}

void Authentication::Fail(int status, absl::string_view cause) {
  loop_->Warn(policy_->ingress, absl::StrCat("cannot authenticate a request: ", cause));
  Finish({status, "the request cannot be authenticated now; see the node's log"});
}

void Authentication::Finish(AuthVerdict verdict) {
  const Callback done = std::move(done_);
  Cancel();
  if (done) done(std::move(verdict));
}

}  // namespace skiff::network::ingress
