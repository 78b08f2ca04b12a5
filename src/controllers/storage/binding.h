// The decisions of the PersistentVolume binder.
//
// Binding takes two transactions. The first points the volume's claimRef and the claim's volumeName
// at each other; the second sets both phases to Bound.
//
// Threads: any. All functions are pure.
#pragma once

#include <string>
#include <vector>

#include "controllers/plan.h"

namespace skiff::controllers {

struct ClaimObserved {
  api::ObjectPtr claim;
  api::ObjectPtr named_volume;             // The volume in spec.volumeName, if it exists.
  std::vector<api::ObjectPtr> candidates;  // Volumes without a claimRef, or with one to this claim.
  api::ObjectPtr storage_class;            // Null if the claim has none or it does not exist.
  std::string default_class;
  api::ObjectPtr consumer;       // A pod that uses the claim, preferably one that has a node.
  api::ObjectPtr consumer_node;  // That pod's node, if it has one.
  bool selected_node_exists = false;
  absl::Time now;
};

Plan PlanClaimBinding(const ClaimObserved& observed);

// `object` is a volume. `claim` is the claim that has the name in the volume's claimRef, or null.
Plan PlanVolumePhase(const api::ObjectPtr& object, const api::ObjectPtr& claim);

// Returns a plan that records why `object` is waiting, and records it again before the event
// expires.
Plan ExplainWait(const api::ObjectPtr& object, const std::string& type, const std::string& reason,
                 const std::string& message, absl::Time now);

// Returns the informer key of the claim in the volume's claimRef.
std::string ClaimKeyOf(const corev1::PersistentVolume& volume);

}  // namespace skiff::controllers
