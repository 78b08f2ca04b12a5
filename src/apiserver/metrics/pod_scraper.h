// Scrapes pods that have the annotation prometheus.io/scrape. The connection goes through the pod's
// kubelet, so the API server needs no route to the pod.
//
// Threads: its executor's.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "api/object.h"
#include "apiserver/metrics/exposition.h"
#include "client/node_api.h"

namespace skiff::apiserver {

// Whether the pod is running and asks to be scraped.
bool IsScrapeTarget(const api::Object& pod);

class PodScraper {
 public:
  using Result = absl::StatusOr<std::shared_ptr<const ScrapedMetrics>>;
  using Results = std::map<std::string, Result>;  // By pod name.
  using Done = std::function<void(const Results&)>;

  explicit PodScraper(Executor* loop) : loop_(loop) {}
  // Ends the scrapes that are under way without calling back.
  ~PodScraper();

  // `pods` are of one namespace; `nodes` may be null. A recent result is reused. Every pod gets an
  // entry within a few seconds.
  void Scrape(const std::vector<api::ObjectPtr>& pods, client::NodeDirectory* nodes, Done done);

 private:
  struct Target;
  void Begin(const corev1::Pod& pod, client::NodeDirectory* nodes,
             const std::shared_ptr<Target>& target);
  void ForgetUnused();

  Executor* const loop_;
  std::map<std::string, std::shared_ptr<Target>> targets_;  // By pod uid.
  Executor::TimerId cleanup_ = 0;
};

}  // namespace skiff::apiserver
