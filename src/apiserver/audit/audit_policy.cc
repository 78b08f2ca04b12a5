#include "apiserver/audit/audit_policy.h"

#include <algorithm>
#include <array>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "api/resource.h"
#include "api/validation/names.h"
#include "base/status.h"
#include "config/document.h"
#include "config/field.h"

namespace skiff::apiserver {
namespace {

constexpr std::array<absl::string_view, 4> kAuditLevels = {"None", "Metadata", "Request",
                                                           "RequestResponse"};
constexpr std::array<absl::string_view, 4> kAuditStages = {"RequestReceived", "ResponseStarted",
                                                           "ResponseComplete", "Panic"};

constexpr config::DocumentRules kPolicyDocument = {
    .count_error = "expected one YAML document", .may_be_empty = false, .read_as_written = false};

absl::Status UnknownPolicyField(const config::Field& mapping, const std::string& key,
                                const std::string& known) {
  return mapping.Error(absl::StrCat("unknown field \"", key, "\"; expected one of ", known));
}

constexpr config::Wording kPolicyWording = {.root = "",
                                            .separator = ": ",
                                            .not_mapping = "expected a mapping",
                                            .not_list = "expected a list",
                                            .not_string = "expected one string",
                                            .not_flag = "expected true or false",
                                            .unknown_key = UnknownPolicyField};

// An empty item of a list is a mistake, not a mapping without conditions.
absl::Status CheckPolicyFields(const config::Field& object,
                               const std::vector<absl::string_view>& known) {
  return object.present() ? object.CheckKeys(known) : object.Error(kPolicyWording.not_mapping);
}

absl::Status AppendPolicyStrings(const config::Field& object, absl::string_view name,
                                 std::vector<std::string>* out) {
  const config::Field list = object.Member(name);
  SKIFF_ASSIGN_OR_RETURN(const std::vector<config::Field> items, list.Items());
  for (const config::Field& item : items) {
    if (!item.is_string()) return list.Error("expected a list of strings");
    out->push_back(item.value().text());
  }
  return absl::OkStatus();
}

// Reads the two fields that both a policy and a rule have.
absl::Status ReadOmissions(const config::Field& object, AuditRule* rule) {
  SKIFF_RETURN_IF_ERROR(AppendPolicyStrings(object, "omitStages", &rule->omitted_stages));
  for (const std::string& stage : rule->omitted_stages) {
    if (absl::c_linear_search(kAuditStages, stage)) continue;
    return absl::InvalidArgumentError(absl::StrCat("omitStages: \"", stage, "\" is not one of ",
                                                   absl::StrJoin(kAuditStages, ", ")));
  }
  SKIFF_ASSIGN_OR_RETURN(rule->omit_managed_fields,
                         object.Member("omitManagedFields").Flag(rule->omit_managed_fields));
  return absl::OkStatus();
}

absl::Status NeverMatches(absl::string_view field, absl::string_view value,
                          absl::string_view remedy) {
  return absl::InvalidArgumentError(
      absl::StrCat(field, ": \"", value, "\" matches no request; ", remedy));
}

// Kinds that are not built in may be installed later, so only a recognizable mistake is refused.
absl::Status CheckAuditResource(const std::string& group, const std::string& pattern) {
  const std::vector<std::string> parts = absl::StrSplit(pattern, '/');
  const auto is_name = [](const std::string& part) {
    return part == "*" || api::CheckDns1123Label(part).empty();
  };
  const api::ResourceInfo* meant = nullptr;
  bool is_built_in_group = false;
  for (const api::ResourceInfo& known : api::Resources()) {
    is_built_in_group |= known.group == group;
    if (known.group == group && known.resource == parts[0]) {
      meant = nullptr;
      break;
    }
    const bool is_alias = absl::EqualsIgnoreCase(known.kind, parts[0]) ||
                          absl::c_linear_search(known.short_names, parts[0]) ||
                          absl::EqualsIgnoreCase(known.resource, parts[0]);
    if (is_alias && (meant == nullptr || known.group == group)) meant = &known;
  }
  if (meant != nullptr && is_built_in_group) {
    return NeverMatches(
        "resources", pattern,
        absl::StrCat("write \"", meant->resource, "\" with the group \"", meant->group, "\""));
  }
  if (parts.size() <= 2 && absl::c_all_of(parts, is_name) && pattern != "*/*") {
    return absl::OkStatus();
  }
  return NeverMatches("resources", pattern,
                      "write a lower-case plural, such as pods, pods/log, pods/*, */scale or *");
}

absl::Status CheckAuditResources(const AuditRule::GroupResources& wanted) {
  const std::string& group = wanted.group;
  if ((!group.empty() && group != "*" && !api::CheckDns1123Subdomain(group).empty()) ||
      group == "v1" || group == "core") {
    return NeverMatches("group", group,
                        "write the API group without a version, or \"\" for the core group");
  }
  // Other groups have a dot, except for "extensions", which older policies still list.
  const auto is_group = [&](const api::ResourceInfo& known) { return known.group == group; };
  if (!absl::StrContains(group, '.') && group != "*" && group != "extensions" &&
      absl::c_none_of(api::Resources(), is_group)) {
    return NeverMatches("group", group, "write its full name, such as rbac.authorization.k8s.io");
  }
  for (const std::string& pattern : wanted.resources) {
    SKIFF_RETURN_IF_ERROR(CheckAuditResource(group, pattern));
  }
  return absl::OkStatus();
}

absl::Status CheckAuditVerbs(const AuditRule& rule) {
  std::vector<absl::string_view> possible;
  if (rule.paths.empty()) {
    possible = {"get", "list", "watch", "create", "update", "patch", "delete", "deletecollection"};
  }
  if (rule.resources.empty() && rule.namespaces.empty()) {
    if (possible.empty()) possible = {"get", "patch", "delete"};
    possible.insert(possible.end(), {"post", "put", "head", "options"});
  }
  // Published policies list verbs such as impersonate beside real ones.
  const auto is_possible = [&](const std::string& verb) {
    return absl::c_linear_search(possible, verb);
  };
  for (const std::string& verb : rule.verbs) {
    if (absl::c_all_of(verb, absl::ascii_islower) && absl::c_any_of(rule.verbs, is_possible))
      continue;
    return NeverMatches(
        "verbs", verb,
        absl::StrCat("leave verbs out to match all, or use ", absl::StrJoin(possible, ", ")));
  }
  return absl::OkStatus();
}

// A condition that nothing can meet lets requests fall through to a later rule, which may log the
// bodies that this one was to keep out.
absl::Status CheckAuditRuleCanMatch(const AuditRule& rule) {
  constexpr char kExactNames[] = "list exact names, or leave the field out to match all";
  std::vector<std::pair<const char*, const std::vector<std::string>*>> names = {
      {"users", &rule.users}, {"userGroups", &rule.groups}};
  for (const AuditRule::GroupResources& wanted : rule.resources) {
    SKIFF_RETURN_IF_ERROR(CheckAuditResources(wanted));
    names.emplace_back("resourceNames", &wanted.names);
  }
  for (const auto& [field, list] : names) {
    for (const std::string& name : *list) {
      if (absl::StrContains(name, '*')) return NeverMatches(field, name, kExactNames);
    }
  }
  for (const std::string& name : rule.namespaces) {
    if (name.empty() || api::CheckDns1123Label(name).empty()) continue;
    return NeverMatches("namespaces", name, kExactNames);
  }
  for (const std::string& path : rule.paths) {
    if (path == "*" || (path.starts_with('/') && path.find('*') >= path.size() - 1)) continue;
    return NeverMatches("nonResourceURLs", path, "begin with /, and use * only at the end");
  }
  return CheckAuditVerbs(rule);
}

bool HasNoConditions(const AuditRule& rule) {
  return rule.users.empty() && rule.groups.empty() && rule.verbs.empty() &&
         rule.namespaces.empty() && rule.paths.empty() && rule.resources.empty();
}

absl::Status ReadAuditResources(const config::Field& object, AuditRule* rule) {
  SKIFF_ASSIGN_OR_RETURN(const std::vector<config::Field> items,
                         object.Member("resources").Items());
  for (const config::Field& listed : items) {
    SKIFF_RETURN_IF_ERROR(
        CheckPolicyFields(listed.Named("resources"), {"group", "resources", "resourceNames"}));
    const config::Field item = listed.Named("");
    AuditRule::GroupResources& out = rule->resources.emplace_back();
    SKIFF_ASSIGN_OR_RETURN(out.group, item.Member("group").String());
    SKIFF_RETURN_IF_ERROR(AppendPolicyStrings(item, "resources", &out.resources));
    SKIFF_RETURN_IF_ERROR(AppendPolicyStrings(item, "resourceNames", &out.names));
    if (out.resources.empty() && !out.names.empty()) {
      return absl::InvalidArgumentError("resourceNames requires at least one resource");
    }
  }
  return absl::OkStatus();
}

absl::Status ReadAuditRule(const config::Field& object, AuditRule* rule) {
  SKIFF_RETURN_IF_ERROR(
      CheckPolicyFields(object, {"level", "users", "userGroups", "verbs", "resources", "namespaces",
                                 "nonResourceURLs", "omitStages", "omitManagedFields"}));
  const auto* const level = absl::c_find(kAuditLevels, object.value().TextOf("level"));
  if (level == kAuditLevels.end()) {
    return absl::InvalidArgumentError(absl::StrCat("level: \"", object.value().TextOf("level"),
                                                   "\" is not one of ",
                                                   absl::StrJoin(kAuditLevels, ", ")));
  }
  rule->level = static_cast<AuditLevel>(level - kAuditLevels.begin());
  SKIFF_RETURN_IF_ERROR(AppendPolicyStrings(object, "users", &rule->users));
  SKIFF_RETURN_IF_ERROR(AppendPolicyStrings(object, "userGroups", &rule->groups));
  SKIFF_RETURN_IF_ERROR(AppendPolicyStrings(object, "verbs", &rule->verbs));
  SKIFF_RETURN_IF_ERROR(AppendPolicyStrings(object, "namespaces", &rule->namespaces));
  SKIFF_RETURN_IF_ERROR(AppendPolicyStrings(object, "nonResourceURLs", &rule->paths));
  SKIFF_RETURN_IF_ERROR(ReadAuditResources(object, rule));
  if (!rule->paths.empty() && !(rule->resources.empty() && rule->namespaces.empty())) {
    return absl::InvalidArgumentError(
        "nonResourceURLs cannot be combined with resources or namespaces");
  }
  SKIFF_RETURN_IF_ERROR(CheckAuditRuleCanMatch(*rule));
  return ReadOmissions(object, rule);
}

bool EmptyOrHas(const std::vector<std::string>& list, absl::string_view value) {
  return list.empty() || absl::c_linear_search(list, value);
}

bool MatchesAuditResource(const AuditRule::GroupResources& wanted, const Attributes& request) {
  if (wanted.group != request.group && wanted.group != "*") return false;
  if (!EmptyOrHas(wanted.names, request.name)) return false;
  const bool sub = !request.subresource.empty();
  const std::string whole = absl::StrCat(request.resource, sub ? "/" : "", request.subresource);
  return wanted.resources.empty() ||
         absl::c_any_of(wanted.resources, [&](const std::string& pattern) {
           return pattern == "*" || pattern == whole ||
                  pattern == absl::StrCat(request.resource, "/*") ||
                  (sub && pattern == absl::StrCat("*/", request.subresource));
         });
}

bool MatchesAuditRule(const AuditRule& rule, const Attributes& request) {
  const auto in_group = [&](const std::string& group) {
    return absl::c_linear_search(request.user->groups, group);
  };
  if (!EmptyOrHas(rule.users, request.user->name) || !EmptyOrHas(rule.verbs, request.verb) ||
      !(rule.groups.empty() || absl::c_any_of(rule.groups, in_group))) {
    return false;
  }
  if (!rule.paths.empty()) {
    return request.resource.empty() && absl::c_any_of(rule.paths, [&](absl::string_view path) {
             return absl::ConsumeSuffix(&path, "*") ? absl::StartsWith(request.path, path)
                                                    : request.path == path;
           });
  }
  if (rule.resources.empty() && rule.namespaces.empty()) return true;
  const auto matches = [&](const auto& wanted) { return MatchesAuditResource(wanted, request); };
  return !request.resource.empty() && EmptyOrHas(rule.namespaces, request.name_space) &&
         (rule.resources.empty() || absl::c_any_of(rule.resources, matches));
}

}  // namespace

absl::string_view AuditLevelName(AuditLevel level) {
  return kAuditLevels.at(static_cast<size_t>(level));
}

absl::StatusOr<AuditPolicy> AuditPolicy::Parse(absl::string_view text) {
  SKIFF_ASSIGN_OR_RETURN(const api::JsonValue document,
                         config::ParseDocument(text, kPolicyDocument));
  if (document.TextOf("apiVersion") != "audit.k8s.io/v1" || document.TextOf("kind") != "Policy") {
    return absl::InvalidArgumentError("expected apiVersion audit.k8s.io/v1 and kind Policy");
  }
  const config::Field policy(&document, "", &kPolicyWording);
  SKIFF_RETURN_IF_ERROR(CheckPolicyFields(
      policy, {"apiVersion", "kind", "metadata", "rules", "omitStages", "omitManagedFields"}));
  AuditRule defaults;
  SKIFF_RETURN_IF_ERROR(ReadOmissions(policy, &defaults));
  SKIFF_ASSIGN_OR_RETURN(const std::vector<config::Field> rules, policy.Member("rules").Items());
  if (rules.empty()) return absl::InvalidArgumentError("rules: at least one is required");
  AuditPolicy out;
  for (const config::Field& rule : rules) {
    const std::string& place = rule.place();
    if (!out.rules_.empty() && HasNoConditions(out.rules_.back())) {
      return absl::InvalidArgumentError(absl::StrCat(
          place,
          " is never reached, because the rule before it matches every request: move that "
          "rule to the end"));
    }
    SKIFF_RETURN_IF_ERROR(
        Annotate(ReadAuditRule(rule.Named(""), &out.rules_.emplace_back(defaults)), place));
  }
  return out;
}

const AuditRule* AuditPolicy::RuleFor(const Attributes& request) const {
  const auto found = absl::c_find_if(
      rules_, [&request](const AuditRule& rule) { return MatchesAuditRule(rule, request); });
  return found == rules_.end() ? nullptr : &*found;
}

}  // namespace skiff::apiserver
