#include "operations/manifests/prune_guard.h"

#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "sdk/objects/objects.h"

namespace skiff::operations::manifests {
namespace {

constexpr int kDeepestOwnerChain = 8;

// The claim of a generic ephemeral volume belongs to its pod, and is meant to end with it.
absl::StatusOr<bool> IsOwnedThroughChain(sdk::Objects* objects, const api::Object& object,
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

// Whether the object is about to go, or was made by Kubernetes or on behalf of another object.
bool IsDisposable(const api::Object& object) {
  const absl::string_view kind = object.resource().kind;
  const std::string& name = object.meta().name();
  return object.meta().has_deletion_timestamp() || !object.meta().owner_references().empty() ||
         kind == "Event" || kind == "Lease" || kind == "Endpoints" ||
         (kind == "ServiceAccount" && name == "default") ||
         (kind == "ConfigMap" && name == "kube-root-ca.crt");
}

// Returns an object of the namespace that somebody may miss, or "".
absl::StatusOr<std::string> ContentOfNamespace(sdk::Objects* objects, const std::string& name) {
  std::set<std::string> kinds;
  for (const api::ResourceInfo& resource : api::Resources()) {
    if (resource.namespaced && resource.has_objects()) kinds.insert(resource.stored().qualified());
  }
  SKIFF_ASSIGN_OR_RETURN(const client::ListResult definitions,
                         objects->List({"customresourcedefinitions", "", "", ""}));
  for (const api::ObjectPtr& one : definitions.items) kinds.insert(one->meta().name());
  for (const std::string& kind : kinds) {
    const auto listed = objects->List({kind, name, "", ""});
    if (absl::IsNotFound(listed.status())) continue;
    SKIFF_RETURN_IF_ERROR(listed.status());
    for (const api::ObjectPtr& one : listed->items) {
      if (one->meta().namespace_() != name || IsDisposable(*one)) continue;
      return absl::StrCat(one->resource().kind, " ", one->meta().name());
    }
  }
  return "";
}

// Returns the stored data that would be deleted with the object, or "".
absl::StatusOr<std::string> DataDeletedWith(sdk::Objects* objects, const ObjectId& id,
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
  if (is_namespace) return ContentOfNamespace(objects, id.name);
  return "";
}

}  // namespace

absl::StatusOr<std::string> ReasonToKeep(sdk::Objects* objects, const ObjectId& id,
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
  return ReasonToKeepData(objects, id, live);
}

absl::StatusOr<std::string> ReasonToKeepData(sdk::Objects* objects, const ObjectId& id,
                                             const api::Object& live) {
  const auto policy = live.meta().annotations().find(kPruneAnnotation);
  if (policy != live.meta().annotations().end() && policy->second == "with-data") return "";
  SKIFF_ASSIGN_OR_RETURN(const std::string data, DataDeletedWith(objects, id, live));
  if (data.empty()) return "";
  return absl::StrCat("deleting it would delete ", data, "; use `kubectl delete` if you want that");
}

}  // namespace skiff::operations::manifests
