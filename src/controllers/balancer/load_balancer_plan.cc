#include <algorithm>
#include <array>
#include <optional>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "api/host_limitations.h"
#include "api/load_balancer.h"
#include "api/validation/addresses.h"
#include "base/ipv4.h"
#include "controllers/balancer/load_balancer.h"

namespace skiff::controllers {
namespace {

constexpr char kBalancerYielded[] = "LeftToAnotherController";
constexpr char kBalancerFieldManager[] = "kube-controller-manager";  // Of all built-in controllers.

// What the status of one Service is to say.
struct BalancerOutcome {
  corev1::LoadBalancerStatus status;
  std::string reason;
  std::string message;
  bool warns = false;
};

BalancerOutcome PendingBalancer(std::string reason, std::string message) {
  return {{}, std::move(reason), std::move(message), true};
}

const metav1::Condition* BalancerConditionOf(const corev1::Service& service) {
  return api::FindCondition(service.status().conditions(), api::kLoadBalancerCondition);
}

bool WantsBuiltinBalancer(const corev1::Service& service) {
  const std::string& balancer_class = service.spec().load_balancer_class();
  return service.spec().type() == "LoadBalancer" &&
         (balancer_class.empty() || balancer_class == api::kLoadBalancerClass) &&
         (BalancerConditionOf(service) != nullptr ||
          service.status().load_balancer().ingress().empty());
}

// Returns the field manager that has replaced this controller's addresses. One that also owns the
// condition has copied the whole status, as the restore of a backup does.
std::optional<std::string> OtherBalancerOf(const corev1::Service& service) {
  if (service.status().load_balancer().ingress().empty()) return std::nullopt;
  for (const metav1::ManagedFieldsEntry& entry : service.metadata().managed_fields()) {
    const std::string& fields = entry.fields_v1().raw();
    if (entry.manager() != kBalancerFieldManager && absl::StrContains(fields, "\"f:ingress\"") &&
        !absl::StrContains(fields, api::kLoadBalancerCondition)) {
      return entry.manager();
    }
  }
  if (HasYieldedBalancer(service)) return "another controller";
  return std::nullopt;
}

std::string BalancerHolder(const api::Object& service) {
  return absl::StrCat("Service ", client::Informer::KeyOf(service));
}

std::optional<uint32_t> InternalAddressOf(const api::Object& node) {
  for (const auto& address : node.As<corev1::Node>().status().addresses()) {
    if (address.type() != "InternalIP") continue;
    if (const std::optional<uint32_t> ipv4 = ParseIpv4(address.address())) return ipv4;
  }
  return std::nullopt;
}

// The index of an address's family in the Service's ipFamilies, and the address's bytes.
using BalancerAddress = std::pair<int, std::array<uint8_t, 16>>;

// Returns the Node's first InternalIP in each family of the Service.
std::map<BalancerAddress, std::string> NodeAddressesFor(const corev1::ServiceSpec& spec,
                                                        const api::Object& node) {
  std::map<BalancerAddress, std::string> out;
  for (int i = 0; i < std::max(spec.ip_families_size(), 1); ++i) {
    const bool ipv4 = spec.ip_families().empty() || spec.ip_families(i) == "IPv4";
    for (const auto& address : node.As<corev1::Node>().status().addresses()) {
      const auto ip = api::IpAddress::ParseLoosely(address.address());
      if (address.type() != "InternalIP" || !ip || ip->is_v4 != ipv4) continue;
      out[{i, ip->bytes}] = ip->ToString();
      break;
    }
  }
  return out;
}

bool ServesIpv4(const api::Object& service) {
  const auto& families = service.As<corev1::Service>().spec().ip_families();
  return families.size() != 1 || families[0] == "IPv4";
}

bool PublishesPorts(const api::ObjectPtr& node) {
  return !api::LacksFeature(*node, kPublishedPortsFeature);
}

// For a cluster in which nothing would listen at an assigned address.
struct NoAddressAssigner {
  BalancerOutcome Assign(const api::Object& /*service*/) const {
    return PendingBalancer(kHostLimitationReason,
                           "No Node can publish ports, because Skiff runs without root; use "
                           "`kubectl port-forward`, or run Skiff as root");
  }
};

// Assigns ports on the nodes' addresses.
class NodePortAssigner {
 public:
  NodePortAssigner(const LoadBalancersObserved& observed, const std::vector<api::ObjectPtr>& ours)
      : observed_(observed) {
    for (const api::ObjectPtr& object : observed.services) {
      const corev1::ServiceSpec& spec = object->As<corev1::Service>().spec();
      for (const corev1::ServicePort& port : spec.ports()) {
        if (port.node_port() != 0) holders_[{port.node_port(), port.protocol()}] = object.get();
      }
      if (spec.health_check_node_port() != 0) {
        holders_[{spec.health_check_node_port(), "TCP"}] = object.get();
      }
    }
    for (const api::ObjectPtr& object : ours) {
      for (const corev1::ServicePort& port : object->As<corev1::Service>().spec().ports()) {
        if (Held(*object, port)) holders_.try_emplace({port.port(), port.protocol()}, object.get());
      }
    }
  }

