#include "controllers/ingress/ingress_status.h"

#include <set>
#include <string>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "api/conditions.h"
#include "api/host_limitations.h"
#include "api/ingress_class.h"

namespace skiff::controllers {
namespace {

constexpr size_t kMaxIngressAddresses = 32;

// Returns the first InternalIP of each family, or nothing for a node that is not ready or runs no
// Ingress proxy.
std::vector<std::string> IngressAddressesOf(const api::ObjectPtr& node) {
  if (node == nullptr || api::LacksFeature(*node, kPublishedPortsFeature)) return {};
  const corev1::NodeStatus& status = node->As<corev1::Node>().status();
  const auto* ready = api::FindCondition(status.conditions(), "Ready");
  if (ready == nullptr || ready->status() != "True") return {};
  std::vector<std::string> out;
  std::set<bool> families;
  for (const corev1::NodeAddress& address : status.addresses()) {
    if (address.type() != "InternalIP" || address.address().empty()) continue;
    if (families.insert(absl::StrContains(address.address(), ':')).second) {
      out.push_back(address.address());
    }
  }
  return out;
}

bool ShowsIngressAddresses(const api::Object& ingress, const std::vector<std::string>& addresses) {
  return absl::c_equal(ingress.As<networkingv1::Ingress>().status().load_balancer().ingress(),
                       addresses,
                       [](const auto& shown, const auto& ip) { return shown.ip() == ip; });
}

Plan PlanIngressStatus(const api::Object& ingress, const std::vector<std::string>& addresses) {
  Plan plan;
  if (ShowsIngressAddresses(ingress, addresses)) return plan;
  auto changed = ingress.CopyAs<networkingv1::Ingress>();
  auto* const balancer = changed->mutable_status()->mutable_load_balancer();
  balancer->clear_ingress();
  for (const std::string& address : addresses) balancer->add_ingress()->set_ip(address);
  plan.writes.push_back(client::Write::Update(std::move(changed), "status"));
  return plan;
}

class IngressStatusController final : public Reconciler {
 public:
  explicit IngressStatusController(const ControllerContext& context)
      : runner_(context.runner),
        disabled_(context.settings->network.add_ons.IsDisabled(api::AddOn::kIngress)),
        ingresses_(context.informers->Of<networkingv1::Ingress>()),
        classes_(context.informers->Of<networkingv1::IngressClass>()),
        nodes_(context.informers->Of<corev1::Node>()) {
    if (disabled_) {
      EnqueueOnChange(classes_, runner_);
      return;
    }
    EnqueueOnChange(ingresses_, runner_);
    classes_.AddHandler([this](const api::ObjectPtr&, const api::ObjectPtr&) { EnqueueAll(); });
    nodes_.AddHandler([this](const api::ObjectPtr& before, const api::ObjectPtr& now) {
      if (IngressAddressesOf(before) != IngressAddressesOf(now)) EnqueueAll();
    });
  }

  Plan Reconcile(const std::string& key) override {
    if (disabled_) return PlanRemoval(classes_.Get(key));
    const api::ObjectPtr ingress = ingresses_.Get(key);
    if (ingress != nullptr && ServedClasses().Serves(*ingress)) {
      served_.insert(key);
      return PlanIngressStatus(*ingress, Addresses());
    }
    // An Ingress that has moved to another controller loses the addresses of this one.
    if (ingress != nullptr && served_.contains(key) &&
        ShowsIngressAddresses(*ingress, Addresses())) {
      return PlanIngressStatus(*ingress, {});
    }
    served_.erase(key);
    return {};
  }

 private:
  void EnqueueAll() {
    for (const auto& [key, ingress] : ingresses_.objects()) runner_->Enqueue(key);
  }

  api::ServedIngressClasses ServedClasses() const {
    api::ServedIngressClasses served;
    for (const auto& [key, one] : classes_.objects()) served.Add(*one);
    return served;
  }

  // In the order of the nodes' names.
  std::vector<std::string> Addresses() const {
    std::vector<std::string> addresses;
    for (const auto& [key, node] : nodes_.objects()) {
      for (std::string& address : IngressAddressesOf(node)) {
        if (absl::c_linear_search(addresses, address)) continue;
        addresses.push_back(std::move(address));
        if (addresses.size() == kMaxIngressAddresses) return addresses;
      }
    }
    return addresses;
  }

  // Removes the class and the addresses that are left from a start without `--disable ingress`.
  Plan PlanRemoval(const api::ObjectPtr& ingress_class) const {
    Plan plan;
    if (ingress_class == nullptr || !api::IsBuiltInIngressClass(*ingress_class) ||
        ingress_class->meta().has_deletion_timestamp()) {
      return plan;
    }
    const api::ServedIngressClasses served = ServedClasses();
    for (const auto& [key, ingress] : ingresses_.objects()) {
      if (!served.Serves(*ingress)) continue;
      for (client::Write& write : PlanIngressStatus(*ingress, {}).writes) {
        plan.writes.push_back(std::move(write));
      }
      if (plan.writes.size() == kBurst) break;
    }
    plan.writes.push_back(client::Write::Delete(*ingress_class));
    return plan;
  }

  Runner* const runner_;
  const bool disabled_;
  client::Informer& ingresses_;
  client::Informer& classes_;
  client::Informer& nodes_;
  std::set<std::string> served_;
};

}  // namespace

std::unique_ptr<Reconciler> MakeIngressStatusController(const ControllerContext& context) {
  return std::make_unique<IngressStatusController>(context);
}

}  // namespace skiff::controllers
