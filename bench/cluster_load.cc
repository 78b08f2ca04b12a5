// Loads on a whole control plane over TLS. The scripts in cluster_load/ do the work.
#include <fstream>
#include <iostream>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/status.h"
#include "bench/bench.h"
#include "bench/traffic.h"

namespace skiff::bench {
namespace {

absl::StatusOr<Result> RunClusterLoad(const char* name, const Options& options) {
  SKIFF_RETURN_IF_ERROR(IsolateNetwork());
  const Scratch scratch;
  const std::string log = scratch.path() + "/log";
  std::vector<std::string> command = {"/usr/bin/python3",
                                      "-B",
                                      absl::StrCat(SKIFF_SOURCE_DIR, "/bench/cluster_load/main.py"),
                                      name,
                                      absl::StrCat(SKIFF_BINARY_DIR, "/skiff"),
                                      scratch.path()};
  command.insert(command.end(), options.load_arguments.begin(), options.load_arguments.end());
  Wait(Spawn(command, log));
  Result result;
  std::map<std::string, std::map<std::string, double>*> kinds = {
      {"figure", &result.figures}, {"peer", &result.peer}, {"ratio", &result.ratios}};
  std::string output;
  std::ifstream lines(log);
  for (std::string line; std::getline(lines, line);) {
    if (line == "done") {
      if (!result.peer.empty()) result.peer_name = "Kubernetes";
      return result;
    }
    absl::StrAppend(&output, "\n", line);
    const std::vector<std::string> words = absl::StrSplit(line, ' ');
    double value = 0;
    if (words.size() == 3 && kinds.contains(words[0]) && absl::SimpleAtod(words[2], &value)) {
      (*kinds[words[0]])[words[1]] = value;
    }
    if (words[0] == "baseline") std::cerr << line << "\n";
  }
  return absl::UnavailableError(absl::StrCat(name, " did not run to its end:", output));
}

}  // namespace

absl::StatusOr<Result> Versus(const Options& options) { return RunClusterLoad("versus", options); }
absl::StatusOr<Result> ScheduleScaling(const Options& options) {
  return RunClusterLoad("schedule-scaling", options);
}
absl::StatusOr<Result> LargeCluster(const Options& options) {
  return RunClusterLoad("large-cluster", options);
}
absl::StatusOr<Result> ShortJobs(const Options& options) {
  return RunClusterLoad("short-jobs", options);
}

}  // namespace skiff::bench
