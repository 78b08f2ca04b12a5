// Runs a script that does the measuring for a benchmark, and reads the values that it prints.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "bench/bench.h"

namespace skiff::bench {

class ScriptRun {
 public:
  // Runs the command to its end. `name` stands for it in errors.
  ScriptRun(std::string name, const std::vector<std::string>& command, const Scratch& scratch);

  // Standard output and standard error together.
  const std::vector<std::string>& lines() const { return lines_; }
  // Returns the values of the lines "<prefix>NAME VALUE", by name.
  std::map<std::string, double> Values(absl::string_view prefix) const;
  // Returns the lines "NAME VALUE" as figures, or Failure() if there is none.
  absl::StatusOr<Result> Figures() const;
  // Returns the lines "skiff NAME VALUE", "peer NAME VALUE" and "ratio VALUE". Failure() if Skiff
  // has no figure, or if `peer` is not empty and there is no ratio.
  absl::StatusOr<Result> Comparison(const std::string& peer) const;
  // Returns an error that quotes the output.
  absl::Status Failure() const;

 private:
  std::string name_;
  std::vector<std::string> lines_;
};

}  // namespace skiff::bench
