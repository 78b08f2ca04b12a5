// Measures a node and its pods when a reader asks; nothing is sampled otherwise. CPU rates are the
// difference between two samples, so the first read after a long pause takes a quarter second.
//
// Threads: the node's event loop. Files are read on the pool.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "api/object.h"
#include "base/executor.h"
#include "client/node_stats.h"
#include "node/pods/pod_copies.h"
#include "runtime/runtime.h"

namespace skiff::node {

class StatsSampler {
 public:
  struct Options {
    std::string node_name;
    std::string state_dir;
    bool simulated = false;      // Nothing is read from the machine.
    bool whole_machine = false;  // The node's usage is the machine's, not the sum of its pods.
    int64_t memory_bytes = 0;    // The capacity of a simulated node.
  };
  // Returns the pods with running containers, or nothing once the node has stopped.
  using ListPods = std::function<std::optional<std::vector<SampledPod>>()>;
  using Reader = std::function<void(const absl::StatusOr<client::NodeStats>&)>;

  // `loop` and `pool` outlive the sampler.
  StatsSampler(Options options, Executor* loop, WorkPool* pool, ListPods list_pods);
  ~StatsSampler() { *alive_ = false; }

  // Calls `reader`, possibly before returning. kUnavailable: the node has stopped.
  void Read(Reader reader);

 private:
  // Cumulative CPU time by container instance; the node's own has the empty key.
  struct CpuCounters {
    absl::Duration at;  // By the monotonic clock.
    absl::flat_hash_map<std::string, int64_t> nanoseconds;
  };
  struct Measurement {
    client::NodeStats stats;
    std::vector<bool> simulated;  // By the index in stats.pods.
  };

  static Measurement Measure(const Options& options, const std::vector<SampledPod>& pods);
  void Sample();
  void OnMeasured(Measurement measured, absl::Duration at);
  void CompleteContainers(Measurement* measured, CpuCounters* counters) const;
  void CompleteNode(client::NodeStats* stats, CpuCounters* counters) const;
  void Answer(const absl::StatusOr<client::NodeStats>& stats);

  const Options options_;
  Executor* const loop_;
  WorkPool* const pool_;
  const ListPods list_pods_;
  std::vector<Reader> readers_;  // Not empty while a sample is under way.
  std::deque<CpuCounters> history_;
  std::optional<client::NodeStats> latest_;  // That of history_.back().
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace skiff::node