  BalancerOutcome Assign(const api::Object& object) {
    const corev1::ServiceSpec& spec = object.As<corev1::Service>().spec();
    std::vector<std::string> conflicts;
    for (const corev1::ServicePort& port : spec.ports()) {
      const auto holder = holders_.find({port.port(), port.protocol()});
      if (holder == holders_.end() || holder->second == &object) continue;
      conflicts.push_back(absl::StrCat("port ", port.port(), "/", port.protocol(), " is held by ",
                                       BalancerHolder(*holder->second)));
    }
    // With a conflict, the Service keeps the ports that it has and gets no others.
    corev1::LoadBalancerIngress entry;
    entry.set_ip_mode("Proxy");
    for (const corev1::ServicePort& port : spec.ports()) {
      if (!conflicts.empty() && !Held(object, port)) continue;
      const auto holder = holders_.try_emplace({port.port(), port.protocol()}, &object).first;
      if (holder->second != &object) continue;
      corev1::PortStatus* served = entry.add_ports();
      served->set_port(port.port());
      served->set_protocol(port.protocol());
    }
    BalancerOutcome outcome{{}, api::kOnNodeAddresses, "Served on the nodes' addresses"};
    if (!conflicts.empty()) {
      outcome.warns = true;
      outcome.message = absl::StrCat("On the nodes' addresses, ", absl::StrJoin(conflicts, ", "),
                                     "; choose another port, or set --load-balancer-pool");
      if (entry.ports().empty()) return PendingBalancer("PortConflict", outcome.message);
    } else if (!spec.load_balancer_ip().empty()) {
      outcome.warns = true;
      outcome.message += "; spec.loadBalancerIP needs --load-balancer-pool and is ignored";
    }
    for (const auto& [order, address] : AddressesFor(object)) {
      entry.set_ip(address);
      *outcome.status.add_ingress() = entry;
    }
    if (!outcome.status.ingress().empty()) return outcome;
    return PendingBalancer("NoNodeAddress", "No Node has an address for load balancers");
  }

 private:
  static bool Held(const api::Object& object, const corev1::ServicePort& port) {
    const auto& service = object.As<corev1::Service>();
    if (!api::IsBalancedOn(service, api::kOnNodeAddresses)) return false;
    const auto& served = service.status().load_balancer().ingress(0).ports();
    return std::any_of(served.begin(), served.end(), [&](const corev1::PortStatus& one) {
      return one.port() == port.port() && one.protocol() == port.protocol();
    });
  }

  // Returns the nodes that are ready and can serve the Service. While there is none, the next best
  // are listed, so that an outage does not cost the Service its ports.
  std::map<BalancerAddress, std::string> AddressesFor(const api::Object& service) const {
    const auto local = observed_.endpoint_nodes.find(client::Informer::KeyOf(service));
    std::map<int, std::map<BalancerAddress, std::string>> by_rank;
    for (const api::ObjectPtr& node : observed_.nodes) {
      auto addresses = NodeAddressesFor(service.As<corev1::Service>().spec(), *node);
      if (addresses.empty() || node->meta().labels().contains(api::kExcludeFromLoadBalancersLabel))
        continue;
      if (!PublishesPorts(node)) continue;
      const auto* ready =
          api::FindCondition(node->As<corev1::Node>().status().conditions(), "Ready");
      const bool serves =
          local == observed_.endpoint_nodes.end() || local->second.contains(node->meta().name());
      by_rank[(ready != nullptr && ready->status() == "True" ? 0 : 2) + (serves ? 0 : 1)].merge(
          addresses);
    }
    return by_rank.empty() ? std::map<BalancerAddress, std::string>() : by_rank.begin()->second;
  }

