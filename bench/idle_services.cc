// Services that sleep: the wake-up, the cost while awake, and memory. idle_services.py does the
// work.
#include <unistd.h>

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "bench/bench.h"
#include "bench/script.h"

namespace skiff::bench {
namespace {

absl::StatusOr<Result> MeasureIdleServices(const char* name, const char* peer, int number,
                                           const Options& options) {
  if (geteuid() != 0) return absl::PermissionDeniedError("pods with a network need root");
  const Scratch scratch;
  const ScriptRun run(
      "idle_services.py",
      {"unshare", "--net", "--mount", "env",
       absl::StrCat("PYTHONPATH=", SKIFF_SOURCE_DIR, "/bindings/python:", SKIFF_SOURCE_DIR,
                    "/tests"),
       absl::StrCat("SKIFF_LIBRARY=", SKIFF_BINARY_DIR, "/libskiff.so"),
       absl::StrCat("SKIFF_BINARY=", SKIFF_BINARY_DIR, "/skiff"), "/usr/bin/python3", "-B",
       absl::StrCat(SKIFF_SOURCE_DIR, "/bench/idle_services.py"), name, scratch.path(),
       absl::StrCat(number), absl::StrCat(std::max(1, static_cast<int>(options.seconds)))},
      scratch);
  return run.Comparison(peer);
}

}  // namespace

absl::StatusOr<Result> SleepWake(const Options& options) {
  return MeasureIdleServices("wake", "podman run", options.rounds, options);
}
absl::StatusOr<Result> SleepAwake(const Options& options) {
  return MeasureIdleServices("awake", "a plain Service", options.rounds, options);
}
absl::StatusOr<Result> SleepMemory(const Options& options) {
  constexpr int kApplications = 1000;
  return MeasureIdleServices("memory", "", kApplications, options);
}

}  // namespace skiff::bench
