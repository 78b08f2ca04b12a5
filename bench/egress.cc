// Sandboxes under Allow beside those with network=True. egress.py does the work.
#include <unistd.h>

#include "absl/strings/str_cat.h"
#include "bench/bench.h"
#include "bench/script.h"

namespace skiff::bench {
namespace {

absl::StatusOr<Result> MeasureEgress(const char* name, const Options& options) {
  constexpr int kDownloadMib = 1024;
  if (geteuid() != 0) return absl::PermissionDeniedError("a strict sandbox needs root");
  const Scratch scratch;
  const ScriptRun run(
      "egress.py",
      {"env",
       absl::StrCat("PYTHONPATH=", SKIFF_SOURCE_DIR, "/bindings/python:", SKIFF_SOURCE_DIR,
                    "/tests"),
       absl::StrCat("SKIFF_LIBRARY=", SKIFF_BINARY_DIR, "/libskiff.so"), "/usr/bin/python3", "-B",
       absl::StrCat(SKIFF_SOURCE_DIR, "/bench/egress.py"), name, scratch.path(),
       absl::StrCat(options.rounds), absl::StrCat(options.mib.value_or(kDownloadMib))},
      scratch);
  return run.Comparison("network=True");
}

}  // namespace

absl::StatusOr<Result> EgressDownload(const Options& options) {
  return MeasureEgress("download", options);
}
absl::StatusOr<Result> EgressStart(const Options& options) {
  return MeasureEgress("start", options);
}

}  // namespace skiff::bench
