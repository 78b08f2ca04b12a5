// Provisions and expands local-path volumes (api/local_path.h), and records their first use. Keys
// are claims. Like an external provisioner, it creates a volume that is reserved for the claim and
// leaves binding to the binder.
#include <map>
#include <set>

#include "absl/strings/str_cat.h"
#include "api/conditions.h"
#include "api/local_path.h"
#include "api/pod_resources.h"
#include "api/storage.h"
#include "base/fnv1a.h"
#include "controllers/storage/binding.h"
#include "controllers/storage/storage_controllers.h"
#include "k8s.io/api/storage/v1/generated.pb.h"

namespace skiff::controllers {
namespace {

corev1::NodeSelector SelectorOfOneNode(const api::Object& node) {
  constexpr char kHostname[] = "kubernetes.io/hostname";
  const auto label = node.meta().labels().find(kHostname);
  const bool by_label = label != node.meta().labels().end() && label->second == node.meta().name();
  corev1::NodeSelector out;
  corev1::NodeSelectorTerm* term = out.add_node_selector_terms();
  auto* requirement = by_label ? term->add_match_expressions() : term->add_match_fields();
  requirement->set_key(by_label ? kHostname : "metadata.name");
  requirement->set_operator_("In");
  requirement->add_values(node.meta().name());
  return out;
}

// `node` is null for a class over a shared directory.
api::MessagePtr MakeLocalPathVolume(const corev1::PersistentVolumeClaim& claim,
                                    const storagev1::StorageClass& storage_class,
                                    const api::ObjectPtr& node) {
  corev1::PersistentVolume volume;
  const std::string name = "pvc-" + claim.metadata().uid();
  volume.mutable_metadata()->set_name(name);
  (*volume.mutable_metadata()->mutable_annotations())[api::kProvisionedByAnnotation] =
      api::kLocalPathDriver;
  volume.mutable_metadata()->add_finalizers(api::kLocalPathFinalizer);
  corev1::PersistentVolumeSpec* spec = volume.mutable_spec();
  (*spec->mutable_capacity())["storage"] = api::RequestedStorage(claim).ToProto();
  *spec->mutable_access_modes() = claim.spec().access_modes();
  spec->set_storage_class_name(storage_class.metadata().name());
  spec->set_persistent_volume_reclaim_policy(storage_class.reclaim_policy());
  spec->mutable_claim_ref();
  corev1::CSIPersistentVolumeSource* csi = spec->mutable_persistent_volume_source()->mutable_csi();
  csi->set_driver(api::kLocalPathDriver);
  csi->set_volume_handle(name);
  *csi->mutable_volume_attributes() = storage_class.parameters();
  if (node != nullptr)
    (*csi->mutable_volume_attributes())[api::kVolumeNodeKey] = node->meta().name();
  corev1::NodeSelector nodes =
      node != nullptr ? SelectorOfOneNode(*node) : api::TopologySelectorOf(storage_class);
  if (!nodes.node_selector_terms().empty()) {
    *spec->mutable_node_affinity()->mutable_required() = std::move(nodes);
  }
  return api::ReserveFor(volume, claim);
}

// The node grows the file system to the volume's capacity, and then updates the claim's.
Plan PlanEnforcedExpansion(const api::Object& object, const api::Object& volume, absl::Time now) {
  auto claim = object.CopyAs<corev1::PersistentVolumeClaim>();
  auto grown = volume.CopyAs<corev1::PersistentVolume>();
  const api::Quantity wanted = api::RequestedStorage(*claim);
  auto& statuses = *claim->mutable_status()->mutable_allocated_resource_statuses();
  if (api::StorageCapacity(*grown) == wanted && statuses.contains("storage")) return {};
  (*grown->mutable_spec()->mutable_capacity())["storage"] = wanted.ToProto();
  statuses["storage"] = "NodeResizePending";
  api::SetCondition("FileSystemResizePending", "True", "",
                    "Waiting for a pod to use the volume, so that its node grows the file system.",
                    now, claim->mutable_status()->mutable_conditions());
  Plan plan;
  plan.writes.push_back(client::Write::Update(std::move(grown)));
  plan.writes.push_back(client::Write::Update(std::move(claim), "status"));
  return plan;
}

// The size of a plain directory is advisory, so its expansion only updates the two objects.
Plan PlanExpansion(const api::ObjectPtr& object, const api::ObjectPtr& volume, absl::Time now) {
  const auto& claim = object->As<corev1::PersistentVolumeClaim>();
  const api::Quantity wanted = api::RequestedStorage(claim);
  if (volume == nullptr || wanted <= api::AmountsOf(claim.status().capacity())["storage"])
    return {};
  Plan plan;
  auto grown = volume->CopyAs<corev1::PersistentVolume>();
  if (!api::LocalPathOf(*grown)) {
    plan.events.push_back({object, "Normal", "ExternalExpanding",
                           "waiting for an external controller to expand this PVC"});
    return plan;
  }
  if (api::LocalPathOf(*grown)->enforces_size) return PlanEnforcedExpansion(*object, *volume, now);
  if (api::StorageCapacity(*grown) < wanted) {
    (*grown->mutable_spec()->mutable_capacity())["storage"] = wanted.ToProto();
  }
  auto changed = object->CopyAs<corev1::PersistentVolumeClaim>();
  *changed->mutable_status()->mutable_capacity() = grown->spec().capacity();
  plan.writes.push_back(client::Write::Update(std::move(grown)));
  plan.writes.push_back(client::Write::Update(std::move(changed), "status"));
  plan.events.push_back({object, "Normal", "VolumeResizeSuccessful",
                         absl::StrCat("Resized the volume to ", wanted.ToString())});
  return plan;
}

std::vector<std::string> MountedClaimsOf(const corev1::Pod& pod) {
  std::vector<std::string> keys;
  for (const corev1::Volume& volume : pod.spec().volumes()) {
    const std::string claim = api::ClaimNameOf(pod, volume);
    if (claim.empty() || !api::HasMountedVolume(pod, volume)) continue;
    keys.push_back(absl::StrCat(pod.metadata().namespace_(), "/", claim));
  }
  return keys;
}

bool IsUnusedLocalPath(const api::ObjectPtr& volume) {
  return volume != nullptr && api::LocalPathOf(volume->As<corev1::PersistentVolume>()) &&
         !volume->meta().annotations().contains(api::kLocalPathUsedAnnotation);
}

class LocalPathProvisioner final : public Reconciler {
 public:
  explicit LocalPathProvisioner(const ControllerContext& context)
      : executor_(context.executor),
        claims_(context.informers->Of<corev1::PersistentVolumeClaim>()),
        volumes_(context.informers->Of<corev1::PersistentVolume>()),
        classes_(context.informers->Of<storagev1::StorageClass>()),
        nodes_(context.informers->Of<corev1::Node>()),
        pods_(context.informers->Of<corev1::Pod>()) {
    EnqueueOnChange(claims_, context.runner);
    pods_.AddHandler([this, runner = context.runner](const auto&, const api::ObjectPtr& pod) {
      if (pod == nullptr) return;
      for (const std::string& key : MountedClaimsOf(pod->As<corev1::Pod>())) {
        const api::ObjectPtr claim = claims_.Get(key);
        // At a start, the claim and its volume may be listed after the pod.
        const api::ObjectPtr volume = claim == nullptr ? nullptr : VolumeOf(*claim);
        if (volume != nullptr && !IsUnusedLocalPath(volume)) continue;
        mounted_[key] = claim == nullptr ? "" : claim->meta().uid();
        runner->Enqueue(key);
      }
    });
    for (client::Informer* informer : {&classes_, &nodes_}) {
      informer->AddHandler([this, runner = context.runner](const auto&, const auto&) {
        for (const std::string& key : waiting_) runner->Enqueue(key);
      });
    }
  }

