// Sandboxes beside podman, crun, cp and ipykernel, the host's memory over many of them, and the
// start of pods beside bubblewrap and podman. sandboxes.py, pod_start.py and docker_run.py do the
// work.
#include <unistd.h>

#include "absl/strings/str_cat.h"
#include "bench/bench.h"
#include "bench/script.h"

namespace skiff::bench {
namespace {

absl::StatusOr<Result> MeasureSandboxes(const char* name, const char* peer, int rounds,
                                        const char* script = "sandboxes.py") {
  if (geteuid() != 0) return absl::PermissionDeniedError("a strict sandbox needs root");
  const Scratch scratch;
  const ScriptRun run(script,
                      {"unshare", "--net", "--mount", "env",
                       absl::StrCat("PYTHONPATH=", SKIFF_SOURCE_DIR, "/bindings/python"),
                       absl::StrCat("SKIFF_LIBRARY=", SKIFF_BINARY_DIR, "/libskiff.so"),
                       "/usr/bin/python3", "-B", absl::StrCat(SKIFF_SOURCE_DIR, "/bench/", script),
                       name, scratch.path(), absl::StrCat(rounds)},
                      scratch);
  return run.Comparison(peer);
}

}  // namespace

absl::StatusOr<Result> SandboxStart(const Options& options) {
  return MeasureSandboxes("start", "podman run", options.rounds);
}
absl::StatusOr<Result> SandboxExec(const Options& options) {
  return MeasureSandboxes("exec", "crun exec", options.rounds);
}
absl::StatusOr<Result> SandboxFiles(const Options& options) {
  return MeasureSandboxes("files", "cp", options.rounds);
}
absl::StatusOr<Result> SandboxCellLatency(const Options& options) {
  return MeasureSandboxes("cell", "ipykernel through jupyter_client", options.rounds);
}
absl::StatusOr<Result> SandboxMemory(const Options& options) {
  return MeasureSandboxes("memory", "", options.sandboxes);
}
absl::StatusOr<Result> DockerRun(const Options& options) {
  return MeasureSandboxes("run", "podman system service", options.rounds, "docker_run.py");
}
absl::StatusOr<Result> BwrapJob(const Options& options) {
  return MeasureSandboxes("job", "bwrap --unshare-all", options.rounds, "pod_start.py");
}
absl::StatusOr<Result> BwrapJobRate(const Options& options) {
  return MeasureSandboxes("job-rate", "bwrap --unshare-all", options.rounds, "pod_start.py");
}
absl::StatusOr<Result> BwrapSandbox(const Options& options) {
  return MeasureSandboxes("sandbox", "bwrap --unshare-all", options.rounds, "pod_start.py");
}
absl::StatusOr<Result> BwrapPool(const Options& options) {
  return MeasureSandboxes("pool", "bwrap --unshare-all", options.rounds, "pod_start.py");
}

}  // namespace skiff::bench
