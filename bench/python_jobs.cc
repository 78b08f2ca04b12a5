// Process Jobs from Python: 200 at once, and the first one. python_jobs.py does the work.
#include "absl/strings/str_cat.h"
#include "bench/bench.h"
#include "bench/script.h"

namespace skiff::bench {
namespace {

constexpr int kConcurrentPythonJobs = 200;

absl::StatusOr<Result> MeasurePythonJobs(const char* name, int count) {
  const Scratch scratch;
  const ScriptRun run(
      "python_jobs.py",
      {"sh", absl::StrCat(SKIFF_SOURCE_DIR, "/tests/isolated.sh"), "env",
       absl::StrCat("PYTHONPATH=", SKIFF_SOURCE_DIR, "/bindings/python"),
       absl::StrCat("PYTHONPYCACHEPREFIX=", scratch.path(), "/bytecode"),
       absl::StrCat("SKIFF_LIBRARY=", SKIFF_BINARY_DIR, "/libskiff.so"), "/usr/bin/python3",
       absl::StrCat(SKIFF_SOURCE_DIR, "/bench/python_jobs.py"), name, absl::StrCat(count)},
      scratch);
  return run.Figures();
}

}  // namespace

absl::StatusOr<Result> PythonJobs() {
  return MeasurePythonJobs("concurrent", kConcurrentPythonJobs);
}
absl::StatusOr<Result> PythonFirstJob(const Options& options) {
  return MeasurePythonJobs("first", options.rounds);
}

}  // namespace skiff::bench