  Plan Reconcile(const std::string& key) override {
    waiting_.erase(key);
    const api::ObjectPtr object = claims_.Get(key);
    if (Plan plan = RecordUse(key, object); !plan.writes.empty()) return plan;
    if (object == nullptr || object->meta().has_deletion_timestamp()) return {};
    const auto& claim = object->As<corev1::PersistentVolumeClaim>();
    if (claim.status().phase() == "Bound") {
      return PlanExpansion(object, VolumeOf(*object), executor_->clock().Now());
    }
    if (!claim.spec().volume_name().empty() ||
        api::AnnotationValue(claim.metadata(), api::kProvisionerAnnotation) !=
            api::kLocalPathDriver ||
        volumes_.Get("/pvc-" + claim.metadata().uid()) != nullptr) {
      return {};
    }
    Plan plan = Provision(object);
    if (plan.writes.empty()) waiting_.insert(key);
    return plan;
  }

 private:
  api::ObjectPtr VolumeOf(const api::Object& claim) const {
    return volumes_.Get("/" + claim.As<corev1::PersistentVolumeClaim>().spec().volume_name());
  }

  Plan RecordUse(const std::string& key, const api::ObjectPtr& claim) {
    const auto mounted = mounted_.find(key);
    if (mounted == mounted_.end()) return {};
    const bool same =
        claim != nullptr && (mounted->second.empty() || claim->meta().uid() == mounted->second);
    const api::ObjectPtr volume = same ? VolumeOf(*claim) : nullptr;
    if (!IsUnusedLocalPath(volume)) {
      mounted_.erase(mounted);
      return {};
    }
    auto used = volume->CopyAs<corev1::PersistentVolume>();
    (*used->mutable_metadata()->mutable_annotations())[api::kLocalPathUsedAnnotation] = "true";
    Plan plan;
    plan.writes.push_back(client::Write::Update(std::move(used)));
    return plan;
  }

