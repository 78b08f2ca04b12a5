// A simulated cluster for one test: `skiff test start` and `skiff test run`.
//
// Threads: the main one, before any other has started.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "base/unique_fd.h"
#include "skiff/cluster.h"

namespace skiff::cli {

struct TestClusterOptions {
  int nodes = 1;
  int members = 1;
  std::string clock;  // Empty: virtual with `auto_advance`, otherwise real.
  std::optional<uint64_t> seed;
  std::vector<std::string> controllers_off;
  bool no_workload_controllers = false;
  std::vector<std::string> files;  // Applied before the cluster is handed over.
  bool auto_complete = false;
  std::string pod_rules;
  bool auto_advance = false;
};

// A file in memory, which other processes of this user can open while this process lives.
struct MemoryFile {
  static absl::StatusOr<MemoryFile> Create(const std::string& contents);

  UniqueFd fd;
  std::string path;
};

struct TestCluster {
  // Blocks SIGINT, SIGTERM, SIGHUP and SIGCHLD, which then arrive at `signals`.
  static absl::StatusOr<TestCluster> Open(const TestClusterOptions& options);
  // Waits for a signal, and returns its number, or 0 after `timeout_ms`; -1 waits without a limit.
  int NextSignal(int timeout_ms) const;

  UniqueFd signals;
  std::unique_ptr<Cluster> cluster;
  MemoryFile kubeconfig;
};

// Prints the client configuration, and serves until a signal arrives, `parent` ends (0: the parent
// of this process) or, with `watch_stdin`, standard input ends.
absl::Status StartTestCluster(const TestClusterOptions& options, int parent, bool watch_stdin);

// Runs a command against a new cluster, and returns its exit status as a shell reports it.
absl::StatusOr<int> RunWithTestCluster(const TestClusterOptions& options,
                                       const std::vector<std::string>& command);

}  // namespace skiff::cli
