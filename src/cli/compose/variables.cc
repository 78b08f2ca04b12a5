#include "cli/compose/variables.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/strip.h"
#include "base/read_file.h"
#include "base/status.h"

namespace skiff::cli::compose {
namespace {

constexpr size_t kNowhere = absl::string_view::npos;
constexpr int kMaxBraceDepth = 50;

absl::string_view TakeName(absl::string_view* text) {
  size_t size = 0;
  while (size < text->size() && (absl::ascii_isalpha((*text)[size]) || (*text)[size] == '_' ||
                                 (size > 0 && absl::ascii_isdigit((*text)[size])))) {
    ++size;
  }
  const absl::string_view name = text->substr(0, size);
  text->remove_prefix(size);
  return name;
}

// `text` follows an opening brace.
size_t ClosingBrace(absl::string_view text) {
  int depth = 1;
  for (size_t i = 0; i < text.size() && depth < kMaxBraceDepth; ++i) {
    if (text[i] == '{') ++depth;
    if (text[i] == '}' && --depth == 0) return i;
  }
  return kNowhere;
}

// `expression` is what the braces of ${...} enclose.
absl::StatusOr<std::string> Substitute(absl::string_view expression, const Variables& variables,
                                       std::set<std::string>* unset) {
  absl::string_view rest = expression;
  const absl::string_view name = TakeName(&rest);
  const auto found = variables.find(name);
  const std::string value = found == variables.end() ? "" : found->second;
  if (!name.empty() && rest.empty()) {
    if (found == variables.end()) unset->emplace(name);
    return value;
  }
  const bool given = absl::ConsumePrefix(&rest, ":") ? !value.empty() : found != variables.end();
  if (name.empty() || rest.empty() || !absl::StrContains("-+?", rest[0])) {
    return absl::InvalidArgumentError(
        absl::StrCat("${", expression, "} is not valid; write $$ for a dollar sign"));
  }
  if (given != (rest[0] == '+')) return given ? value : "";
  SKIFF_ASSIGN_OR_RETURN(std::string operand, Interpolate(rest.substr(1), variables, unset));
  if (rest[0] != '?') return operand;
  return absl::InvalidArgumentError(absl::StrCat("the required variable ", name, " has no value",
                                                 operand.empty() ? "" : ": ", operand));
}

absl::string_view TakeLine(absl::string_view* text) {
  const absl::string_view line = text->substr(0, text->find('\n'));
  text->remove_prefix(std::min(text->size(), line.size() + 1));
  return line;
}

// Takes a value and the rest of its last line. Returns it in the form that Interpolate reads.
absl::StatusOr<std::string> TakeEnvValue(absl::string_view* text) {
  const size_t start = text->find_first_not_of(" \t");
  const char quote = start == kNowhere ? ' ' : (*text)[start];
  if (quote != '"' && quote != '\'') {
    const absl::string_view line = TakeLine(text);
    return std::string(absl::StripAsciiWhitespace(line.substr(0, line.find(" #"))));
  }
  size_t end = start + 1;
  while (end < text->size() && (*text)[end] != quote) end += (*text)[end] == '\\' ? 2 : 1;
  if (end >= text->size()) return absl::InvalidArgumentError("the quotation does not end");
  const absl::string_view quoted = text->substr(start + 1, end - start - 1);
  text->remove_prefix(end);
  TakeLine(text);
  if (quote == '\'') return absl::StrReplaceAll(quoted, {{"$", "$$"}, {"\\'", "'"}});
  return absl::StrReplaceAll(
      quoted,
      {{"\\n", "\n"}, {"\\r", "\r"}, {"\\t", "\t"}, {"\\\\", "\\"}, {"\\\"", "\""}, {"\\$", "$$"}});
}

absl::Status TakeEnvLine(absl::string_view* text, const Variables& environment, Variables* out,
                         std::set<std::string>* unset) {
  const absl::string_view line = text->substr(0, text->find('\n'));
  const size_t separator = line.find_first_of("=:");
  const std::string name(absl::StripAsciiWhitespace(
      absl::StripPrefix(absl::StripAsciiWhitespace(line.substr(0, separator)), "export ")));
  const bool comment = absl::StartsWith(name, "#") || absl::StripAsciiWhitespace(line).empty();
  if (!comment && (name.empty() || name.find_first_of(" \t\"'") != kNowhere)) {
    return absl::InvalidArgumentError("expected NAME=VALUE");
  }
  if (comment || separator == kNowhere) {
    if (environment.contains(name)) (*out)[name] = environment.at(name);
    TakeLine(text);
    return absl::OkStatus();
  }
  text->remove_prefix(separator + 1);
  SKIFF_ASSIGN_OR_RETURN(const std::string value, TakeEnvValue(text));
  Variables visible = environment;
  visible.insert(out->begin(), out->end());
  SKIFF_ASSIGN_OR_RETURN((*out)[name], Interpolate(value, visible, unset));
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<std::string> Interpolate(absl::string_view text, const Variables& variables,
                                        std::set<std::string>* unset) {
  std::string out;
  for (size_t dollar = text.find('$'); dollar != kNowhere; dollar = text.find('$')) {
    absl::StrAppend(&out, text.substr(0, dollar));
    text.remove_prefix(dollar + 1);
    absl::string_view expression;
    if (absl::ConsumePrefix(&text, "{")) {
      const size_t end = ClosingBrace(text);
      if (end == kNowhere) return absl::InvalidArgumentError("a ${ has no closing brace");
      expression = text.substr(0, end);
      text.remove_prefix(end + 1);
    } else if (expression = TakeName(&text); expression.empty()) {
      absl::ConsumePrefix(&text, "$");
      out.push_back('$');
      continue;
    }
    SKIFF_ASSIGN_OR_RETURN(const std::string value, Substitute(expression, variables, unset));
    out += value;
  }
  return absl::StrCat(out, text);
}

absl::Status ReadEnvFile(const std::string& path, const Variables& environment, Variables* out,
                         std::set<std::string>* unset) {
  SKIFF_ASSIGN_OR_RETURN(const std::string raw, ReadFileContents(path));
  if (absl::StrContains(raw, '\0')) return absl::InvalidArgumentError(path + " is not in UTF-8");
  const std::string all =
      absl::StrReplaceAll(absl::StripPrefix(raw, "\xEF\xBB\xBF"), {{"\r\n", "\n"}});
  for (absl::string_view text = all; !text.empty();) {
    const auto line = std::count(all.data(), text.data(), '\n') + 1;
    SKIFF_RETURN_IF_ERROR(
        Annotate(TakeEnvLine(&text, environment, out, unset), absl::StrCat(path, ", line ", line)));
  }
  return absl::OkStatus();
}

absl::StatusOr<std::vector<std::string>> SplitWords(absl::string_view command) {
  std::vector<std::string> words;
  bool in_word = false;
  char quote = 0;
  for (size_t i = 0; i < command.size(); ++i) {
    const char c = command[i];
    if (quote == 0 && absl::ascii_isspace(c)) {
      in_word = false;
      continue;
    }
    if (!std::exchange(in_word, true)) words.emplace_back();
    const bool escapes = c == '\\' && i + 1 < command.size() && quote != '\'' &&
                         (quote == 0 || absl::StrContains("\"\\$`", command[i + 1]));
    if (escapes) {
      words.back().push_back(command[++i]);
    } else if (c == quote) {
      quote = 0;
    } else if (quote == 0 && (c == '"' || c == '\'')) {
      quote = c;
    } else {
      words.back().push_back(c);
    }
  }
  if (quote != 0) return absl::InvalidArgumentError("a quotation does not end");
  return words;
}

}  // namespace skiff::cli::compose
