#include "options/values.h"

#include <algorithm>
#include <limits>
#include <numeric>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/status.h"

namespace skiff::options {
namespace {

using Text = absl::string_view;
using TextMap = std::map<std::string, std::string>;

absl::Status IsNot(Text text, Text form) {
  return absl::InvalidArgumentError(absl::StrCat("\"", absl::CHexEscape(text), "\" is not ", form));
}

absl::Status Parse(Text text, bool* out) {
  const bool on = text == "true" || text == "1";
  if (!on && text != "false" && text != "0") return IsNot(text, "true or false");
  *out = on;
  return absl::OkStatus();
}

template <typename Integer>
absl::Status ParseInteger(Text text, Integer* out,
                          Integer least = std::numeric_limits<Integer>::min(),
                          Integer most = std::numeric_limits<Integer>::max()) {
  Integer value = 0;
  const bool read = absl::StartsWithIgnoreCase(text, "0x") ? absl::SimpleHexAtoi(text, &value)
                                                           : absl::SimpleAtoi(text, &value);
  if (!read || value < least || value > most) {
    return IsNot(text, absl::StrCat("an integer from ", least, " to ", most));
  }
  *out = value;
  return absl::OkStatus();
}

absl::Status Parse(Text text, int* out) { return ParseInteger(text, out); }
absl::Status Parse(Text text, int64_t* out) { return ParseInteger(text, out); }

absl::Status Parse(Text text, std::optional<uint64_t>* out) {
  uint64_t value = 0;
  SKIFF_RETURN_IF_ERROR(ParseInteger(text, &value));
  *out = value;
  return absl::OkStatus();
}

absl::Status Parse(Text text, LogVerbosity* out) {
  int level = 0;
  SKIFF_RETURN_IF_ERROR(ParseInteger(text, &level, 0, static_cast<int>(LogVerbosity::kDebug)));
  *out = static_cast<LogVerbosity>(level);
  return absl::OkStatus();
}

absl::Status Parse(Text text, absl::Duration* out) {
  const bool bare = text.find_first_not_of("-.0123456789") == Text::npos;
  absl::Duration value;
  if (!absl::ParseDuration(absl::StrCat(text, bare ? "s" : ""), &value)) {
    return IsNot(text, "a duration; write seconds, or units as in 90s, 5m or 1h30m");
  }
  *out = value;
  return absl::OkStatus();
}

absl::Status Parse(Text text, std::string* out) {
  *out = std::string(text);
  return absl::OkStatus();
}

template <typename List>
absl::Status Parse(Text text, List* out) {
  *out = SplitList<List>(text);
  return absl::OkStatus();
}

absl::Status Parse(Text text, TextMap* out) {
  const size_t equals = text.find('=');
  if (equals == Text::npos || equals == 0) return IsNot(text, "KEY=VALUE");
  (*out)[std::string(text.substr(0, equals))] = std::string(text.substr(equals + 1));
  return absl::OkStatus();
}

struct Printed {
  Type type;
  std::string text;
};

Printed Print(bool value) { return {Type::kBoolean, value ? "true" : "false"}; }
Printed Print(int value) { return {Type::kInt32, absl::StrCat(value)}; }
Printed Print(int64_t value) { return {Type::kInt64, absl::StrCat(value)}; }
Printed Print(std::optional<uint64_t> value) {
  return {Type::kUint64, value ? absl::StrCat(*value) : ""};
}
Printed Print(LogVerbosity value) {
  return {Type::kVerbosity, absl::StrCat(static_cast<int>(value))};
}
Printed Print(absl::Duration value) { return {Type::kDuration, absl::FormatDuration(value)}; }
Printed Print(const std::string& value) { return {Type::kText, value}; }
template <typename List>
Printed Print(const List& value) {
  return {Type::kList, absl::StrJoin(value, ",")};
}
Printed Print(const TextMap& value) {
  return {Type::kMap, absl::StrJoin(value, ",", absl::PairFormatter("="))};
}

Printed PrintField(const Option& option, Settings settings) {
  return std::visit([](const auto* value) { return Print(*value); }, option.field.slot(settings));
}

// The Levenshtein distance.
size_t EditsBetween(Text a, Text b) {
  std::vector<size_t> row(b.size() + 1);
  std::iota(row.begin(), row.end(), 0);
  for (const char letter : a) {
    size_t diagonal = row[0]++;
    for (size_t i = 1; i < row.size(); ++i) {
      const size_t replaced = diagonal + (letter == b[i - 1] ? 0 : 1);
      diagonal = std::exchange(row[i], std::min({replaced, row[i] + 1, row[i - 1] + 1}));
    }
  }
  return row.back();
}

}  // namespace

Type TypeOf(const Option& option) {
  const Type type = PrintField(option, Settings()).type;
  if (type != Type::kText) return type;
  const Text word = ValueWordOf(option);
  if (word == "FILE" || word == "DIR") return Type::kPath;
  return absl::EndsWith(word, ",...") ? Type::kList : Type::kText;
}

Text FlagOf(const Option& option) {
  const Text usage = option.usage;
  if (usage.empty()) return usage;
  const Text rest = usage.substr(usage.find("--") + 2);
  return rest.substr(0, rest.find(' '));
}

Text ValueWordOf(const Option& option) {
  const Text usage = option.usage;
  const size_t space = usage.find(' ');
  return space == Text::npos ? "" : usage.substr(space + 1);
}

std::vector<const Option*> OptionsFor(Roles roles) {
  std::vector<const Option*> out;
  for (const Section& section : Sections()) {
    for (const Option& option : section.options) {
      if ((option.roles & roles) != 0) out.push_back(&option);
    }
  }
  return out;
}

absl::Status SetValue(const Option& option, Text text, Settings* settings) {
  return std::visit([&](auto* value) { return Parse(text, value); }, option.field.slot(*settings));
}

std::string ValueOf(const Option& option, Settings settings) {
  return PrintField(option, std::move(settings)).text;
}

absl::Status SetByName(Text name, Text text, Settings* settings) {
  std::vector<Text> known;
  for (const Option* option : OptionsFor(kBoth)) {
    if ((option->roles & kProgramOnly) != 0) continue;
    known.emplace_back(option->name);
    if (name != option->name) continue;
    SKIFF_RETURN_IF_ERROR(
        Annotate(SetValue(*option, text, settings), absl::StrCat("option ", name)));
    settings->set_by_name.insert(option);
    return absl::OkStatus();
  }
  return absl::InvalidArgumentError(
      absl::StrCat("there is no option \"", absl::CHexEscape(name), "\"", Suggestion(name, known)));
}

std::string Suggestion(Text name, const std::vector<Text>& known) {
  size_t fewest = std::min<size_t>(3, name.size() / 3) + 1;
  std::string out;
  for (const Text other : known) {
    const size_t edits = EditsBetween(name, other);
    if (edits >= fewest) continue;
    fewest = edits;
    out = absl::StrCat("; did you mean \"", other, "\"?");
  }
  return out;
}

}  // namespace skiff::options
