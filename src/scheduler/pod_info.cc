#include "scheduler/pod_info.h"

#include "absl/strings/str_cat.h"
#include "api/conditions.h"

namespace skiff::scheduler {

bool HostPort::Conflicts(const HostPort& other) const {
  if (protocol != other.protocol || port != other.port) return false;
  return ip == other.ip || ip == "0.0.0.0" || other.ip == "0.0.0.0";
}

Amounts ToAmounts(const api::ResourceAmounts& amounts) {
  Amounts out;
  for (const auto& [name, amount] : amounts) {
    out[name] = name == "cpu" ? amount.MilliValue() : amount.Value();
  }
  return out;
}

namespace {

void AddHostPorts(const corev1::Container& container, std::vector<HostPort>* ports) {
  for (const corev1::ContainerPort& port : container.ports()) {
    if (port.host_port() == 0) continue;
    ports->push_back({port.protocol().empty() ? "TCP" : port.protocol(), port.host_port(),
                      port.host_ip().empty() ? "0.0.0.0" : port.host_ip()});
  }
}

// Whoever keeps a number of equal pods running.
bool KeepsReplicas(const metav1::OwnerReference& owner) {
  return owner.controller() && (owner.kind() == "ReplicaSet" || owner.kind() == "StatefulSet" ||
                                owner.kind() == "ReplicationController");
}

bool IsEvicted(const corev1::Pod& pod) {
  const auto* target = api::FindCondition(pod.status().conditions(), "DisruptionTarget");
  return pod.metadata().has_deletion_timestamp() && target != nullptr &&
         target->status() == "True" && target->reason() == "PreemptionByScheduler";
}

}  // namespace

PodInfo MakePodInfo(const corev1::Pod& pod) {
  PodInfo info;
  info.key = absl::StrCat(pod.metadata().namespace_(), "/", pod.metadata().name());
  info.uid = pod.metadata().uid();
  info.priority = pod.spec().priority();
  info.evicted = IsEvicted(pod);
  info.pod = &pod;
  api::ResourceAmounts requests = api::PodRequests(pod);
  api::AddAmounts(api::AmountsOf(pod.spec().overhead()), &requests);
  info.requests = ToAmounts(requests);
  for (const corev1::Container& container : pod.spec().containers()) {
    AddHostPorts(container, &info.host_ports);
  }
  for (const corev1::Container& container : pod.spec().init_containers()) {
    if (container.restart_policy() == "Always") AddHostPorts(container, &info.host_ports);
  }
  for (const metav1::OwnerReference& owner : pod.metadata().owner_references()) {
    if (KeepsReplicas(owner)) info.controller = owner.uid();
  }
  return info;
}

}  // namespace skiff::scheduler
