// What the kubelet's metrics report of a pod besides the CPU and memory use that StatsSampler has:
// the other counters of its cgroups, its network interfaces, its claims and its logs.
//
// Threads: any but an event loop; the functions block on the kernel.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "client/node_stats.h"
#include "node/stats/cgroup_series.h"
#include "node/stats/stats_sampler.h"

namespace skiff::node {

struct InterfaceCounters {
  struct Direction {
    int64_t bytes = 0;
    int64_t packets = 0;
    int64_t errors = 0;
    int64_t dropped = 0;
  };
  std::string name;
  Direction received;
  Direction transmitted;
};

// The file system that holds a claim.
struct ClaimUsage {
  std::string volume;
  std::string claim;
  client::Supply bytes;
  int64_t used_bytes = 0;
  client::Supply inodes;
};

struct PodMeasurements {
  struct Container {
    std::string cgroup;
    SeriesValues series;
    int64_t log_bytes = 0;
  };
  SampledPod pod;
  std::string cgroup;
  SeriesValues series;
  std::map<std::string, Container> containers;  // The running ones, by name.
  std::vector<InterfaceCounters> interfaces;    // None for a pod on the host's network.
  std::vector<ClaimUsage> claims;
};

struct NodeMeasurements {
  client::NodeStats stats;
  std::vector<InterfaceCounters> interfaces;
  std::map<std::string, PodMeasurements> pods;  // By uid.
};

struct MeasurementScope {
  std::string state_dir;
  std::string cgroup;    // As NodeOptions::cgroup.
  bool cgroups = false;  // Includes the network interfaces.
  bool disks = false;    // Claims and logs.
};

// Fills in the rest of `node`, whose `pods` have only their `pod`. Simulated pods are left as they
// are, and what cannot be read is left out.
void MeasurePods(const MeasurementScope& scope, NodeMeasurements* node);

}  // namespace skiff::node
