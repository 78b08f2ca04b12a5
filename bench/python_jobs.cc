// Process Jobs from Python: 200 at once, and the first one. python_jobs.py does the work.
#include <fstream>
#include <sstream>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "bench/bench.h"

namespace skiff::bench {
namespace {

constexpr int kConcurrentPythonJobs = 200;

absl::StatusOr<Result> MeasurePythonJobs(const char* name, int count) {
  const Scratch scratch;
  const std::string log = scratch.path() + "/log";
  Wait(Spawn({"sh", absl::StrCat(SKIFF_SOURCE_DIR, "/tests/isolated.sh"), "env",
              absl::StrCat("PYTHONPATH=", SKIFF_SOURCE_DIR, "/bindings/python"),
              absl::StrCat("PYTHONPYCACHEPREFIX=", scratch.path(), "/bytecode"),
              absl::StrCat("SKIFF_LIBRARY=", SKIFF_BINARY_DIR, "/libskiff.so"), "/usr/bin/python3",
              absl::StrCat(SKIFF_SOURCE_DIR, "/bench/python_jobs.py"), name, absl::StrCat(count)},
             log));
  std::stringstream output;
  output << std::ifstream(log).rdbuf();
  Result result;
  for (std::string line; std::getline(output, line);) {
    const std::vector<std::string> words = absl::StrSplit(line, ' ');
    double value = 0;
    if (words.size() == 2 && absl::SimpleAtod(words[1], &value)) result.figures[words[0]] = value;
  }
  if (!result.figures.empty()) return result;
  return absl::InternalError("python_jobs.py failed:\n" + output.str());
}

}  // namespace

absl::StatusOr<Result> PythonJobs() {
  return MeasurePythonJobs("concurrent", kConcurrentPythonJobs);
}
absl::StatusOr<Result> PythonFirstJob(const Options& options) {
  return MeasurePythonJobs("first", options.rounds);
}

}  // namespace skiff::bench
