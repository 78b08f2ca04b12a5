// The files of Jobs beside cp, tar and the last release. job_files.py does the work.
#include <unistd.h>

#include "absl/strings/str_cat.h"
#include "bench/bench.h"
#include "bench/script.h"

namespace skiff::bench {
namespace {

// `peer` is empty for a benchmark without one.
absl::StatusOr<Result> MeasureJobFiles(const char* name, const std::string& peer, int64_t size,
                                       int rounds) {
  if (geteuid() != 0) return absl::PermissionDeniedError("containers need root");
  const Scratch scratch;
  const ScriptRun run(
      "job_files.py",
      {"unshare", "--mount", "sh", absl::StrCat(SKIFF_SOURCE_DIR, "/tests/isolated.sh"), "env",
       absl::StrCat("PYTHONPATH=", SKIFF_SOURCE_DIR, "/bindings/python"),
       absl::StrCat("SKIFF_LIBRARY=", SKIFF_BINARY_DIR, "/libskiff.so"), "/usr/bin/python3", "-B",
       absl::StrCat(SKIFF_SOURCE_DIR, "/bench/job_files.py"), name, scratch.path(),
       absl::StrCat(size), absl::StrCat(rounds)},
      scratch);
  return run.Comparison(peer);
}

}  // namespace

absl::StatusOr<Result> JobFiles(const Options& options) {
  return MeasureJobFiles("transfer", "openssl and cp", options.mib.value_or(2048), options.rounds);
}
absl::StatusOr<Result> JobFilesMemory(const Options& options) {
  return MeasureJobFiles("memory", "", options.mib.value_or(2048), options.rounds);
}
absl::StatusOr<Result> JobFilesCached(const Options& options) {
  return MeasureJobFiles("cached", "no input", options.mib.value_or(1024), options.rounds);
}
absl::StatusOr<Result> JobFilesTree(const Options& options) {
  return MeasureJobFiles("tree", "tar", options.keys, options.rounds);
}
absl::StatusOr<Result> JobFilesSmall(const Options& options) {
  return MeasureJobFiles("small", "2dbcdbce", 1024, options.rounds);
}

}  // namespace skiff::bench
