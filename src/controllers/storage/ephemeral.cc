// Generic ephemeral volumes: creates a claim, owned by the pod, for each volumeClaimTemplate. The
// garbage collector deletes the claim with its pod.
#include <algorithm>
#include <set>

#include "absl/strings/str_cat.h"
#include "api/storage.h"
#include "controllers/storage/storage_controllers.h"

namespace skiff::controllers {
namespace {

bool HasEphemeralVolume(const api::Object& pod) {
  const auto& volumes = pod.As<corev1::Pod>().spec().volumes();
  return std::any_of(volumes.begin(), volumes.end(),
                     [](const auto& volume) { return volume.volume_source().has_ephemeral(); });
}

api::MessagePtr MakeEphemeralClaim(const api::Object& pod, const corev1::Volume& volume) {
  const auto& pattern = volume.volume_source().ephemeral().volume_claim_template();
  auto claim = std::make_unique<corev1::PersistentVolumeClaim>();
  metav1::ObjectMeta* meta = claim->mutable_metadata();
  meta->set_name(api::ClaimNameOf(pod.As<corev1::Pod>(), volume));
  meta->set_namespace_(pod.meta().namespace_());
  *meta->mutable_labels() = pattern.metadata().labels();
  *meta->mutable_annotations() = pattern.metadata().annotations();
  *meta->add_owner_references() = MakeControllerRef(pod);
  *claim->mutable_spec() = pattern.spec();
  return claim;
}

class EphemeralVolumeController final : public Reconciler {
 public:
  explicit EphemeralVolumeController(const ControllerContext& context)
      : pods_(context.informers->Of<corev1::Pod>()),
        claims_(context.informers->Of<corev1::PersistentVolumeClaim>()) {
    Runner* runner = context.runner;
    pods_.AddHandler([this, runner](const api::ObjectPtr& before, const api::ObjectPtr& now) {
      if (now == nullptr) {
        if (before != nullptr && !blocked_.empty())
          blocked_.erase(client::Informer::KeyOf(*before));
        return;
      }
      const bool is_new = before == nullptr || before->meta().uid() != now->meta().uid();
      if (is_new && HasEphemeralVolume(*now)) runner->Enqueue(client::Informer::KeyOf(*now));
    });
    claims_.AddHandler([this, runner](const api::ObjectPtr& before, const api::ObjectPtr& now) {
      if (before == nullptr || now != nullptr) return;
      for (const std::string& pod : blocked_) runner->Enqueue(pod);
      const metav1::OwnerReference* owner = ControllerOf(*before);
      if (owner != nullptr && owner->kind() == "Pod") {
        runner->Enqueue(absl::StrCat(before->meta().namespace_(), "/", owner->name()));
      }
    });
  }

  Plan Reconcile(const std::string& key) override {
    blocked_.erase(key);
    const api::ObjectPtr object = pods_.Get(key);
    if (object == nullptr || object->meta().has_deletion_timestamp()) return {};
    const auto& pod = object->As<corev1::Pod>();
    Plan plan;
    for (const corev1::Volume& volume : pod.spec().volumes()) {
      if (!volume.volume_source().has_ephemeral()) continue;
      const std::string name = api::ClaimNameOf(pod, volume);
      const api::ObjectPtr claim =
          claims_.Get(absl::StrCat(pod.metadata().namespace_(), "/", name));
      const std::string prefix = absl::StrCat("ephemeral volume ", volume.name(), ": ");
      if (claim == nullptr) {
        EventNote note{object, "Normal", "SuccessfulCreate", prefix + "created claim "};
        note.names_write = static_cast<int>(plan.writes.size());
        note.refusal = absl::StrCat(prefix, "cannot create claim ", name, ": ");
        plan.events.push_back(std::move(note));
        plan.writes.push_back(client::Write::Create(MakeEphemeralClaim(*object, volume)));
      } else if (!api::IsClaimOwnedBy(claim->As<corev1::PersistentVolumeClaim>(), pod)) {
        blocked_.insert(key);
        plan.events.push_back({object, "Warning", "FailedBinding",
                               absl::StrCat(prefix, "claim ", name,
                                            " exists and was not created for this pod; delete the "
                                            "claim or rename the volume")});
      }
    }
    return plan;
  }

 private:
  client::Informer& pods_;
  client::Informer& claims_;
  std::set<std::string> blocked_;  // Pods that wait for another claim to free its name.
};

}  // namespace

std::unique_ptr<Reconciler> MakeEphemeralVolumeController(const ControllerContext& context) {
  return std::make_unique<EphemeralVolumeController>(context);
}

}  // namespace skiff::controllers
