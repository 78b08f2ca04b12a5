#include "node/pods/host_network_ports.h"

#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"

namespace skiff::node {
namespace {

// On the host's network, a container's port is a port of the host.
std::vector<corev1::ContainerPort> HostNetworkPortsOf(const PodRecord& pod) {
  const corev1::PodSpec& spec = pod.object->As<corev1::Pod>().spec();
  std::vector<corev1::ContainerPort> out;
  for (const corev1::Container& each : spec.containers()) {
    out.insert(out.end(), each.ports().begin(), each.ports().end());
  }
  for (const corev1::Container& each : spec.init_containers()) {
    if (IsSidecar(each, true)) out.insert(out.end(), each.ports().begin(), each.ports().end());
  }
  for (corev1::ContainerPort& port : out) port.set_host_port(port.container_port());
  return out;
}

std::string DescribePortClash(const corev1::ContainerPort& port, const PodRecord& other) {
  return absl::StrCat(
      "Port ", port.host_port(), "/", port.protocol(), " is also declared by pod ",
      client::Informer::KeyOf(*other.object), " on node ",
      other.object->As<corev1::Pod>().spec().node_name(),
      ". The nodes of one machine share its network, so only one of the pods can listen there; "
      "use another port, or restrict the workload to one node with a nodeSelector");
}

}  // namespace

void ReportHostNetworkClashes(const NodeContext& node, const PodRecordPtr& pod) {
  if (!node.options.shares_machine || pod->runtime == nullptr || pod->memory.refusal ||
      !node.HasHostAddress(*pod)) {
    return;
  }
  const std::vector<corev1::ContainerPort> ports = HostNetworkPortsOf(*pod);
  if (ports.empty()) return;
  // The pods of all nodes on this loop.
  thread_local std::vector<std::weak_ptr<const PodRecord>> listeners;
  std::erase_if(listeners, [&pod](const std::weak_ptr<const PodRecord>& weak) {
    const auto other = weak.lock();
    return other == nullptr || other == pod || other->object == nullptr || other->removed ||
           IsTerminal(other->object->As<corev1::Pod>());
  });
  for (const auto& weak : listeners) {
    const auto other = weak.lock();
    if (other->object->As<corev1::Pod>().spec().node_name() == node.options.name) continue;
    for (const corev1::ContainerPort& taken : HostNetworkPortsOf(*other)) {
      for (const corev1::ContainerPort& port : ports) {
        if (!HostPortsConflict(port, taken)) continue;
        node.RecordEvent(*pod, "Warning", "HostPortConflict", DescribePortClash(port, *other));
        node.RecordEvent(*other, "Warning", "HostPortConflict", DescribePortClash(port, *pod));
      }
    }
  }
  listeners.push_back(pod);
}

}  // namespace skiff::node
