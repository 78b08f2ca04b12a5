#include "apiserver/metrics/metrics_api.h"

#include "absl/strings/str_cat.h"
#include "api/errors.h"

namespace skiff::apiserver {

bool ServesMetrics(const Server& server) {
  return server.metrics_collector() != nullptr &&
         !server.network().add_ons.IsDisabled(api::AddOn::kMetrics);
}

void QueryMetricsApi(Server* server, const client::MetricsQuery& query,
                     client::MetricsCallback done) {
  const std::shared_ptr<const AggregatedApis> adapters = server->aggregated();
  if (adapters != nullptr && server->metrics_collector() != nullptr) {
    for (const auto& adapter : *adapters) {
      if (!adapter->available && IsResourceMetricsApi(*query.api) && ServesMetrics(*server))
        continue;
      client::MetricsQuery forwarded = query;
      if (IsResourceMetricsApi(*query.api) && adapter->version == kResourceMetricsV1Api.version) {
        forwarded.api = &kResourceMetricsV1Api;
      }
      if (adapter->group != forwarded.api->group || adapter->version != forwarded.api->version)
        continue;
      return server->metrics_collector()->QueryAdapter(*adapter, *server->snapshot(), forwarded,
                                                       std::move(done));
    }
  }
  if (!ServesMetrics(*server)) {
    return done(api::ServiceUnavailable(absl::StrCat(
        query.api->group, " is disabled; install an adapter or start without --disable metrics")));
  }
  if (IsResourceMetricsApi(*query.api)) {
    QueryResourceMetrics(server, query, std::move(done));
  } else if (query.api == &client::kCustomMetricsApi) {
    QueryCustomMetrics(server, query, std::move(done));
  } else {
    QueryExternalMetrics(server, query, std::move(done));
  }
}

std::string MetricsResourceList(const client::MetricsApi& api) {
  constexpr absl::string_view kNodesAndPods =
      R"({"name":"nodes","singularName":"","namespaced":false,"kind":"NodeMetrics",)"
      R"("verbs":["get","list"]},)"
      R"({"name":"pods","singularName":"","namespaced":true,"kind":"PodMetrics",)"
      R"("verbs":["get","list"]})";
  return absl::StrCat(R"({"kind":"APIResourceList","apiVersion":"v1","groupVersion":")", api.group,
                      "/", api.version, R"(","resources":[)",
                      IsResourceMetricsApi(api) ? kNodesAndPods : "", "]}");
}

absl::Span<const AggregatedApi> BuiltInResourceMetrics() {
  static const auto* const kApis = [] {
    auto* out = new std::vector<AggregatedApi>();
    for (const client::MetricsApi& api : {kResourceMetricsV1Api, client::kResourceMetricsApi}) {
      AggregatedApi& added = out->emplace_back();
      added.group = std::string(api.group);
      added.version = std::string(api.version);
      added.available = true;
      added.resources = *AggregatedResources(added.group, added.version, MetricsResourceList(api));
    }
    return out;
  }();
  return *kApis;
}

}  // namespace skiff::apiserver
