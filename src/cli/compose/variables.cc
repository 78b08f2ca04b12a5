#include "cli/compose/variables.h"

#include <algorithm>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/strip.h"
#include "base/status.h"

namespace skiff::cli::compose {
namespace {

constexpr size_t kNowhere = absl::string_view::npos;
constexpr int kMaxBraceDepth = 50;
constexpr absl::string_view kNoBreakSpace = "\xC2\xA0";
constexpr absl::string_view kByteOrderMark = "\xEF\xBB\xBF";
// A line, an escape or a dollar sign takes about as long as copying this many bytes.
constexpr size_t kTokenCost = 32;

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

// `text` follows an opening brace. If the braces do not balance, the last one closes it.
size_t ClosingBrace(absl::string_view text) {
  int depth = 1;
  for (size_t i = 0; i < text.size(); ++i) {
    if (text[i] == '{' && ++depth == kMaxBraceDepth) return kNowhere;
    if (text[i] == '}' && --depth == 0) return i;
  }
  return text.rfind('}');
}

const std::string* Lookup(const Scope& scope, absl::string_view name) {
  for (const Variables* variables : scope) {
    if (const auto found = variables->find(name); found != variables->end()) return &found->second;
  }
  return nullptr;
}

// `expression` is what the braces of ${...} enclose.
absl::StatusOr<std::string> Substitute(absl::string_view expression, const Scope& scope,
                                       Inputs* inputs) {
  absl::string_view rest = expression;
  const absl::string_view name = TakeName(&rest);
  const std::string* const value = Lookup(scope, name);
  if (!name.empty() && rest.empty()) {
    if (value != nullptr) return *value;
    inputs->Warn(absl::StrCat("the variable ", name, " is not set, and counts as empty"));
    return "";
  }
  const bool needs_text = absl::ConsumePrefix(&rest, ":");
  const bool given = value != nullptr && !(needs_text && value->empty());
  if (name.empty() || rest.empty() || !absl::StrContains("-+?", rest[0])) {
    return absl::InvalidArgumentError(
        absl::StrCat("${", expression, "} is not valid; write $$ for a dollar sign"));
  }
  if (given != (rest[0] == '+')) return given ? *value : "";
  SKIFF_ASSIGN_OR_RETURN(std::string operand, Interpolate(rest.substr(1), scope, inputs));
  if (rest[0] != '?') return operand;
  return absl::InvalidArgumentError(absl::StrCat("the required variable ", name, " has no value",
                                                 operand.empty() ? "" : ": ", operand));
}

absl::string_view TakeLine(absl::string_view* text) {
  const absl::string_view line = text->substr(0, text->find('\n'));
  text->remove_prefix(std::min(text->size(), line.size() + 1));
  return line;
}

// As in Docker Compose, a no-break space counts as white space around names and values.
absl::string_view TrimmedStart(absl::string_view text) {
  while (absl::ConsumePrefix(&text, " ") || absl::ConsumePrefix(&text, "\t") ||
         absl::ConsumePrefix(&text, kNoBreakSpace)) {
  }
  return text;
}

absl::string_view Trimmed(absl::string_view text) {
  do {
    text = absl::StripAsciiWhitespace(TrimmedStart(text));
  } while (absl::ConsumeSuffix(&text, kNoBreakSpace));
  return text;
}

// Letters of any script, but no typographic quotes or invisible characters (U+2000 to U+203F). A
// label file has names with a slash.
bool IsEnvName(absl::string_view name) {
  const auto allowed = [](char c) {
    return absl::ascii_isalnum(c) || !absl::ascii_isascii(c) || absl::StrContains("_.-[]/", c);
  };
  return !name.empty() && absl::c_all_of(name, allowed) && !absl::StrContains(name, "\xE2\x80") &&
         !absl::StrContains(name, kByteOrderMark) && !absl::StrContains(name, kNoBreakSpace);
}

// Resolves the escapes of a value in double quotes, to the form that Interpolate reads.
std::string Unescaped(absl::string_view text) {
  constexpr absl::string_view kLetters = "abfnrtv\\\"";
  constexpr absl::string_view kMeanings = "\a\b\f\n\r\t\v\\\"";
  std::string out;
  for (size_t i = 0; i < text.size(); ++i) {
    const absl::string_view next = text[i] == '\\' ? text.substr(i + 1, 4) : "";
    if (!next.empty() && kLetters.find(next[0]) != kNowhere) {
      out.push_back(kMeanings[kLetters.find(text[++i])]);
    } else if (absl::StartsWith(next, "$")) {
      out.append(2, text[++i]);
    } else if (next.size() == 4 && next[0] == '0' && next[1] <= '1' &&
               next.find_first_not_of("01234567") == kNowhere) {
      out.push_back(static_cast<char>((next[1] - '0') * 64 + (next[2] - '0') * 8 + next[3] - '0'));
      i += 4;
    } else {
      out.push_back(text[i]);
    }
  }
  return out;
}

// Takes a value. Returns it in the form that Interpolate reads.
absl::StatusOr<std::string> TakeEnvValue(absl::string_view* text) {
  *text = TrimmedStart(*text);
  const char quote = text->empty() ? ' ' : text->front();
  if (quote != '"' && quote != '\'') {
    const absl::string_view line = TakeLine(text);
    return std::string(Trimmed(line.substr(0, line.find(" #"))));
  }
  size_t end = 1;
  while (end < text->size() && (*text)[end] != quote) end += (*text)[end] == '\\' ? 2 : 1;
  if (end >= text->size()) return absl::InvalidArgumentError("the quotation does not end");
  const absl::string_view quoted = text->substr(1, end - 1);
  text->remove_prefix(end + 1);
  // Another assignment may follow on the line. Other text is dropped.
  const size_t next = text->find_first_of("=#\n");
  if (next == kNowhere || (*text)[next] != '=') TakeLine(text);
  if (quote == '"') return Unescaped(quoted);
  return absl::StrReplaceAll(quoted, {{"$", "$$"}, {"\\\\", "\\\\"}, {"\\'", "'"}});
}

absl::Status TakeEnvLine(absl::string_view* text, const Scope& scope, Inputs* inputs,
                         Variables* out) {
  const absl::string_view before = text->substr(0, text->find_first_of("=:\n"));
  const bool assigns = before.size() < text->size() && (*text)[before.size()] != '\n';
  absl::string_view name = Trimmed(before);
  if (absl::StartsWith(name, "#") || (name.empty() && !assigns)) {
    TakeLine(text);
    return absl::OkStatus();
  }
  if (absl::ConsumePrefix(&name, "export ") || absl::ConsumePrefix(&name, "export\t")) {
    name = absl::StripAsciiWhitespace(name);
  }
  if (!IsEnvName(name)) {
    return absl::InvalidArgumentError(
        "expected NAME=VALUE, with only letters, digits, dots, dashes and underscores in the name");
  }
  if (!assigns) {
    TakeLine(text);
    const std::string* inherited = Lookup(scope, name);
    if (inherited != nullptr) (*out)[std::string(name)] = *inherited;
    return inputs->Count(1, inherited == nullptr ? 0 : inherited->size());
  }
  text->remove_prefix(before.size() + 1);
  SKIFF_ASSIGN_OR_RETURN(const std::string written, TakeEnvValue(text));
  SKIFF_ASSIGN_OR_RETURN(std::string value, Interpolate(written, scope, inputs));
  (*out)[std::string(name)] = std::move(value);
  return inputs->Count(1, 0);
}

// Returns the text with "\n" for line ends.
absl::StatusOr<std::string> ReadEnvText(const std::string& path, Inputs* inputs) {
  SKIFF_ASSIGN_OR_RETURN(const std::string raw, inputs->Read(path));
  if (absl::StrContains(raw, '\0')) return absl::InvalidArgumentError(path + " is not in UTF-8");
  const auto tokens =
      absl::c_count_if(raw, [](char c) { return c == '\n' || c == '\r' || c == '$' || c == '\\'; });
  SKIFF_RETURN_IF_ERROR(inputs->Count(0, kTokenCost * static_cast<size_t>(tokens)));
  // JsonString replaces what is not UTF-8.
  if (!absl::c_all_of(raw, absl::ascii_isascii) &&
      absl::StrContains(api::JsonString(raw), "\xEF\xBF\xBD")) {
    inputs->Warn(path + " is not in UTF-8; its other characters become U+FFFD");
  }
  const char* const line_end = absl::StrContains(raw, '\n') ? "\r\n" : "\r";
  return absl::StrReplaceAll(absl::StripPrefix(raw, kByteOrderMark), {{line_end, "\n"}});
}

}  // namespace

absl::StatusOr<std::string> Interpolate(absl::string_view text, const Scope& scope,
                                        Inputs* inputs) {
  std::string out;
  for (size_t dollar = text.find('$'); dollar != kNowhere; dollar = text.find('$')) {
    absl::StrAppend(&out, text.substr(0, dollar));
    text.remove_prefix(dollar + 1);
    SKIFF_RETURN_IF_ERROR(inputs->Count(0, kTokenCost));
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
    // Each level of nested braces reads the expression again.
    SKIFF_RETURN_IF_ERROR(inputs->Count(0, expression.size()));
    SKIFF_ASSIGN_OR_RETURN(const std::string value, Substitute(expression, scope, inputs));
    SKIFF_RETURN_IF_ERROR(inputs->Count(0, value.size()));
    out += value;
  }
  return absl::StrCat(out, text);
}

absl::Status ReadEnvFile(const std::string& path, Scope scope, Inputs* inputs, Variables* out) {
  SKIFF_ASSIGN_OR_RETURN(const std::string all, ReadEnvText(path, inputs));
  scope.push_back(out);
  for (absl::string_view text = all; !text.empty();) {
    const char* const start = text.data();
    const absl::Status status = TakeEnvLine(&text, scope, inputs, out);
    if (status.ok()) continue;
    return Annotate(status, absl::StrCat(path, ", line ", std::count(all.data(), start, '\n') + 1));
  }
  return absl::OkStatus();
}

absl::Status ReadDefaultEnvFile(const std::filesystem::path& directory,
                                const Variables& environment, Inputs* inputs, Variables* out) {
  std::error_code error;
  // A directory of that name is usually a Python environment.
  if (std::filesystem::is_directory(directory / ".env", error)) return absl::OkStatus();
  const absl::Status status = ReadEnvFile(directory / ".env", {&environment}, inputs, out);
  return absl::IsNotFound(status) ? absl::OkStatus() : status;
}

absl::Status ReadRawEnvFile(const std::string& path, const Scope& scope, Inputs* inputs,
                            Variables* out) {
  SKIFF_ASSIGN_OR_RETURN(const std::string all, ReadEnvText(path, inputs));
  for (absl::string_view text = all; !text.empty();) {
    const absl::string_view line = absl::StripLeadingAsciiWhitespace(TakeLine(&text));
    if (line.empty() || line[0] == '#') continue;
    const std::string name(line.substr(0, line.find('=')));
    if (name.empty() || name.find_first_of(" \t") != kNowhere) {
      return absl::InvalidArgumentError(absl::StrCat(path, ": \"", name, "\" is not a valid name"));
    }
    const std::string* inherited = Lookup(scope, name);
    if (name.size() == line.size() && inherited == nullptr) continue;
    const std::string& value = (*out)[name] =
        name.size() < line.size() ? std::string(line.substr(name.size() + 1)) : *inherited;
    SKIFF_RETURN_IF_ERROR(inputs->Count(1, value.size()));
  }
  return absl::OkStatus();
}

absl::StatusOr<CommandLine> SplitWords(absl::string_view command) {
  CommandLine out;
  bool in_word = false;
  char quote = 0;
  char substitution = 0;  // What ends the `...` or $(...) that is open. Both stay in the word.
  for (size_t i = 0; i < command.size(); ++i) {
    const char c = command[i];
    const bool bare = quote == 0 && substitution == 0;
    if (bare && absl::StrContains(";&|<>", c)) {
      // The 2 of 2>file belongs to the redirection.
      const std::string last = in_word ? out.words.back() : "";
      if (c == '>' && !last.empty() && absl::ascii_isdigit(last[0])) out.words.pop_back();
      out.dropped = std::string(command.substr(i));
      break;
    }
    if (bare && absl::ascii_isspace(c)) {
      in_word = false;
      continue;
    }
    if (!std::exchange(in_word, true)) out.words.emplace_back();
    if (out.words.size() > kMaxProjectValues) return out;  // The caller counts them.
    std::string& word = out.words.back();
    if (c == '\\' && i + 1 < command.size() && quote != '\'') {
      const char escaped = command[++i];
      word.push_back(escaped == 'n' ? '\n' : escaped == 't' ? '\t' : escaped);
    } else if (quote != 0 && c == quote) {
      quote = 0;
    } else if (bare && (c == '"' || c == '\'')) {
      quote = c;
    } else {
      if (c == substitution) substitution = 0;
      if (bare && c == '`') substitution = c;
      if (bare && c == '(' && word.ends_with('$')) substitution = ')';
      word.push_back(c);
    }
  }
  if (quote != 0 || substitution != 0)
    return absl::InvalidArgumentError("a quotation does not end");
  return out;
}

}  // namespace skiff::cli::compose
