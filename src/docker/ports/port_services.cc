#include "docker/ports/port_services.h"

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "api/node_published_ports.h"
#include "base/status.h"
#include "docker/http/errors.h"
#include "docker/objects/records.h"
#include "k8s.io/api/discovery/v1/generated.pb.h"
#include "k8s.io/api/networking/v1/generated.pb.h"

namespace skiff::docker {
namespace {

// On a container's Services and policy. EndpointSlices inherit it.
constexpr char kPortsOfLabel[] = "docker.skiff.dev/ports-of";
constexpr int kEndpointPolls = 2500;
constexpr absl::Duration kEndpointPollPause = absl::Milliseconds(2);

std::string PortsSelector(const Container& container) {
  return absl::StrCat(kPortsOfLabel, "=", LabelId(container.id));
}

template <typename T>
std::unique_ptr<T> NewPortsObject(const Context& context, const Container& container,
                                  const std::string& suffix) {
  auto object = NewRecord<T>(context, "ports-" + LabelId(container.id) + suffix);
  (*object->mutable_metadata()->mutable_labels())[kPortsOfLabel] = LabelId(container.id);
  metav1::OwnerReference* owner = object->mutable_metadata()->add_owner_references();
  owner->set_api_version("v1");
  owner->set_kind("Pod");
  owner->set_name(container.pod_name());
  owner->set_uid(container.object->meta().uid());
  return object;
}

api::MessagePtr PortsPolicy(const Context& context, const Container& container,
                            const std::vector<PortBinding>& bindings) {
  auto policy = NewPortsObject<networkingv1::NetworkPolicy>(context, container, "");
  networkingv1::NetworkPolicySpec* spec = policy->mutable_spec();
  (*spec->mutable_pod_selector()->mutable_match_labels())[kContainerLabel] = LabelId(container.id);
  networkingv1::NetworkPolicyIngressRule* rule = spec->add_ingress();
  for (const PortBinding& binding : bindings) {
    networkingv1::NetworkPolicyPort* port = rule->add_ports();
    port->set_protocol(absl::AsciiStrToUpper(binding.port.protocol));
    port->mutable_port()->set_type(0);
    port->mutable_port()->set_int_val(binding.port.number);
  }
  return policy;
}

api::MessagePtr PortsService(const Context& context, const Container& container, size_t number,
                             const std::vector<PortBinding>& bindings) {
  auto service = NewPortsObject<corev1::Service>(context, container, absl::StrCat("-", number));
  corev1::ServiceSpec* spec = service->mutable_spec();
  spec->set_type("LoadBalancer");
  spec->set_load_balancer_class(api::kOneNodeBalancerClass);
  spec->set_allocate_load_balancer_node_ports(false);
  spec->set_ip_family_policy("PreferDualStack");
  spec->set_publish_not_ready_addresses(true);
  (*spec->mutable_selector())[kContainerLabel] = LabelId(container.id);
  for (const PortBinding& binding : bindings) {
    corev1::ServicePort* port = spec->add_ports();
    port->set_name(absl::StrCat(binding.port.protocol, "-", binding.host_port));
    port->set_protocol(absl::AsciiStrToUpper(binding.port.protocol));
    port->set_port(binding.host_port);
    port->mutable_target_port()->set_type(0);
    port->mutable_target_port()->set_int_val(binding.port.number);
  }
  return service;
}

absl::StatusOr<client::Write> PortsStatus(const Context& context, const api::Object& created,
                                          const std::optional<Ip>& host_ip) {
  auto service = created.CopyAs<corev1::Service>();
  service->mutable_metadata()->clear_resource_version();
  corev1::LoadBalancerIngress* entry =
      service->mutable_status()->mutable_load_balancer()->add_ingress();
  entry->set_hostname(context.local_node);
  if (host_ip) {
    if (!absl::c_linear_search(service->spec().ip_families(), FamilyName(host_ip->family()))) {
      return Unsupported("HostConfig.PortBindings.HostIp=" + host_ip->ToString(),
                         "the cluster has no addresses of this family");
    }
    entry->set_ip(host_ip->ToString());
    entry->set_ip_mode("Proxy");  // A node of an earlier release then leaves the address alone.
  }
  for (const corev1::ServicePort& port : service->spec().ports()) {
    corev1::PortStatus* status = entry->add_ports();
    status->set_port(port.port());
    status->set_protocol(port.protocol());
  }
  return client::Write::Update(std::move(service), "status");
}

bool LeadsTo(const api::ObjectPtr& slice, const corev1::Pod& pod) {
  return absl::c_any_of(slice->As<discoveryv1::EndpointSlice>().endpoints(), [&](const auto& each) {
    return absl::c_any_of(pod.status().pod_ips(), [&each](const corev1::PodIP& address) {
      return absl::c_linear_search(each.addresses(), address.ip());
    });
  });
}

}  // namespace

absl::Status CreatePortServices(const Context& context, const Container& container,
                                const std::vector<PortBinding>& bindings) {
  std::map<std::optional<Ip>, std::vector<PortBinding>> by_address;
  for (const PortBinding& binding : bindings) by_address[binding.host_ip].push_back(binding);
  std::vector<client::Write> writes;
  for (const auto& [address, group] : by_address) {
    writes.push_back(client::Write::Create(PortsService(context, container, writes.size(), group)));
  }
  writes.push_back(client::Write::Create(PortsPolicy(context, container, bindings)));
  SKIFF_ASSIGN_OR_RETURN(const auto created, CommitRecords(context, std::move(writes)));
  std::vector<client::Write> statuses;
  for (const auto& [address, group] : by_address) {
    SKIFF_ASSIGN_OR_RETURN(client::Write status,
                           PortsStatus(context, *created[statuses.size()], address));
    statuses.push_back(std::move(status));
  }
  return CommitRecords(context, std::move(statuses)).status();
}

void AwaitPortServices(const Context& context, const Container& container) {
  const auto services = ListRecords(context, "Service", PortsSelector(container));
  if (!services.ok() || container.pod().status().pod_ips().empty()) return;
  for (int poll = 0; poll < kEndpointPolls && !context.stopping->cancelled(); ++poll) {
    const auto slices = ListRecords(context, "EndpointSlice", PortsSelector(container));
    if (!slices.ok()) return;
    const auto is_served = [&](const api::ObjectPtr& service) {
      return absl::c_any_of(*slices, [&](const api::ObjectPtr& slice) {
        const auto& owners = slice->meta().owner_references();
        return !owners.empty() && owners[0].uid() == service->meta().uid() &&
               LeadsTo(slice, container.pod());
      });
    };
    if (absl::c_all_of(*services, is_served)) return;
    context.stopping->Sleep(kEndpointPollPause);
  }
}

absl::Status DeletePortServices(const Context& context, const Container& container) {
  for (const char* kind : {"Service", "NetworkPolicy"}) {
    SKIFF_ASSIGN_OR_RETURN(const auto objects,
                           ListRecords(context, kind, PortsSelector(container)));
    for (const api::ObjectPtr& object : objects) {
      SKIFF_RETURN_IF_ERROR(DeleteRecord(context, *object));
    }
  }
  return absl::OkStatus();
}

}  // namespace skiff::docker
