// The PersistentVolume binder: its indexes, and the changes that enqueue claims and volumes. Keys
// are informer keys: "/name" is a volume and "namespace/name" is a claim.
#include <map>
#include <set>

#include "absl/strings/str_cat.h"
#include "api/storage.h"
#include "controllers/storage/binding.h"
#include "controllers/storage/storage_controllers.h"
#include "k8s.io/api/storage/v1/generated.pb.h"

namespace skiff::controllers {
namespace {

class VolumeBinder final : public Reconciler {
 public:
  explicit VolumeBinder(const ControllerContext& context)
      : runner_(context.runner),
        executor_(context.executor),
        claims_(context.informers->Of<corev1::PersistentVolumeClaim>()),
        volumes_(context.informers->Of<corev1::PersistentVolume>()),
        classes_(context.informers->Of<storagev1::StorageClass>()),
        pods_(context.informers->Of<corev1::Pod>()),
        nodes_(context.informers->Of<corev1::Node>()) {
    claims_.AddHandler([this](const auto& before, const auto& now) { OnClaim(before, now); });
    volumes_.AddHandler([this](const auto& before, const auto& now) { OnVolume(before, now); });
    pods_.AddHandler([this](const auto& before, const auto& now) { OnPod(before, now); });
    classes_.AddHandler([this](const auto&, const auto&) { EnqueuePending(); });
    nodes_.AddHandler([this](const api::ObjectPtr& before, const api::ObjectPtr& now) {
      if (before == nullptr || now == nullptr) EnqueuePending();
    });
  }

  Plan Reconcile(const std::string& key) override {
    if (key.front() != '/') return ReconcileClaim(key);
    const api::ObjectPtr volume = volumes_.Get(key);
    if (volume == nullptr) return {};
    return PlanVolumePhase(volume, claims_.Get(ClaimKeyOf(volume->As<corev1::PersistentVolume>())));
  }

 private:
  using Index = std::map<std::string, std::set<std::string>>;

  static void RemoveFrom(Index* index, const std::string& key, const std::string& value) {
    const auto found = index->find(key);
    if (found == index->end()) return;
    found->second.erase(value);
    if (found->second.empty()) index->erase(found);
  }

  static const std::set<std::string>& Lookup(const Index& index, const std::string& key) {
    static const auto* const kNone = new std::set<std::string>();
    const auto found = index.find(key);
    return found == index.end() ? *kNone : found->second;
  }

  void EnqueuePending() {
    for (const std::string& key : pending_) runner_->Enqueue(key);
  }

  void OnClaim(const api::ObjectPtr& before, const api::ObjectPtr& now) {
    if (before == nullptr && now == nullptr) return;
    const std::string key = client::Informer::KeyOf(now != nullptr ? *now : *before);
    if (now != nullptr && now->As<corev1::PersistentVolumeClaim>().status().phase() != "Bound") {
      pending_.insert(key);
    } else {
      pending_.erase(key);
    }
    runner_->Enqueue(key);
    for (const std::string& volume : Lookup(volumes_by_claim_, key)) runner_->Enqueue(volume);
  }

  void OnVolume(const api::ObjectPtr& before, const api::ObjectPtr& now) {
    if (before == nullptr && now == nullptr) return;
    const std::string key = client::Informer::KeyOf(now != nullptr ? *now : *before);
    runner_->Enqueue(key);
    const bool was_chosen = chosen_.erase(key) > 0;
    if (before != nullptr) {
      const std::string claim = ClaimKeyOf(before->As<corev1::PersistentVolume>());
      RemoveFrom(&volumes_by_claim_, claim, key);
      if (claims_.Get(claim) != nullptr) runner_->Enqueue(claim);
    }
    if (now == nullptr) return;
    const std::string claim = ClaimKeyOf(now->As<corev1::PersistentVolume>());
    volumes_by_claim_[claim].insert(key);
    if (claims_.Get(claim) != nullptr) runner_->Enqueue(claim);
    if (claim == kNoClaim) return EnqueuePending();
    if (was_chosen || before != nullptr) return;
    // A claim may wait for this volume by name.
    for (const std::string& waiting : pending_) {
      const auto& spec = claims_.Get(waiting)->As<corev1::PersistentVolumeClaim>().spec();
      if (spec.volume_name() == now->meta().name()) runner_->Enqueue(waiting);
    }
  }

