#include "controllers/service_network.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "api/conditions.h"
#include "api/time.h"
#include "api/validation/addresses.h"
#include "controllers/controllers.h"
#include "controllers/informer_index.h"
#include "k8s.io/api/networking/v1/generated.pb.h"

namespace skiff::controllers {
namespace {

using networkingv1::IPAddress;
using networkingv1::ServiceCIDR;

constexpr char kCidrFinalizer[] = "networking.k8s.io/service-cidr-finalizer";
constexpr char kManagedBy[] = "ipaddress.kubernetes.io/managed-by";
constexpr char kAllocator[] = "ipallocator.k8s.io";
// By then nobody is given an address of a network that is to go.
constexpr absl::Duration kCidrSeenToGo = absl::Seconds(10);

bool Contains(const api::Object& cidr, const api::IpAddress& address) {
  const auto& cidrs = cidr.As<ServiceCIDR>().spec().cidrs();
  return std::any_of(cidrs.begin(), cidrs.end(), [&](const std::string& text) {
    const auto network = api::IpNetwork::ParseLoosely(text);
    return network && network->Contains(address);
  });
}

// By the control plane, not by somebody who keeps an address for something else.
bool IsManaged(const api::Object& address) {
  const auto& labels = address.meta().labels();
  const auto found = labels.find(kManagedBy);
  return found != labels.end() && found->second == kAllocator;
}

bool IsNeeded(const ServiceCidrObserved& observed) {
  return std::any_of(observed.addresses.begin(), observed.addresses.end(),
                     [&](const api::ObjectPtr& one) {
                       const auto address = api::IpAddress::ParseLoosely(one->meta().name());
                       if (!address || !IsManaged(*one) || !Contains(*observed.cidr, *address))
                         return false;
                       return std::none_of(
                           observed.others.begin(), observed.others.end(),
                           [&](const api::ObjectPtr& other) { return Contains(*other, *address); });
                     });
}

void SayReady(const api::ObjectPtr& cidr, const char* status, const char* reason,
              const char* message, absl::Time now, Plan* plan) {
  const auto* known = api::FindCondition(cidr->As<ServiceCIDR>().status().conditions(), "Ready");
  if (known != nullptr && known->status() == status) return;
  auto changed = cidr->CopyAs<ServiceCIDR>();
  api::SetCondition("Ready", status, reason, message, now,
                    changed->mutable_status()->mutable_conditions());
  plan->writes.push_back(client::Write::Update(std::move(changed), "status"));
}

// As IPAddresses are named, whichever way the service writes them.
std::vector<std::string> AddressesOf(const api::Object& service) {
  std::vector<std::string> out;
  for (const std::string& ip : service.As<corev1::Service>().spec().cluster_ips()) {
    if (const auto address = api::IpAddress::ParseLoosely(ip)) out.push_back(address->ToString());
  }
  return out;
}

// A Service has at most two. Empty if it lacks this one.
template <size_t kIndex>
std::string NthAddressOf(const api::Object& service) {
  const std::vector<std::string> all = AddressesOf(service);
  return kIndex < all.size() ? all[kIndex] : "";
}

bool HasAddress(const api::Object& service, const std::string& ip) {
  const std::vector<std::string> all = AddressesOf(service);
  return std::find(all.begin(), all.end(), ip) != all.end();
}

std::string OwnerOf(const api::Object& address) {
  const networkingv1::ParentReference& parent = address.As<IPAddress>().spec().parent_ref();
  return absl::StrCat(parent.namespace_(), "/", parent.name());
}

api::MessagePtr MakeAddress(const std::string& ip, const api::Object& service) {
  auto out = std::make_unique<IPAddress>();
  out->mutable_metadata()->set_name(ip);
  auto& labels = *out->mutable_metadata()->mutable_labels();
  labels["ipaddress.kubernetes.io/ip-family"] =
      api::IpAddress::ParseLoosely(ip)->is_v4 ? "IPv4" : "IPv6";
  labels[kManagedBy] = kAllocator;
  networkingv1::ParentReference* parent = out->mutable_spec()->mutable_parent_ref();
  parent->set_resource("services");
  parent->set_namespace_(service.meta().namespace_());
  parent->set_name(service.meta().name());
  return out;
}

}  // namespace

Plan ReconcileServiceCidr(const ServiceCidrObserved& observed) {
  Plan plan;
  const metav1::ObjectMeta& meta = observed.cidr->meta();
  if (!meta.has_deletion_timestamp()) {
    if (HasFinalizer(meta, kCidrFinalizer)) {
      SayReady(observed.cidr, "True", "", "Kubernetes Service CIDR is ready", observed.now, &plan);
      return plan;
    }
    api::MessagePtr changed = observed.cidr->Copy();
    api::MutableMetaOf(changed.get())->add_finalizers(kCidrFinalizer);
    plan.writes.push_back(client::Write::Update(std::move(changed)));
    return plan;
  }
  if (!HasFinalizer(meta, kCidrFinalizer)) return plan;
  const absl::Time sure = api::ToAbsl(meta.deletion_timestamp()) + kCidrSeenToGo;
  if (IsNeeded(observed)) {
    SayReady(
        observed.cidr, "False", "Terminating",
        "There are still IPAddresses referencing the ServiceCIDR, please remove them or create "
        "a new ServiceCIDR",
        observed.now, &plan);
  } else if (observed.now < sure) {
    plan.WakeAt(sure);
  } else {
    plan.writes.push_back(WithoutFinalizer(*observed.cidr, kCidrFinalizer));
  }
  return plan;
}

Plan ReconcileServiceAddress(const ServiceAddressObserved& observed) {
  Plan plan;
  const bool is_had = observed.service != nullptr && HasAddress(*observed.service, observed.ip);
  if (is_had && observed.address == nullptr) {
    plan.writes.push_back(client::Write::Create(MakeAddress(observed.ip, *observed.service)));
  } else if (!is_had && observed.address != nullptr && IsManaged(*observed.address) &&
             !observed.address->meta().has_deletion_timestamp() &&
             OwnerOf(*observed.address) == observed.owner) {
    plan.writes.push_back(client::Write::Delete(*observed.address));
  }
  return plan;
}

void ControllerManager::AddServiceCidrs() {
  client::Informer& cidrs = informers_.Of<ServiceCIDR>();
  client::Informer& addresses = informers_.Of<IPAddress>();
  Runner* runner =
      Add("service-cidr-controller", [this, &cidrs, &addresses](const std::string& key) -> Plan {
        ServiceCidrObserved observed;
        observed.cidr = cidrs.Get(key);
        if (observed.cidr == nullptr) return {};
        for (const auto& [other_key, other] : cidrs.objects()) {
          const bool stays = !other->meta().has_deletion_timestamp();
          if (other_key != key && stays) observed.others.push_back(other);
        }
        for (const auto& [ip, address] : addresses.objects()) observed.addresses.push_back(address);
        observed.now = executor_->clock().Now();
        return ReconcileServiceCidr(observed);
      });
  // Another network, or one address fewer, may let one go.
  const auto look_again = [runner, &cidrs] {
    for (const auto& [key, cidr] : cidrs.objects()) {
      if (cidr->meta().has_deletion_timestamp()) runner->Enqueue(key);
    }
  };
  OnOwn(cidrs.resource(), runner);
  cidrs.AddHandler([look_again](const api::ObjectPtr& before, const api::ObjectPtr&) {
    if (before == nullptr) look_again();
  });
  addresses.AddHandler([look_again](const api::ObjectPtr&, const api::ObjectPtr& now) {
    if (now == nullptr) look_again();
  });
}

void ControllerManager::AddServiceAddresses() {
  client::Informer& services = informers_.Of<corev1::Service>();
  client::Informer& addresses = informers_.Of<IPAddress>();
  // A key names the address and who has it: "10.96.0.1|default/kubernetes".
  Runner* runner =
      Add("service-ip-address-controller", [&services, &addresses](const std::string& key) -> Plan {
        const std::pair<std::string, std::string> parts =
            absl::StrSplit(key, absl::MaxSplits('|', 1));
        const auto& [ip, owner] = parts;
        return ReconcileServiceAddress(
            {ip, owner, services.Get(owner), addresses.Get(absl::StrCat("/", ip))});
      });
  const auto by_first_ip = InformerIndex::Follow(services, NthAddressOf<0>);
  const auto by_second_ip = InformerIndex::Follow(services, NthAddressOf<1>);
  services.AddHandler([runner](const api::ObjectPtr& before, const api::ObjectPtr& now) {
    for (const api::ObjectPtr& service : {before, now}) {
      if (service == nullptr) continue;
      for (const std::string& ip : AddressesOf(*service)) {
        runner->Enqueue(absl::StrCat(ip, "|", client::Informer::KeyOf(*service)));
      }
    }
  });
  addresses.AddHandler(
      [runner, by_first_ip, by_second_ip](const api::ObjectPtr& before, const api::ObjectPtr& now) {
        const api::ObjectPtr& any = now != nullptr ? now : before;
        if (any == nullptr) return;
        const std::string& ip = any->meta().name();
        if (now != nullptr && IsManaged(*now)) {
          runner->Enqueue(absl::StrCat(ip, "|", OwnerOf(*now)));
        }
        if (now != nullptr) return;
        // Another may have it by now.
        for (const auto& index : {by_first_ip, by_second_ip}) {
          for (const api::ObjectPtr& service : index->With(ip)) {
            runner->Enqueue(absl::StrCat(ip, "|", client::Informer::KeyOf(*service)));
          }
        }
      });
}

}  // namespace skiff::controllers
