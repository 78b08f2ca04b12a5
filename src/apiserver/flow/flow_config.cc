#include "apiserver/flow/flow_config.h"

#include <algorithm>
#include <tuple>

#include "absl/algorithm/container.h"
#include "absl/hash/hash.h"
#include "absl/strings/match.h"
#include "absl/strings/strip.h"
#include "api/types.h"
#include "k8s.io/api/flowcontrol/v1/generated.pb.h"

namespace skiff::apiserver {
namespace {

using flowcontrolv1::FlowSchema;
using flowcontrolv1::PriorityLevelConfiguration;
using FlowRuleWords = google::protobuf::RepeatedPtrField<std::string>;

void ScanFlowObjects(const store::Snapshot& snapshot,
                     absl::FunctionRef<void(const api::ObjectPtr&)> visit) {
  static const auto* const kPrefixes =
      new std::vector<std::string>{store::Prefix(api::ResourceOf<FlowSchema>()),
                                   store::Prefix(api::ResourceOf<PriorityLevelConfiguration>())};
  for (const std::string& prefix : *kPrefixes) {
    snapshot.Scan(prefix, "", [&](absl::string_view, const api::ObjectPtr& object) {
      visit(object);
      return true;
    });
  }
}

bool IsPriorityLevel(const api::ObjectPtr& object) {
  return &object->resource() == &api::ResourceOf<PriorityLevelConfiguration>();
}

bool FlowWordMatches(absl::string_view pattern, absl::string_view word) {
  return pattern == "*" || pattern == word;
}

bool AnyFlowWordMatches(const FlowRuleWords& patterns, absl::string_view word) {
  return absl::c_any_of(patterns,
                        [&](const std::string& one) { return FlowWordMatches(one, word); });
}

bool FlowSubjectMatches(const flowcontrolv1::Subject& subject, const User& user) {
  if (subject.kind() == "User") return FlowWordMatches(subject.user().name(), user.name);
  if (subject.kind() == "Group") {
    return subject.group().name() == "*" ||
           absl::c_linear_search(user.groups, subject.group().name());
  }
  absl::string_view name = user.name;
  return absl::ConsumePrefix(&name, "system:serviceaccount:") &&
         absl::ConsumePrefix(&name, subject.service_account().namespace_()) &&
         absl::ConsumePrefix(&name, ":") && FlowWordMatches(subject.service_account().name(), name);
}

bool FlowResourceMatches(const flowcontrolv1::ResourcePolicyRule& rule, const Attributes& request) {
  const auto names_resource = [&](absl::string_view pattern) {
    if (pattern == "*") return true;
    if (request.subresource.empty()) return pattern == request.resource;
    return absl::ConsumePrefix(&pattern, request.resource) && absl::ConsumePrefix(&pattern, "/") &&
           pattern == request.subresource;
  };
  return AnyFlowWordMatches(rule.verbs(), request.verb) &&
         AnyFlowWordMatches(rule.api_groups(), request.group) &&
         absl::c_any_of(rule.resources(), names_resource) &&
         (request.name_space.empty() ? rule.cluster_scope()
                                     : AnyFlowWordMatches(rule.namespaces(), request.name_space));
}

// "/healthz" and "/healthz/*" both match "/healthz/ping".
bool FlowPathMatches(const flowcontrolv1::NonResourcePolicyRule& rule, const Attributes& request) {
  const auto names_path = [&](absl::string_view pattern) {
    if (FlowWordMatches(pattern, request.path)) return true;
    absl::string_view rest = request.path;
    return absl::ConsumePrefix(&rest, absl::StripSuffix(absl::StripSuffix(pattern, "*"), "/")) &&
           absl::StartsWith(rest, "/");
  };
  return AnyFlowWordMatches(rule.verbs(), request.verb) &&
         absl::c_any_of(rule.non_resource_urls(), names_path);
}

bool FlowRulesMatch(const flowcontrolv1::PolicyRulesWithSubjects& rules,
                    const Attributes& request) {
  if (absl::c_none_of(rules.subjects(),
                      [&](const auto& one) { return FlowSubjectMatches(one, *request.user); })) {
    return false;
  }
  if (request.resource.empty()) {
    return absl::c_any_of(rules.non_resource_rules(),
                          [&](const auto& rule) { return FlowPathMatches(rule, request); });
  }
  return absl::c_any_of(rules.resource_rules(),
                        [&](const auto& rule) { return FlowResourceMatches(rule, request); });
}

LevelLimits LimitsOfLevel(const PriorityLevelConfiguration& level) {
  LevelLimits out;
  out.name = level.metadata().name();
  out.exempt = level.spec().type() == "Exempt";
  if (out.exempt) {
    out.shares = level.spec().exempt().nominal_concurrency_shares();
    out.lendable_percent = level.spec().exempt().lendable_percent();
    return out;
  }
  const auto& limited = level.spec().limited();
  out.shares = limited.nominal_concurrency_shares();
  out.lendable_percent = limited.lendable_percent();
  if (limited.has_borrowing_limit_percent()) {
    out.borrowing_percent = limited.borrowing_limit_percent();
  }
  if (limited.limit_response().type() == "Queue") {
    const auto& queuing = limited.limit_response().queuing();
    const auto length = static_cast<size_t>(queuing.queue_length_limit());
    out.flow_queue_length = length * static_cast<size_t>(queuing.hand_size());
    out.level_queue_length = length * static_cast<size_t>(queuing.queues());
  }
  return out;
}

}  // namespace

uint64_t FlowConfig::Schema::FlowOf(const Attributes& request) const {
  absl::string_view flow;
  if (distinguisher == Distinguisher::kUser) flow = request.user->name;
  if (distinguisher == Distinguisher::kNamespace) flow = request.name_space;
  return absl::HashOf(object->meta().name(), flow);
}

FlowConfig::FlowConfig(const store::Snapshot& snapshot) {
  ScanFlowObjects(snapshot, [&](const api::ObjectPtr& object) { objects_.push_back(object); });
  for (const api::ObjectPtr& object : objects_) {
    if (IsPriorityLevel(object)) continue;
    const auto& spec = object->As<FlowSchema>().spec();
    Schema schema;
    schema.object = object;
    schema.level = snapshot.Get(store::Key(api::ResourceOf<PriorityLevelConfiguration>(), "",
                                           spec.priority_level_configuration().name()));
    if (schema.level == nullptr) continue;
    schema.exempt = schema.level->As<PriorityLevelConfiguration>().spec().type() == "Exempt";
    const std::string& method = spec.distinguisher_method().type();
    if (method == "ByUser") schema.distinguisher = Distinguisher::kUser;
    if (method == "ByNamespace") schema.distinguisher = Distinguisher::kNamespace;
    schemas_.push_back(std::move(schema));
  }
  // Equal precedences stay in the order of their names.
  absl::c_stable_sort(schemas_, [](const Schema& a, const Schema& b) {
    return a.object->As<FlowSchema>().spec().matching_precedence() <
           b.object->As<FlowSchema>().spec().matching_precedence();
  });
}

bool FlowConfig::IsCurrent(const store::Snapshot& snapshot) const {
  size_t seen = 0;
  bool same = true;
  ScanFlowObjects(snapshot, [&](const api::ObjectPtr& object) {
    same = same && seen < objects_.size() && objects_[seen++] == object;
  });
  return same && seen == objects_.size();
}

const FlowConfig::Schema* FlowConfig::Classify(const Attributes& request) const {
  for (const Schema& schema : schemas_) {
    for (const auto& rules : schema.object->As<FlowSchema>().spec().rules()) {
      if (FlowRulesMatch(rules, request)) return &schema;
    }
  }
  return nullptr;
}

std::vector<LevelLimits> FlowConfig::Levels() const {
  std::vector<LevelLimits> out;
  for (const api::ObjectPtr& object : objects_) {
    if (!IsPriorityLevel(object)) continue;
    out.push_back(LimitsOfLevel(object->As<PriorityLevelConfiguration>()));
  }
  return out;
}

}  // namespace skiff::apiserver
