#include "api/egress.h"

#include <algorithm>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "api/json_value.h"
#include "api/pod_isolation.h"
#include "base/status.h"

namespace skiff::api {
namespace {

constexpr std::pair<EgressRules::Mode, absl::string_view> kEgressModes[] = {
    {EgressRules::Mode::kNone, "none"},
    {EgressRules::Mode::kAll, "all"},
    {EgressRules::Mode::kPublic, "public"},
    {EgressRules::Mode::kAllow, "allow"}};

const std::string* FindEgressAnnotation(const metav1::ObjectMeta& pod, const char* key) {
  if (pod.annotations().empty()) return nullptr;
  const auto found = pod.annotations().find(key);
  return found == pod.annotations().end() ? nullptr : &found->second;
}

bool IsDecimal(absl::string_view text) {
  return !text.empty() && absl::c_all_of(text, absl::ascii_isdigit);
}

// Removes ":PORT" and the brackets before it. Returns nothing if the port is malformed.
std::optional<uint16_t> TakeEgressPort(absl::string_view* text) {
  const size_t colon = text->rfind(':');
  const bool bracketed = absl::StartsWith(*text, "[");
  uint32_t port = 0;
  if (colon != absl::string_view::npos &&
      (bracketed ? (*text)[colon - 1] == ']' : text->find(':') == colon)) {
    const absl::string_view digits = text->substr(colon + 1);
    if (!IsDecimal(digits) || !absl::SimpleAtoi(digits, &port) || port == 0 || port > UINT16_MAX) {
      return std::nullopt;
    }
    *text = text->substr(0, colon);
  }
  if (bracketed && absl::ConsumeSuffix(text, "]")) text->remove_prefix(1);
  return static_cast<uint16_t>(port);
}

// Returns what is wrong with the destination, or "".
std::string AddEgressDestination(absl::string_view text, EgressRules* rules) {
  if (absl::StrContains(text, "://")) return "is a URL; give only its host, or HOST:PORT";
  const std::optional<uint16_t> port = TakeEgressPort(&text);
  if (!port) return "has a port that is not from 1 to 65535";
  if (const std::optional<Ip> address = Ip::Parse(text.substr(0, text.find('/')))) {
    const absl::StatusOr<IpPrefix> prefix =
        absl::StrContains(text, '/') ? IpPrefix::Parse(text) : IpPrefix::Of(*address);
    if (!prefix.ok()) return "is not a range: the length is wrong, or bits beyond it are set";
    if (prefix->base.IsLoopback()) return "is the pod's own loopback, which needs no rule";
    rules->ranges.push_back({*prefix, *port});
    return "";
  }
  const bool wildcard = absl::ConsumePrefix(&text, "*.");
  const std::string name = absl::AsciiStrToLower(absl::StripSuffix(text, "."));
  if (!IsHostName(name) || IsDecimal(absl::string_view(name).substr(name.rfind('.') + 1))) {
    return "is not NAME, *.NAME, ADDRESS or ADDRESS/LENGTH with an optional :PORT";
  }
  rules->names.push_back({wildcard ? "." + name : name, *port});
  return "";
}

int64_t EgressReportNumber(const JsonValue& object, absl::string_view name) {
  int64_t number = 0;
  return absl::SimpleAtoi(object.TextOf(name), &number) ? number : 0;
}

}  // namespace

bool IsHostName(absl::string_view name) {
  constexpr size_t kLongestName = 253;
  constexpr size_t kLongestLabel = 63;
  const auto is_plain = [](char c) {
    return absl::ascii_islower(c) || absl::ascii_isdigit(c) || c == '-' || c == '_';
  };
  for (const absl::string_view label : absl::StrSplit(name, '.')) {
    if (label.empty() || label.size() > kLongestLabel || !absl::c_all_of(label, is_plain)) {
      return false;
    }
  }
  return name.size() <= kLongestName;
}

absl::Status EgressRules::Add(absl::string_view destination) {
  if (names.size() + ranges.size() >= kMaxEgressDestinations) {
    return absl::InvalidArgumentError(
        absl::StrCat("egress rules may have ", kMaxEgressDestinations, " destinations"));
  }
  const std::string problem = AddEgressDestination(destination, this);
  if (problem.empty()) return absl::OkStatus();
  return absl::InvalidArgumentError(
      absl::StrCat("the destination ", JsonString(destination), " ", problem));
}

absl::StatusOr<EgressRules> EgressRules::Parse(absl::string_view text) {
  const std::vector<absl::string_view> words =
      absl::StrSplit(text, absl::ByAnyChar(" \t\n"), absl::SkipEmpty());
  for (const auto& [known, word] : kEgressModes) {
    if (words.empty() || words[0] != word || (known != Mode::kAllow && words.size() > 1)) continue;
    EgressRules rules{known};
    for (size_t i = 1; i < words.size(); ++i) SKIFF_RETURN_IF_ERROR(rules.Add(words[i]));
    return rules;
  }
  return absl::InvalidArgumentError(
      R"(must be "none", "all", "public", or "allow" followed by destinations)");
}

std::string EgressRules::ToString() const {
  std::string out;
  for (const auto& [known, word] : kEgressModes) {
    if (known == mode) out = std::string(word);
  }
  for (const Name& each : names) {
    absl::StrAppend(&out, each.name[0] == '.' ? " *" : " ", each.name);
    if (each.port != 0) absl::StrAppend(&out, ":", each.port);
  }
  for (const auto& [prefix, port] : ranges) {
    const bool brackets = port != 0 && prefix.base.is_v6();
    absl::StrAppend(
        &out, brackets ? " [" : " ",
        prefix == IpPrefix::Of(prefix.base) ? prefix.base.ToString() : prefix.ToString(),
        brackets ? "]" : "");
    if (port != 0) absl::StrAppend(&out, ":", port);
  }
  return out;
}

bool EgressRules::ListsName(absl::string_view name, std::optional<uint16_t> port) const {
  return IsHostName(name) && absl::c_any_of(names, [&](const Name& rule) {
           return (rule.port == 0 || !port || rule.port == *port) &&
                  (rule.name[0] == '.' ? absl::EndsWith(name, rule.name) : name == rule.name);
         });
}

bool EgressRules::ListsAddress(const Ip& address, uint16_t port) const {
  return absl::c_any_of(ranges, [&](const Range& rule) {
    return (rule.port == 0 || rule.port == port) && rule.prefix.Contains(address);
  });
}

bool StartedFiltered(const metav1::ObjectMeta& pod) {
  const std::string* network = FindEgressAnnotation(pod, kPodNetworkAnnotation);
  return network != nullptr && *network == kFilteredNetwork;
}

bool HasEgressRules(const metav1::ObjectMeta& pod) {
  return FindEgressAnnotation(pod, kEgressAnnotation) != nullptr || StartedFiltered(pod);
}

EgressRules EgressRulesOf(const metav1::ObjectMeta& pod) {
  if (const std::string* text = FindEgressAnnotation(pod, kEgressAnnotation)) {
    return EgressRules::Parse(*text).value_or(EgressRules());
  }
  return {StartedFiltered(pod) ? EgressRules::Mode::kNone : EgressRules::Mode::kAll};
}

int64_t EgressRequestOf(const metav1::ObjectMeta& pod) {
  const std::string* text = FindEgressAnnotation(pod, kEgressRequestAnnotation);
  uint32_t request = 0;
  return text != nullptr && absl::SimpleAtoi(*text, &request) ? request : 0;
}

void KeepEgressAnnotation(const metav1::ObjectMeta& old, metav1::ObjectMeta* pod) {
  if (const std::string* text = FindEgressAnnotation(old, kEgressAnnotation)) {
    (*pod->mutable_annotations())[kEgressAnnotation] = *text;
  } else if (FindEgressAnnotation(*pod, kEgressAnnotation) != nullptr) {
    pod->mutable_annotations()->erase(kEgressAnnotation);
  }
}

EgressReport EgressReport::Of(const metav1::ObjectMeta& pod) {
  const std::string* text = FindEgressAnnotation(pod, kEgressReportAnnotation);
  if (text == nullptr) return {};
  const JsonValue json = JsonValue::Parse(*text).value_or(JsonValue::Object());
  EgressReport report;
  report.request = EgressReportNumber(json, "request");
  report.error = json.TextOf("error");
  report.unlisted = EgressReportNumber(json, "unlisted");
  if (const JsonValue* list = json.Find("refusals")) {
    for (const JsonValue& each : list->items()) {
      report.refusals.push_back({each.TextOf("kind"), each.TextOf("destination"),
                                 EgressReportNumber(each, "count"),
                                 absl::FromUnixSeconds(EgressReportNumber(each, "time"))});
    }
  }
  return report;
}

std::string EgressReport::Encode() const {
  JsonValue json = JsonValue::Object();
  json.Member("request") = JsonValue::Number(request);
  if (!error.empty()) json.Member("error") = JsonValue::String(error);
  json.Member("unlisted") = JsonValue::Number(unlisted);
  JsonValue& list = json.Member("refusals") = JsonValue::Array();
  for (const Refusal& refusal : refusals) {
    JsonValue& each = list.items().emplace_back(JsonValue::Object());
    each.Member("kind") = JsonValue::String(refusal.kind);
    each.Member("destination") = JsonValue::String(refusal.destination);
    each.Member("count") = JsonValue::Number(refusal.count);
    each.Member("time") = JsonValue::Number(absl::ToUnixSeconds(refusal.last_time));
  }
  return json.ToString();
}

}  // namespace skiff::api
