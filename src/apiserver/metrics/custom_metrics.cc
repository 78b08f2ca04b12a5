// custom.metrics.k8s.io/v1beta2 and external.metrics.k8s.io/v1beta1 (metrics_api.h).
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "api/errors.h"
#include "api/json_value.h"
#include "api/time.h"
#include "apiserver/metrics/metrics_api.h"
#include "base/status.h"

namespace skiff::apiserver {
namespace {

using SeriesList = std::vector<client::PublishedSeries>;

// What a query has read from the store.
struct SeriesSearch {
  client::MetricsQuery query;
  absl::Time now;
  api::LabelSelector selector;
  SeriesList series;                    // Those that match.
  std::vector<api::ObjectPtr> objects;  // The described objects.
  std::string scrape_error;             // The first one.
  // Set if a limit has excluded values, so that a sum over all pods would be too small for good.
  std::string limit_error;
};

absl::StatusOr<std::vector<api::ObjectPtr>> ListForMetrics(Server* server,
                                                           const api::ResourceInfo& resource,
                                                           const std::string& name_space,
                                                           const std::string& label_selector) {
  client::ListOptions options;
  options.name_space = name_space;
  options.label_selector = label_selector;
  SKIFF_ASSIGN_OR_RETURN(client::ListResult list, server->ListNow(resource, options, false));
  return std::move(list.items);
}

absl::StatusOr<SeriesSearch> FindPublished(Server* server, const client::MetricsQuery& query) {
  SeriesSearch out;
  out.query = query;
  out.now = server->Now();
  auto selector = api::LabelSelector::Parse(query.metric_label_selector);
  if (!selector.ok()) return api::BadRequest(selector.status().message());
  out.selector = *std::move(selector);
  SKIFF_ASSIGN_OR_RETURN(const std::vector<api::ObjectPtr> config_maps,
                         ListForMetrics(server, api::ResourceOf<corev1::ConfigMap>(),
                                        query.name_space, client::kPublishedMetricLabel));
  for (const api::ObjectPtr& config_map : config_maps) {
    auto series = client::SeriesOf(config_map->As<corev1::ConfigMap>());
    if (series && series->metric == query.metric && series->resource == query.resource &&
        out.selector.Matches(series->labels)) {
      out.series.push_back(*std::move(series));
    }
  }
  return out;
}

// An External metric has an entry for each series. A pod's own metric is their sum, which is
// rounded once.
absl::Status AddSeriesOfPod(const std::string& pod, const ScrapedMetrics& metrics,
                            SeriesSearch* search) {
  const auto family = metrics.find(search->query.metric);
  if (family == metrics.end()) return absl::OkStatus();
  std::vector<std::pair<client::PublishedSeries, double>> found;
  for (const auto& [labels, value] : family->second) {
    client::PublishedSeries series;
    series.labels.insert(labels.begin(), labels.end());
    series.labels["pod"] = series.object_name = pod;
    if (!search->selector.Matches(series.labels)) continue;
    if (found.empty() || search->query.resource.empty()) found.emplace_back(std::move(series), 0);
    found.back().second += value;
  }
  for (auto& [series, value] : found) {
    const auto quantity = client::MetricQuantity(value);
    if (!quantity) return absl::ResourceExhaustedError("a value is beyond 9e15 in magnitude");
    series.value = *quantity;
    search->series.push_back(std::move(series));
  }
  return absl::OkStatus();
}

void AddScraped(const PodScraper::Results& results, SeriesSearch* search) {
  for (const auto& [pod, result] : results) {
    const absl::Status added =
        result.ok() ? AddSeriesOfPod(pod, **result, search) : result.status();
    if (added.ok()) continue;
    const std::string error = absl::StrCat("; scrape pod ", pod, ": ", added.message());
    if (search->scrape_error.empty()) search->scrape_error = error;
    if (absl::IsResourceExhausted(added)) search->limit_error = error;
  }
}

// Scrapes the targets among `pods`, then answers with `encode`.
void ScrapeAndAnswer(Server* server, std::vector<api::ObjectPtr> pods, SeriesSearch search,
                     absl::StatusOr<std::string> (*encode)(const SeriesSearch&),
                     client::MetricsCallback done) {
  std::erase_if(pods, [](const api::ObjectPtr& pod) { return !IsScrapeTarget(*pod); });
  if (pods.empty()) return done(encode(search));
  server->metrics_collector()->ScrapePods(
      std::move(pods), [search = std::move(search), encode,
                        done = std::move(done)](const PodScraper::Results& results) mutable {
        AddScraped(results, &search);
        done(encode(search));
      });
}

absl::Status MetricNotFound(const SeriesSearch& search) {
  const client::MetricsQuery& query = search.query;
  metav1::Status status;
  status.set_status("Failure");
  status.set_reason("NotFound");
  status.set_code(404);
  status.set_message(absl::StrCat(
      "the server could not find the metric ", query.metric, query.resource.empty() ? "" : " for ",
      query.resource, query.name.empty() ? "" : " ", query.name,
      ": no matching series is published or scraped", search.scrape_error));
  return api::FromMetaStatus(status);
}

absl::StatusOr<std::string> ExternalMetricsBody(const SeriesSearch& search) {
  if (!search.limit_error.empty()) {
    return absl::UnavailableError(absl::StrCat(
        "the metric ", search.query.metric, " may be incomplete", search.limit_error,
        "; export fewer series at the pod's prometheus.io/path, or publish the metric"));
  }
  if (search.series.empty()) return MetricNotFound(search);
  std::string out =
      R"({"kind":"ExternalMetricValueList","apiVersion":"external.metrics.k8s.io/v1beta1",)"
      R"("metadata":{},"items":[)";
  for (const client::PublishedSeries& series : search.series) {
    absl::StrAppend(&out, out.back() == '[' ? "" : ",", R"({"metricName":)",
                    api::JsonString(search.query.metric), R"(,"metricLabels":{)");
    for (const auto& [key, value] : SeriesLabels(series.labels.begin(), series.labels.end())) {
      absl::StrAppend(&out, out.back() == '{' ? "" : ",", api::JsonString(key), ":",
                      api::JsonString(value));
    }
    absl::StrAppend(&out, R"(},"timestamp":")", api::FormatTime(search.now), R"(","value":")",
                    series.value.ToString(), "\"}");
  }
  return out + "]}";
}

// An object's value is the sum of its matching series.
absl::StatusOr<std::string> CustomMetricsBody(const SeriesSearch& search) {
  std::map<std::string, api::Quantity> sums;
  for (const client::PublishedSeries& series : search.series) {
    sums[series.object_name].Add(series.value);
  }
  std::vector<std::string> items;
  for (const api::ObjectPtr& object : search.objects) {
    const auto sum = sums.find(object->meta().name());
    if (sum == sums.end()) continue;
    items.push_back(
        absl::StrCat(R"({"describedObject":{"kind":)", api::JsonString(object->resource().kind),
                     R"(,"namespace":)", api::JsonString(object->meta().namespace_()),
                     R"(,"name":)", api::JsonString(sum->first), R"(,"apiVersion":)",
                     api::JsonString(object->resource().api_version()), R"(},"metric":{"name":)",
                     api::JsonString(search.query.metric), R"(,"selector":null},"timestamp":")",
                     api::FormatTime(search.now), R"(","value":")", sum->second.ToString(), "\"}"));
  }
  if (items.empty()) return MetricNotFound(search);
  return absl::StrCat(R"({"kind":"MetricValueList","apiVersion":"custom.metrics.k8s.io/v1beta2",)",
                      R"("metadata":{},"items":[)", absl::StrJoin(items, ","), "]}");
}

