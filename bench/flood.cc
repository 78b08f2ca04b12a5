// The latency of one client's GETs while another floods the API server. flood.py does the work.
#include "absl/strings/str_cat.h"
#include "bench/bench.h"
#include "bench/script.h"

namespace skiff::bench {

absl::StatusOr<Result> ApiFlood(const Options& options) {
  const Scratch scratch;
  const ScriptRun run("flood.py",
                      {"/usr/bin/python3", "-B", absl::StrCat(SKIFF_SOURCE_DIR, "/bench/flood.py"),
                       absl::StrCat(SKIFF_BINARY_DIR, "/skiff"), scratch.path(),
                       absl::StrCat(options.seconds * options.rounds)},
                      scratch);
  return run.Figures();
}

}  // namespace skiff::bench
