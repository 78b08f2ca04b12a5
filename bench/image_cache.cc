// An unchanged image definition until its Job starts. image_cache.py does the work.
#include "absl/strings/str_cat.h"
#include "bench/bench.h"
#include "bench/script.h"

namespace skiff::bench {

absl::StatusOr<Result> ImageCache(const Options& options) {
  const Scratch scratch;
  const ScriptRun run(
      "image_cache.py",
      {"sh", absl::StrCat(SKIFF_SOURCE_DIR, "/tests/isolated.sh"), "env",
       absl::StrCat("PYTHONPATH=", SKIFF_SOURCE_DIR, "/bindings/python"),
       absl::StrCat("SKIFF_LIBRARY=", SKIFF_BINARY_DIR, "/libskiff.so"), "/usr/bin/python3", "-B",
       absl::StrCat(SKIFF_SOURCE_DIR, "/bench/image_cache.py"), absl::StrCat(options.rounds)},
      scratch);
  return run.Figures();
}

}  // namespace skiff::bench
