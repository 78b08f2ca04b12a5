#include "node/config/pod_rules.h"

#include <fnmatch.h>

#include <algorithm>
#include <cmath>
#include <iterator>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "api/quantity.h"
#include "base/status.h"
#include "config/document.h"
#include "config/field.h"

namespace skiff::node {
namespace {

constexpr char kSimulationPrefix[] = "fake.skiff.dev/";
constexpr const char* kSimulationKeys[] = {"run-seconds", "exit-code", "oom",       "output",
                                           "start-error", "fail",      "cpu-usage", "memory-usage"};

bool NamesOnlyHandlers(absl::string_view list) {
  for (const absl::string_view item : absl::StrSplit(list, ',', absl::SkipWhitespace())) {
    const std::string name = absl::AsciiStrToLower(absl::StripAsciiWhitespace(item));
    if (name != "startup" && name != "readiness" && name != "liveness" && name != "poststart" &&
        name != "prestop") {
      return false;
    }
  }
  return true;
}

// Returns what the value of a setting must be, or null if it is valid.
const char* SettingProblem(const std::string& key, const std::string& value) {
  if (key == "run-seconds" && value != "never") {
    double seconds = 0;
    if (absl::SimpleAtod(value, &seconds) && std::isfinite(seconds) && seconds >= 0) return nullptr;
    return "must be a number of seconds that is not negative, or \"never\"";
  }
  if (key == "exit-code") {
    int code = 0;
    if (absl::SimpleAtoi(value, &code) && code >= 0 && code <= 255) return nullptr;
    return "must be a whole number from 0 to 255";
  }
  if (key == "oom" && value != "true" && value != "false") return "must be true or false";
  if (key == "fail" && !NamesOnlyHandlers(value)) {
    return "must name some of startup, readiness, liveness, postStart, preStop, with commas "
           "between";
  }
  if (absl::EndsWith(key, "-usage")) {
    const auto quantity = api::Quantity::Parse(value);
    if (quantity.ok() && quantity->MilliValue() >= 0) return nullptr;
    return "must be a quantity that is not negative, such as 250m or 64Mi";
  }
  return nullptr;
}

// Unlike config::Field::Text, this takes booleans and several lines.
absl::StatusOr<std::string> RuleScalar(const config::Field& field) {
  if (!field.present() || field.value().is_array() || field.value().is_object()) {
    return field.Error("must be a string, a number or a boolean");
  }
  return field.is_string() ? field.value().text() : field.value().ToString();
}

absl::StatusOr<api::LabelSelector> ParseRuleLabels(const config::Field& field) {
  if (field.is_string()) {
    auto selector = api::LabelSelector::Parse(field.value().text());
    if (selector.ok()) return selector;
    return field.Error(absl::StrCat("is not a label selector: ", selector.status().message()));
  }
  SKIFF_ASSIGN_OR_RETURN(const std::vector<std::string> keys, field.Keys());
  api::LabelSelector::Labels labels;
  for (const std::string& key : keys) {
    SKIFF_ASSIGN_OR_RETURN(labels[key], RuleScalar(field.Member(key)));
  }
  return api::LabelSelector::FromMap(labels);
}

absl::Status ParseRuleMatch(const config::Field& match, PodRule* rule) {
  SKIFF_RETURN_IF_ERROR(match.CheckKeys({"image", "labels", "owner", "namespace", "container"}));
  // An empty condition is more likely a mistake than a wish to match every pod.
  SKIFF_ASSIGN_OR_RETURN(const std::vector<std::string> keys, match.Keys());
  for (const std::string& key : keys) {
    const config::Field field = match.Member(key);
    if (!field.present() || (field.is_string() && field.value().text().empty())) {
      return field.Error("is empty; leave it out to match everything");
    }
  }
  SKIFF_ASSIGN_OR_RETURN(rule->image, match.Member("image").Text());
  SKIFF_ASSIGN_OR_RETURN(rule->container, match.Member("container").Text());
  SKIFF_ASSIGN_OR_RETURN(rule->name_space, match.Member("namespace").Text());
  SKIFF_ASSIGN_OR_RETURN(rule->labels, ParseRuleLabels(match.Member("labels")));
  SKIFF_ASSIGN_OR_RETURN(const std::string owner, match.Member("owner").Text());
  if (owner.empty()) return absl::OkStatus();
  const std::vector<std::string> parts = absl::StrSplit(owner, '/');
  if (parts.size() > 2 || parts.front().empty() || parts.back().empty()) {
    return match.Member("owner").Error("must be KIND or KIND/NAME, such as Job/backup-*");
  }
  rule->owner_kind = absl::AsciiStrToLower(parts[0]);
  if (parts.size() == 2) rule->owner_name = parts[1];
  return absl::OkStatus();
}

absl::StatusOr<PodRule> ParsePodRule(const config::Field& field) {
  SKIFF_RETURN_IF_ERROR(field.CheckKeys({"match", "set"}));
  PodRule rule;
  SKIFF_RETURN_IF_ERROR(ParseRuleMatch(field.Member("match"), &rule));
  const config::Field set = field.Member("set");
  SKIFF_RETURN_IF_ERROR(set.CheckKeys(
      std::vector<absl::string_view>(std::begin(kSimulationKeys), std::end(kSimulationKeys))));
  SKIFF_ASSIGN_OR_RETURN(const std::vector<std::string> keys, set.Keys());
  if (keys.empty()) return set.Error("must have at least one setting, such as run-seconds");
  for (const std::string& key : keys) {
    SKIFF_ASSIGN_OR_RETURN(std::string value, RuleScalar(set.Member(key)));
    if (const char* problem = SettingProblem(key, value)) return set.Member(key).Error(problem);
    rule.settings[key] = std::move(value);
  }
  return rule;
}

absl::StatusOr<std::vector<PodRule>> ReadPodRules(const std::string& path) {
  std::vector<PodRule> rules;
  if (path.empty()) return rules;
  SKIFF_ASSIGN_OR_RETURN(const api::JsonValue document, config::ReadDocument(path));
  const config::Field root(&document, "");
  if (document.is_array()) return root.Error("must be a mapping; put the list under \"rules:\"");
  SKIFF_RETURN_IF_ERROR(root.CheckKeys({"rules"}));
  SKIFF_ASSIGN_OR_RETURN(const std::vector<config::Field> items, root.Member("rules").Items());
  for (const config::Field& item : items) {
    SKIFF_ASSIGN_OR_RETURN(rules.emplace_back(), ParsePodRule(item));
  }
  return rules;
}

bool MatchesRulePattern(const std::string& pattern, const std::string& text) {
  return pattern.empty() || fnmatch(pattern.c_str(), text.c_str(), 0) == 0;
}

// A pattern may leave out the digest, or both the tag and the digest.
bool MatchesRuleImage(const std::string& pattern, const std::string& image) {
  const std::string tagged = image.substr(0, image.find('@'));
  const size_t last = tagged.find_last_of(":/");
  const bool has_tag = last != std::string::npos && tagged[last] == ':';
  return MatchesRulePattern(pattern, image) || MatchesRulePattern(pattern, tagged) ||
         (has_tag && MatchesRulePattern(pattern, tagged.substr(0, last)));
}

// A node sees only pods, so the Deployment or CronJob is told from the name that it gave its child:
// "NAME-TEMPLATEHASH" or "NAME-MINUTES". Returns the kind in lower case and the name.
std::optional<std::pair<std::string, std::string>> IndirectOwnerOf(
    const corev1::Pod& pod, const metav1::OwnerReference& owner) {
  constexpr size_t kMinuteDigits = 8;
  const size_t dash = owner.name().rfind('-');
  if (dash == std::string::npos) return std::nullopt;
  const std::string suffix = owner.name().substr(dash + 1);
  const auto hash = pod.metadata().labels().find("pod-template-hash");
  if (owner.kind() == "ReplicaSet" && hash != pod.metadata().labels().end() &&
      hash->second == suffix) {
    return std::pair<std::string, std::string>("deployment", owner.name().substr(0, dash));
  }
  if (owner.kind() == "Job" && suffix.size() == kMinuteDigits &&
      suffix.find_first_not_of("0123456789") == std::string::npos) {
    return std::pair<std::string, std::string>("cronjob", owner.name().substr(0, dash));
  }
  return std::nullopt;
}

bool MatchesRuleOwner(const PodRule& rule, const corev1::Pod& pod) {
  if (rule.owner_kind.empty()) return true;
  const auto matches = [&rule](const std::string& kind, const std::string& name) {
    return MatchesRulePattern(rule.owner_kind, kind) && MatchesRulePattern(rule.owner_name, name);
  };
  for (const metav1::OwnerReference& owner : pod.metadata().owner_references()) {
    if (matches(absl::AsciiStrToLower(owner.kind()), owner.name())) return true;
    const auto indirect = IndirectOwnerOf(pod, owner);
    if (indirect && matches(indirect->first, indirect->second)) return true;
  }
  return false;
}

bool MatchesRule(const PodRule& rule, const corev1::Pod& pod, const corev1::Container& container) {
  return MatchesRulePattern(rule.name_space, pod.metadata().namespace_()) &&
         MatchesRulePattern(rule.container, container.name()) &&
         MatchesRuleImage(rule.image, container.image()) &&
         rule.labels.Matches(pod.metadata().labels()) && MatchesRuleOwner(rule, pod);
}

// Sidecars and servers are restarted even after they have succeeded.
bool IsMeantToEnd(const corev1::Pod& pod, const corev1::Container& container, bool init) {
  if (container.has_restart_policy()) return container.restart_policy() != "Always";
  return init || pod.spec().restart_policy() != "Always";
}

}  // namespace

absl::StatusOr<std::shared_ptr<const PodRules>> PodRules::Load(const std::string& path,
                                                               bool auto_complete) {
  if (path.empty() && !auto_complete) return std::shared_ptr<const PodRules>();
  auto rules = ReadPodRules(path);
  if (!rules.ok()) return Annotate(rules.status(), "pod rules file " + path);
  return std::make_shared<const PodRules>(*std::move(rules), auto_complete);
}

std::optional<std::string> PodRules::Find(const corev1::Pod& pod, const std::string& container,
                                          absl::string_view key) const {
  for (const bool init : {true, false}) {
    for (const auto& each : init ? pod.spec().init_containers() : pod.spec().containers()) {
      if (each.name() != container) continue;
      for (const PodRule& rule : rules_) {
        const auto found = rule.settings.find(key);
        if (found != rule.settings.end() && MatchesRule(rule, pod, each)) return found->second;
      }
      if (auto_complete_ && key == "run-seconds" && IsMeantToEnd(pod, each, init)) return "0";
    }
  }
  return std::nullopt;
}

void PodRules::AddAnnotations(const corev1::Pod& pod, absl::string_view key,
                              std::map<std::string, std::string>* annotations) const {
  for (const auto* list : {&pod.spec().init_containers(), &pod.spec().containers()}) {
    for (const corev1::Container& container : *list) {
      for (const absl::string_view each : kSimulationKeys) {
        if (!key.empty() && each != key) continue;
        const auto value = SimulatedSetting(this, pod, container.name(), each);
        if (!value) continue;
        annotations->emplace(absl::StrCat(kSimulationPrefix, each, ".", container.name()), *value);
      }
    }
  }
}

std::optional<std::string> SimulatedSetting(const PodRules* rules, const corev1::Pod& pod,
                                            const std::string& container, absl::string_view key) {
  const auto annotation = [&pod](const std::string& name) -> std::optional<std::string> {
    const auto found = pod.metadata().annotations().find(name);
    if (found == pod.metadata().annotations().end()) return std::nullopt;
    return found->second;
  };
  if (auto own = annotation(absl::StrCat(kSimulationPrefix, key, ".", container))) return own;
  auto shared = annotation(absl::StrCat(kSimulationPrefix, key));
  if (rules == nullptr) return shared;
  if (shared && annotation(kDefaultedAnnotation) != std::string(key)) return shared;
  auto ruled = rules->Find(pod, container, key);
  return ruled ? ruled : shared;
}

client::ResourceUsage SimulatedUsage(const PodRules* rules, const corev1::Pod& pod,
                                     const std::string& container) {
  // The limits keep sums over pods from overflowing.
  constexpr int64_t kMostMillicores = 1'000'000'000;
  constexpr int64_t kMostMillibytes = int64_t{1000} << 50;
  const auto millis = [&](absl::string_view key, int64_t limit) -> int64_t {
    const auto setting = SimulatedSetting(rules, pod, container, key);
    if (!setting) return 0;
    const auto quantity = api::Quantity::Parse(*setting);
    return quantity.ok() ? std::clamp<int64_t>(quantity->MilliValue(), 0, limit) : 0;
  };
  client::ResourceUsage out;
  out.cpu_nanocores = millis("cpu-usage", kMostMillicores) * 1'000'000;
  out.memory_bytes = millis("memory-usage", kMostMillibytes) / 1000;
  return out;
}

}  // namespace skiff::node
