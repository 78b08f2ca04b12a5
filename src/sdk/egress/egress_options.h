// skiff::Egress in a pod's manifest and in the C API's JSON.
//
// Threads: any; pure.
#pragma once

#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "api/egress.h"
#include "api/json_value.h"
#include "skiff/egress.h"

namespace skiff::sdk {

// For options that have both members: `egress` takes precedence.
inline Egress EffectiveEgress(bool network, const std::optional<Egress>& egress) {
  return egress.value_or(network ? Egress::All() : Egress::None());
}

// kInvalidArgument names the destination that is malformed.
absl::StatusOr<api::EgressRules> RulesOfEgress(const Egress& egress);

// Gives a new pod or pod template that network. kAll changes nothing. kNone leaves the pod without
// a network interface for all its life. All but kAll also leave out the API token and the Service
// variables. The caller must refuse kPublic and kAllow on a cluster that is not Skiff, which would
// ignore them; an older Skiff rejects the pod. kInvalidArgument: as RulesOfEgress.
absl::Status ApplyEgress(const Egress& egress, metav1::ObjectMeta* meta, corev1::PodSpec* spec);

// The JSON forms are true, false, "public" and {"allow": [DESTINATION...]}. kInvalidArgument: the
// value is none of these, or as RulesOfEgress.
absl::StatusOr<Egress> ParseEgress(const api::JsonValue& json);
api::JsonValue EncodeEgress(const Egress& egress);

// Returns {"entries": [{"kind", "destination", "count", "lastTimeMs"}...], "unlisted": N}. The time
// counts from 1970.
std::string EncodeRefusals(const Refusals& refusals);

}  // namespace skiff::sdk
