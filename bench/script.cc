#include "bench/script.h"

#include <fstream>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"

namespace skiff::bench {

ScriptRun::ScriptRun(std::string name, const std::vector<std::string>& command,
                     const Scratch& scratch)
    : name_(std::move(name)) {
  const std::string log = scratch.path() + "/script-output";
  Wait(Spawn(command, log));
  std::ifstream output(log);
  for (std::string line; std::getline(output, line);) lines_.push_back(line);
}

std::map<std::string, double> ScriptRun::Values(absl::string_view prefix) const {
  std::map<std::string, double> values;
  for (absl::string_view line : lines_) {
    if (!absl::ConsumePrefix(&line, prefix)) continue;
    const std::vector<std::string> words = absl::StrSplit(line, ' ');
    double value = 0;
    if (words.size() == 2 && absl::SimpleAtod(words[1], &value)) values[words[0]] = value;
  }
  return values;
}

absl::StatusOr<Result> ScriptRun::Figures() const {
  Result result;
  result.figures = Values("");
  if (result.figures.empty()) return Failure();
  return result;
}

absl::StatusOr<Result> ScriptRun::Comparison(const std::string& peer) const {
  Result result;
  result.figures = Values("skiff ");
  result.peer_name = peer;
  result.peer = Values("peer ");
  result.ratio = Values("")["ratio"];
  if (result.figures.empty() || (!peer.empty() && result.ratio == 0)) return Failure();
  return result;
}

absl::Status ScriptRun::Failure() const {
  return absl::InternalError(absl::StrCat(name_, " failed:\n", absl::StrJoin(lines_, "\n")));
}

}  // namespace skiff::bench
