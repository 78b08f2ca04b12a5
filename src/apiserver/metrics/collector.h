// Fetches the data behind the metrics APIs: statistics from kubelets, Prometheus metrics from pods,
// and the answers of an adapter that has registered an APIService. It fetches only on request, and
// its thread starts with the first one. A process has one collector.
//
// Threads: any. Callbacks run on the collector's threads, and are dropped after Stop().
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "apiserver/aggregation/aggregated_api.h"
#include "apiserver/aggregation/front_proxy.h"
#include "apiserver/metrics/pod_scraper.h"
#include "base/mutex.h"
#include "base/uv_executor.h"
#include "client/metrics_query.h"
#include "client/node_api.h"
#include "http/https_client.h"

namespace skiff::apiserver {

class MetricsCollector {
 public:
  using StatsByNode = std::map<std::string, absl::StatusOr<client::NodeStats>>;

  // A cluster on a virtual clock passes one of its loops, which must run until Stop(). With null
  // the collector makes its own.
  explicit MetricsCollector(Executor* loop) : loop_(loop) {}
  ~MetricsCollector();

  // `nodes` is used until Stop(). Before this call no node can be reached.
  void SetNodes(client::NodeDirectory* nodes);
  void SetFrontProxy(std::shared_ptr<const FrontProxy> proxy);
  // Call before the nodes stop. Blocks; idempotent.
  void Stop();

  // Every name gets an entry: an error if the node did not answer within a few seconds.
  void ReadNodes(std::set<std::string> names, std::function<void(const StatsByNode&)> done);
  // See PodScraper::Scrape.
  void ScrapePods(std::vector<api::ObjectPtr> pods, PodScraper::Done done);
  // Sends the query to an aggregated API server.
  void QueryAdapter(const AggregatedApi& adapter, const store::Snapshot& snapshot,
                    const client::MetricsQuery& query, client::MetricsCallback done);

 private:
  void Run(absl::AnyInvocable<void(Executor*, client::NodeDirectory*) &&> task);

  Mutex mutex_;
  Executor* loop_ ABSL_GUARDED_BY(mutex_);
  std::unique_ptr<UvExecutor> own_loop_ ABSL_GUARDED_BY(mutex_);
  client::NodeDirectory* nodes_ ABSL_GUARDED_BY(mutex_) = nullptr;
  std::shared_ptr<const FrontProxy> proxy_ ABSL_GUARDED_BY(mutex_);
  std::shared_ptr<HttpsClient> https_ ABSL_GUARDED_BY(mutex_);
  uint64_t adapter_requests_ ABSL_GUARDED_BY(mutex_) = 0;
  bool stopped_ ABSL_GUARDED_BY(mutex_) = false;
  std::unique_ptr<PodScraper> scraper_;  // On the loop.
  // On the loop. False after Stop(), when a loop of the cluster may still run earlier tasks.
  const std::shared_ptr<bool> running_ = std::make_shared<bool>(true);
};

}  // namespace skiff::apiserver