  Plan Provision(const api::ObjectPtr& object) const {
    const auto& claim = object->As<corev1::PersistentVolumeClaim>();
    const api::ObjectPtr found = classes_.Get("/" + api::StorageClassNameOf(claim));
    if (found == nullptr) return {};  // The binder reports it.
    const auto& storage_class = found->As<storagev1::StorageClass>();
    if (storage_class.provisioner() != api::kLocalPathDriver) return {};
    const std::string failed = absl::StrCat("failed to provision volume with StorageClass \"",
                                            found->meta().name(), "\": ");
    std::string why = api::LocalPathRejection(storage_class, claim);
    api::ObjectPtr node;
    if (why.empty() && !storage_class.parameters().contains(api::kSharedDirectoryKey)) {
      node = nodes_.Get("/" + api::AnnotationValue(claim.metadata(), api::kSelectedNodeAnnotation));
      if (node == nullptr && api::WaitsForFirstConsumer(storage_class)) return {};
      if (node == nullptr) node = ChooseNode(claim, storage_class);
      if (node == nullptr) why = "no ready, schedulable node matches the class's allowedTopologies";
    }
    if (!why.empty()) {
      return ExplainWait(object, "Warning", "ProvisioningFailed", failed + why,
                         executor_->clock().Now());
    }
    Plan plan;
    plan.writes.push_back(client::Write::Create(MakeLocalPathVolume(claim, storage_class, node)));
    EventNote note{object, "Normal", "ProvisioningSucceeded", "Successfully provisioned volume "};
    note.names_write = 0;
    note.refusal = failed;
    plan.events.push_back(std::move(note));
    return plan;
  }

  // Spreads the volumes of a class with Immediate binding over the nodes.
  api::ObjectPtr ChooseNode(const corev1::PersistentVolumeClaim& claim,
                            const storagev1::StorageClass& storage_class) const {
    std::vector<api::ObjectPtr> eligible;
    for (const auto& [key, object] : nodes_.objects()) {
      const auto& node = object->As<corev1::Node>();
      const auto* ready = api::FindCondition(node.status().conditions(), "Ready");
      if (ready != nullptr && ready->status() == "True" && !node.spec().unschedulable() &&
          api::ClassAllowsNode(storage_class, {object->meta().name(), object->meta().labels()})) {
        eligible.push_back(object);
      }
    }
    return eligible.empty() ? nullptr : eligible[Fnv1a(claim.metadata().uid()) % eligible.size()];
  }

  Executor* const executor_;
  client::Informer& claims_;
  client::Informer& volumes_;
  client::Informer& classes_;
  client::Informer& nodes_;
  client::Informer& pods_;
  // The UIDs of claims that a pod has mounted, until their volumes say so. The pod may be gone.
  std::map<std::string, std::string> mounted_;
  std::set<std::string> waiting_;  // Claims that another class or node may unblock.
};

}  // namespace

std::unique_ptr<Reconciler> MakeLocalPathProvisioner(const ControllerContext& context) {
  return std::make_unique<LocalPathProvisioner>(context);
}

}  // namespace skiff::controllers
