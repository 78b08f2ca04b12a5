#include "sdk/images/ignore_patterns.h"

#include <fnmatch.h>

#include <algorithm>
#include <filesystem>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "base/status.h"
#include "sdk/images/text_file.h"

namespace skiff::sdk {
namespace {

// Ascending offsets into a path, at which the tokens so far may end.
using MatchEnds = std::vector<size_t>;

absl::StatusOr<std::vector<std::string>> TokensOfPattern(absl::string_view rest) {
  std::vector<std::string> tokens;
  while (!rest.empty()) {
    size_t length = absl::StartsWith(rest, "**/")  ? 3
                    : absl::StartsWith(rest, "**") ? 2
                                                   : rest[0] == '*' || rest[0] == '?';
    if (rest[0] == '[') {
      for (length = 1; length < rest.size() && rest[length] != ']';) {
        length += rest[length] == '\\' ? 2 : 1;
      }
      if (length++ >= rest.size()) return absl::InvalidArgumentError("a [ has no closing ]");
    }
    if (length > 0) {
      tokens.emplace_back(rest.substr(0, length));
      rest.remove_prefix(length);
      continue;
    }
    if (absl::ConsumePrefix(&rest, "\\") && rest.empty()) {
      return absl::InvalidArgumentError("the pattern ends with a backslash: end it with / instead");
    }
    if (tokens.empty() || tokens.back()[0] != '=') tokens.emplace_back("=");
    tokens.back() += rest[0];
    rest.remove_prefix(1);
  }
  return tokens;
}

MatchEnds AdvanceMatch(const MatchEnds& starts, const std::string& token, absl::string_view path) {
  MatchEnds ends;
  if (token[0] == '*') {
    bool open = false;
    for (size_t at = starts.front(); at <= path.size(); ++at) {
      const bool is_start = absl::c_binary_search(starts, at);
      open = is_start || (open && (token != "*" || path[at - 1] != '/'));
      if (is_start || (open && (token != "**/" || path[at - 1] == '/'))) ends.push_back(at);
    }
    return ends;
  }
  for (const size_t at : starts) {
    if (token[0] == '=') {
      const absl::string_view literal = absl::string_view(token).substr(1);
      if (absl::StartsWith(path.substr(at), literal)) ends.push_back(at + literal.size());
    } else if (at < path.size() && path[at] != '/' && (path[at] & 0xc0) != 0x80) {
      size_t end = at + 1;
      while (end < path.size() && (path[end] & 0xc0) == 0x80) ++end;  // The rest of a character.
      const std::string character(path.substr(at, end - at));
      const bool matches =
          character.size() == 1
              ? fnmatch(token.c_str(), character.c_str(), 0) == 0
              : token == "?" || absl::StrContains(token, character) != (token[1] == '^');
      if (matches) ends.push_back(end);
    }
  }
  return ends;
}

}  // namespace

absl::StatusOr<IgnorePatterns> IgnorePatterns::Parse(absl::string_view text,
                                                     absl::string_view name) {
  IgnorePatterns out;
  const std::vector<std::string> lines = LinesOfTextFile(text);
  for (size_t i = 0; i < lines.size(); ++i) {
    if (lines[i].starts_with('#')) continue;
    SKIFF_RETURN_IF_ERROR(Annotate(out.Add(lines[i]), absl::StrCat(name, ":", i + 1)));
  }
  return out;
}

absl::Status IgnorePatterns::Add(absl::string_view pattern) {
  if (absl::StrContains(pattern, '\0')) {
    return absl::InvalidArgumentError("the pattern has a zero byte: save the file as UTF-8");
  }
  pattern = absl::StripAsciiWhitespace(pattern);
  const bool keeps = absl::ConsumePrefix(&pattern, "!");
  pattern = absl::StripAsciiWhitespace(pattern);
  if (pattern.empty()) {
    return keeps ? absl::InvalidArgumentError("a pattern must follow !") : absl::OkStatus();
  }
  std::string path = std::filesystem::path(std::string(pattern)).lexically_normal().relative_path();
  if (path.ends_with('/')) path.pop_back();
  if (path.empty() || path == ".") return absl::OkStatus();
  SKIFF_ASSIGN_OR_RETURN(std::vector<std::string> tokens, TokensOfPattern(path));
  patterns_.push_back({std::move(tokens), keeps});
  return absl::OkStatus();
}

bool IgnorePatterns::Ignores(absl::string_view path) const {
  if (path.empty()) return false;
  for (auto pattern = patterns_.rbegin(); pattern != patterns_.rend(); ++pattern) {
    MatchEnds ends = {0};
    for (size_t i = 0; i < pattern->tokens.size() && !ends.empty(); ++i) {
      ends = AdvanceMatch(ends, pattern->tokens[i], path);
    }
    if (absl::c_any_of(ends, [&](size_t at) { return at == path.size() || path[at] == '/'; })) {
      return !pattern->keeps;
    }
  }
  return false;
}

bool IgnorePatterns::MayKeepBelow(absl::string_view directory) const {
  const std::string path = absl::StrCat(directory, "/");
  for (const Pattern& pattern : patterns_) {
    if (!pattern.keeps) continue;
    MatchEnds ends = {0};
    for (size_t i = 0; i < pattern.tokens.size() && !ends.empty(); ++i) {
      const std::string& token = pattern.tokens[i];
      const auto passes_the_end = [&](size_t at) {
        return token[0] == '=' && token.compare(1, path.size() - at, path, at) == 0;
      };
      if (token.starts_with("**") || absl::c_any_of(ends, passes_the_end)) return true;
      ends = AdvanceMatch(ends, token, path);
    }
  }
  return false;
}

}  // namespace skiff::sdk
