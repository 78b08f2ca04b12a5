// Sandboxes beside podman, crun and cp. sandboxes.py does the work.
#include <unistd.h>

#include "absl/strings/str_cat.h"
#include "bench/bench.h"
#include "bench/script.h"

namespace skiff::bench {
namespace {

absl::StatusOr<Result> MeasureSandboxes(const char* name, const char* peer, int rounds) {
  if (geteuid() != 0) return absl::PermissionDeniedError("a strict sandbox needs root");
  const Scratch scratch;
  const ScriptRun run(
      "sandboxes.py",
      {"unshare", "--net", "--mount", "env",
       absl::StrCat("PYTHONPATH=", SKIFF_SOURCE_DIR, "/bindings/python"),
       absl::StrCat("SKIFF_LIBRARY=", SKIFF_BINARY_DIR, "/libskiff.so"), "/usr/bin/python3", "-B",
       absl::StrCat(SKIFF_SOURCE_DIR, "/bench/sandboxes.py"), name, scratch.path(),
       absl::StrCat(rounds)},
      scratch);
  Result result;
  result.figures = run.Values("skiff ");
  result.peer_name = peer;
  result.peer = run.Values("peer ");
  result.ratio = run.Values("")["ratio"];
  if (result.ratio == 0) return run.Failure();
  return result;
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

}  // namespace skiff::bench
