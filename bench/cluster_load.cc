// Loads on a whole control plane over TLS. The scripts in cluster_load/ do the work.
#include <iostream>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "bench/bench.h"
#include "bench/script.h"
#include "bench/traffic.h"

namespace skiff::bench {
namespace {

absl::StatusOr<Result> RunClusterLoad(const char* name, const Options& options) {
  SKIFF_RETURN_IF_ERROR(IsolateNetwork());
  const Scratch scratch;
  std::vector<std::string> command = {"/usr/bin/python3",
                                      "-B",
                                      absl::StrCat(SKIFF_SOURCE_DIR, "/bench/cluster_load/main.py"),
                                      name,
                                      absl::StrCat(SKIFF_BINARY_DIR, "/skiff"),
                                      scratch.path()};
  command.insert(command.end(), options.load_arguments.begin(), options.load_arguments.end());
  const ScriptRun run(name, command, scratch);
  if (!absl::c_linear_search(run.lines(), "done")) return run.Failure();
  for (const std::string& line : run.lines()) {
    if (absl::StartsWith(line, "baseline ")) std::cerr << line << "\n";
  }
  Result result;
  result.figures = run.Values("figure ");
  result.peer = run.Values("peer ");
  result.ratios = run.Values("ratio ");
  if (!result.peer.empty()) result.peer_name = "Kubernetes";
  return result;
}

}  // namespace

absl::StatusOr<Result> Versus(const Options& options) { return RunClusterLoad("versus", options); }
absl::StatusOr<Result> ScheduleScaling(const Options& options) {
  return RunClusterLoad("schedule-scaling", options);
}
absl::StatusOr<Result> ServiceScaling(const Options& options) {
  return RunClusterLoad("service-scaling", options);
}
absl::StatusOr<Result> LargeCluster(const Options& options) {
  return RunClusterLoad("large-cluster", options);
}
absl::StatusOr<Result> ShortJobs(const Options& options) {
  return RunClusterLoad("short-jobs", options);
}
absl::StatusOr<Result> QueuedJobs(const Options& options) {
  return RunClusterLoad("queued-jobs", options);
}
absl::StatusOr<Result> WorkerHeap(const Options& options) {
  return RunClusterLoad("worker-heap", options);
}

}  // namespace skiff::bench
