// The three metrics APIs, served in process. See docs/metrics.md.
//
// Threads: any. `server` is read only during the call.
#pragma once

#include <string>

#include "absl/types/span.h"
#include "apiserver/metrics/collector.h"
#include "apiserver/rest/server.h"
#include "client/metrics_query.h"

namespace skiff::apiserver {

// The stable version of client::kResourceMetricsApi, with the same content.
inline constexpr client::MetricsApi kResourceMetricsV1Api = {"metrics.k8s.io", "v1"};

inline bool IsResourceMetricsApi(const client::MetricsApi& api) {
  return api.group == client::kResourceMetricsApi.group;
}

// Whether the server answers for the metrics APIs that have no APIService.
bool ServesMetrics(const Server& server);

// Answers from the adapter whose APIService names the query's API, or else in process.
void QueryMetricsApi(Server* server, const client::MetricsQuery& query,
                     client::MetricsCallback done);

// metrics.k8s.io: NodeMetrics and PodMetrics. A list leaves out what has no sample.
void QueryResourceMetrics(Server* server, const client::MetricsQuery& query,
                          client::MetricsCallback done);
// custom.metrics.k8s.io and external.metrics.k8s.io: published values, and else scraped ones.
void QueryCustomMetrics(Server* server, const client::MetricsQuery& query,
                        client::MetricsCallback done);
void QueryExternalMetrics(Server* server, const client::MetricsQuery& query,
                          client::MetricsCallback done);

// Returns an API's APIResourceList. It names no published metric, since every user may read it.
std::string MetricsResourceList(const client::MetricsApi& api);

// Describes the versions of metrics.k8s.io for discovery. The other two groups are not listed
// there: their resources are arbitrary names, and clients report a group without resources as an
// error.
absl::Span<const AggregatedApi> BuiltInResourceMetrics();

}  // namespace skiff::apiserver
