// Node's answer to a request for its resource usage (stats_sampler.h), and its pod start metric.
#include "node/node.h"
#include "node/stats_sampler.h"

namespace skiff::node {

std::vector<SampledPod> Node::PodsWithRunningContainers() const {
  std::vector<SampledPod> out;
  for (const auto& [uid, pod] : pods_) {
    if (pod->object == nullptr || pod->runtime == nullptr || !AnyRunning(pod->state)) continue;
    out.push_back({pod->object, pod->runtime, *pod->state});
  }
  return out;
}

bool Node::MeasuresMachine() const {
  return std::any_of(options_.runtimes.begin(), options_.runtimes.end(),
                     [](const auto& entry) { return entry.second->MeasuresUsage(); });
}

void Node::RecordPodStart(Pod& pod) {
  const std::optional<absl::Duration> first_seen = std::exchange(pod.first_seen, std::nullopt);
  if (!first_seen || !pod.state || metrics_ == nullptr) return;
  if (pod_start_durations_ == nullptr) {
    pod_start_durations_ =
        &metrics_->Histogram("kubelet_pod_start_duration_seconds",
                             "Time from a kubelet first seeing a pod until it runs.");
  }
  pod_start_durations_->Observe(absl::ToDoubleSeconds(loop_->clock().Monotonic() - *first_seen));
}

void Node::ReadStats(Executor* reply_on, client::StatsCallback done) {
  loop_->Post([this, alive = alive_, reply_on, done = std::move(done)] {
    if (!*alive) return;
    if (sampler_ == nullptr) {
      const bool real = MeasuresMachine();
      sampler_ = std::make_shared<StatsSampler>(
          StatsSampler::Options{options_.name, options_.state_dir, !real,
                                real && !options_.shares_machine, options_.memory_bytes},
          loop_, &pool_,
          [this] { return running_ ? std::optional(PodsWithRunningContainers()) : std::nullopt; });
    }
    sampler_->Read([reply_on, done](const absl::StatusOr<client::NodeStats>& stats) {
      reply_on->Post([done, stats]() mutable { done(std::move(stats)); });
    });
  });
}

}  // namespace skiff::node
