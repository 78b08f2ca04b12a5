// The attach/detach controller: creates a VolumeAttachment for each node on which a pod needs a CSI
// volume, and deletes it once that node no longer has the volume mounted. The driver's
// external-attacher does the rest. Keys are the unique names of volumes, because several
// PersistentVolumes may have one driver and handle, and "node/NODE" for status.volumesAttached.
#include <map>
#include <set>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "api/conditions.h"
#include "api/csi.h"
#include "api/local_path.h"
#include "api/storage.h"
#include "controllers/storage/binding.h"
#include "controllers/storage/storage_controllers.h"
#include "k8s.io/api/storage/v1/generated.pb.h"

namespace skiff::controllers {
namespace {

// How long a node that is not ready may keep a volume which no pod needs, as in Kubernetes.
constexpr absl::Duration kLongestUnmountWait = absl::Minutes(6);
constexpr char kAttachNodeKeyPrefix[] = "node/";

using AttachIndex = std::map<std::string, std::set<std::string>>;

void UpdateAttachIndex(const std::string& key, const std::string& value, bool add,
                       AttachIndex* index) {
  if (add) {
    (*index)[key].insert(value);
  } else if (const auto it = index->find(key); it != index->end()) {
    it->second.erase(value);
    if (it->second.empty()) index->erase(it);
  }
}

std::vector<api::ObjectPtr> LookUpAttachIndex(const AttachIndex& index, const std::string& key,
                                              const client::Informer& informer) {
  std::vector<api::ObjectPtr> objects;
  const auto found = index.find(key);
  if (found == index.end()) return objects;
  for (const std::string& each : found->second) {
    if (api::ObjectPtr object = informer.Get(each)) objects.push_back(std::move(object));
  }
  return objects;
}

const corev1::CSIPersistentVolumeSource* ExternalCsiSourceOf(const api::ObjectPtr& volume) {
  if (volume == nullptr) return nullptr;
  const auto& source = volume->As<corev1::PersistentVolume>().spec().persistent_volume_source();
  return source.has_csi() && source.csi().driver() != api::kLocalPathDriver ? &source.csi()
                                                                            : nullptr;
}

// Returns "" for a volume without an external driver.
std::string UniqueVolumeNameOf(const api::ObjectPtr& volume) {
  const corev1::CSIPersistentVolumeSource* source = ExternalCsiSourceOf(volume);
  return source == nullptr ? "" : api::CsiUniqueName(source->driver(), source->volume_handle());
}

bool NeedsItsVolumes(const corev1::Pod& pod) {
  return !pod.spec().node_name().empty() && pod.status().phase() != "Succeeded" &&
         pod.status().phase() != "Failed";
}

bool AllowsSeveralNodes(const api::Object& object) {
  const auto& volume = object.As<corev1::PersistentVolume>();
  return absl::c_any_of(volume.spec().access_modes(), [](const std::string& mode) {
    return mode == "ReadWriteMany" || mode == "ReadOnlyMany";
  });
}

api::MessagePtr MakeVolumeAttachment(const api::ObjectPtr& volume, const std::string& node) {
  const corev1::CSIPersistentVolumeSource& source = *ExternalCsiSourceOf(volume);
  auto attachment = std::make_unique<storagev1::VolumeAttachment>();
  attachment->mutable_metadata()->set_name(api::CsiAttachmentName(source, node));
  attachment->mutable_spec()->set_attacher(source.driver());
  attachment->mutable_spec()->set_node_name(node);
  attachment->mutable_spec()->mutable_source()->set_persistent_volume_name(volume->meta().name());
  return attachment;
}

// The pods of one node that need a volume.
struct VolumeDemand {
  std::vector<api::ObjectPtr> pods;
  api::ObjectPtr volume;  // Of their PersistentVolumes, the one with the strictest access modes.
};

class AttachDetachController final : public Reconciler {
 public:
  explicit AttachDetachController(const ControllerContext& context)
      : executor_(context.executor),
        runner_(context.runner),
        pods_(context.informers->Of<corev1::Pod>()),
        claims_(context.informers->Of<corev1::PersistentVolumeClaim>()),
        volumes_(context.informers->Of<corev1::PersistentVolume>()),
        nodes_(context.informers->Of<corev1::Node>()),
        drivers_(context.informers->Of<storagev1::CSIDriver>()),
        attachments_(context.informers->Of<storagev1::VolumeAttachment>()) {
    pods_.AddHandler([this](const api::ObjectPtr& before, const api::ObjectPtr& now) {
      if (before != nullptr) IndexPod(*before, false);
      if (now != nullptr) IndexPod(*now, true);
    });
    attachments_.AddHandler([this](const api::ObjectPtr& before, const api::ObjectPtr& now) {
      if (before != nullptr) IndexAttachment(*before, false);
      if (now != nullptr) IndexAttachment(*now, true);
    });
    claims_.AddHandler([this](const auto&, const api::ObjectPtr& now) { EnqueueClaim(now); });
    volumes_.AddHandler([this](const api::ObjectPtr& before, const api::ObjectPtr& now) {
      IndexVolume(before, false);
      IndexVolume(now, true);
    });
    drivers_.AddHandler([this](const auto&, const auto&) { EnqueueAllVolumes(); });
    nodes_.AddHandler([this](const api::ObjectPtr& before, const api::ObjectPtr& now) {
      if (IsManaged(before) != IsManaged(now)) return EnqueueAllVolumes();
      if (!IsManaged(now)) return;
      for (const auto& one : LookUpAttachIndex(by_node_, now->meta().name(), attachments_)) {
        EnqueueVolume(VolumeOf(*one));
      }
    });
  }

