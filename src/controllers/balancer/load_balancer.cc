#include "controllers/balancer/load_balancer.h"

#include "absl/strings/str_cat.h"
#include "api/host_limitations.h"
#include "api/load_balancer.h"
#include "k8s.io/api/discovery/v1/generated.pb.h"

namespace skiff::controllers {
namespace {

// Services compete for ports and addresses, so one key stands for all of them.
constexpr char kAllBalancers[] = "load-balancers";
// Addresses that are removed once are restored. A second removal this soon is a controller's.
constexpr absl::Duration kRemovalWindow = absl::Minutes(1);

bool ConcernsBalancer(const corev1::Service& service) {
  return service.spec().type() == "LoadBalancer" ||
         api::FindCondition(service.status().conditions(), api::kLoadBalancerCondition) != nullptr;
}

std::string BalancedServiceOf(const api::Object& slice) {
  const auto name = slice.meta().labels().find("kubernetes.io/service-name");
  if (name == slice.meta().labels().end()) return "";
  return absl::StrCat(slice.meta().namespace_(), "/", name->second);
}

// Whether somebody else has removed the addresses that this controller assigned.
bool LostBalancerAddresses(const corev1::Service& before, const corev1::Service& now) {
  const auto* condition =
      api::FindCondition(now.status().conditions(), api::kLoadBalancerCondition);
  return (api::IsBalancedOn(before, api::kOnNodeAddresses) ||
          api::IsBalancedOn(before, api::kOnPoolAddress)) &&
         before.metadata().uid() == now.metadata().uid() && now.spec().type() == "LoadBalancer" &&
         now.status().load_balancer().ingress().empty() &&
         (condition == nullptr || condition->status() == "True");
}

// What a load balancer needs to know of a Node.
std::string BalancerViewOf(const api::ObjectPtr& node) {
  if (node == nullptr) return "";
  const corev1::NodeStatus& status = node->As<corev1::Node>().status();
  const auto* ready = api::FindCondition(status.conditions(), "Ready");
  std::string view = absl::StrCat(ready == nullptr ? "" : ready->status(),
                                  node->meta().labels().count(api::kExcludeFromLoadBalancersLabel),
                                  api::LacksFeature(*node, kPublishedPortsFeature));
  for (const auto& address : status.addresses()) absl::StrAppend(&view, " ", address.address());
  return view;
}

class LoadBalancerController final : public Reconciler {
 public:
  explicit LoadBalancerController(const ControllerContext& context)
      : context_(context),
        services_(context.informers->Of<corev1::Service>()),
        slices_(context.informers->Of<discoveryv1::EndpointSlice>()),
        nodes_(context.informers->Of<corev1::Node>()) {
    services_.AddHandler([this](const auto& before, const auto& now) { OnService(before, now); });
    slices_.AddHandler([this](const api::ObjectPtr& before, const api::ObjectPtr& now) {
      for (const api::ObjectPtr& slice : {before, now}) {
        if (!local_.empty() && slice != nullptr && local_.contains(BalancedServiceOf(*slice))) {
          context_.runner->Enqueue(kAllBalancers);
        }
      }
    });
    nodes_.AddHandler([this](const api::ObjectPtr& before, const api::ObjectPtr& now) {
      if (!balancers_.empty() && BalancerViewOf(before) != BalancerViewOf(now)) {
        context_.runner->Enqueue(kAllBalancers);
      }
    });
  }

  Plan Reconcile(const std::string& /*key*/) override {
    LoadBalancersObserved observed;
    for (const auto& [key, service] : services_.objects()) observed.services.push_back(service);
    observed.nodes = nodes_.In("");
    observed.add_ons = context_.settings->network.add_ons;
    observed.now = context_.executor->clock().Now();
    for (const auto& [key, removal] : removals_) {
      if (removal.repeated && observed.now - removal.time < kRemovalWindow) {
        observed.contested.insert(key);
      }
    }
    for (const std::string& key : local_) {
      std::set<std::string>& nodes = observed.endpoint_nodes[key];
      for (const api::ObjectPtr& slice : slices_.In(key.substr(0, key.find('/')))) {
        if (BalancedServiceOf(*slice) != key) continue;
        for (const auto& endpoint : slice->As<discoveryv1::EndpointSlice>().endpoints()) {
          const auto& conditions = endpoint.conditions();
          if (!conditions.has_ready() || conditions.ready()) nodes.insert(endpoint.node_name());
        }
      }
    }
    return PlanLoadBalancers(observed);
  }

 private:
  struct Removal {
    absl::Time time = absl::InfinitePast();
    bool repeated = false;
  };

  void OnService(const api::ObjectPtr& before, const api::ObjectPtr& now) {
    if (before == nullptr && now == nullptr) return;
    const std::string key = client::Informer::KeyOf(now != nullptr ? *now : *before);
    balancers_.erase(key);
    local_.erase(key);
    if (now != nullptr && ConcernsBalancer(now->As<corev1::Service>())) {
      balancers_.insert(key);
      if (now->As<corev1::Service>().spec().external_traffic_policy() == "Local") {
        local_.insert(key);
      }
    }
    if (now == nullptr || HasYieldedBalancer(now->As<corev1::Service>())) {
      removals_.erase(key);
    } else if (before != nullptr &&
               LostBalancerAddresses(before->As<corev1::Service>(), now->As<corev1::Service>())) {
      const absl::Time time = context_.executor->clock().Now();
      Removal& last = removals_[key];
      last = {time, time - last.time < kRemovalWindow};
    }
    // A node port can conflict with a load balancer's port.
    const auto competes = [](const api::ObjectPtr& object) {
      return object != nullptr && (ConcernsBalancer(object->As<corev1::Service>()) ||
                                   object->As<corev1::Service>().spec().type() == "NodePort");
    };
    if (!balancers_.empty() && (competes(before) || competes(now))) {
      context_.runner->Enqueue(kAllBalancers);
    }
  }

  const ControllerContext context_;
  client::Informer& services_;
  client::Informer& slices_;
  client::Informer& nodes_;
  std::set<std::string> balancers_;          // Keys of Services.
  std::set<std::string> local_;              // Those with the external traffic policy Local.
  std::map<std::string, Removal> removals_;  // The last removal of a Service's addresses.
};

}  // namespace

std::unique_ptr<Reconciler> MakeLoadBalancerController(const ControllerContext& context) {
  return std::make_unique<LoadBalancerController>(context);
}

}  // namespace skiff::controllers
