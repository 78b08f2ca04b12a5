#include "apiserver/metrics/request_metrics.h"

#include "absl/strings/str_cat.h"

namespace skiff::apiserver::http {
namespace {

using MetricLabels = std::map<std::string, std::string>;

class RequestSeries final : public AnswerObserver {
 public:
  RequestSeries(Metrics* metrics, MetricLabels labels, const char* method)
      : metrics_(metrics), labels_(std::move(labels)), method_(method) {}

  void OnAnswer(int status, absl::Duration elapsed) override {
    prometheus::Counter*& total = totals_[status];
    if (total == nullptr) {
      MetricLabels labels = labels_;
      labels["code"] = absl::StrCat(status);
      labels["method"] = method_;
      total = &metrics_->Counter("apiserver_request_total", "Answered requests.", labels);
      durations_ = &metrics_->Histogram("apiserver_request_duration_seconds",
                                        "Time from a request until its response begins.", labels_);
    }
    total->Increment();
    durations_->Observe(absl::ToDoubleSeconds(elapsed));
  }

 private:
  Metrics* const metrics_;
  const MetricLabels labels_;
  const char* const method_;
  absl::flat_hash_map<int, prometheus::Counter*> totals_;  // By status code.
  prometheus::Histogram* durations_ = nullptr;
};

const char* KnownMethod(absl::string_view method) {
  static constexpr const char* kKnownMethods[] = {"GET", "POST", "PUT", "PATCH", "DELETE", "HEAD"};
  for (const char* known : kKnownMethods) {
    if (method == known) return known;
  }
  return "other";
}

}  // namespace

void RequestMetrics::Track(Exchange& exchange, const RequestInfo& info,
                           const api::ResourceInfo* resource) {
  static constexpr const char* kScopes[] = {"", "resource", "namespace", "cluster"};
  const char* const method = KnownMethod(exchange.request().method);
  const char* verb = method;
  const api::ResourceInfo::Subresource* subresource = nullptr;
  int scope = 0;
  if (resource != nullptr) {
    if (info.verb == "list") verb = "LIST";
    if (info.verb == "watch") verb = "WATCH";
    scope = !info.name.empty() || info.verb == "create" ? 1 : (info.name_space.empty() ? 3 : 2);
    for (const auto& one : resource->subresources) {
      if (one.name == info.subresource) subresource = &one;
    }
  }
  std::shared_ptr<AnswerObserver>& series =
      series_[Key(resource, method, verb, subresource, scope)];
  if (series == nullptr) {
    MetricLabels labels = {
        {"verb", verb},
        {"group", resource == nullptr ? "" : std::string(resource->group)},
        {"version", resource == nullptr ? "" : std::string(resource->version)},
        {"resource", resource == nullptr ? "" : std::string(resource->resource)},
        {"subresource", subresource == nullptr ? "" : std::string(subresource->name)},
        {"scope", kScopes[scope]}};
    series = std::make_shared<RequestSeries>(metrics_, std::move(labels), method);
  }
  exchange.Observe(series);
}

void CountStoredObjects(Server* server, Metrics* metrics) {
  for (const api::ResourceInfo& resource : api::Resources()) {
    if (!resource.has_objects() || resource.stored_as != nullptr) continue;
    const auto list = server->ListNow(resource, {}, /*exact=*/false);
    if (!list.ok()) continue;
    metrics
        ->Gauge("apiserver_storage_objects", "Stored objects by resource.",
                {{"resource", resource.qualified()}})
        .Set(static_cast<double>(list->items.size()));
  }
}

}  // namespace skiff::apiserver::http