  Plan Reconcile(const std::string& key) override {
    if (absl::string_view node = key; absl::ConsumePrefix(&node, kAttachNodeKeyPrefix)) {
      return PlanNodeStatus(std::string(node));
    }
    const std::vector<api::ObjectPtr> volumes = LookUpAttachIndex(by_handle_, key, volumes_);
    if (volumes.empty() || UniqueVolumeNameOf(volumes[0]) != key) return {};
    const corev1::CSIPersistentVolumeSource* source = ExternalCsiSourceOf(volumes[0]);
    std::map<std::string, VolumeDemand> wanted;
    for (const api::ObjectPtr& volume : volumes) AddDemand(volume, &wanted);
    Plan plan;
    std::string holder;      // A node that has the volume, or is getting it.
    bool exclusive = false;  // A holder uses a PersistentVolume that allows only one node.
    for (const api::ObjectPtr& attachment : CandidateAttachments(volumes)) {
      const std::string& node = attachment->As<storagev1::VolumeAttachment>().spec().node_name();
      if (attachment->meta().name() != api::CsiAttachmentName(*source, node)) continue;
      holder = node;
      const auto demand = wanted.extract(node);
      const api::ObjectPtr used = demand ? demand.mapped().volume : VolumeOf(*attachment);
      exclusive = exclusive || used == nullptr || !AllowsSeveralNodes(*used);
      if (demand) {
        unwanted_since_.erase(attachment->meta().name());
        ReportAttachError(*attachment, demand.mapped().pods, &plan);
      } else if (MayDetach(*attachment, *source, &plan)) {
        plan.writes.push_back(client::Write::Delete(*attachment));
      }
    }
    if (!RequiresAttach(*source)) return plan;
    for (const auto& [node, demand] : wanted) {
      const auto& [pods, volume] = demand;
      if (!IsManaged(nodes_.Get("/" + node))) continue;
      if (holder.empty() || (!exclusive && AllowsSeveralNodes(*volume))) {
        plan.writes.push_back(client::Write::Create(MakeVolumeAttachment(volume, node)));
        holder = node;
        exclusive = !AllowsSeveralNodes(*volume);
        continue;
      }
      for (const api::ObjectPtr& pod : pods) {
        plan.events.push_back(
            {pod, "Warning", "FailedAttachVolume",
             absl::StrCat("Multi-Attach error for volume \"", volume->meta().name(),
                          "\": it allows one node, and is attached to ", holder)});
      }
    }
    return plan;
  }

 private:
  static bool IsManaged(const api::ObjectPtr& node) {
    return node != nullptr && node->meta().annotations().contains(api::kManagedAttachAnnotation);
  }

  static std::string VolumeKeyOf(const api::Object& attachment) {
    return "/" +
           attachment.As<storagev1::VolumeAttachment>().spec().source().persistent_volume_name();
  }

