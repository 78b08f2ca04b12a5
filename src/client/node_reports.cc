#include "client/node_reports.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"

namespace skiff::client {
namespace {

constexpr absl::Duration kNodeReportTimeout = absl::Seconds(20);
constexpr char kPrometheusText[] = "text/plain; version=0.0.4; charset=utf-8";
constexpr char kKubeletHealthPath[] = "/healthz";
constexpr char kKubeletSlisPath[] = "/metrics/slis";
constexpr char kResourceMetricsPath[] = "/metrics/resource";

constexpr NodeReport kNodeReports[] = {
    {kKubeletMetricsPath, kPrometheusText, "metrics"},
    {kCadvisorMetricsPath, kPrometheusText, "metrics"},
    {kProbeMetricsPath, kPrometheusText, "metrics"},
    {kResourceMetricsPath, kPrometheusText, "metrics"},
    {kKubeletSlisPath, kPrometheusText, "metrics"},
    {kSummaryPath, "application/json", "stats"},
    {kPodsPath, "application/json", "pods", true},
    {kKubeletHealthPath, "text/plain; charset=utf-8", "healthz", true},
};

void ReadFormattedStats(NodeApi* node, std::string (*format)(const NodeStats&), Executor* loop,
                        const ReportCallback& done) {
  node->ReadStats(loop, [format, done](const absl::StatusOr<NodeStats>& stats) {
    done(stats.ok() ? absl::StatusOr<std::string>(format(*stats)) : stats.status());
  });
}

// Returns the callback that sends the response, which is also called if the node does not answer.
ReportCallback ReportSender(const std::shared_ptr<http::Exchange>& exchange,
                            const NodeReport& report, const std::string& node, Executor* loop) {
  // The node's threads must not hold the last reference to the exchange.
  const auto held = std::make_shared<std::shared_ptr<http::Exchange>>(exchange);
  const auto send = [held, type = report.content_type](absl::StatusOr<std::string> body) {
    const std::shared_ptr<http::Exchange> open = std::move(*held);
    if (open == nullptr) return;
    if (body.ok()) return open->Send(http::Response::Text(200, *std::move(body), type));
    http::SendText(*open, absl::IsNotFound(body.status()) ? 404 : 503,
                   absl::StrCat(body.status().message(), "\n"));
  };
  const Executor::TimerId timer = loop->PostAfter(kNodeReportTimeout, [send, node] {
    send(absl::UnavailableError(absl::StrCat("node ", node, " did not answer in time")));
  });
  return [send, loop, timer](absl::StatusOr<std::string> body) {
    loop->Cancel(timer);
    send(std::move(body));
  };
}

}  // namespace

const NodeReport* FindNodeReport(absl::string_view path) {
  for (const NodeReport& report : kNodeReports) {
    if (absl::StripSuffix(path, "/") == report.path) return &report;
  }
  return nullptr;
}

void SendNodeReport(const std::shared_ptr<http::Exchange>& exchange, const NodeReport& report,
                    NodeDirectory* nodes, const std::string& node, Executor* loop,
                    const std::shared_ptr<bool>& alive) {
  const ReportCallback done = ReportSender(exchange, report, node, loop);
  const absl::string_view path = report.path;
  NodeApi* const api = nodes->Find(node);
  if (api == nullptr) {
    return done(absl::UnavailableError(absl::StrCat("node ", node, " cannot be reached")));
  }
  if (path == kKubeletHealthPath) return done("ok");
  if (path == kKubeletSlisPath) {  // The only health check is that the kubelet answers.
    return done(
        "# TYPE kubernetes_healthcheck gauge\n"
        "kubernetes_healthcheck{name=\"ping\",type=\"healthz\"} 1\n");
  }
  if (path == kResourceMetricsPath) return ReadFormattedStats(api, ResourceMetricsText, loop, done);
  if (path != kSummaryPath) return api->ReadReport(report.path, loop, done);
  api->ReadReport(report.path, loop, [=](absl::StatusOr<std::string> body) {
    // A worker of an older version has no reports, but has the CPU and memory of the summary.
    NodeApi* const again = body.ok() || !*alive ? nullptr : nodes->Find(node);
    if (again == nullptr) return done(std::move(body));
    ReadFormattedStats(again, SummaryJson, loop, done);
  });
}

}  // namespace skiff::client
