#include "cli/arguments.h"

#include <algorithm>

namespace skiff::cli {

void MoveCommandFirst(const OptionLookup& lookup, std::vector<std::string>* words) {
  size_t at = 0;
  while (at < words->size() && (*words)[at].starts_with('-')) {
    const std::optional<OptionFacts> option = lookup((*words)[at]);
    at += option && option->takes_value ? 2 : 1;
  }
  if (at >= words->size()) return;
  const auto command = words->begin() + static_cast<std::ptrdiff_t>(at);
  std::rotate(words->begin(), command, command + 1);
}

std::vector<std::string> NormalizeOptions(const OptionLookup& lookup,
                                          const std::vector<std::string>& words) {
  std::vector<std::string> out;
  for (auto word = words.begin(); word != words.end(); ++word) {
    if (*word == "--") {
      out.insert(out.end(), word, words.end());
      break;
    }
    const size_t equals = word->find('=');
    const std::optional<OptionFacts> option =
        word->starts_with('-') ? lookup(word->substr(0, equals)) : std::nullopt;
    if (!option || option->long_name.empty() || equals == std::string::npos) {
      out.push_back(*word);
    } else if (option->takes_value && equals + 1 == word->size()) {
      out.push_back("--" + option->long_name);
      out.emplace_back();
    } else {
      out.push_back("--" + option->long_name + word->substr(equals));
    }
  }
  return out;
}

}  // namespace skiff::cli