  static void ReportAttachError(const api::Object& attachment,
                                const std::vector<api::ObjectPtr>& pods, Plan* plan) {
    const auto& typed = attachment.As<storagev1::VolumeAttachment>();
    if (!typed.status().has_attach_error()) return;
    for (const api::ObjectPtr& pod : pods) {
      plan->events.push_back({pod, "Warning", "FailedAttachVolume",
                              absl::StrCat("AttachVolume.Attach failed for volume \"",
                                           typed.spec().source().persistent_volume_name(),
                                           "\" : ", typed.status().attach_error().message())});
    }
  }

  void IndexPod(const api::Object& object, bool add) {
    const auto& pod = object.As<corev1::Pod>();
    if (!api::HasClaims(pod.spec()) || !NeedsItsVolumes(pod)) return;
    for (const corev1::Volume& volume : pod.spec().volumes()) {
      const std::string name = api::ClaimNameOf(pod, volume);
      if (name.empty()) continue;
      const std::string key = absl::StrCat(pod.metadata().namespace_(), "/", name);
      UpdateAttachIndex(key, client::Informer::KeyOf(object), add, &consumers_);
      EnqueueClaim(claims_.Get(key));
    }
  }

  void IndexAttachment(const api::Object& attachment, bool add) {
    const std::string& node = attachment.As<storagev1::VolumeAttachment>().spec().node_name();
    const std::string key = client::Informer::KeyOf(attachment);
    UpdateAttachIndex(VolumeKeyOf(attachment), key, add, &by_volume_);
    UpdateAttachIndex(node, key, add, &by_node_);
    if (attachments_.Get(key) == nullptr) unwanted_since_.erase(attachment.meta().name());
    TrackMissingVolume(VolumeKeyOf(attachment));
    EnqueueVolume(VolumeOf(attachment));
    runner_->Enqueue(kAttachNodeKeyPrefix + node);
  }

  void IndexVolume(const api::ObjectPtr& volume, bool add) {
    if (ExternalCsiSourceOf(volume) == nullptr) return;
    const std::string key = client::Informer::KeyOf(*volume);
    UpdateAttachIndex(UniqueVolumeNameOf(volume), key, add, &by_handle_);
    TrackMissingVolume(key);
    EnqueueVolume(volume);
  }

  void TrackMissingVolume(const std::string& key) {
    if (by_volume_.contains(key) && volumes_.Get(key) == nullptr) {
      missing_volumes_.insert(key);
    } else {
      missing_volumes_.erase(key);
    }
  }

  // If the attachment's PersistentVolume is gone, returns another with that handle, or null.
  api::ObjectPtr VolumeOf(const api::Object& attachment) const {
    if (api::ObjectPtr named = volumes_.Get(VolumeKeyOf(attachment))) return named;
    const std::string& node = attachment.As<storagev1::VolumeAttachment>().spec().node_name();
    for (const auto& [key, volume] : volumes_.objects()) {
      const auto* source = ExternalCsiSourceOf(volume);
      if (source != nullptr && api::CsiAttachmentName(*source, node) == attachment.meta().name()) {
        return volume;
      }
    }
    return nullptr;
  }

  // Includes the attachments of all deleted PersistentVolumes; only their names tell the handle.
  std::vector<api::ObjectPtr> CandidateAttachments(
      const std::vector<api::ObjectPtr>& volumes) const {
    std::set<std::string> keys = missing_volumes_;
    for (const api::ObjectPtr& volume : volumes) keys.insert(client::Informer::KeyOf(*volume));
    std::vector<api::ObjectPtr> out;
    for (const std::string& key : keys) {
      absl::c_copy(LookUpAttachIndex(by_volume_, key, attachments_), std::back_inserter(out));
    }
    return out;
  }

  void EnqueueVolume(const api::ObjectPtr& volume) {
    if (ExternalCsiSourceOf(volume) != nullptr) runner_->Enqueue(UniqueVolumeNameOf(volume));
  }

  void EnqueueClaim(const api::ObjectPtr& claim) {
    if (claim == nullptr) return;
    EnqueueVolume(
        volumes_.Get("/" + claim->As<corev1::PersistentVolumeClaim>().spec().volume_name()));
  }

  void EnqueueAllVolumes() {
    for (const auto& [key, volume] : volumes_.objects()) EnqueueVolume(volume);
  }

