// Node-pressure eviction: thresholds, and the order in which pods are evicted.
//
// Threads: any; the functions are pure.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "api/object.h"
#include "client/node_stats.h"

namespace skiff::node {

// In the order in which the kubelet relieves them.
enum class PressureSignal : uint8_t { kMemory, kDisk, kInodes, kPids };

struct EvictionThreshold {
  PressureSignal signal = PressureSignal::kMemory;
  int64_t amount = 0;  // The threshold is this plus `fraction` of the capacity.
  double fraction = 0;
};

// Reads "memory.available<100Mi,nodefs.available<5%". The empty text and "none" mean no threshold.
// kInvalidArgument quotes the malformed part.
absl::StatusOr<std::vector<EvictionThreshold>> ParseEvictionThresholds(absl::string_view text);

struct Shortage {
  PressureSignal signal = PressureSignal::kMemory;
  int64_t threshold = 0;
  int64_t available = 0;

  const char* Condition() const;  // "MemoryPressure"
  const char* Resource() const;   // "memory"
  std::string EvictionMessage() const;
};

// Returns the thresholds that the supplies in `stats` are below, in the order of their signals.
std::vector<Shortage> FindShortages(const std::vector<EvictionThreshold>& thresholds,
                                    const client::NodeStats& stats);

struct EvictionCandidate {
  api::ObjectPtr pod;
  int64_t usage = 0;  // Of the scarce resource.
};

// Pods that use more than they request come first, which puts BestEffort before Guaranteed; then
// lower priority; then the larger excess. Critical pods are left out.
std::vector<EvictionCandidate> RankForEviction(PressureSignal signal,
                                               std::vector<EvictionCandidate> candidates);

// Whether a node with that condition admits the pod.
bool IsAdmittedUnder(absl::string_view condition, const corev1::Pod& pod);

}  // namespace skiff::node
