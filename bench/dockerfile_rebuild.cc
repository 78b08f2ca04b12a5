// An unchanged Dockerfile built again, beside buildah. dockerfile_rebuild.py does the work.
#include "absl/strings/str_cat.h"
#include "bench/bench.h"
#include "bench/script.h"

namespace skiff::bench {

absl::StatusOr<Result> DockerfileRebuild(const Options& options) {
  const Scratch scratch;
  const ScriptRun run(
      "dockerfile_rebuild.py",
      {"sh", absl::StrCat(SKIFF_SOURCE_DIR, "/tests/isolated.sh"), "unshare", "--mount",
       "/usr/bin/python3", "-B", absl::StrCat(SKIFF_SOURCE_DIR, "/bench/dockerfile_rebuild.py"),
       absl::StrCat(SKIFF_BINARY_DIR, "/skiff"), absl::StrCat(options.rounds)},
      scratch);
  return run.Comparison("buildah");
}

}  // namespace skiff::bench