const api::ResourceInfo* DescribedResource(const Server& server, const std::string& qualified) {
  for (const api::ResourceInfo& resource : api::Resources()) {
    if (resource.has_objects() && resource.qualified() == qualified) return &resource;
  }
  for (const CustomDefinitionPtr& definition : server.CustomResources()) {
    const CustomVersion* const stored = definition->storage();
    if (stored != nullptr && stored->resource->qualified() == qualified) return stored->resource;
  }
  return nullptr;
}

absl::Status FindDescribed(Server* server, SeriesSearch* search) {
  const client::MetricsQuery& query = search->query;
  const api::ResourceInfo* const resource = DescribedResource(*server, query.resource);
  const bool own_namespace = query.resource == "namespaces" && query.name == query.name_space;
  if (resource == nullptr || !(resource->namespaced || own_namespace)) return absl::OkStatus();
  if (query.name.empty()) {
    SKIFF_ASSIGN_OR_RETURN(
        search->objects, ListForMetrics(server, *resource, query.name_space, query.label_selector));
  } else if (auto object =
                 server->GetNow(*resource, own_namespace ? "" : query.name_space, query.name);
             object.ok()) {
    search->objects = {*std::move(object)};
  }
  return absl::OkStatus();
}

}  // namespace

void QueryCustomMetrics(Server* server, const client::MetricsQuery& query,
                        client::MetricsCallback done) {
  auto search = FindPublished(server, query);
  const absl::Status found = search.ok() ? FindDescribed(server, &*search) : search.status();
  if (!found.ok()) return done(found);
  std::set<std::string> published;
  for (const client::PublishedSeries& series : search->series) published.insert(series.object_name);
  std::vector<api::ObjectPtr> unpublished;
  for (const api::ObjectPtr& object : search->objects) {
    if (query.resource != "pods" || published.contains(object->meta().name())) continue;
    unpublished.push_back(object);
  }
  ScrapeAndAnswer(server, std::move(unpublished), *std::move(search), CustomMetricsBody,
                  std::move(done));
}

void QueryExternalMetrics(Server* server, const client::MetricsQuery& query,
                          client::MetricsCallback done) {
  auto search = FindPublished(server, query);
  if (!search.ok()) return done(search.status());
  if (!search->series.empty()) return done(ExternalMetricsBody(*search));
  auto pods = ListForMetrics(server, api::ResourceOf<corev1::Pod>(), query.name_space, "");
  if (!pods.ok()) return done(pods.status());
  ScrapeAndAnswer(server, *std::move(pods), *std::move(search), ExternalMetricsBody,
                  std::move(done));
}

}  // namespace skiff::apiserver
