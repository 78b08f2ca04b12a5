// `skiff test explore`: starts and restarts the program and runs the scenario, for an exploration
// that the cluster's test control API conducts.
//
// Threads: the main one, before any other has started.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "cli/test_cluster.h"

namespace skiff::cli {

// The options of the command, which docs/test-api.md describes.
struct ExploreOptions {
  TestClusterOptions cluster;
  std::string program;
  std::string scenario;
  std::string setup;
  std::vector<std::string> faults;
  std::vector<std::string> ignore;
  std::string replay;
  std::string budget = "0";
  std::string quiet_period = "200ms";
  std::string retry_period = "3s";
  std::string hold_period = "3s";
  std::string start_timeout = "30s";
  std::string patience = "5s";
  std::string timeout = "2m";
  bool cached_reads = false;
  bool json = false;
  bool verbose = false;
};

// Prints the progress and the report. Returns whether there was no finding.
absl::StatusOr<bool> Explore(const ExploreOptions& options);

}  // namespace skiff::cli
