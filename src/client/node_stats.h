// The resource usage of a node and its pods, and the two formats in which a kubelet reports it.
//
// Threads: any; these are plain values.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"

namespace skiff::client {

struct ResourceUsage {
  int64_t cpu_nanoseconds = 0;  // Cumulative.
  int64_t cpu_nanocores = 0;    // The average over NodeStats::window.
  int64_t memory_bytes = 0;     // The working set.

  void Add(const ResourceUsage& other) {
    cpu_nanoseconds += other.cpu_nanoseconds;
    cpu_nanocores += other.cpu_nanocores;
    memory_bytes += other.memory_bytes;
  }
};

struct ContainerStats {
  std::string name;
  absl::Time started_at;
  ResourceUsage usage;
};

struct PodStats {
  std::string name_space;
  std::string name;
  std::string uid;
  absl::Time started_at;
  std::vector<ContainerStats> containers;  // The running ones.

  ResourceUsage Total() const;
};

// How much of a resource a machine has, and how much of that is free.
struct Supply {
  int64_t capacity = 0;
  int64_t available = 0;
};

struct NodeStats {
  std::string name;
  absl::Time time;
  absl::Duration window;  // Zero if every value is simulated.
  ResourceUsage usage;
  // A simulated node has only the first.
  std::optional<Supply> memory_bytes;
  std::optional<Supply> disk_bytes;
  std::optional<Supply> inodes;
  std::optional<Supply> pids;
  std::vector<PodStats> pods;
};

// Returns the body of /stats/summary. It has one field that Kubernetes lacks, node.windowMillis.
std::string SummaryJson(const NodeStats& stats);
// The inverse. kInvalidArgument: the text is no summary.
absl::StatusOr<NodeStats> ParseSummary(absl::string_view json);

// Returns the body of /metrics/resource, in the Prometheus text format.
std::string ResourceMetricsText(const NodeStats& stats);

}  // namespace skiff::client
