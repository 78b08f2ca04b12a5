#include "network/ingress/response_editor.h"

#include <algorithm>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"

namespace skiff::network::ingress {
namespace {

// "https://*.example.com" covers one label.
bool OriginMatches(absl::string_view pattern, absl::string_view origin) {
  const size_t star = pattern.find("://*.");
  if (star == absl::string_view::npos) return origin == pattern;
  return absl::ConsumePrefix(&origin, pattern.substr(0, star + 3)) &&
         absl::ConsumeSuffix(&origin, pattern.substr(star + 4)) && !origin.empty() &&
         absl::c_all_of(origin, [](char c) { return absl::ascii_isalnum(c) || c == '-'; });
}

}  // namespace

absl::string_view AllowedOrigin(const Cors& cors, const Head& request) {
  const absl::string_view origin = FieldValue(request.fields, "origin");
  const std::string lower_case = absl::AsciiStrToLower(origin);
  for (const std::string& pattern : cors.origins) {
    if (pattern == "*") return "*";
    if (OriginMatches(pattern, lower_case)) return origin;
  }
  return {};
}

void ResponseEditor::Prepare(const RoutePolicy& policy, const Request& request) {
  if (policy.cors) {
    const absl::string_view origin = AllowedOrigin(*policy.cors, request.head);
    if (origin != "*") Add("Vary", "Origin");
    if (!origin.empty()) {
      edits_.push_back({"Access-Control-Allow-Origin", std::string(origin)});
      for (const auto& [name, value] : policy.cors->fields) edits_.push_back({name, value});
    }
  }
  for (const FieldEdit& edit : policy.response_edits) {
    edits_.push_back({edit.name, edit.value.Expand(request), edit.adds, edit.success_only});
  }
  const auto replace = [&](const char* attribute, const Replacement& wanted) {
    if (wanted.from.empty()) return;
    replacements_.push_back({attribute, wanted.from, wanted.to.Expand(request)});
  };
  replace("", policy.location);
  replace("path=", policy.cookie_path);
  replace("domain=", policy.cookie_domain);
}

void ResponseEditor::Add(std::string name, std::string value, bool success_only) {
  edits_.push_back({std::move(name), std::move(value), /*adds=*/true, success_only});
}

void ResponseEditor::Replace(const Prefix& prefix, Field* field) {
  if (!absl::EqualsIgnoreCase(field->name, prefix.attribute.empty() ? "location" : "set-cookie")) {
    return;
  }
  if (prefix.attribute.empty()) {
    if (!absl::ConsumePrefix(&field->value, prefix.from)) return;
    field->value = texts_.emplace_front(absl::StrCat(prefix.to, field->value));
    return;
  }
  std::vector<std::string> parts = absl::StrSplit(field->value, ';');
  for (size_t i = 1; i < parts.size(); ++i) {
    const absl::string_view part = absl::StripAsciiWhitespace(parts[i]);
    if (!absl::StartsWithIgnoreCase(part, prefix.attribute)) continue;
    absl::string_view rest = part.substr(prefix.attribute.size());
    // A domain is replaced whole, and its leading dot does not count.
    const bool whole = prefix.attribute == "domain=";
    const absl::string_view from = absl::StripPrefix(prefix.from, whole ? "." : "");
    if (whole) absl::ConsumePrefix(&rest, ".");
    if (!absl::ConsumePrefix(&rest, from) || (whole && !rest.empty())) continue;
    parts[i] = absl::StrCat(" ", part.substr(0, prefix.attribute.size()), prefix.to, rest);
  }
  field->value = texts_.emplace_front(absl::StrJoin(parts, ";"));
}

void ResponseEditor::Apply(Head* response) {
  Fields& fields = response->fields;
  for (const Prefix& prefix : replacements_) {
    for (Field& field : fields) Replace(prefix, &field);
  }
  for (const Edit& edit : edits_) {
    if (edit.success_only && response->status >= 400) continue;
    const auto replaced = [&](const Field& field) {
      return !edit.adds && absl::EqualsIgnoreCase(field.name, edit.name);
    };
    fields.erase(std::remove_if(fields.begin(), fields.end(), replaced), fields.end());
    if (!edit.value.empty()) fields.push_back({edit.name, edit.value});
  }
}

}  // namespace skiff::network::ingress
