#include "dashboard/server.h"

#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "api/json_value.h"
#include "base/fork_safety.h"
#include "base/host_call.h"
#include "base/status.h"
#include "base/uv_executor.h"
#include "client/oidc.h"
#include "dashboard/api_relay.h"
#include "dashboard/assets.h"
#include "dashboard/browser_policy.h"
#include "dashboard/oidc_sessions.h"
#include "dashboard/sessions.h"
#include "http/bind.h"
#include "http/http_server.h"

namespace skiff::dashboard {
namespace {

constexpr char kCallbackPath[] = "/callback";

std::string DescribeConnection(const client::RestConfig& config) {
  api::JsonValue out = api::JsonValue::Object();
  out.Member("server") = api::JsonValue::String(config.server);
  out.Member("context") = api::JsonValue::String(config.context);
  out.Member("namespace") = api::JsonValue::String(config.name_space);
  return out.ToString();
}

// Returns the URL as a browser writes it in the Origin header.
absl::StatusOr<std::string> ExternalOrigin(const std::string& url) {
  if (url.empty()) return url;
  const absl::StatusOr<http::UrlOrigin> origin = http::OriginOf(url);
  const size_t start = url.find("://");
  if (!origin.ok() || start == std::string::npos ||
      (origin->scheme != "http" && origin->scheme != "https") ||
      absl::StripSuffix(url, "/").find_first_of("/?#@", start + 3) != std::string::npos) {
    return absl::InvalidArgumentError(
        "--external-url must have no path, as in https://dashboard.example.com:8443");
  }
  const bool usual = origin->port == (origin->scheme == "https" ? "443" : "80");
  return absl::StrCat(origin->scheme, "://", origin->host, usual ? "" : ":" + origin->port);
}

absl::Status CheckOidcOptions(const SharingOptions& sharing, const std::string& listen,
                              const std::string& server) {
  if (const absl::Status valid = client::CheckIssuerUrl(sharing.oidc.issuer_url); !valid.ok()) {
    return Annotate(valid, "--oidc-issuer-url");
  }
  if (sharing.oidc.client_id.empty()) {
    return absl::InvalidArgumentError("--oidc-issuer-url needs --oidc-client-id");
  }
  if (!absl::StartsWith(server, "https://")) {
    return absl::InvalidArgumentError("sign-in by OIDC needs an API server with TLS");
  }
  const std::string host = listen.substr(0, listen.rfind(':'));
  if (sharing.external_url.empty() && (host == "0.0.0.0" || host == "[::]")) {
    return absl::InvalidArgumentError("sign-in by OIDC on all addresses needs --external-url");
  }
  const std::string own = (sharing.tls.key_pem.empty() ? "http://" : "https://") + host;
  SKIFF_ASSIGN_OR_RETURN(const http::UrlOrigin page,
                         http::OriginOf(sharing.external_url.empty() ? own : sharing.external_url));
  if (page.scheme == "https" || http::IsLoopbackHost(page.host)) return absl::OkStatus();
  return absl::InvalidArgumentError(
      "sign-in by OIDC from other machines needs TLS: give --tls-cert-file and --tls-key-file, or "
      "the https address of a reverse proxy as --external-url");
}

// Keeps only what finds and verifies the server.
client::RestConfig WithoutCredentials(const client::RestConfig& config) {
  client::RestConfig out;
  out.server = config.server;
  out.tls_server_name = config.tls_server_name;
  out.proxy_url = config.proxy_url;
  out.ca_pem = config.ca_pem;
  out.insecure_skip_tls_verify = config.insecure_skip_tls_verify;
  out.name_space = config.name_space;
  out.context = config.context;
  return out;
}

class DashboardServer final : public ProcessBound, public Dashboard {
 public:
  DashboardServer(absl::Duration link_ttl, std::string external_url, std::optional<TlsContext> tls)
      : link_ttl_(link_ttl),
        external_url_(std::move(external_url)),
        has_tls_(tls.has_value()),
        http_(
            &loop_, {}, [this](auto exchange) { Handle(std::move(exchange)); }, std::move(tls)) {}

  ~DashboardServer() override {
    listener_.Close();
    http_.Close();
    if (relay_ != nullptr) relay_->Stop();
    if (oidc_ != nullptr) oidc_->Stop();
    loop_.Stop();
  }

  absl::Status Start(client::RestConfig config, const std::string& listen,
                     const OidcOptions& oidc) {
    connection_json_ = DescribeConnection(config);
    SKIFF_ASSIGN_OR_RETURN(relay_, ApiRelay::Create(std::move(config), &loop_));
    SKIFF_ASSIGN_OR_RETURN(http::Bound bound, http::Bind(listen));
    url_ = external_url_;
    if (url_.empty()) {
      SKIFF_ASSIGN_OR_RETURN(url_,
                             ExternalOrigin((has_tls_ ? "https://" : "http://") + bound.address));
    }
    if (!oidc.issuer_url.empty()) {
      SKIFF_ASSIGN_OR_RETURN(std::string key, RandomToken());
      oidc_ = std::make_unique<OidcSessions>(oidc, url_ + kCallbackPath, std::move(key), &loop_);
    }
    return listener_.ListenOn(std::move(bound.socket));
  }

  std::string url() const override { return url_; }

  // The token is in the fragment, which a browser does not send: a link preview cannot use it up.
  absl::StatusOr<std::string> NewLoginLink() override {
    if (inherited()) return InheritedHandleError();
    if (oidc_ != nullptr) return url_ + "/";
    SKIFF_ASSIGN_OR_RETURN(const std::string token,
                           sessions_.NewLoginToken(loop_.clock().Now() + link_ttl_));
    return absl::StrCat(url_, "/#login=", token);
  }

