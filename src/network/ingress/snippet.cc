#include "network/ingress/snippet.h"

#include <string>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "network/ingress/http1_syntax.h"

namespace skiff::network::ingress {
namespace {

constexpr size_t kMaxSnippetEdits = 32;

// Removes the next directive from `text`, and returns its words. Blocks and escapes are errors.
std::optional<std::vector<std::string>> TakeDirective(absl::string_view* text) {
  std::vector<std::string> words;
  while (!(*text = absl::StripLeadingAsciiWhitespace(*text)).empty()) {
    if (absl::ConsumePrefix(text, ";")) return words;
    const char first = text->front();
    const bool quoted = first == '"' || first == '\'';
    const size_t end = first == '#' ? text->find('\n')
                       : quoted     ? text->find(first, 1)
                                    : text->find_first_of(" \t\r\n;");
    if (first != '#') {
      if (end == absl::string_view::npos) return std::nullopt;
      words.emplace_back(quoted ? text->substr(1, end - 1) : text->substr(0, end));
      if (absl::StrContains(words.back(), '\\')) return std::nullopt;
    }
    text->remove_prefix(std::min(end, text->size()) + (quoted ? 1 : 0));
  }
  return words.empty() ? std::optional(words) : std::nullopt;
}

bool AddFieldEdit(FieldEdit edit, absl::string_view value, std::vector<FieldEdit>* edits) {
  // A name that begins with '-' is an option of the directive, and '*' is a pattern.
  if (!IsToken(edit.name) || edit.name[0] == '-' || absl::StrContains(edit.name, '*')) return false;
  // The proxy writes these itself. Snippets set them to let WebSockets pass, which they do anyway.
  if (IsConnectionField(edit.name)) return true;
  const std::optional<TextTemplate> parsed = TextTemplate::Parse(absl::StripAsciiWhitespace(value));
  if (!parsed || edits->size() == kMaxSnippetEdits) return false;
  edit.value = *parsed;
  edits->push_back(std::move(edit));
  return true;
}

bool ApplyDirective(const std::vector<std::string>& words, SnippetEdits* out) {
  const std::string& name = words[0];
  const size_t count = words.size() - 1;
  if (name == "proxy_http_version") return count == 1 && words[1] == "1.1";
  if (name == "proxy_set_header" && count == 2) {
    if (!absl::EqualsIgnoreCase(words[1], "host")) {
      return AddFieldEdit({words[1]}, words[2], &out->request);
    }
    const std::optional<TextTemplate> host = TextTemplate::Parse(words[2]);
    if (host) out->host = *host;
    return host.has_value();
  }
  if (name == "add_header" && (count == 2 || (count == 3 && words[3] == "always"))) {
    return AddFieldEdit({.name = words[1], .adds = true, .success_only = count == 2}, words[2],
                        &out->response);
  }
  if (name != "more_set_headers" && name != "more_clear_headers" && name != "proxy_hide_header") {
    return false;
  }
  for (size_t i = 1; i <= count; ++i) {
    const std::pair<std::string, std::string> field =
        absl::StrSplit(words[i], absl::MaxSplits(':', 1));
    if (!AddFieldEdit({field.first}, field.second, &out->response)) return false;
  }
  return count > 0;
}

}  // namespace

std::optional<SnippetEdits> ParseSnippet(absl::string_view text) {
  SnippetEdits out;
  while (!text.empty()) {
    const std::optional<std::vector<std::string>> words = TakeDirective(&text);
    if (!words || (!words->empty() && !ApplyDirective(*words, &out))) return std::nullopt;
  }
  return out;
}

}  // namespace skiff::network::ingress
