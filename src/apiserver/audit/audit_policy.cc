#include "apiserver/audit/audit_policy.h"

#include <algorithm>
#include <array>
#include <initializer_list>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/strip.h"
#include "api/codec.h"
#include "api/json_value.h"
#include "base/status.h"

namespace skiff::apiserver {
namespace {

constexpr std::array<absl::string_view, 4> kAuditLevels = {"None", "Metadata", "Request",
                                                           "RequestResponse"};
constexpr std::array<absl::string_view, 4> kAuditStages = {"RequestReceived", "ResponseStarted",
                                                           "ResponseComplete", "Panic"};

absl::Status CheckPolicyFields(const api::JsonValue& object,
                               std::initializer_list<absl::string_view> known) {
  if (!object.is_object()) return absl::InvalidArgumentError("expected a mapping");
  for (const auto& [name, value] : object.entries()) {
    if (absl::c_linear_search(known, name)) continue;
    return absl::InvalidArgumentError(
        absl::StrCat("unknown field \"", name, "\"; expected one of ", absl::StrJoin(known, ", ")));
  }
  return absl::OkStatus();
}

absl::StatusOr<std::vector<api::JsonValue>> PolicyList(const api::JsonValue& object,
                                                       absl::string_view name) {
  const api::JsonValue* list = object.Find(name);
  if (list == nullptr || list->is_null()) return std::vector<api::JsonValue>();
  if (!list->is_array()) return absl::InvalidArgumentError(absl::StrCat(name, ": expected a list"));
  return list->items();
}

absl::Status AppendPolicyStrings(const api::JsonValue& object, absl::string_view name,
                                 std::vector<std::string>* out) {
  SKIFF_ASSIGN_OR_RETURN(const std::vector<api::JsonValue> items, PolicyList(object, name));
  for (const api::JsonValue& item : items) {
    if (!item.is_string()) {
      return absl::InvalidArgumentError(absl::StrCat(name, ": expected a list of strings"));
    }
    out->push_back(item.text());
  }
  return absl::OkStatus();
}

// Reads the two fields that both a policy and a rule have.
absl::Status ReadOmissions(const api::JsonValue& object, AuditRule* rule) {
  SKIFF_RETURN_IF_ERROR(AppendPolicyStrings(object, "omitStages", &rule->omitted_stages));
  for (const std::string& stage : rule->omitted_stages) {
    if (absl::c_linear_search(kAuditStages, stage)) continue;
    return absl::InvalidArgumentError(absl::StrCat("omitStages: \"", stage, "\" is not one of ",
                                                   absl::StrJoin(kAuditStages, ", ")));
  }
  const api::JsonValue* omit = object.Find("omitManagedFields");
  if (omit == nullptr || omit->is_null()) return absl::OkStatus();
  if (omit->type() != api::JsonValue::Type::kBool) {
    return absl::InvalidArgumentError("omitManagedFields: expected true or false");
  }
  rule->omit_managed_fields = omit->boolean();
  return absl::OkStatus();
}

absl::Status ReadAuditResources(const api::JsonValue& object, AuditRule* rule) {
  SKIFF_ASSIGN_OR_RETURN(const std::vector<api::JsonValue> items, PolicyList(object, "resources"));
  for (const api::JsonValue& item : items) {
    SKIFF_RETURN_IF_ERROR(
        Annotate(CheckPolicyFields(item, {"group", "resources", "resourceNames"}), "resources"));
    AuditRule::GroupResources& out = rule->resources.emplace_back();
    out.group = item.TextOf("group");
    SKIFF_RETURN_IF_ERROR(AppendPolicyStrings(item, "resources", &out.resources));
    SKIFF_RETURN_IF_ERROR(AppendPolicyStrings(item, "resourceNames", &out.names));
    if (out.resources.empty() && !out.names.empty()) {
      return absl::InvalidArgumentError("resourceNames requires at least one resource");
    }
  }
  return absl::OkStatus();
}

absl::Status ReadAuditRule(const api::JsonValue& object, AuditRule* rule) {
  SKIFF_RETURN_IF_ERROR(
      CheckPolicyFields(object, {"level", "users", "userGroups", "verbs", "resources", "namespaces",
                                 "nonResourceURLs", "omitStages", "omitManagedFields"}));
  const auto* const level = absl::c_find(kAuditLevels, object.TextOf("level"));
  if (level == kAuditLevels.end()) {
    return absl::InvalidArgumentError(absl::StrCat("level: \"", object.TextOf("level"),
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
  SKIFF_ASSIGN_OR_RETURN(const std::vector<std::string> documents, api::YamlToJson(text));
  if (documents.size() != 1) return absl::InvalidArgumentError("expected one YAML document");
  SKIFF_ASSIGN_OR_RETURN(const api::JsonValue policy, api::JsonValue::Parse(documents[0]));
  if (policy.TextOf("apiVersion") != "audit.k8s.io/v1" || policy.TextOf("kind") != "Policy") {
    return absl::InvalidArgumentError("expected apiVersion audit.k8s.io/v1 and kind Policy");
  }
  SKIFF_RETURN_IF_ERROR(CheckPolicyFields(
      policy, {"apiVersion", "kind", "metadata", "rules", "omitStages", "omitManagedFields"}));
  AuditRule defaults;
  SKIFF_RETURN_IF_ERROR(ReadOmissions(policy, &defaults));
  SKIFF_ASSIGN_OR_RETURN(const std::vector<api::JsonValue> rules, PolicyList(policy, "rules"));
  if (rules.empty()) return absl::InvalidArgumentError("rules: at least one is required");
  AuditPolicy out;
  for (const api::JsonValue& rule : rules) {
    const std::string place = absl::StrCat("rules[", out.rules_.size(), "]");
    SKIFF_RETURN_IF_ERROR(Annotate(ReadAuditRule(rule, &out.rules_.emplace_back(defaults)), place));
  }
  return out;
}

const AuditRule* AuditPolicy::RuleFor(const Attributes& request) const {
  const auto found = absl::c_find_if(
      rules_, [&request](const AuditRule& rule) { return MatchesAuditRule(rule, request); });
  return found == rules_.end() ? nullptr : &*found;
}

}  // namespace skiff::apiserver
