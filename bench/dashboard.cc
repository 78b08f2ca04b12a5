// The dashboard in headless Chromium with 5,000 pods. dashboard.py does the work.
#include <unistd.h>

#include "absl/strings/str_cat.h"
#include "bench/bench.h"
#include "bench/script.h"

namespace skiff::bench {

absl::StatusOr<Result> DashboardLoad(const Options& options) {
  if (geteuid() != 0) return absl::PermissionDeniedError("a network namespace needs root");
  const Scratch scratch;
  const ScriptRun run(
      "dashboard.py",
      {"unshare", "--net", "env", absl::StrCat("SKIFF_BINARY=", SKIFF_BINARY_DIR, "/skiff"),
       absl::StrCat("PYTHONPATH=", SKIFF_SOURCE_DIR, "/tests:", SKIFF_SOURCE_DIR,
                    "/tests/dashboard"),
       "/usr/bin/python3", "-B", absl::StrCat(SKIFF_SOURCE_DIR, "/bench/dashboard.py"),
       absl::StrCat(options.rounds)},
      scratch);
  return run.Figures();
}

}  // namespace skiff::bench
