#include "scheduler/volume_binding.h"

#include <algorithm>
#include <set>

#include "absl/strings/str_cat.h"
#include "api/local_path.h"
#include "k8s.io/api/storage/v1/generated.pb.h"

namespace skiff::scheduler {
namespace {

std::string QuoteClaim(const std::string& name) {
  return absl::StrCat("persistentvolumeclaim \"", name, "\"");
}

// Returns why the pod cannot use the claim at all, or "".
std::string WhyClaimUnusable(const corev1::Pod& pod, const corev1::Volume& volume,
                             const api::ObjectPtr& object) {
  const std::string claim = QuoteClaim(api::ClaimNameOf(pod, volume));
  const bool ephemeral = volume.volume_source().has_ephemeral();
  if (object == nullptr) {
    return ephemeral ? "waiting for ephemeral volume controller to create the " + claim
                     : claim + " not found";
  }
  const auto& typed = object->As<corev1::PersistentVolumeClaim>();
  if (typed.status().phase() == "Lost") {
    return absl::StrCat(claim, " bound to non-existent persistentvolume \"",
                        typed.spec().volume_name(), "\"");
  }
  if (typed.metadata().has_deletion_timestamp()) return claim + " is being deleted";
  if (ephemeral && !api::IsClaimOwnedBy(typed, pod)) {
    return claim + " was not created for this pod (pod is not owner)";
  }
  return "";
}

}  // namespace

bool PodVolumes::Choose(const api::NodeIdentity& node, std::vector<api::ObjectPtr>* chosen) const {
  for (const UnboundClaim& each : unbound_) {
    if (!each.selected_node.empty() && each.selected_node != node.name) return false;
    const auto match = std::find_if(each.matches.begin(), each.matches.end(), [&](const auto& one) {
      return api::VolumeAllowsNode(one->template As<corev1::PersistentVolume>(), node) &&
             std::find(chosen->begin(), chosen->end(), one) == chosen->end();
    });
    if (match != each.matches.end()) {
      chosen->push_back(*match);
    } else if (each.can_provision &&
               api::ClassAllowsNode(each.storage_class->As<storagev1::StorageClass>(), node)) {
      chosen->push_back(nullptr);
    } else {
      return false;
    }
  }
  return true;
}

const char* PodVolumes::Reject(const api::NodeIdentity& node) const {
  if (in_use_) {
    return "node(s) unavailable due to PersistentVolumeClaim with ReadWriteOncePod access mode "
           "already in-use by another pod";
  }
  for (const api::ObjectPtr& volume : bound_volumes_) {
    if (!api::VolumeAllowsNode(volume->As<corev1::PersistentVolume>(), node)) {
      return "node(s) didn't match PersistentVolume's node affinity";
    }
  }
  std::vector<api::ObjectPtr> chosen;
  return Choose(node, &chosen) ? nullptr
                               : "node(s) didn't find available persistent volumes to bind";
}

std::vector<api::MessagePtr> PodVolumes::Reserve(const api::NodeIdentity& node) const {
  std::vector<api::MessagePtr> out;
  std::vector<api::ObjectPtr> chosen;
  if (!Choose(node, &chosen)) return out;
  for (size_t i = 0; i < unbound_.size(); ++i) {
    const auto& claim = unbound_[i].claim->As<corev1::PersistentVolumeClaim>();
    if (chosen[i] != nullptr) {
      const auto& volume = chosen[i]->As<corev1::PersistentVolume>();
      if (!volume.spec().has_claim_ref()) out.push_back(api::ReserveFor(volume, claim));
    } else if (unbound_[i].selected_node.empty()) {
      auto changed = std::make_unique<corev1::PersistentVolumeClaim>(claim);
      (*changed->mutable_metadata()->mutable_annotations())[api::kSelectedNodeAnnotation] =
          node.name;
      out.push_back(std::move(changed));
    }
  }
  return out;
}

std::string PodVolumes::DescribeWait() const {
  const UnboundClaim& first = unbound_.front();
  return absl::StrCat("waiting for ", QuoteClaim(first.claim->meta().name()),
                      " to be bound; the provisioner of its class is ",
                      first.storage_class->As<storagev1::StorageClass>().provisioner());
}

bool PodVolumes::NeedsExternalProvisioner() const {
  return std::any_of(unbound_.begin(), unbound_.end(), [](const UnboundClaim& each) {
    return each.matches.empty() && each.can_provision &&
           each.storage_class->As<storagev1::StorageClass>().provisioner() != api::kLocalPathDriver;
  });
}

VolumeBinding::VolumeBinding(client::Client* client, Executor* loop, std::function<void()> changed)
    : client_(client),
      loop_(loop),
      claims_(client, loop, api::ResourceOf<corev1::PersistentVolumeClaim>()),
      volumes_(client, loop, api::ResourceOf<corev1::PersistentVolume>()),
      classes_(client, loop, api::ResourceOf<storagev1::StorageClass>()) {
  for (client::Informer* informer : {&claims_, &volumes_, &classes_}) {
    informer->AddHandler([this, informer, changed](const api::ObjectPtr& before, const auto&) {
      if (before != nullptr && informer != &classes_) {
        assumed_.erase(client::Informer::KeyOf(*before));
      }
      changed();
    });
    informer->Start();
  }
}

VolumeBinding::~VolumeBinding() { *alive_ = false; }

api::ObjectPtr VolumeBinding::Lookup(const client::Informer& informer,
                                     const std::string& key) const {
  const auto found = assumed_.find(key);
  return found != assumed_.end() ? found->second : informer.Get(key);
}

PodVolumes VolumeBinding::Examine(const corev1::Pod& pod, const Cluster& cluster) const {
  PodVolumes out;
  out.incomplete_ = !Current();
  out.needed_features_ = client::FeaturesNeededBy(
      pod, [this](const api::ResourceInfo& resource, auto name_space, auto name) {
        for (const client::Informer* informer : {&claims_, &volumes_, &classes_}) {
          if (&informer->resource() != &resource) continue;
          return informer->Get(absl::StrCat(name_space, "/", name));
        }
        return api::ObjectPtr();
      });
  std::set<std::string> seen;
  for (const corev1::Volume& volume : pod.spec().volumes()) {
    if (out.incomplete_ || !out.failure_.empty()) break;
    const std::string name = api::ClaimNameOf(pod, volume);
    if (name.empty() || !seen.insert(name).second) continue;
    const api::ObjectPtr object =
        Lookup(claims_, absl::StrCat(pod.metadata().namespace_(), "/", name));
    out.failure_ = WhyClaimUnusable(pod, volume, object);
    if (!out.failure_.empty()) break;
    const auto& claim = object->As<corev1::PersistentVolumeClaim>();
    const auto& modes = claim.spec().access_modes();
    if (std::find(modes.begin(), modes.end(), "ReadWriteOncePod") != modes.end() &&
        cluster.is_in_use(name)) {
      out.in_use_ = true;
    }
    if (claim.status().phase() == "Bound") {
      ExamineBound(claim, cluster, &out);
    } else {
      ExamineUnbound(object, &out);
    }
  }
  // A claim with few matches chooses first, so that another claim does not take its only volume.
  std::stable_sort(out.unbound_.begin(), out.unbound_.end(), [](const auto& a, const auto& b) {
    return a.matches.size() < b.matches.size();
  });
  return out;
}

void VolumeBinding::ExamineBound(const corev1::PersistentVolumeClaim& claim, const Cluster& cluster,
                                 PodVolumes* out) const {
  api::ObjectPtr volume = volumes_.Get("/" + claim.spec().volume_name());
  if (volume == nullptr) {
    out->incomplete_ = true;  // Either the volume appears, or the claim becomes Lost.
    return;
  }
  const auto local = api::LocalPathOf(volume->As<corev1::PersistentVolume>());
  if (local && !local->node.empty() && !cluster.has_node(local->node)) {
    out->failure_ =
        absl::StrCat(QuoteClaim(claim.metadata().name()), " is stored on node \"", local->node,
                     "\", which does not exist; bring the node back, or delete the "
                     "claim to start with an empty volume");
  }
  out->bound_volumes_.push_back(std::move(volume));
}

void VolumeBinding::ExamineUnbound(const api::ObjectPtr& object, PodVolumes* out) const {
  const auto& claim = object->As<corev1::PersistentVolumeClaim>();
  PodVolumes::UnboundClaim unbound;
  unbound.claim = object;
  unbound.storage_class = classes_.Get("/" + api::StorageClassNameOf(claim));
  // The binder has written the specs and is about to write the phases.
  const bool binding = claim.metadata().annotations().contains(api::kBindCompletedAnnotation);
  if (unbound.storage_class == nullptr || (!binding && !claim.spec().volume_name().empty()) ||
      !api::WaitsForFirstConsumer(unbound.storage_class->As<storagev1::StorageClass>())) {
    out->failure_ = absl::StrCat(
        "pod has unbound immediate PersistentVolumeClaims: see the events "
        "of ",
        QuoteClaim(claim.metadata().name()));
    return;
  }
  const auto& storage_class = unbound.storage_class->As<storagev1::StorageClass>();
  unbound.selected_node = api::AnnotationValue(claim.metadata(), api::kSelectedNodeAnnotation);
  unbound.can_provision = storage_class.provisioner() != api::kNoProvisioner;
  if (unbound.selected_node.empty()) {
    std::vector<api::ObjectPtr> volumes;
    for (const auto& [key, volume] : volumes_.objects()) {
      const auto& typed = volume->As<corev1::PersistentVolume>();
      if (!typed.spec().has_claim_ref() || api::IsReservedFor(typed, claim)) {
        volumes.push_back(Lookup(volumes_, key));
      }
    }
    unbound.matches = api::MatchingVolumes(claim, volumes);
  }
  if (!unbound.matches.empty() &&
      unbound.matches.front()->As<corev1::PersistentVolume>().spec().has_claim_ref()) {
    unbound.can_provision = false;
  } else if (binding && unbound.selected_node.empty()) {
    out->incomplete_ = true;
  } else if (storage_class.provisioner() == api::kLocalPathDriver) {
    const std::string why = api::LocalPathRejection(storage_class, claim);
    unbound.can_provision = why.empty();
    if (!why.empty() && unbound.matches.empty()) {
      out->failure_ =
          absl::StrCat("cannot provision ", QuoteClaim(claim.metadata().name()), ": ", why);
    }
  }
  out->unbound_.push_back(std::move(unbound));
}

void VolumeBinding::Commit(std::vector<api::MessagePtr> changes,
                           std::function<void(absl::Status)> done) {
  std::vector<client::Write> writes;
  std::vector<api::ObjectPtr> assumed;
  for (api::MessagePtr& change : changes) {
    assumed.push_back(api::Object::Make(std::move(change)));
    assumed_[client::Informer::KeyOf(*assumed.back())] = assumed.back();
    writes.push_back(client::Write::Update(assumed.back()->Copy()));
  }
  ++in_flight_;
  client_->Commit(client::By("kube-scheduler", std::move(writes)), loop_,
                  [this, alive = alive_, assumed = std::move(assumed),
                   done = std::move(done)](const absl::StatusOr<client::WriteResult>& result) {
                    if (!*alive) return;
                    --in_flight_;
                    if (!result.ok()) {
                      std::erase_if(assumed_, [&](const auto& entry) {
                        return std::find(assumed.begin(), assumed.end(), entry.second) !=
                               assumed.end();
                      });
                    }
                    done(result.status());
                  });
}

}  // namespace skiff::scheduler
