#include "controllers/node/feature_eviction.h"

#include <map>

#include "absl/strings/str_cat.h"
#include "client/node_features.h"

namespace skiff::controllers {
namespace {

constexpr char kFeatureMissingReason[] = "NodeFeatureMissing";

Plan PlanForLackedFeatures(const api::ObjectPtr& pod, client::NodeFeatureSet unmet,
                           absl::Time now) {
  const std::string why =
      client::DescribeLackedFeatures(pod->As<corev1::Pod>().spec().node_name(), unmet);
  bool evicts = false;
  for (size_t i = 0; i < client::NodeFeatures().size(); ++i) {
    evicts |= unmet[i] && (client::NodeFeatures()[i].flags & client::NodeFeature::kEvicts) != 0;
  }
  Plan plan;
  plan.events.push_back({pod, "Warning", kFeatureMissingReason,
                         (evicts ? "The pod is deleted, because " : "The pod stays, but ") + why});
  if (!evicts) return plan;
  auto changed = pod->CopyAs<corev1::Pod>();
  SetDisruption(kFeatureMissingReason, why, now, changed.get());
  plan.writes.push_back(client::Write::Update(std::move(changed), "status"));
  plan.writes.push_back(client::Write::Delete(*pod));
  return plan;
}

class NodeFeatureController final : public Reconciler {
 public:
  explicit NodeFeatureController(const ControllerContext& context)
      : context_(context), pods_(context.informers->Of<corev1::Pod>()) {
    context.informers->Of<corev1::Node>().AddHandler(
        [this](const api::ObjectPtr& before, const api::ObjectPtr& now) {
          if (now != nullptr) return OnNode(now->As<corev1::Node>());
          if (before != nullptr) lacked_.erase(before->meta().name());
        });
    pods_.AddHandler([this](const api::ObjectPtr& before, const api::ObjectPtr& now) {
      if (now == nullptr || !lacked_.contains(NodeNameOf(*now))) return;
      if (before == nullptr || NodeNameOf(*before).empty() ||
          before->meta().uid() != now->meta().uid()) {
        context_.runner->Enqueue(client::Informer::KeyOf(*now));
      }
    });
  }

  Plan Reconcile(const std::string& key) override {
    const api::ObjectPtr pod = pods_.Get(key);
    if (pod == nullptr || !IsPodActive(pod->As<corev1::Pod>())) return {};
    const auto lacked = lacked_.find(NodeNameOf(*pod));
    if (lacked == lacked_.end()) return {};
    const auto find = [this](const api::ResourceInfo& resource, auto name_space, auto name) {
      return context_.informers->Of(resource).Get(absl::StrCat(name_space, "/", name));
    };
    const auto unmet = lacked->second & client::FeaturesNeededBy(pod->As<corev1::Pod>(), find);
    if (unmet.none()) return {};
    return PlanForLackedFeatures(pod, unmet, context_.executor->clock().Now());
  }

 private:
  static const std::string& NodeNameOf(const api::Object& pod) {
    return pod.As<corev1::Pod>().spec().node_name();
  }

  // A Node whose kubelet has not reported yet says nothing about the pods that name it.
  void OnNode(const corev1::Node& node) {
    const std::string& name = node.metadata().name();
    const client::NodeFeatureSet lacked = client::FeaturesLackedBy(node);
    if (lacked.none() || !client::HasSkiffKubelet(node)) {
      lacked_.erase(name);
    } else if (std::exchange(lacked_[name], lacked) != lacked) {
      for (const auto& [key, pod] : pods_.objects()) {
        if (NodeNameOf(*pod) == name) context_.runner->Enqueue(key);
      }
    }
  }

  const ControllerContext context_;
  client::Informer& pods_;
  std::map<std::string, client::NodeFeatureSet> lacked_;  // By node, if it lacks any.
};

}  // namespace

std::unique_ptr<Reconciler> MakeNodeFeatureController(const ControllerContext& context) {
  return std::make_unique<NodeFeatureController>(context);
}

}  // namespace skiff::controllers
