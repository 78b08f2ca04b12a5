// The Ingress proxy beside nginx as a proxy to the same back end. ingress.py does the work.
#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <sstream>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "bench/bench.h"

namespace skiff::bench {

absl::StatusOr<Result> Ingress(const Options& options) {
  if (geteuid() != 0) return absl::PermissionDeniedError("a node with an Ingress needs root");
  const Scratch scratch;
  const std::string log = scratch.path() + "/log";
  Wait(
      Spawn({"unshare", "--net", "--mount", "/usr/bin/python3", "-B",
             absl::StrCat(SKIFF_SOURCE_DIR, "/bench/ingress.py"),
             absl::StrCat(SKIFF_BINARY_DIR, "/skiff"), scratch.path(), absl::StrCat(options.rounds),
             absl::StrCat(std::max(1, static_cast<int>(options.seconds)))},
            log));
  std::stringstream output;
  output << std::ifstream(log).rdbuf();
  Result result;
  result.peer_name = "nginx";
  for (std::string line; std::getline(output, line);) {
    const std::vector<std::string> words = absl::StrSplit(line, ' ');
    double value = 0;
    if (words.size() != 3 || !absl::SimpleAtod(words[2], &value)) continue;
    (words[0] == "skiff" ? result.figures : result.peer)[words[1]] = value;
  }
  for (const char* name : {"http", "https", "http_1mib"}) {
    const std::string rate = absl::StrCat(name, "_requests_per_s");
    if (result.peer[rate] == 0) return absl::InternalError("ingress.py failed:\n" + output.str());
    result.ratios[name] = result.figures[rate] / result.peer[rate];
  }
  result.ratio = result.ratios["http"];
  return result;
}

}  // namespace skiff::bench
