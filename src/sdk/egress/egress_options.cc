#include "sdk/egress/egress_options.h"

#include "absl/algorithm/container.h"
#include "absl/time/time.h"
#include "api/pod_isolation.h"
#include "base/status.h"

namespace skiff::sdk {

absl::StatusOr<api::EgressRules> RulesOfEgress(const Egress& egress) {
  using Mode = api::EgressRules::Mode;
  if (egress.mode != Egress::Mode::kAllow && !egress.allow.empty()) {
    return absl::InvalidArgumentError("only the egress mode kAllow takes destinations");
  }
  switch (egress.mode) {
    case Egress::Mode::kNone:
      return api::EgressRules{Mode::kNone};
    case Egress::Mode::kAll:
      return api::EgressRules{Mode::kAll};
    case Egress::Mode::kPublic:
      return api::EgressRules{Mode::kPublic};
    case Egress::Mode::kAllow:
      break;
  }
  api::EgressRules rules{Mode::kAllow};
  for (const std::string& destination : egress.allow) SKIFF_RETURN_IF_ERROR(rules.Add(destination));
  return rules;
}

absl::Status ApplyEgress(const Egress& egress, metav1::ObjectMeta* meta, corev1::PodSpec* spec) {
  SKIFF_ASSIGN_OR_RETURN(const api::EgressRules rules, RulesOfEgress(egress));
  if (egress.mode == Egress::Mode::kAll) return absl::OkStatus();
  auto& annotations = *meta->mutable_annotations();
  if (egress.mode == Egress::Mode::kNone) {
    annotations[api::kPodNetworkAnnotation] = api::kNoNetwork;
  } else {
    annotations[api::kPodNetworkAnnotation] = api::kFilteredNetwork;
    annotations[api::kEgressAnnotation] = rules.ToString();
  }
  spec->set_automount_service_account_token(false);
  spec->set_enable_service_links(false);
  return absl::OkStatus();
}

absl::StatusOr<Egress> ParseEgress(const api::JsonValue& json) {
  if (json.type() == api::JsonValue::Type::kBool) {
    return json.boolean() ? Egress::All() : Egress::None();
  }
  if (json.is_string() && json.text() == "public") return Egress::Public();
  const api::JsonValue* allow = json.entries().size() == 1 ? json.Find("allow") : nullptr;
  if (allow == nullptr || !allow->is_array() ||
      !absl::c_all_of(allow->items(), [](const auto& item) { return item.is_string(); })) {
    return absl::InvalidArgumentError(
        R"(the network must be true, false, "public" or {"allow": [DESTINATION...]})");
  }
  Egress egress = Egress::Allow({});
  for (const api::JsonValue& item : allow->items()) egress.allow.push_back(item.text());
  SKIFF_RETURN_IF_ERROR(RulesOfEgress(egress).status());
  return egress;
}

api::JsonValue EncodeEgress(const Egress& egress) {
  if (egress.mode == Egress::Mode::kPublic) return api::JsonValue::String("public");
  if (egress.mode != Egress::Mode::kAllow) {
    return api::JsonValue::Bool(egress.mode == Egress::Mode::kAll);
  }
  api::JsonValue json = api::JsonValue::Object();
  api::JsonValue& allow = json.Member("allow") = api::JsonValue::Array();
  for (const std::string& each : egress.allow) {
    allow.items().push_back(api::JsonValue::String(each));
  }
  return json;
}

std::string EncodeRefusals(const Refusals& refusals) {
  api::JsonValue json = api::JsonValue::Object();
  api::JsonValue& entries = json.Member("entries") = api::JsonValue::Array();
  for (const Refusal& refusal : refusals.entries) {
    api::JsonValue& each = entries.items().emplace_back(api::JsonValue::Object());
    each.Member("kind") = api::JsonValue::String(refusal.kind);
    each.Member("destination") = api::JsonValue::String(refusal.destination);
    each.Member("count") = api::JsonValue::Number(refusal.count);
    each.Member("lastTimeMs") = api::JsonValue::Number(absl::ToUnixMillis(refusal.last_time));
  }
  json.Member("unlisted") = api::JsonValue::Number(refusals.unlisted);
  return json.ToString();
}

}  // namespace skiff::sdk
