// Ownership: what goes when its owners go, and in which order.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "controllers/plan.h"

namespace skiff::controllers {

struct GarbageObserved {
  api::ObjectPtr object;
  // Those that name it as an owner, in a fixed order.
  std::vector<api::ObjectPtr> dependents;
  // Whether the owner exists as an object in that namespace names it: one of another namespace is
  // none.
  std::function<bool(const metav1::OwnerReference& owner, const std::string& name_space)> exists;
  // Whether it was seen to go. What was never seen may yet have to be: the views of owners and of
  // dependents are not of one instant. Null: every absence is certain.
  std::function<bool(const std::string& uid)> seen_to_go = nullptr;
  absl::Time now = absl::InfiniteFuture();
  // That kind, if objects of it are seen; else null. Null itself: those are that every cluster has.
  std::function<const api::ResourceInfo*(const std::string& api_version, const std::string& kind)>
      find_kind = nullptr;
  // The namespace of the object with that uid; empty if it has none, or there is no such object.
  // Null: nobody names an owner of another namespace.
  std::function<std::string(const std::string& uid)> home_of = nullptr;
  // Returns the dependents of a dependent. Only a dependent that has some is deleted in the
  // foreground, as in Kubernetes. Null: every object may have some, and they form no cycle.
  std::function<std::vector<api::ObjectPtr>(const api::Object& owner)> dependents_of = nullptr;
};

// Deletes an object whose owners are all gone (for one with an owner that was never seen, not
// before it is two seconds old; never one with an owner of a kind that is not served: nobody can
// tell whether it is there; nor one without a namespace that names an owner in some namespace,
// which Kubernetes leaves alone), and takes those that are gone off one that has others; walks one
// that is being deleted in the foreground, or whose dependents are to be orphaned, through its
// finalizers.
Plan ReconcileGarbage(const GarbageObserved& observed);

}  // namespace skiff::controllers