  bool RequiresAttach(const corev1::CSIPersistentVolumeSource& source) const {
    const api::ObjectPtr driver = drivers_.Get("/" + source.driver());
    return driver == nullptr || driver->As<storagev1::CSIDriver>().spec().attach_required();
  }

  void AddDemand(const api::ObjectPtr& object, std::map<std::string, VolumeDemand>* by_node) const {
    const auto& volume = object->As<corev1::PersistentVolume>();
    const api::ObjectPtr claim = claims_.Get(ClaimKeyOf(volume));
    if (claim == nullptr || claim->meta().uid() != volume.spec().claim_ref().uid() ||
        claim->As<corev1::PersistentVolumeClaim>().spec().volume_name() != object->meta().name()) {
      return;
    }
    for (api::ObjectPtr& pod : LookUpAttachIndex(consumers_, ClaimKeyOf(volume), pods_)) {
      VolumeDemand& demand = (*by_node)[pod->As<corev1::Pod>().spec().node_name()];
      demand.pods.push_back(std::move(pod));
      if (demand.volume == nullptr || !AllowsSeveralNodes(*object)) demand.volume = object;
    }
  }

  // For an attachment that no pod needs.
  bool MayDetach(const api::Object& attachment, const corev1::CSIPersistentVolumeSource& source,
                 Plan* plan) {
    if (attachment.meta().has_deletion_timestamp()) return false;
    const api::ObjectPtr object =
        nodes_.Get("/" + attachment.As<storagev1::VolumeAttachment>().spec().node_name());
    if (object == nullptr) return true;
    const auto& node = object->As<corev1::Node>();
    const bool out_of_service = absl::c_any_of(node.spec().taints(), [](const auto& taint) {
      return taint.key() == "node.kubernetes.io/out-of-service";
    });
    if (out_of_service ||
        !absl::c_linear_search(node.status().volumes_in_use(),
                               api::CsiUniqueName(source.driver(), source.volume_handle()))) {
      return true;
    }
    const absl::Time now = executor_->clock().Now();
    const absl::Time end =
        unwanted_since_.emplace(attachment.meta().name(), now).first->second + kLongestUnmountWait;
    if (now < end) plan->WakeAt(end);
    const auto* ready = api::FindCondition(node.status().conditions(), "Ready");
    return now >= end && (ready == nullptr || ready->status() != "True");
  }

  Plan PlanNodeStatus(const std::string& name) const {
    const api::ObjectPtr node = nodes_.Get("/" + name);
    if (!IsManaged(node)) return {};
    std::set<std::string> attached;
    for (const api::ObjectPtr& one : LookUpAttachIndex(by_node_, name, attachments_)) {
      const auto* source = ExternalCsiSourceOf(VolumeOf(*one));
      if (source != nullptr && one->As<storagev1::VolumeAttachment>().status().attached()) {
        attached.insert(api::CsiUniqueName(source->driver(), source->volume_handle()));
      }
    }
    if (absl::c_equal(attached, node->As<corev1::Node>().status().volumes_attached(),
                      [](const std::string& a, const auto& b) { return a == b.name(); })) {
      return {};
    }
    auto changed = node->CopyAs<corev1::Node>();
    changed->mutable_status()->clear_volumes_attached();
    for (const std::string& each : attached) {
      changed->mutable_status()->add_volumes_attached()->set_name(each);
    }
    Plan plan;
    plan.writes.push_back(client::Write::Update(std::move(changed), "status"));
    return plan;
  }

  Executor* const executor_;
  Runner* const runner_;
  client::Informer& pods_;
  client::Informer& claims_;
  client::Informer& volumes_;
  client::Informer& nodes_;
  client::Informer& drivers_;
  client::Informer& attachments_;
  AttachIndex consumers_;  // The keys of the unfinished, scheduled pods of each claim.
  AttachIndex by_volume_;  // The keys of attachments, by the key of their volume.
  AttachIndex by_node_;    // The same, by the name of their node.
  AttachIndex by_handle_;  // The keys of PersistentVolumes, by unique name.
  std::set<std::string> missing_volumes_;  // The keys of `by_volume_` that have no object.
  std::map<std::string, absl::Time> unwanted_since_;  // By attachment, while it is in use.
};

}  // namespace

std::unique_ptr<Reconciler> MakeAttachDetachController(const ControllerContext& context) {
  return std::make_unique<AttachDetachController>(context);
}

}  // namespace skiff::controllers