 private:
  void Handle(std::shared_ptr<http::Exchange> exchange) {
    const http::Request& request = exchange->request();
    if (const absl::Status allowed = CheckSameOrigin(request, has_tls_, external_url_);
        !allowed.ok()) {
      return SendFailure(*exchange, 403, allowed.message());
    }
    if (request.path == "/sign-in") return StartSignIn(exchange);
    const bool is_session = request.path == "/session";
    if (!is_session && !IsRelayedPath(request.path)) return SendAsset(*exchange);
    if (oidc_ != nullptr) return HandleWithOidc(exchange, is_session);
    const absl::string_view token = SessionTokenOf(request);
    if (is_session && request.method == "POST") return LogIn(*exchange, token);
    if (!sessions_.IsValid(token)) {
      return SendFailure(*exchange, 401, "not signed in: open a link from `skiff dashboard`");
    }
    if (!is_session) return relay_->Forward(std::move(exchange));
    if (request.method == "DELETE") sessions_.LogOut(token);
    SendGuarded(*exchange, 200, connection_json_);
  }

  void StartSignIn(const std::shared_ptr<http::Exchange>& exchange) {
    if (oidc_ == nullptr) return SendGuarded(*exchange, 200, "{}");
    if (exchange->request().method == "POST") return oidc_->Begin(exchange);
    SendGuarded(*exchange, 200,
                absl::StrCat(R"({"issuer":)", api::JsonString(oidc_->issuer()), R"(,"url":)",
                             api::JsonString(url_), "}"));
  }

  void HandleWithOidc(const std::shared_ptr<http::Exchange>& exchange, bool is_session) {
    const http::Request& request = exchange->request();
    if (is_session && request.method == "POST") return oidc_->Complete(exchange);
    if (is_session && request.method == "DELETE") {
      oidc_->SignOut(SessionTokenOf(request));
      return SendGuarded(*exchange, 200, "{}");
    }
    oidc_->Admit(exchange, [this, is_session](std::shared_ptr<http::Exchange> admitted) {
      if (is_session) return SendGuarded(*admitted, 200, connection_json_);
      relay_->Forward(std::move(admitted));
    });
  }

  void LogIn(http::Exchange& exchange, absl::string_view login_token) {
    const absl::StatusOr<std::string> session = sessions_.LogIn(login_token, loop_.clock().Now());
    if (!session.ok()) return SendFailure(exchange, 401, session.status().message());
    SendGuarded(exchange, 200, absl::StrCat(R"({"session":")", *session, R"("})"));
  }

  static void SendAsset(http::Exchange& exchange) {
    const http::Request& request = exchange.request();
    const std::optional<Asset> asset =
        FindAsset(request.path == kCallbackPath ? "/" : request.path);
    if (!asset) return SendFailure(exchange, 404, "the dashboard has no such page");
    if (request.method != "GET" && request.method != "HEAD") {
      return SendFailure(exchange, 405, "the dashboard's files can only be read");
    }
    http::Response response = GuardedResponse(200, asset->content_type);
    response.body.emplace_back(nullptr, asset->bytes);
    exchange.Send(std::move(response));
  }

  const absl::Duration link_ttl_;
  const std::string external_url_;
  const bool has_tls_;
  std::string url_;
  std::string connection_json_;
  Sessions sessions_;
  UvExecutor loop_{"skiff-dashboard"};
  std::unique_ptr<ApiRelay> relay_;
  std::unique_ptr<OidcSessions> oidc_;  // Null with login links.
  http::HttpServer http_;
  http::Listener listener_{&loop_,
                           [this](UniqueFd connection) { http_.Take(std::move(connection)); }};
};

}  // namespace

absl::StatusOr<std::unique_ptr<Dashboard>> OpenServer(client::RestConfig config,
                                                      const DashboardOptions& options,
                                                      const SharingOptions& sharing) {
  if (options.link_ttl <= absl::ZeroDuration()) {
    return absl::InvalidArgumentError("the lifetime of a dashboard login link must be positive");
  }
  if (absl::StartsWith(options.listen, "unix:")) {
    return absl::InvalidArgumentError(
        "a browser cannot open a Unix socket: give the dashboard an address such as 127.0.0.1:0");
  }
  SKIFF_ASSIGN_OR_RETURN(std::string external_url, ExternalOrigin(sharing.external_url));
  if (!sharing.oidc.issuer_url.empty()) {
    SKIFF_RETURN_IF_ERROR(CheckOidcOptions(sharing, options.listen, config.server));
    config = WithoutCredentials(config);
  }
  std::optional<TlsContext> tls;
  if (!sharing.tls.key_pem.empty()) {
    TlsOptions serving;
    serving.identity = sharing.tls;
    serving.peer = TlsOptions::Peer::kOptional;
    serving.allow_1_2 = true;
    SKIFF_ASSIGN_OR_RETURN(tls, TlsContext::Make(serving));
  }
  auto server =
      std::make_unique<DashboardServer>(options.link_ttl, std::move(external_url), std::move(tls));
  SKIFF_RETURN_IF_ERROR(server->Start(std::move(config), options.listen, sharing.oidc));
  return std::unique_ptr<Dashboard>(std::move(server));
}

}  // namespace skiff::dashboard

namespace skiff {

absl::StatusOr<std::unique_ptr<Dashboard>> Dashboard::Open(DashboardOptions options) {
  absl::StatusOr<client::RestConfig> config = client::ParseKubeconfig(options.kubeconfig);
  if (!config.ok()) {
    return Annotate(config.status(),
                    "the dashboard needs the kubeconfig of a cluster that has the option `listen`");
  }
  return GuardHostCall([&] { return dashboard::OpenServer(*std::move(config), options); });
}

}  // namespace skiff
