#include "dashboard/server.h"

#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "api/json_value.h"
#include "base/fork_safety.h"
#include "base/status.h"
#include "base/uv_executor.h"
#include "dashboard/api_relay.h"
#include "dashboard/assets.h"
#include "dashboard/browser_policy.h"
#include "dashboard/sessions.h"
#include "http/http_server.h"

namespace skiff::dashboard {
namespace {

std::string DescribeConnection(const client::RestConfig& config) {
  api::JsonValue out = api::JsonValue::Object();
  out.Member("server") = api::JsonValue::String(config.server);
  out.Member("context") = api::JsonValue::String(config.context);
  out.Member("namespace") = api::JsonValue::String(config.name_space);
  return out.ToString();
}

class DashboardServer final : public ProcessBound, public Dashboard {
 public:
  explicit DashboardServer(absl::Duration link_ttl) : link_ttl_(link_ttl) {}

  ~DashboardServer() override {
    http_.Close();
    if (relay_ != nullptr) relay_->Stop();
    loop_.Stop();
  }

  absl::Status Start(client::RestConfig config, const std::string& listen) {
    connection_json_ = DescribeConnection(config);
    SKIFF_ASSIGN_OR_RETURN(relay_, ApiRelay::Create(std::move(config), &loop_));
    SKIFF_ASSIGN_OR_RETURN(const std::string address, http_.Listen(listen));
    url_ = "http://" + address;
    return absl::OkStatus();
  }

  std::string url() const override { return url_; }

  // The token is in the fragment, which a browser does not send: a link preview cannot use it up.
  absl::StatusOr<std::string> NewLoginLink() override {
    if (inherited()) return InheritedHandleError();
    SKIFF_ASSIGN_OR_RETURN(const std::string token,
                           sessions_.NewLoginToken(loop_.clock().Now() + link_ttl_));
    return absl::StrCat(url_, "/#login=", token);
  }

 private:
  void Handle(std::shared_ptr<http::Exchange> exchange) {
    const http::Request& request = exchange->request();
    if (const absl::Status allowed = CheckSameOrigin(request); !allowed.ok()) {
      return SendFailure(*exchange, 403, allowed.message());
    }
    const bool is_session = request.path == "/session";
    if (!is_session && !IsRelayedPath(request.path)) return SendAsset(*exchange);
    const absl::string_view token = SessionTokenOf(request);
    if (is_session && request.method == "POST") return LogIn(*exchange, token);
    if (!sessions_.IsValid(token)) {
      return SendFailure(*exchange, 401, "not signed in: open a link from `skiff dashboard`");
    }
    if (!is_session) return relay_->Forward(std::move(exchange));
    if (request.method == "DELETE") sessions_.LogOut(token);
    SendGuarded(*exchange, 200, connection_json_);
  }

  void LogIn(http::Exchange& exchange, absl::string_view login_token) {
    const absl::StatusOr<std::string> session = sessions_.LogIn(login_token, loop_.clock().Now());
    if (!session.ok()) return SendFailure(exchange, 401, session.status().message());
    SendGuarded(exchange, 200, absl::StrCat(R"({"session":")", *session, R"("})"));
  }

  static void SendAsset(http::Exchange& exchange) {
    const http::Request& request = exchange.request();
    const std::optional<Asset> asset = FindAsset(request.path);
    if (!asset) return SendFailure(exchange, 404, "the dashboard has no such page");
    if (request.method != "GET" && request.method != "HEAD") {
      return SendFailure(exchange, 405, "the dashboard's files can only be read");
    }
    http::Response response = GuardedResponse(200, asset->content_type);
    response.body.emplace_back(nullptr, asset->bytes);
    exchange.Send(std::move(response));
  }

  const absl::Duration link_ttl_;
  std::string url_;
  std::string connection_json_;
  Sessions sessions_;
  UvExecutor loop_{"skiff-dashboard"};
  std::unique_ptr<ApiRelay> relay_;
  http::HttpServer http_{&loop_, {}, [this](std::shared_ptr<http::Exchange> exchange) {
                           Handle(std::move(exchange));
                         }};
};

}  // namespace

absl::StatusOr<std::unique_ptr<Dashboard>> OpenServer(client::RestConfig config,
                                                      const DashboardOptions& options) {
  if (options.link_ttl <= absl::ZeroDuration()) {
    return absl::InvalidArgumentError("the lifetime of a dashboard login link must be positive");
  }
  if (absl::StartsWith(options.listen, "unix:")) {
    return absl::InvalidArgumentError(
        "a browser cannot open a Unix socket: give the dashboard an address such as 127.0.0.1:0");
  }
  auto server = std::make_unique<DashboardServer>(options.link_ttl);
  SKIFF_RETURN_IF_ERROR(server->Start(std::move(config), options.listen));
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
  return dashboard::OpenServer(*std::move(config), options);
}

}  // namespace skiff
