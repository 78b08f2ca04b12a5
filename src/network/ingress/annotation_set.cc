#include "network/ingress/annotation_set.h"

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "api/ingress_class.h"
#include "network/ingress/http1_syntax.h"

namespace skiff::network::ingress {
namespace {

// Whether every line of an nginx snippet is one directive that adds a response header.
bool OnlyAddsHeaders(absl::string_view snippet) {
  for (absl::string_view line : absl::StrSplit(snippet, '\n', absl::SkipWhitespace())) {
    line = absl::StripAsciiWhitespace(line);
    if (!absl::StartsWith(line, "add_header ") && !absl::StartsWith(line, "more_set_headers ")) {
      return false;
    }
    char quote = 0;
    for (const char c : absl::StripSuffix(line, ";")) {
      if (c == '\\' || (c == ';' && quote == 0)) return false;
      if (c == quote) {
        quote = 0;
      } else if (quote == 0 && (c == '"' || c == '\'')) {
        quote = c;
      }
    }
  }
  return true;
}

// It errs on the side of closing a route, and knows the words of other controllers too.
bool MayRestrictAccess(absl::string_view key, absl::string_view value) {
  const absl::string_view name = key.substr(key.find('/') + 1);
  if (value.empty() || value == "false") return false;
  if (absl::StrContains(name, "snippet")) return !OnlyAddsHeaders(value);
  constexpr absl::string_view kWords[] = {
      "auth",          "whitelist", "allowlist", "allow-list",  "blacklist",
      "denylist",      "deny-list", "block-",    "modsecurity", "owasp",
      "middlewares",   "plugins",   "jwt",       "app-protect", "client-ca",
      "inbound-cidrs", "policies",  "blocklist", "limit-rp",    "limit-conn"};
  return absl::c_any_of(kWords,
                        [&](absl::string_view word) { return absl::StrContains(name, word); });
}

bool IsControllerDomain(absl::string_view domain) {
  return absl::EndsWith(domain, "ingress.kubernetes.io") || domain == "nginx.org" ||
         domain == "nginx.com" || absl::StartsWith(domain, "haproxy") || domain == "konghq.com" ||
         domain == "k8s.apisix.apache.org";
}

}  // namespace

std::vector<std::string> SplitAnnotationList(absl::string_view text) {
  std::vector<std::string> items = absl::StrSplit(text, ',', absl::SkipWhitespace());
  for (std::string& item : items) absl::StripAsciiWhitespace(&item);
  return items;
}

AnnotationSet::AnnotationSet(api::ObjectPtr ingress) : ingress_(std::move(ingress)) {
  for (const auto& [key, text] : ingress_->meta().annotations()) {
    const absl::string_view value = absl::StripAsciiWhitespace(text);
    if (value.empty() || !IsControllerDomain(key.substr(0, key.find('/')))) continue;
    entries_[key].value = std::string(value);
  }
}

bool AnnotationSet::Read(absl::string_view name,
                         absl::FunctionRef<bool(absl::string_view value)> parse) {
  if (entries_.empty()) return false;
  const auto found = entries_.find(absl::StrCat(api::kNginxAnnotationPrefix, name));
  if (found == entries_.end()) return false;
  found->second.valid = parse(found->second.value);
  return *found->second.valid;
}

bool AnnotationSet::ReadFlag(absl::string_view name, bool* out) {
  return Read(name, [out](absl::string_view value) { return absl::SimpleAtob(value, out); });
}

bool AnnotationSet::ReadNumber(absl::string_view name, uint32_t* out) {
  return Read(name, [out](absl::string_view value) {
    uint32_t number = 0;
    if (!absl::SimpleAtoi(value, &number)) return false;
    *out = number;
    return true;
  });
}

bool AnnotationSet::ReadText(absl::string_view name, std::string* out) {
  return Read(name, [out](absl::string_view value) {
    if (absl::c_any_of(value, absl::ascii_iscntrl)) return false;
    *out = std::string(value);
    return true;
  });
}

bool AnnotationSet::ReadToken(absl::string_view name, std::string* out) {
  return Read(name, [out](absl::string_view value) {
    if (IsToken(value)) *out = std::string(value);
    return IsToken(value);
  });
}

bool AnnotationSet::ReadTemplate(absl::string_view name, TextTemplate* out) {
  return Read(name, [out](absl::string_view value) {
    const std::optional<TextTemplate> parsed = TextTemplate::Parse(value);
    if (parsed) *out = *parsed;
    return parsed.has_value();
  });
}

bool AnnotationSet::ReadRanges(absl::string_view name, std::vector<ClientRange>* out) {
  return Read(name, [out](absl::string_view value) {
    out->clear();
    for (const std::string& item : SplitAnnotationList(value)) {
      const std::optional<ClientRange> range = ClientRange::Parse(item);
      if (!range) return false;
      out->push_back(*range);
    }
    return true;
  });
}

bool AnnotationSet::ReportRest(std::vector<Problem>* problems) const {
  bool closes = false;
  for (const auto& [key, entry] : entries_) {
    if (entry.valid.value_or(false)) continue;
    const std::string fault =
        absl::StrCat("annotation ", key,
                     entry.valid ? " has a value that is not understood"
                                 : " is not supported, or lacks the annotation that enables it,");
    if (MayRestrictAccess(key, entry.value)) {
      closes = true;
      problems->push_back({ingress_, "RouteClosed",
                           fault + " and may restrict access, so requests get status 503; remove "
                                   "or correct it, or use another ingress controller"});
    } else {
      problems->push_back({ingress_, "AnnotationIgnored", fault + " and is ignored"});
    }
  }
  return closes;
}

std::vector<std::string> AnnotationSet::Restrictions() const {
  std::vector<std::string> out;
  for (const auto& [key, entry] : entries_) {
    if (MayRestrictAccess(key, entry.value)) out.push_back(absl::StrCat(key, "=", entry.value));
  }
  absl::c_sort(out);
  return out;
}

}  // namespace skiff::network::ingress