  const LoadBalancersObserved& observed_;
  std::map<std::pair<int32_t, std::string>, const api::Object*> holders_;
};

// Assigns addresses of the pool.
class PoolAssigner {
 public:
  PoolAssigner(const LoadBalancersObserved& observed, const std::vector<api::ObjectPtr>& ours)
      : pool_(*observed.add_ons.load_balancer_pool), next_(pool_.first) {
    for (const api::ObjectPtr& node : observed.nodes) {
      holders_[InternalAddressOf(*node).value_or(0)] = "Node " + node->meta().name();
    }
    for (const api::ObjectPtr& object : observed.services) {
      const auto& service = object->As<corev1::Service>();
      if (BalancerConditionOf(service) != nullptr) continue;
      for (const auto& entry : service.status().load_balancer().ingress()) {
        holders_.emplace(ParseIpv4(entry.ip()).value_or(0), BalancerHolder(*object));
      }
    }
    // Services keep their addresses; then requests are met; Assign hands out the rest.
    for (const api::ObjectPtr& object : ours) {
      const auto& service = object->As<corev1::Service>();
      if (!api::IsBalancedOn(service, api::kOnPoolAddress)) continue;
      const std::string& current = service.status().load_balancer().ingress(0).ip();
      const std::string& requested = service.spec().load_balancer_ip();
      if (requested.empty() || requested == current) Take(*object, ParseIpv4(current).value_or(0));
    }
    for (const api::ObjectPtr& object : ours) {
      Take(*object, ParseIpv4(object->As<corev1::Service>().spec().load_balancer_ip()).value_or(0));
    }
  }

  BalancerOutcome Assign(const api::Object& object) {
    if (!ServesIpv4(object)) {
      return PendingBalancer("AddressUnavailable",
                             "The pool has only IPv4 addresses; add IPv4 to the Service with "
                             "ipFamilyPolicy: PreferDualStack, or use its node ports");
    }
    const std::string& requested = object.As<corev1::Service>().spec().load_balancer_ip();
    for (; requested.empty() && !assigned_.contains(&object) && next_ <= pool_.last; ++next_) {
      // Some clients take such addresses for a network or a broadcast address.
      if ((next_ & 0xff) != 0 && (next_ & 0xff) != 0xff) Take(object, next_);
    }
    if (const auto found = assigned_.find(&object); found != assigned_.end()) {
      BalancerOutcome outcome{{}, api::kOnPoolAddress, "Served on " + FormatIpv4(found->second)};
      corev1::LoadBalancerIngress* entry = outcome.status.add_ingress();
      entry->set_ip(FormatIpv4(found->second));
      entry->set_ip_mode("VIP");
      if (object.As<corev1::Service>().spec().ip_families_size() > 1) {
        outcome.warns = true;
        outcome.message += "; the pool has no IPv6 addresses, so IPv6 clients need the node ports";
      }
      return outcome;
    }
    if (requested.empty()) {
      return PendingBalancer("PoolExhausted",
                             absl::StrCat("Every address of the pool ", pool_.ToString(),
                                          " is taken; delete a Service or widen the pool"));
    }
    const uint32_t address = ParseIpv4(requested).value_or(0);
    return PendingBalancer(
        "AddressUnavailable",
        absl::StrCat("spec.loadBalancerIP ",
                     pool_.Contains(address)
                         ? absl::StrCat(requested, " is held by ", holders_[address])
                         : "is not in the pool " + pool_.ToString(),
                     "; choose another address, or leave the field out"));
  }

 private:
  void Take(const api::Object& service, uint32_t address) {
    if (ServesIpv4(service) && pool_.Contains(address) &&
        holders_.emplace(address, BalancerHolder(service)).second) {
      assigned_[&service] = address;
    }
  }

