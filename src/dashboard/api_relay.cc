#include "dashboard/api_relay.h"

#include <fstream>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/percent_encode.h"
#include "base/status.h"
#include "dashboard/browser_policy.h"
#include "dashboard/managed_fields_filter.h"
#include "dashboard/manifest_route.h"
#include "http/websocket_answer.h"

namespace skiff::dashboard {
namespace {

// The API server is not read while more than this waits for the browser.
constexpr size_t kRelayQueueBytes = 2 << 20;

http::Piece RelayPiece(std::string text) {
  return {std::make_shared<const std::string>(std::move(text))};
}

// One response on its way to the browser. Only the client's callbacks own it, so it ends with the
// upstream request.
class RelayedResponse : public std::enable_shared_from_this<RelayedResponse> {
 public:
  RelayedResponse(std::shared_ptr<http::Exchange> exchange, http::AsyncClient* client)
      : in_messages_(http::WebSocket::IsAsked(exchange->request())),
        exchange_(http::AnswerInMessages(std::move(exchange), http::WebSocket::Form::kBinary)),
        client_(client) {}

  void Run(http::ClientRequest request, Executor* loop, const std::string& server) {
    http::AsyncHandlers handlers;
    handlers.loop = loop;
    const auto self = shared_from_this();
    handlers.on_head = [self](const http::ClientResponse& head) {
      self->Begin(head.status, head.Header("content-type"));
    };
    handlers.on_data = [self](absl::string_view data) { self->Pass(data); };
    handlers.on_done = [self, server](const absl::StatusOr<http::ClientResponse>& response) {
      self->End(response, server);
    };
    id_ = client_->Start(std::move(request), std::move(handlers));
    exchange_->OnClose([client = client_, id = id_] { client->Cancel(id); });
  }

 private:
  void Begin(int status, const std::string& content_type) {
    started_ = true;
    is_json_ = absl::StartsWith(content_type, "application/json");
    http::Response head =
        GuardedResponse(status, content_type.empty() ? "text/plain" : content_type);
    head.may_rest = true;
    exchange_->Start(std::move(head));
    if (in_messages_) exchange_->Write({RelayPiece(absl::StrCat(status))});
  }

  void Pass(absl::string_view data) {
    std::string text = is_json_ ? filter_.Filter(data) : std::string(data);
    if (text.empty()) return;
    if (!exchange_->Write({RelayPiece(std::move(text))})) return client_->Cancel(id_);
    if (exchange_->queued_bytes() <= kRelayQueueBytes) return;
    client_->SetPaused(id_, true);
    exchange_->OnTaken([client = client_, id = id_] { client->SetPaused(id, false); });
  }

  void End(const absl::StatusOr<http::ClientResponse>& response, const std::string& server) {
    // Dropping an unfinished exchange closes its connection, so the page sees the truncation.
    if (started_ && !response.ok() && !in_messages_) return;
    if (!started_ && response.ok()) {
      Begin(response->status, response->Header("content-type"));
      if (!response->body.empty()) exchange_->Write({RelayPiece(response->body)});
    } else if (!started_) {
      Begin(502, "application/json");
      exchange_->Write({RelayPiece(FailureJson(
          502, absl::StrCat("cannot reach ", server, ": ", response.status().message())))});
    }
    exchange_->Finish();
  }