  void OnPod(const api::ObjectPtr& before, const api::ObjectPtr& now) {
    const auto node_of = [](const api::ObjectPtr& pod) -> const std::string& {
      return pod->As<corev1::Pod>().spec().node_name();
    };
    if (before != nullptr && now != nullptr && before->meta().uid() == now->meta().uid() &&
        node_of(before) == node_of(now)) {
      return;
    }
    IndexConsumer(before, false);
    IndexConsumer(now, true);
  }

  void IndexConsumer(const api::ObjectPtr& object, bool add) {
    if (object == nullptr) return;
    const auto& pod = object->As<corev1::Pod>();
    for (const corev1::Volume& volume : pod.spec().volumes()) {
      const std::string name = api::ClaimNameOf(pod, volume);
      if (name.empty()) continue;
      const std::string claim = absl::StrCat(pod.metadata().namespace_(), "/", name);
      if (add) {
        pods_by_claim_[claim].insert(client::Informer::KeyOf(*object));
      } else {
        RemoveFrom(&pods_by_claim_, claim, client::Informer::KeyOf(*object));
      }
      if (pending_.contains(claim)) runner_->Enqueue(claim);
    }
  }

  Plan ReconcileClaim(const std::string& key) {
    const size_t given_up =
        std::erase_if(chosen_, [&key](const auto& entry) { return entry.second == key; });
    ClaimObserved observed;
    observed.claim = claims_.Get(key);
    Plan plan;
    if (observed.claim != nullptr) {
      Observe(key, &observed);
      plan = PlanClaimBinding(observed);
    }
    bool chose = false;
    for (const client::Write& write : plan.writes) {
      if (write.resource != &volumes_.resource() || !write.subresource.empty()) continue;
      chosen_["/" + write.name] = key;
      chose = true;
    }
    if (given_up > 0 && !chose) EnqueuePending();
    return plan;
  }

  void Observe(const std::string& key, ClaimObserved* out) const {
    const auto& claim = out->claim->As<corev1::PersistentVolumeClaim>();
    out->now = executor_->clock().Now();
    if (!claim.spec().volume_name().empty()) {
      out->named_volume = volumes_.Get("/" + claim.spec().volume_name());
      return;
    }
    for (const std::string& owner : {key, std::string(kNoClaim)}) {
      for (const std::string& volume : Lookup(volumes_by_claim_, owner)) {
        if (!chosen_.contains(volume)) out->candidates.push_back(volumes_.Get(volume));
      }
    }
    out->storage_class = classes_.Get("/" + api::StorageClassNameOf(claim));
    out->default_class = api::DefaultStorageClassName(classes_.In(""));
    out->selected_node_exists =
        nodes_.Get("/" + api::AnnotationValue(claim.metadata(), api::kSelectedNodeAnnotation)) !=
        nullptr;
    for (const std::string& pod : Lookup(pods_by_claim_, key)) {
      out->consumer = pods_.Get(pod);
      out->consumer_node = nodes_.Get("/" + out->consumer->As<corev1::Pod>().spec().node_name());
      if (out->consumer_node != nullptr) break;
    }
  }

  static constexpr char kNoClaim[] = "/";  // ClaimKeyOf a volume without a claimRef.

  Runner* const runner_;
  Executor* const executor_;
  client::Informer& claims_;
  client::Informer& volumes_;
  client::Informer& classes_;
  client::Informer& pods_;
  client::Informer& nodes_;
  std::set<std::string> pending_;  // Claims that are not Bound.
  Index volumes_by_claim_;
  Index pods_by_claim_;
  // Volume to claim, for plans that the informer does not show yet. Without it, all claims of a
  // burst would choose the same volume and all but one would conflict.
  std::map<std::string, std::string> chosen_;
};

}  // namespace

std::unique_ptr<Reconciler> MakeVolumeBinder(const ControllerContext& context) {
  return std::make_unique<VolumeBinder>(context);
}

}  // namespace skiff::controllers
