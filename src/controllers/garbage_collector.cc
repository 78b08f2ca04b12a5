#include "controllers/garbage_collector.h"

#include <algorithm>
#include <set>

#include "absl/strings/str_cat.h"
#include "api/json_value.h"
#include "api/resource.h"
#include "api/time.h"

namespace skiff::controllers {
namespace {

// By then an owner that was there before its dependent is in the view.
constexpr absl::Duration kOwnerSeen = absl::Seconds(2);

client::Write WithoutOwners(const api::Object& object, const std::set<std::string>& uids) {
  api::MessagePtr changed = object.Copy();
  auto* owners = api::MutableMetaOf(changed.get())->mutable_owner_references();
  owners->erase(std::remove_if(owners->begin(), owners->end(),
                               [&](const auto& owner) { return uids.contains(owner.uid()); }),
                owners->end());
  return client::Write::Update(std::move(changed));
}

client::Write WithoutBlocking(const api::Object& object) {
  api::MessagePtr changed = object.Copy();
  for (auto& owner : *api::MutableMetaOf(changed.get())->mutable_owner_references()) {
    owner.set_block_owner_deletion(false);
  }
  return client::Write::Update(std::move(changed));
}

bool Blocks(const api::Object& dependent, const std::string& owner_uid) {
  for (const auto& owner : dependent.meta().owner_references()) {
    if (owner.uid() == owner_uid) return owner.block_owner_deletion();
  }
  return false;
}

// Whether the owner of something in that namespace may still be there. Of a kind that is not served
// here nobody can tell, unless it went while it was: what it owns is left alone.
bool MayExist(const metav1::OwnerReference& owner, const std::string& name_space,
              const GarbageObserved& observed) {
  if (observed.exists(owner, name_space)) return true;
  const api::ResourceInfo* kind = observed.find_kind != nullptr
                                      ? observed.find_kind(owner.api_version(), owner.kind())
                                      : api::FindKind(owner.api_version(), owner.kind());
  if (kind != nullptr && kind->namespaced && name_space.empty()) return true;
  if (observed.seen_to_go != nullptr && observed.seen_to_go(owner.uid())) return false;
  return kind == nullptr;
}

bool HasOtherOwner(const api::Object& dependent, const GarbageObserved& observed) {
  for (const auto& owner : dependent.meta().owner_references()) {
    if (owner.uid() != observed.object->meta().uid() &&
        MayExist(owner, dependent.meta().namespace_(), observed)) {
      return true;
    }
  }
  return false;
}

// The policy for an object that the collector deletes without having to wait for its dependents.
const char* PolicyByFinalizers(const metav1::ObjectMeta& meta) {
  if (HasFinalizer(meta, "orphan")) return "Orphan";
  return HasFinalizer(meta, "foregroundDeletion") ? "Foreground" : "Background";
}

Plan Foreground(const GarbageObserved& observed) {
  Plan plan;
  plan.apart = true;
  const std::string& uid = observed.object->meta().uid();
  const std::string& home = observed.object->meta().namespace_();
  bool blocked = false;
  for (const api::ObjectPtr& dependent : observed.dependents) {
    if (!home.empty() && dependent->meta().namespace_() != home) continue;  // It only says so.
    const bool is_leaving = dependent->meta().has_deletion_timestamp();
    bool is_leaf = false;
    bool in_circle = false;
    if (!is_leaving && observed.dependents_of != nullptr) {
      const std::vector<api::ObjectPtr> owned = observed.dependents_of(*dependent);
      is_leaf = owned.empty();
      // An object that waits for its own dependents may be waiting for this one.
      in_circle = std::any_of(owned.begin(), owned.end(), [](const api::ObjectPtr& one) {
        return HasFinalizer(one->meta(), "foregroundDeletion");
      });
    }
    blocked = blocked || (Blocks(*dependent, uid) && !in_circle);
    if (is_leaving) continue;
    if (plan.writes.size() >= size_t{kBurst}) return plan;
    if (HasOtherOwner(*dependent, observed)) {
      plan.writes.push_back(WithoutOwners(*dependent, {uid}));
      continue;
    }
    // Where each waits for the next one, nobody would ever go.
    if (in_circle) plan.writes.push_back(WithoutBlocking(*dependent));
    client::Write write = client::Write::Delete(*dependent);
    write.propagation_policy = is_leaf ? PolicyByFinalizers(dependent->meta()) : "Foreground";
    plan.writes.push_back(std::move(write));
  }
  if (!blocked) plan.writes.push_back(WithoutFinalizer(*observed.object, "foregroundDeletion"));
  return plan;
}

Plan Orphan(const GarbageObserved& observed) {
  Plan plan;
  for (const api::ObjectPtr& dependent : observed.dependents) {
    if (plan.writes.size() >= size_t{kBurst}) return plan;
    plan.writes.push_back(WithoutOwners(*dependent, {observed.object->meta().uid()}));
  }
  plan.writes.push_back(WithoutFinalizer(*observed.object, "orphan"));
  return plan;
}

// An owner of another namespace is none, which surprises those who named it.
void TellOfStrangers(const GarbageObserved& observed, Plan* plan) {
  if (observed.home_of == nullptr) return;
  const metav1::ObjectMeta& meta = observed.object->meta();
  for (const auto& owner : meta.owner_references()) {
    const std::string home = observed.home_of(owner.uid());
    if (home.empty() || meta.namespace_().empty() || home == meta.namespace_()) continue;
    plan->events.push_back(
        {observed.object, "Warning", "OwnerRefInvalidNamespace",
         absl::StrCat("ownerRef [", owner.api_version(), "/", owner.kind(), ", namespace: ",
                      meta.namespace_(), ", name: ", owner.name(), ", uid: ", owner.uid(),
                      "] does not exist in namespace ", api::JsonString(meta.namespace_()))});
  }
}

}  // namespace

Plan ReconcileGarbage(const GarbageObserved& observed) {
  const metav1::ObjectMeta& meta = observed.object->meta();
  if (meta.has_deletion_timestamp()) {
    if (HasFinalizer(meta, "orphan")) return Orphan(observed);
    if (HasFinalizer(meta, "foregroundDeletion")) return Foreground(observed);
    return {};
  }
  Plan plan;
  if (meta.owner_references().empty()) return plan;
  bool certain = true;
  bool is_owned = false;
  std::set<std::string> gone;
  for (const auto& owner : meta.owner_references()) {
    if (MayExist(owner, meta.namespace_(), observed)) {
      is_owned = true;
      continue;
    }
    gone.insert(owner.uid());
    certain = certain && (observed.seen_to_go == nullptr || observed.seen_to_go(owner.uid()));
  }
  if (gone.empty()) return plan;
  const absl::Time known = api::ToAbsl(meta.creation_timestamp()) + kOwnerSeen;
  if (!certain && observed.now < known) {
    plan.WakeAt(known);
    return plan;
  }
  TellOfStrangers(observed, &plan);
  if (is_owned) {
    plan.writes.push_back(WithoutOwners(*observed.object, gone));
    return plan;
  }
  client::Write write = client::Write::Delete(*observed.object);
  write.if_revision = observed.object->revision();  // Somebody may own it by now.
  write.propagation_policy = PolicyByFinalizers(meta);
  plan.writes.push_back(std::move(write));
  return plan;
}

}  // namespace skiff::controllers