  const bool in_messages_;
  const std::shared_ptr<http::Exchange> exchange_;
  http::AsyncClient* const client_;
  http::AsyncClient::RequestId id_ = 0;
  bool started_ = false;
  bool is_json_ = false;
  ManagedFieldsFilter filter_;
};

}  // namespace

bool IsRelayedPath(absl::string_view path) {
  for (const absl::string_view segment : absl::StrSplit(path, '/')) {
    if (segment == "..") return false;
  }
  return absl::StartsWith(path, "/api/") || absl::StartsWith(path, "/apis/") || path == "/api" ||
         path == "/apis" || path == kManifestPath || path == "/version" || path == "/skiff/members";
}

ApiRelay::ApiRelay(client::RestConfig config, http::ClientOptions options, Executor* loop)
    : config_(std::move(config)),
      loop_(loop),
      terminals_(options, loop),
      client_(std::move(options)) {}

absl::StatusOr<std::unique_ptr<ApiRelay>> ApiRelay::Create(client::RestConfig config,
                                                           Executor* loop) {
  if (config.exec || config.auth_provider || !config.username.empty()) {
    return absl::UnimplementedError(
        "the dashboard cannot use a kubeconfig user's exec plugin, auth-provider or password: "
        "choose a user with a token or a client certificate");
  }
  SKIFF_ASSIGN_OR_RETURN(const http::UrlOrigin origin, http::OriginOf(config.server));
  const bool https = origin.scheme == "https";
  const bool loopback = http::IsLoopbackHost(origin.host);
  http::ClientOptions options;
  options.tls.ca_pem = config.ca_pem;
  options.tls.insecure = config.insecure_skip_tls_verify;
  options.tls.identity = {config.client_certificate_pem, config.client_key_pem};
  options.proxy_from_environment = !loopback;
  options.proxy_url = config.proxy_url;
  options.user_agent = "skiff-dashboard";
  http::ClientRequest base;
  base.url = config.server;
  if (https && !config.tls_server_name.empty()) {
    const size_t path = config.server.find('/', sizeof "https://");
    base.url = absl::StrCat("https://", config.tls_server_name, ":", origin.port,
                            path == std::string::npos ? "" : config.server.substr(path));
    base.connect_to = absl::StrCat(origin.host, ":", origin.port);
  }
  if (!config.impersonate_user.empty()) {
    base.headers.emplace_back("Impersonate-User", config.impersonate_user);
  }
  if (!config.impersonate_uid.empty()) {
    base.headers.emplace_back("Impersonate-Uid", config.impersonate_uid);
  }
  for (const std::string& group : config.impersonate_groups) {
    base.headers.emplace_back("Impersonate-Group", group);
  }
  std::unique_ptr<ApiRelay> relay(new ApiRelay(std::move(config), std::move(options), loop));
  relay->base_ = std::move(base);
  relay->may_send_token_ = https || loopback;  // As kubectl: never across a network without TLS.
  return relay;
}

// Only two of the browser's headers are forwarded, so the page cannot choose another identity.
http::ClientRequest ApiRelay::UpstreamRequest(const http::Request& request) const {
  http::ClientRequest out = base_;
  out.method = request.method;
  absl::StrAppend(&out.url, PercentEncode(request.path, "-._~/:"),
                  request.raw_query.empty() ? "" : "?", request.raw_query);
  out.body = request.body;
  for (const char* name : {"accept", "content-type"}) {
    const absl::string_view value = request.Header(name);
    if (!value.empty()) out.headers.emplace_back(name, std::string(value));
  }
  std::string token = config_.token;
  if (std::string rotated;
      !config_.token_file.empty() && std::ifstream(config_.token_file) >> rotated) {
    token = rotated;
  }
  if (const absl::string_view own = request.Header(kUserTokenHeader); !own.empty()) {
    token = std::string(own);
  }
  if (may_send_token_ && !token.empty())
    out.headers.emplace_back("Authorization", "Bearer " + token);
  return out;
}

void ApiRelay::Forward(std::shared_ptr<http::Exchange> exchange) {
  if (exchange->request().path == kManifestPath) return AnswerManifest(*exchange);
  http::ClientRequest request = UpstreamRequest(exchange->request());
  if (TerminalRelay::IsAsked(exchange->request())) {
    return terminals_.Open(*exchange, std::move(request));
  }
  std::make_shared<RelayedResponse>(std::move(exchange), &client_)
      ->Run(std::move(request), loop_, config_.server);
}

}  // namespace skiff::dashboard
