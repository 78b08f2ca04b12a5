// The dashboard in headless Chromium with 5,000 pods. dashboard.py does the work.
#include <unistd.h>

#include <fstream>
#include <sstream>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "bench/bench.h"

namespace skiff::bench {

absl::StatusOr<Result> DashboardLoad(const Options& options) {
  if (geteuid() != 0) return absl::PermissionDeniedError("a network namespace needs root");
  const Scratch scratch;
  const std::string log = scratch.path() + "/log";
  Wait(Spawn({"unshare", "--net", "env", absl::StrCat("SKIFF_BINARY=", SKIFF_BINARY_DIR, "/skiff"),
              "/usr/bin/python3", "-B", absl::StrCat(SKIFF_SOURCE_DIR, "/bench/dashboard.py"),
              absl::StrCat(options.rounds)},
             log));
  std::stringstream output;
  output << std::ifstream(log).rdbuf();
  Result result;
  for (std::string line; std::getline(output, line);) {
    const std::vector<std::string> words = absl::StrSplit(line, ' ');
    double value = 0;
    if (words.size() == 2 && absl::SimpleAtod(words[1], &value)) result.figures[words[0]] = value;
  }
  if (result.figures.empty()) return absl::InternalError("dashboard.py failed:\n" + output.str());
  return result;
}

}  // namespace skiff::bench
