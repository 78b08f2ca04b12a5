// The cost of a cluster per Go test, and of an explored run. go_cluster.go and explore.py measure.
#include <unistd.h>

#include <cstdlib>
#include <string>

#include "absl/strings/str_cat.h"
#include "bench/bench.h"
#include "bench/script.h"

namespace skiff::bench {

absl::StatusOr<Result> GoCluster(const Options& options) {
  const Scratch scratch;
  const std::string program = scratch.path() + "/go_cluster";
  const char* const kubernetes = std::getenv("SKIFF_KUBERNETES_BIN");
  const ScriptRun build("go build",
                        {"env", "CGO_ENABLED=0", "go", "build", "-C",
                         absl::StrCat(SKIFF_SOURCE_DIR, "/bindings/go/example"), "-o", program,
                         absl::StrCat(SKIFF_SOURCE_DIR, "/bench/go_cluster.go")},
                        scratch);
  if (access(program.c_str(), X_OK) != 0) return build.Failure();
  const ScriptRun run("go_cluster.go",
                      {"sh", absl::StrCat(SKIFF_SOURCE_DIR, "/tests/isolated.sh"), program,
                       absl::StrCat(SKIFF_BINARY_DIR, "/skiff"),
                       kubernetes == nullptr ? "" : kubernetes, absl::StrCat(options.rounds)},
                      scratch);
  Result result;
  result.figures = run.Values("skiff.");
  result.peer_name = "envtest";
  result.peer = run.Values("real.");
  if (result.figures.empty()) return run.Failure();
  for (const auto& [name, value] : result.figures) result.ratios[name] = result.peer[name] / value;
  result.ratio = result.ratios["test_ms"];
  return result;
}

absl::StatusOr<Result> ExploredRuns(const Options& options) {
  const Scratch scratch;
  const ScriptRun run(
      "explore.py",
      {"sh", absl::StrCat(SKIFF_SOURCE_DIR, "/tests/isolated.sh"), "env",
       absl::StrCat("PYTHONPATH=", SKIFF_SOURCE_DIR, "/bindings/python"),
       absl::StrCat("SKIFF_LIBRARY=", SKIFF_BINARY_DIR, "/libskiff.so"), "/usr/bin/python3", "-B",
       absl::StrCat(SKIFF_SOURCE_DIR, "/bench/explore.py"), absl::StrCat(options.rounds)},
      scratch);
  return run.Figures();
}

}  // namespace skiff::bench
