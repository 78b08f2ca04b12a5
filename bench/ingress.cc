// The Ingress proxy beside nginx as a proxy to the same back end. ingress.py does the work.
#include <unistd.h>

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "bench/bench.h"
#include "bench/script.h"

namespace skiff::bench {

absl::StatusOr<Result> Ingress(const Options& options) {
  if (geteuid() != 0) return absl::PermissionDeniedError("a node with an Ingress needs root");
  const Scratch scratch;
  const ScriptRun run(
      "ingress.py",
      {"unshare", "--net", "--mount", "/usr/bin/python3", "-B",
       absl::StrCat(SKIFF_SOURCE_DIR, "/bench/ingress.py"),
       absl::StrCat(SKIFF_BINARY_DIR, "/skiff"), scratch.path(), absl::StrCat(options.rounds),
       absl::StrCat(std::max(1, static_cast<int>(options.seconds)))},
      scratch);
  Result result;
  result.figures = run.Values("skiff ");
  result.peer_name = "nginx";
  result.peer = run.Values("nginx ");
  for (const char* name : {"http", "https", "http_1mib"}) {
    const std::string rate = absl::StrCat(name, "_requests_per_s");
    if (result.peer[rate] == 0) return run.Failure();
    result.ratios[name] = result.figures[rate] / result.peer[rate];
  }
  result.ratio = result.ratios["http"];
  return result;
}

}  // namespace skiff::bench
