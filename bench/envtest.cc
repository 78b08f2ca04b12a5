// The start of envtest's control plane, beside etcd and kube-apiserver. envtest.py does the work.
#include <fstream>
#include <sstream>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "bench/bench.h"

namespace skiff::bench {

absl::StatusOr<Result> EnvtestStart(const Options& options) {
  const Scratch scratch;
  const std::string log = scratch.path() + "/output";
  Wait(Spawn(
      {"unshare", "--map-root-user", "--net", "/usr/bin/python3", "-B",
       absl::StrCat(SKIFF_SOURCE_DIR, "/bench/envtest.py"),
       absl::StrCat(SKIFF_BINARY_DIR, "/skiff"), scratch.path(), absl::StrCat(options.rounds)},
      log));
  std::stringstream output;
  output << std::ifstream(log).rdbuf();
  Result result;
  result.peer_name = "kube-apiserver";
  for (std::string line; std::getline(output, line);) {
    const std::vector<std::string> words = absl::StrSplit(line, ' ');
    double value = 0;
    if (words.size() != 2 || !absl::SimpleAtod(words[1], &value)) continue;
    absl::string_view name = words[0];
    if (absl::ConsumePrefix(&name, "skiff.")) result.figures[std::string(name)] = value;
    if (absl::ConsumePrefix(&name, "real.")) result.peer[std::string(name)] = value;
  }
  if (result.figures.empty()) return absl::InternalError("envtest.py failed:\n" + output.str());
  for (const auto& [name, value] : result.figures) result.ratios[name] = result.peer[name] / value;
  result.ratio = result.ratios["start_ms"];
  return result;
}

}  // namespace skiff::bench
