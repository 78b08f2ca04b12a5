#include "cluster/operations/manifests/prune_guard.h"

#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "cluster/objects/objects.h"

namespace skiff::cluster::manifests {
namespace {

constexpr int kDeepestOwnerChain = 8;

// The claim of a generic ephemeral volume belongs to its pod, and is meant to end with it.
absl::StatusOr<bool> IsOwnedThroughChain(Objects* objects, const api::Object& object,
                                         const std::string& uid, int depth) {
  for (const auto& owner : object.meta().owner_references()) {
    if (owner.kind() == "Pod") continue;
    if (owner.uid() == uid) return true;
    if (depth == kDeepestOwnerChain) continue;
    const ObjectId id{GroupOfApiVersion(owner.api_version()), owner.kind(),
                      object.meta().namespace_(), owner.name()};
    const auto parent = objects->Get(id.Ref());
    if (absl::IsNotFound(parent.status())) continue;
    SKIFF_RETURN_IF_ERROR(parent.status());
    const auto owned = IsOwnedThroughChain(objects, **parent, uid, depth + 1);
    if (!owned.ok() || *owned) return owned;
  }
  return false;
}

// Returns the stored data that would be deleted with the object, or "".
absl::StatusOr<std::string> DataDeletedWith(Objects* objects, const ObjectId& id,
                                            const api::Object& live) {
  if (id.Is("", "PersistentVolumeClaim") || id.Is("", "PersistentVolume")) return "its data";
  if (id.Is("apiextensions.k8s.io", "CustomResourceDefinition")) {
    const auto instances = objects->List({id.name, "", "", ""});
    if (absl::IsNotFound(instances.status())) return "any objects of its kind, which is not served";
    SKIFF_RETURN_IF_ERROR(instances.status());
    for (const api::ObjectPtr& one : instances->items) {
      if (one->meta().has_deletion_timestamp()) continue;
      return absl::StrCat("its objects, such as ", one->meta().name());
    }
    return "";
  }
  const bool is_namespace = id.Is("", "Namespace");
  SKIFF_ASSIGN_OR_RETURN(
      const client::ListResult claims,
      objects->List(
          {"persistentvolumeclaims", is_namespace ? id.name : live.meta().namespace_(), "", ""}));
  for (const api::ObjectPtr& claim : claims.items) {
    if (claim->meta().has_deletion_timestamp()) continue;
    SKIFF_ASSIGN_OR_RETURN(const bool owned,
                           IsOwnedThroughChain(objects, *claim, live.meta().uid(), 0));
    if (is_namespace || owned) return absl::StrCat("the claim ", claim->meta().name());
  }
  return "";
}

}  // namespace

absl::StatusOr<std::string> ReasonToKeep(Objects* objects, const ObjectId& id,
                                         const api::Object& live,
                                         const std::set<ObjectId>& declared) {
  const auto& annotations = live.meta().annotations();
  const auto found = annotations.find(kPruneAnnotation);
  if (found == annotations.end()) {
    return absl::StrCat("it has no annotation ", kPruneAnnotation,
                        ", so the directory did not create it");
  }
  const std::string& policy = found->second;
  if (policy != "true" && policy != "with-data") {
    return absl::StrCat("its annotation ", kPruneAnnotation, " is \"", policy, "\"");
  }
  const bool is_definition = id.Is("apiextensions.k8s.io", "CustomResourceDefinition");
  for (const ObjectId& other : declared) {
    bool needed = id.Is("", "Namespace") && other.name_space == id.name;
    if (is_definition && id.name.ends_with("." + other.group)) {
      const auto resource = objects->Resolve(other.Ref().kind);
      needed = resource.ok() && (*resource)->qualified() == id.name;
    }
    if (needed) return absl::StrCat("a file still holds ", other.ToString());
  }
  if (policy == "with-data") return "";
  SKIFF_ASSIGN_OR_RETURN(const std::string data, DataDeletedWith(objects, id, live));
  if (data.empty()) return "";
  return absl::StrCat("deleting it would delete ", data, "; use `kubectl delete` if you want that");
}

}  // namespace skiff::cluster::manifests
