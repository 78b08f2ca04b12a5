// Rewrites a command line from the syntax of kubectl's flag parser (pflag) into what CLI11 reads
// the same way.
//
// Threads: any; pure.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace skiff::cli {

struct OptionFacts {
  std::string long_name;  // Without dashes; empty if it has none.
  bool takes_value = false;
};
// Describes the option `name` ("-n" or "--namespace"), if there is one.
using OptionLookup = std::function<std::optional<OptionFacts>(const std::string& name)>;

// Moves the command to the front, past options that precede it: `-n team get pods`.
void MoveCommandFirst(const OptionLookup& lookup, std::vector<std::string>* words);

// Rewrites `-o=json`, whose value CLI11 takes to be "=json", and `--namespace=`, to which CLI11
// gives the next word.
std::vector<std::string> NormalizeOptions(const OptionLookup& lookup,
                                          const std::vector<std::string>& words);

}  // namespace skiff::cli
