// Maintains the Unused condition of bound claims. Its lastTransitionTime shows since when no pod
// has needed a claim.
#include <string>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/strings/str_cat.h"
#include "api/conditions.h"
#include "api/storage.h"
#include "controllers/storage/storage_controllers.h"

namespace skiff::controllers {
namespace {

// Returns the keys of the claims that a pod names, unless it has finished.
std::vector<std::string> ClaimKeysInUse(const api::ObjectPtr& object) {
  std::vector<std::string> keys;
  if (object == nullptr) return keys;
  const auto& pod = object->As<corev1::Pod>();
  if (pod.status().phase() == "Succeeded" || pod.status().phase() == "Failed") return keys;
  for (const corev1::Volume& volume : pod.spec().volumes()) {
    const corev1::VolumeSource& source = volume.volume_source();
    if (!source.has_persistent_volume_claim() && !source.has_ephemeral()) continue;
    keys.push_back(absl::StrCat(pod.metadata().namespace_(), "/", api::ClaimNameOf(pod, volume)));
  }
  return keys;
}

class ClaimUsageController final : public Reconciler {
 public:
  explicit ClaimUsageController(const ControllerContext& context)
      : claims_(context.informers->Of<corev1::PersistentVolumeClaim>()),
        executor_(context.executor) {
    EnqueueOnChange(claims_, context.runner);
    context.informers->Of<corev1::Pod>().AddHandler(
        [this, runner = context.runner](const api::ObjectPtr& before, const api::ObjectPtr& now) {
          for (const std::string& key : ClaimKeysInUse(now)) {
            if (++users_[key] == 1) runner->Enqueue(key);
          }
          for (const std::string& key : ClaimKeysInUse(before)) {
            if (--users_[key] > 0) continue;
            users_.erase(key);
            runner->Enqueue(key);
          }
        });
  }

  Plan Reconcile(const std::string& key) override {
    const api::ObjectPtr object = claims_.Get(key);
    if (object == nullptr || object->meta().has_deletion_timestamp()) return {};
    const auto& status = object->As<corev1::PersistentVolumeClaim>().status();
    if (status.phase() != "Bound") return {};
    const bool used = users_.contains(key);
    const char* const unused = used ? "False" : "True";
    const auto* known = api::FindCondition(status.conditions(), "Unused");
    if (known != nullptr && known->status() == unused) return {};
    auto claim = object->CopyAs<corev1::PersistentVolumeClaim>();
    api::SetCondition("Unused", unused, used ? "PodUsingPVC" : "NoPodsUsingPVC",
                      used ? "A pod is currently referencing this PVC"
                           : "No pods are currently referencing this PVC",
                      executor_->clock().Now(), claim->mutable_status()->mutable_conditions());
    Plan plan;
    plan.writes.push_back(client::Write::Update(std::move(claim), "status"));
    return plan;
  }

 private:
  client::Informer& claims_;
  Executor* const executor_;
  absl::flat_hash_map<std::string, int> users_;  // The number of volumes that name each claim.
};

}  // namespace

std::unique_ptr<Reconciler> MakeClaimUsageController(const ControllerContext& context) {
  return std::make_unique<ClaimUsageController>(context);
}

}  // namespace skiff::controllers
