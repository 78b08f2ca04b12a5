#include "streaming/report_server.h"

#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/run_on_loop.h"
#include "base/status.h"
#include "client/node_reports.h"

namespace skiff::streaming {
namespace {

// A worker asks an API server about each request, also about those with a wrong token.
constexpr int kMostPendingReviews = 64;

absl::StatusOr<TlsContext> ReportServerTls(const TlsIdentity& identity, const std::string& ca_pem) {
  TlsOptions options;
  options.identity = identity;
  options.authorities_pem = ca_pem;
  options.peer = TlsOptions::Peer::kOptional;
  options.allow_1_2 = true;
  return TlsContext::Make(options);
}

http::ConnectionLimits ReportServerLimits() {
  http::ConnectionLimits limits;
  limits.servers = 16;  // Leaves most descriptors to the API and the pods.
  return limits;
}

// Returns false if the request has no credentials.
bool ReadKubeletCredentials(const http::Exchange& exchange, KubeletAccessRequest* out) {
  constexpr absl::string_view kBearer = "bearer ";
  const absl::string_view header = exchange.request().Header("authorization");
  if (absl::StartsWithIgnoreCase(header, kBearer)) {
    out->token = std::string(absl::StripAsciiWhitespace(header.substr(kBearer.size())));
    return !out->token.empty();
  }
  const TlsSession& tls = *exchange.tls();
  out->certificate = tls.peer_certificate();
  if (tls.peer_common_name().empty() || tls.peer_has_expired()) return !out->certificate.empty();
  out->user.name = tls.peer_common_name();
  out->user.groups = tls.peer_organizations();
  out->user.groups.emplace_back("system:authenticated");
  return true;
}

void SendKubeletRefusal(http::Exchange& exchange, const absl::Status& why) {
  if (absl::IsUnauthenticated(why)) return http::SendText(exchange, 401, "Unauthorized\n");
  http::SendText(exchange, absl::IsPermissionDenied(why) ? 403 : 503,
                 absl::StrCat(why.message(), "\n"));
}

}  // namespace

absl::Status KubeletAccessDenied(const std::string& user, const KubeletAccessRequest& request) {
  return absl::PermissionDeniedError(absl::StrCat("Forbidden (user=", user,
                                                  ", verb=get, resource=nodes, subresource(s)=[",
                                                  absl::StrJoin(request.subresources, " "), "])"));
}

absl::StatusOr<std::unique_ptr<ReportServer>> ReportServer::Make(UvExecutor* loop,
                                                                 client::NodeDirectory* nodes,
                                                                 ReportServerOptions options) {
  SKIFF_ASSIGN_OR_RETURN(TlsContext tls, ReportServerTls(options.identity, options.client_ca_pem));
  return std::unique_ptr<ReportServer>(
      new ReportServer(loop, nodes, std::move(options), std::move(tls)));
}

ReportServer::ReportServer(UvExecutor* loop, client::NodeDirectory* nodes,
                           ReportServerOptions options, TlsContext tls)
    : loop_(loop),
      nodes_(nodes),
      options_(std::move(options)),
      http_(
          loop, ReportServerLimits(),
          [this](const std::shared_ptr<http::Exchange>& exchange) { Handle(exchange); },
          std::move(tls)) {}

ReportServer::~ReportServer() {
  RunOnLoop(loop_, [this] { *alive_ = false; });
  http_.Close();
}

absl::Status ReportServer::SetIdentity(const TlsIdentity& identity) {
  SKIFF_ASSIGN_OR_RETURN(const TlsContext tls, ReportServerTls(identity, options_.client_ca_pem));
  RunOnLoop(loop_, [&] { http_.SetTls(tls); });
  return absl::OkStatus();
}

void ReportServer::Handle(const std::shared_ptr<http::Exchange>& exchange) {
  KubeletAccessRequest request;
  if (!ReadKubeletCredentials(*exchange, &request)) {
    return SendKubeletRefusal(*exchange, absl::UnauthenticatedError(""));
  }
  const client::NodeReport* const report = client::FindNodeReport(exchange->request().path);
  if (report == nullptr) return http::SendText(*exchange, 404, "404 page not found\n");
  if (exchange->request().method != "GET" && exchange->request().method != "HEAD") {
    return http::SendText(*exchange, 405, "only GET is allowed\n");
  }
  if (authorizing_ >= kMostPendingReviews) {
    return http::SendText(*exchange, 429, "too many requests wait for their authorization\n");
  }
  request.node = options_.node;
  request.subresources = {report->subresource};
  if (report->or_proxy) request.subresources.emplace_back("proxy");
  ++authorizing_;
  options_.authorize(request, [this, alive = alive_, exchange, report](const absl::Status& status) {
    if (!*alive) return;
    --authorizing_;
    if (!status.ok()) return SendKubeletRefusal(*exchange, status);
    client::SendNodeReport(exchange, *report, nodes_, options_.node, loop_, alive);
  });
}

}  // namespace skiff::streaming
