#include "images/dockerfile/expansion.h"

#include <fnmatch.h>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "base/status.h"

namespace skiff::images {
namespace {

constexpr int kMostNestedVariables = 50;
constexpr size_t kMostExpandedBytes = 4 << 20;
// Matching takes time by the cube of the length.
constexpr size_t kMostMatchedBytes = 2048;

bool MatchesShellPattern(const std::string& pattern, const std::string& text) {
  return fnmatch(pattern.c_str(), text.c_str(), 0) == 0;
}

// `operation` is #, ##, % or %%.
std::string TrimByPattern(const std::string& value, absl::string_view operation,
                          const std::string& pattern) {
  for (size_t i = 0; i <= value.size(); ++i) {
    const size_t length = operation.size() == 2 ? value.size() - i : i;
    const size_t rest = value.size() - length;
    if (operation[0] == '#') {
      if (MatchesShellPattern(pattern, value.substr(0, length))) return value.substr(length);
    } else if (MatchesShellPattern(pattern, value.substr(rest))) {
      return value.substr(0, rest);
    }
  }
  return value;
}

std::string ReplaceByPattern(const std::string& value, const std::string& pattern,
                             const std::string& replacement, bool all) {
  std::string out;
  for (size_t at = 0; at < value.size() && out.size() <= kMostExpandedBytes;) {
    size_t length = value.size() - at;
    while (length > 0 && !MatchesShellPattern(pattern, value.substr(at, length))) --length;
    if (length == 0) {
      out += value[at++];
      continue;
    }
    out += replacement;
    at += length;
    if (!all) return out + value.substr(at);
  }
  return out;
}

class WordScanner {
 public:
  enum class Mode { kWord, kPattern, kDoubleQuoted, kDocument };

  WordScanner(const Expander& expander, absl::string_view text)
      : expander_(expander), rest_(text) {}

  // Reads up to one of `stops`, which is not consumed, or to the end.
  absl::StatusOr<std::string> Read(Mode mode, absl::string_view stops = "") {
    std::string out;
    const bool has_quotes = mode == Mode::kWord || mode == Mode::kPattern;
    while (!rest_.empty() && !absl::StrContains(stops, rest_[0])) {
      const char c = Take();
      if (c == expander_.escape) {
        out += ReadEscaped(mode);
      } else if (c == '$') {
        SKIFF_ASSIGN_OR_RETURN(const std::string value, ReadVariable());
        out += value;
      } else if (has_quotes && (c == '\'' || c == '"')) {
        SKIFF_ASSIGN_OR_RETURN(const std::string quoted, ReadQuoted(c));
        out += quoted;
      } else {
        out += c;
      }
      if (out.size() > kMostExpandedBytes) {
        return absl::InvalidArgumentError("the text expands to more than 4 MiB");
      }
    }
    return out;
  }

 private:
  char Take() {
    const char c = rest_[0];
    rest_.remove_prefix(1);
    return c;
  }

  std::string ReadEscaped(Mode mode) {
    const char escape = expander_.escape;
    if (rest_.empty()) return "";
    if (mode == Mode::kPattern) return {'\\', Take()};
    if (mode == Mode::kDocument && absl::ConsumePrefix(&rest_, "\n")) return "";
    const char c = rest_[0];
    const bool is_special =
        mode == Mode::kWord || c == '$' || c == escape || (c == '"' && mode == Mode::kDoubleQuoted);
    return std::string(1, is_special ? Take() : escape);
  }

  absl::StatusOr<std::string> ReadQuoted(char quote) {
    std::string out;
    if (quote == '"') {
      SKIFF_ASSIGN_OR_RETURN(out, Read(Mode::kDoubleQuoted, "\""));
    } else {
      while (!rest_.empty() && rest_[0] != quote) out += Take();
    }
    if (rest_.empty()) {
      return absl::InvalidArgumentError(
          absl::StrCat("the quote ", std::string(1, quote), " is not closed"));
    }
    Take();
    return out;
  }

  absl::StatusOr<std::string> ReadVariable() {
    const bool braced = absl::ConsumePrefix(&rest_, "{");
    std::string name;
    while (!rest_.empty() && (absl::ascii_isalnum(rest_[0]) || rest_[0] == '_')) name += Take();
    const auto found = expander_.variables.find(name);
    const std::string* const value = found == expander_.variables.end() ? nullptr : &found->second;
    if (name.empty()) {
      if (braced) return absl::InvalidArgumentError("a name must follow ${");
      return "$";
    }
    if (!braced || absl::ConsumePrefix(&rest_, "}")) return value == nullptr ? "" : *value;
    if (++depth_ > kMostNestedVariables) {
      return absl::InvalidArgumentError("the variables are nested too deeply");
    }
    SKIFF_ASSIGN_OR_RETURN(const std::string out, ReadOperation(name, value));
    --depth_;
    if (absl::ConsumePrefix(&rest_, "}")) return out;
    return absl::InvalidArgumentError(absl::StrCat("${", name, " has no closing }"));
  }

  absl::StatusOr<std::string> ReadOperation(const std::string& name, const std::string* value) {
    if (rest_.empty()) return "";
    const std::string text = value == nullptr ? "" : *value;
    for (const absl::string_view operation : {"##", "#", "%%", "%", "//", "/"}) {
      if (absl::ConsumePrefix(&rest_, operation)) return ReadPatternOperation(operation, text);
    }
    const bool is_set = absl::ConsumePrefix(&rest_, ":") ? !text.empty() : value != nullptr;
    if (rest_.empty() || !absl::StrContains("-+?", rest_[0])) {
      return absl::InvalidArgumentError(absl::StrCat("${", name, " has an unknown operator"));
    }
    const char operation = Take();
    const bool uses_word = is_set == (operation == '+');
    const bool was_skipping = std::exchange(skipping_, skipping_ || !uses_word);
    SKIFF_ASSIGN_OR_RETURN(const std::string word, Read(Mode::kWord, "}"));
    skipping_ = was_skipping;
    if (operation == '?' && !is_set && !skipping_) {
      return absl::InvalidArgumentError(absl::StrCat(name, ": ", word.empty() ? "not set" : word));
    }
    return uses_word ? word : text;
  }

  absl::StatusOr<std::string> ReadPatternOperation(absl::string_view operation,
                                                   const std::string& value) {
    if (value.size() > kMostMatchedBytes) {
      return absl::InvalidArgumentError("a pattern applies only to a value of up to 2 KiB");
    }
    const bool replaces = operation[0] == '/';
    SKIFF_ASSIGN_OR_RETURN(const std::string pattern, Read(Mode::kPattern, replaces ? "/}" : "}"));
    if (!replaces) return TrimByPattern(value, operation, pattern);
    absl::ConsumePrefix(&rest_, "/");
    SKIFF_ASSIGN_OR_RETURN(const std::string replacement, Read(Mode::kWord, "}"));
    return ReplaceByPattern(value, pattern, replacement, operation.size() == 2);
  }

  const Expander& expander_;
  absl::string_view rest_;
  int depth_ = 0;
  bool skipping_ = false;  // Inside the word of an operator that does not use it.
};

}  // namespace

absl::StatusOr<std::string> Expander::Word(absl::string_view word) const {
  return WordScanner(*this, word).Read(WordScanner::Mode::kWord);
}

absl::StatusOr<std::string> Expander::Document(absl::string_view text) const {
  return WordScanner(*this, text).Read(WordScanner::Mode::kDocument);
}

}  // namespace skiff::images
