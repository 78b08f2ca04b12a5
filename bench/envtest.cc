// The start of envtest's control plane, beside etcd and kube-apiserver. envtest.py does the work.
#include "absl/strings/str_cat.h"
#include "bench/bench.h"
#include "bench/script.h"

namespace skiff::bench {

absl::StatusOr<Result> EnvtestStart(const Options& options) {
  const Scratch scratch;
  const ScriptRun run(
      "envtest.py",
      {"unshare", "--map-root-user", "--net", "/usr/bin/python3", "-B",
       absl::StrCat(SKIFF_SOURCE_DIR, "/bench/envtest.py"),
       absl::StrCat(SKIFF_BINARY_DIR, "/skiff"), scratch.path(), absl::StrCat(options.rounds)},
      scratch);
  Result result;
  result.figures = run.Values("skiff.");
  result.peer_name = "kube-apiserver";
  result.peer = run.Values("real.");
  if (result.figures.empty()) return run.Failure();
  for (const auto& [name, value] : result.figures) result.ratios[name] = result.peer[name] / value;
  result.ratio = result.ratios["start_ms"];
  return result;
}

}  // namespace skiff::bench
