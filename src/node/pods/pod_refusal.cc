#include "node/pods/pod_refusal.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "api/node_fit.h"
#include "api/pod_resources.h"
#include "node/pods/pids_limit.h"
#include "runtime/sysctls.h"

namespace skiff::node {
namespace {

std::vector<corev1::ContainerPort> HostPortsOf(const corev1::Pod& pod) {
  std::vector<corev1::ContainerPort> out;
  const auto add = [&out](const corev1::Container& container) {
    for (const corev1::ContainerPort& port : container.ports()) {
      if (port.host_port() != 0) out.push_back(port);
    }
  };
  for (const corev1::Container& container : pod.spec().containers()) add(container);
  for (const corev1::Container& container : pod.spec().init_containers()) {
    if (container.restart_policy() == "Always") add(container);
  }
  return out;
}

api::ResourceAmounts RequestsOf(const corev1::Pod& pod) {
  api::ResourceAmounts out = api::PodRequests(pod);
  api::AddAmounts(api::AmountsOf(pod.spec().overhead()), &out);
  return out;
}

// As scheduling compares and speaks of it: thousandths of a cpu, whole units of all else.
int64_t CountOf(const api::ResourceAmounts& amounts, const std::string& name) {
  const auto found = amounts.find(name);
  if (found == amounts.end()) return 0;
  return name == "cpu" ? found->second.MilliValue() : found->second.Value();
}

std::optional<Refusal> RefusalForWant(const corev1::Node& node, const corev1::Pod& pod,
                                      const std::vector<const corev1::Pod*>& others) {
  const api::ResourceAmounts most = api::AmountsOf(node.status().allocatable());
  api::ResourceAmounts used;
  for (const corev1::Pod* other : others) api::AddAmounts(RequestsOf(*other), &used);
  used["pods"] = api::Quantity::FromInt(static_cast<int64_t>(others.size()));
  api::ResourceAmounts wanted = RequestsOf(pod);
  wanted["pods"] = api::Quantity::FromInt(1);
  std::vector<std::string> names = {"pods", "cpu", "memory", "ephemeral-storage"};
  for (const auto& [name, amount] : wanted) {
    // What no node counts (a device of the whole cluster) is not this one's to refuse.
    if (api::IsNativeResource(name) || most.contains(name)) names.push_back(name);
  }
  for (const std::string& name : names) {
    const int64_t want = CountOf(wanted, name);
    if (want == 0 || want <= CountOf(most, name) - CountOf(used, name)) continue;
    return Refusal{
        "OutOf" + name,
        absl::StrCat("Node didn't have enough resource: ", name, ", requested: ", want,
                     ", used: ", CountOf(used, name), ", capacity: ", CountOf(most, name))};
  }
  return std::nullopt;
}

Refusal ByPredicate(const std::string& name, absl::string_view why) {
  return {name, absl::StrCat("Predicate ", name, " failed: ", why)};
}

}  // namespace

bool HostPortsConflict(const corev1::ContainerPort& a, const corev1::ContainerPort& b) {
  const auto is_any = [](const std::string& ip) { return ip.empty() || ip == "0.0.0.0"; };
  return a.host_port() == b.host_port() && a.protocol() == b.protocol() &&
         (a.host_ip() == b.host_ip() || is_any(a.host_ip()) || is_any(b.host_ip()));
}

std::optional<Refusal> RefusalOf(const corev1::Pod& pod) {
  const auto label = pod.metadata().labels().find("kubernetes.io/os");
  if (label != pod.metadata().labels().end() && label->second != "linux") {
    return Refusal{"PodOSSelectorNodeLabelDoesNotMatch",
                   "Failed to admit pod as the `kubernetes.io/os` label doesn't match node label"};
  }
  if (pod.spec().has_os() && pod.spec().os().name() != "linux") {
    return Refusal{"PodOSNotSupported",
                   "Failed to admit pod as the OS field doesn't match node OS"};
  }
  if (const auto pids = PidsLimitOf(pod); !pids.ok() && !pod.status().has_start_time()) {
    return Refusal{"InvalidPidsLimit", std::string(pids.status().message())};
  }
  for (const corev1::Sysctl& sysctl : pod.spec().security_context().sysctls()) {
    const absl::Status status = runtime::CheckSysctl(
        sysctl.name(), sysctl.value(), pod.spec().host_network(), pod.spec().host_ipc());
    if (!status.ok()) return Refusal{"SysctlForbidden", std::string(status.message())};
  }
  return std::nullopt;
}

std::optional<Refusal> RefusalBy(const corev1::Node& node, const corev1::Pod& pod,
                                 const std::vector<const corev1::Pod*>& others) {
  if (const auto want = RefusalForWant(node, pod, others)) return want;
  if (!api::Selects(pod.spec(), node.metadata().name(), node.metadata().labels())) {
    return ByPredicate("NodeAffinity", "node(s) didn't match Pod's node affinity/selector");
  }
  if (const auto port = RefusalBeside(pod, others)) return port;
  const auto& taints = node.spec().taints();
  const bool borne = std::all_of(taints.begin(), taints.end(), [&](const corev1::Taint& taint) {
    return taint.effect() != "NoExecute" ||
           api::Tolerates(pod.spec(), taint.key(), taint.value(), taint.effect());
  });
  if (borne) return std::nullopt;
  return ByPredicate("TaintToleration", "node(s) had taints that the pod didn't tolerate");
}

std::optional<Refusal> RefusalBeside(const corev1::Pod& pod,
                                     const std::vector<const corev1::Pod*>& others) {
  const std::vector<corev1::ContainerPort> wanted = HostPortsOf(pod);
  if (wanted.empty()) return std::nullopt;
  for (const corev1::Pod* other : others) {
    for (const corev1::ContainerPort& taken : HostPortsOf(*other)) {
      for (const corev1::ContainerPort& port : wanted) {
        if (!HostPortsConflict(port, taken)) continue;
        return ByPredicate("NodePorts",
                           "node(s) didn't have free ports for the requested pod ports");
      }
    }
  }
  return std::nullopt;
}

}  // namespace skiff::node
