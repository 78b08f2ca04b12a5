// Benchmarks with real pods whose work a Python script does: workers.py, metrics.py, traffic.py.
#include <unistd.h>

#include "absl/strings/str_cat.h"
#include "bench/bench.h"
#include "bench/script.h"

namespace skiff::bench {
namespace {

constexpr int kMeshWorkers = 50;
constexpr int kIdleSeconds = 10;
constexpr int kSampledPods = 200;

absl::StatusOr<Result> MeasureByScript(const char* script, const char* name, int count) {
  if (geteuid() != 0) return absl::PermissionDeniedError("real pods need root");
  const Scratch scratch;
  const ScriptRun run(
      script,
      {"unshare", "--net", "--mount", "/usr/bin/python3", "-B",
       absl::StrCat(SKIFF_SOURCE_DIR, "/bench/", script), absl::StrCat(SKIFF_BINARY_DIR, "/skiff"),
       scratch.path(), name, absl::StrCat(count)},
      scratch);
  return run.Figures();
}

}  // namespace

absl::StatusOr<Result> WorkerJoin(const Options& options) {
  return MeasureByScript("workers.py", "join", options.rounds);
}
absl::StatusOr<Result> WorkerIdle() { return MeasureByScript("workers.py", "idle", kIdleSeconds); }
absl::StatusOr<Result> WorkerMesh() { return MeasureByScript("workers.py", "mesh", kMeshWorkers); }

absl::StatusOr<Result> MetricsSampling() {
  return MeasureByScript("metrics.py", "sampling", kSampledPods);
}
absl::StatusOr<Result> AutoscaleLatency(const Options& options) {
  return MeasureByScript("metrics.py", "autoscale", options.rounds);
}

absl::StatusOr<Result> Policy(const Options& options) {
  return MeasureByScript("traffic.py", "policy", options.rounds);
}
absl::StatusOr<Result> LoadBalancerFailover(const Options& options) {
  return MeasureByScript("traffic.py", "failover", options.rounds);
}

}  // namespace skiff::bench