  const api::AddressPool pool_;
  uint32_t next_;
  std::map<uint32_t, std::string> holders_;
  std::map<const api::Object*, uint32_t> assigned_;
};

void WriteOutcome(const api::ObjectPtr& object, const BalancerOutcome& outcome, absl::Time now,
                  Plan* plan) {
  const auto& service = object->As<corev1::Service>();
  const metav1::Condition* known = BalancerConditionOf(service);
  const bool news =
      known == nullptr || known->reason() != outcome.reason || known->message() != outcome.message;
  if (!news &&
      service.status().load_balancer().SerializeAsString() == outcome.status.SerializeAsString()) {
    return;
  }
  auto changed = object->CopyAs<corev1::Service>();
  *changed->mutable_status()->mutable_load_balancer() = outcome.status;
  api::SetCondition(api::kLoadBalancerCondition,
                    outcome.status.ingress().empty() ? "False" : "True", outcome.reason,
                    outcome.message, now, changed->mutable_status()->mutable_conditions());
  plan->writes.push_back(client::Write::Update(std::move(changed), "status"));
  if (!news) return;
  plan->events.push_back({object, outcome.warns ? "Warning" : "Normal",
                          outcome.warns ? "SyncLoadBalancerFailed" : "EnsuredLoadBalancer",
                          outcome.message});
}

client::Write WithdrawBalancer(const api::Object& object) {
  auto changed = object.CopyAs<corev1::Service>();
  changed->mutable_status()->mutable_load_balancer()->Clear();
  api::RemoveCondition(api::kLoadBalancerCondition,
                       changed->mutable_status()->mutable_conditions());
  return client::Write::Update(std::move(changed), "status");
}

// Returns whether the Service is left to another controller, and plans what that takes.
bool YieldBalancer(const api::ObjectPtr& object, const LoadBalancersObserved& observed,
                   Plan* plan) {
  const auto& service = object->As<corev1::Service>();
  if (service.spec().type() != "LoadBalancer" || !service.spec().load_balancer_class().empty()) {
    return false;
  }
  const bool has_room = std::ssize(plan->writes) < kBurst;
  if (const auto other = OtherBalancerOf(service);
      other && BalancerConditionOf(service) != nullptr) {
    if (!has_room) return true;
    auto changed = object->CopyAs<corev1::Service>();
    api::RemoveCondition(api::kLoadBalancerCondition,
                         changed->mutable_status()->mutable_conditions());
    plan->writes.push_back(client::Write::Update(std::move(changed), "status"));
    plan->events.push_back(
        {object, "Normal", "YieldedLoadBalancer",
         absl::StrCat("The built-in load balancer no longer serves this Service, "
                      "because ",
                      *other, " has assigned its address")});
    return true;
  }
  if (observed.add_ons.IsDisabled(api::AddOn::kLoadBalancer)) return false;
  if (HasYieldedBalancer(service)) return true;
  if (!service.status().load_balancer().ingress().empty() ||
      !observed.contested.contains(client::Informer::KeyOf(*object))) {
    return false;
  }
  const BalancerOutcome outcome = PendingBalancer(
      kBalancerYielded,
      "Another controller keeps removing the built-in load balancer's addresses, so the Service is "
      "left to it; to undo that, remove this condition from the Service's status");
  if (has_room) WriteOutcome(object, outcome, observed.now, plan);
  return true;
}

}  // namespace

bool HasYieldedBalancer(const corev1::Service& service) {
  const metav1::Condition* condition = BalancerConditionOf(service);
  return condition != nullptr && condition->reason() == kBalancerYielded;
}

Plan PlanLoadBalancers(const LoadBalancersObserved& observed) {
  Plan plan;
  const auto has_room = [&] { return std::ssize(plan.writes) < kBurst; };
  std::vector<api::ObjectPtr> ours;
  for (const api::ObjectPtr& object : observed.services) {
    const auto& service = object->As<corev1::Service>();
    if (YieldBalancer(object, observed, &plan)) continue;
    if (!observed.add_ons.IsDisabled(api::AddOn::kLoadBalancer) && WantsBuiltinBalancer(service)) {
      ours.push_back(object);
    } else if (BalancerConditionOf(service) != nullptr && has_room()) {
      plan.writes.push_back(WithdrawBalancer(*object));
    }
  }
  std::sort(ours.begin(), ours.end(), [](const api::ObjectPtr& a, const api::ObjectPtr& b) {
    const auto order = [](const metav1::ObjectMeta& meta) {
      return std::tuple<int64_t, const std::string&, const std::string&>(
          meta.creation_timestamp().seconds(), meta.namespace_(), meta.name());
    };
    return order(a->meta()) < order(b->meta());
  });
  const auto assign_all = [&](auto assigner) {
    for (const api::ObjectPtr& object : ours) {
      if (has_room()) WriteOutcome(object, assigner.Assign(*object), observed.now, &plan);
    }
  };
  if (!observed.nodes.empty() &&
      std::none_of(observed.nodes.begin(), observed.nodes.end(), PublishesPorts)) {
    assign_all(NoAddressAssigner());
  } else if (observed.add_ons.load_balancer_pool) {
    assign_all(PoolAssigner(observed, ours));
  } else {
    assign_all(NodePortAssigner(observed, ours));
  }
  return plan;
}

}  // namespace skiff::controllers
