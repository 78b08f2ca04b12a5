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
      if (adapter->group != query.api->group || adapter->version != query.api->version) continue;
      return server->metrics_collector()->QueryAdapter(*adapter, *server->snapshot(), query,
                                                       std::move(done));
    }
  }
  if (!ServesMetrics(*server)) {
    return done(api::ServiceUnavailable(absl::StrCat(
        query.api->group, " is disabled; install an adapter or start without --disable metrics")));
  }
  if (query.api == &client::kResourceMetricsApi) {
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
                      &api == &client::kResourceMetricsApi ? kNodesAndPods : "", "]}");
}

const AggregatedApi& BuiltInResourceMetrics() {
  static const AggregatedApi* const kApi = [] {
    auto* out = new AggregatedApi();
    out->group = std::string(client::kResourceMetricsApi.group);
    out->version = std::string(client::kResourceMetricsApi.version);
    out->available = true;
    out->resources = *AggregatedResources(out->group, out->version,
                                          MetricsResourceList(client::kResourceMetricsApi));
    return out;
  }();
  return *kApi;
}

}  // namespace skiff::apiserver
