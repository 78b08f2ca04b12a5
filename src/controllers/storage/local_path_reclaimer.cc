// Carries out the reclaim policy Delete for local-path volumes: asks a node to delete the
// directory (api/local_path.h), and deletes the PersistentVolume once the node has answered or no
// longer exists. Keys are nodes, so that one write to a Node serves all of its volumes.
#include <algorithm>
#include <map>
#include <set>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "api/conditions.h"
#include "api/local_path.h"
#include "api/same.h"
#include "api/storage.h"
#include "controllers/storage/binding.h"
#include "controllers/storage/storage_controllers.h"

namespace skiff::controllers {
namespace {

// Keeps the annotations of a Node far below their size limit.
constexpr size_t kMostDeleteRequests = 64;

bool NodeCanDelete(const api::Object& node) {
  const auto* ready = api::FindCondition(node.As<corev1::Node>().status().conditions(), "Ready");
  return ready != nullptr && ready->status() == "True";
}

bool IsReclaimAnnotation(const std::string& key) {
  return absl::StartsWith(key, api::kDeleteRequestPrefix) ||
         absl::StartsWith(key, api::kDeleteResultPrefix);
}

bool AwaitsDeletion(const api::Object& object) {
  const auto& volume = object.As<corev1::PersistentVolume>();
  const auto local = api::LocalPathOf(volume);
  return local && local->handle == object.meta().name() && api::IsLocalPathHandle(local->handle) &&
         volume.status().phase() == "Released" && !volume.spec().claim_ref().uid().empty() &&
         volume.spec().persistent_volume_reclaim_policy() == "Delete" &&
         (!object.meta().has_deletion_timestamp() ||
          HasFinalizer(object.meta(), api::kLocalPathFinalizer));
}

void DeleteVolumeObject(const api::Object& volume, Plan* plan) {
  if (HasFinalizer(volume.meta(), api::kLocalPathFinalizer)) {
    plan->writes.push_back(WithoutFinalizer(volume, api::kLocalPathFinalizer));
  }
  if (!volume.meta().has_deletion_timestamp())
    plan->writes.push_back(client::Write::Delete(volume));
}

Plan PlanReclaimWithoutNode(const std::string& name, const std::vector<api::ObjectPtr>& volumes) {
  Plan plan;
  for (const api::ObjectPtr& volume : volumes) {
    DeleteVolumeObject(*volume, &plan);
    plan.events.push_back(
        {volume, "Warning", "VolumeDelete",
         absl::StrCat("node \"", name, "\" no longer exists, so the directory was not deleted")});
  }
  return plan;
}

// Requests for volumes that are not in `volumes` are withdrawn.
Plan PlanReclaimOnNode(const api::Object& node, const std::vector<api::ObjectPtr>& volumes) {
  Plan plan;
  auto changed = node.CopyAs<corev1::Node>();
  auto& annotations = *changed->mutable_metadata()->mutable_annotations();
  for (const auto& entry : node.meta().annotations()) {
    if (IsReclaimAnnotation(entry.first)) annotations.erase(entry.first);
  }
  for (const api::ObjectPtr& volume : volumes) {
    const auto local = api::LocalPathOf(volume->As<corev1::PersistentVolume>());
    if (!local) continue;
    const std::string result_key = api::kDeleteResultPrefix + local->handle;
    const std::string result = api::AnnotationValue(node.meta(), result_key);
    if (result == api::kDeleteSucceeded) {
      DeleteVolumeObject(*volume, &plan);
      continue;
    }
    annotations[api::kDeleteRequestPrefix + local->handle] = local->shared_directory;
    const std::string where = absl::StrCat("node \"", node.meta().name(), "\" ");
    if (!result.empty()) {
      annotations[result_key] = result;
      plan.events.push_back({volume, "Warning", "VolumeFailedDelete",
                             absl::StrCat(where, "cannot delete the directory: ", result)});
    } else if (!NodeCanDelete(node)) {
      plan.events.push_back({volume, "Warning", "VolumeFailedDelete",
                             where + "holds the directory and is not ready; deletion finishes when "
                                     "the node returns or its Node object is deleted"});
    }
  }
  if (!api::SameEntries(annotations, node.meta().annotations())) {
    plan.writes.push_back(client::Write::Update(std::move(changed)));
  }
  return plan;
}

class LocalPathReclaimer final : public Reconciler {
 public:
  explicit LocalPathReclaimer(const ControllerContext& context)
      : runner_(context.runner),
        claims_(context.informers->Of<corev1::PersistentVolumeClaim>()),
        volumes_(context.informers->Of<corev1::PersistentVolume>()),
        nodes_(context.informers->Of<corev1::Node>()) {
    volumes_.AddHandler([this](const api::ObjectPtr& before, const api::ObjectPtr& now) {
      if (before != nullptr) Unassign(client::Informer::KeyOf(*before));
      if (now != nullptr && AwaitsDeletion(*now)) Assign(*now);
    });
    nodes_.AddHandler([this](const auto& before, const auto& now) { OnNode(before, now); });
  }

  Plan Reconcile(const std::string& key) override {
    if (key == kNoNode) return {};
    std::vector<api::ObjectPtr> volumes;
    for (const auto& [volume, node] : assigned_) {
      if (node != key || volumes.size() == kMostDeleteRequests) continue;
      api::ObjectPtr object = volumes_.Get(volume);
      if (!IsClaimed(*object)) volumes.push_back(std::move(object));
    }
    const api::ObjectPtr node = nodes_.Get(key);
    return node == nullptr ? PlanReclaimWithoutNode(key.substr(1), volumes)
                           : PlanReclaimOnNode(*node, volumes);
  }

 private:
  static constexpr char kNoNode[] = "/";

  // The phase is still Released for a moment after a user points the claimRef at a new claim.
  bool IsClaimed(const api::Object& object) const {
    const auto& volume = object.As<corev1::PersistentVolume>();
    const api::ObjectPtr claim = claims_.Get(ClaimKeyOf(volume));
    if (claim == nullptr || claim->meta().uid() != volume.spec().claim_ref().uid()) return false;
    const std::string& bound_to = claim->As<corev1::PersistentVolumeClaim>().spec().volume_name();
    return bound_to.empty() || bound_to == object.meta().name();
  }

  // A shared volume goes to the first ready node that can reach it.
  std::string NodeKeyFor(const corev1::PersistentVolume& volume) const {
    const auto local = api::LocalPathOf(volume);
    if (local && local->shared_directory.empty()) return "/" + local->node;
    for (const auto& [key, node] : nodes_.objects()) {
      if (NodeCanDelete(*node) &&
          api::VolumeAllowsNode(volume, {node->meta().name(), node->meta().labels()})) {
        return key;
      }
    }
    return kNoNode;
  }

  void Assign(const api::Object& volume) {
    const std::string node = NodeKeyFor(volume.As<corev1::PersistentVolume>());
    std::string& current = assigned_[client::Informer::KeyOf(volume)];
    if (current == node) return;
    if (!current.empty()) runner_->Enqueue(current);
    current = node;
    runner_->Enqueue(node);
  }

  void Unassign(const std::string& volume) {
    if (const auto entry = assigned_.extract(volume)) runner_->Enqueue(entry.mapped());
  }

  void OnNode(const api::ObjectPtr& before, const api::ObjectPtr& now) {
    if (before == nullptr && now == nullptr) return;
    const api::Object& node = now != nullptr ? *now : *before;
    const std::string key = client::Informer::KeyOf(node);
    const auto& annotations = node.meta().annotations();
    bool concerned = std::any_of(annotations.begin(), annotations.end(), [](const auto& entry) {
      return IsReclaimAnnotation(entry.first);
    });
    for (const auto& [volume, assigned_node] : assigned_) {
      Assign(*volumes_.Get(volume));
      concerned = concerned || assigned_node == key;
    }
    if (concerned) runner_->Enqueue(key);
  }

  Runner* const runner_;
  client::Informer& claims_;
  client::Informer& volumes_;
  client::Informer& nodes_;
  std::map<std::string, std::string> assigned_;  // Volumes that await deletion, and their nodes.
};

}  // namespace

std::unique_ptr<Reconciler> MakeLocalPathReclaimer(const ControllerContext& context) {
  return std::make_unique<LocalPathReclaimer>(context);
}

}  // namespace skiff::controllers
