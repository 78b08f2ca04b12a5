#include "node/pods/node_context.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "api/pod_isolation.h"

namespace skiff::node {
namespace {

constexpr size_t kLongestEventMessage = 1024;

}  // namespace

network::PodNetwork* NodeContext::NetworkOf(const runtime::Runtime& runtime) const {
  const auto it = options.networks.find(std::string(runtime.name()));
  return it == options.networks.end() ? nullptr : it->second;
}

PodRecordPtr NodeContext::Find(const std::string& uid) const {
  const auto it = pods.find(uid);
  return it == pods.end() ? nullptr : it->second;
}

bool NodeContext::HasOwnAddress(const PodRecord& pod) const {
  return !pod.object->As<corev1::Pod>().spec().host_network() &&
         !api::HasNoNetwork(pod.object->meta()) && NetworkOf(*pod.runtime) != nullptr;
}

bool NodeContext::HasHostAddress(const PodRecord& pod) const {
  return pod.runtime->RunsProcesses() && !api::HasNoNetwork(pod.object->meta()) &&
         !HasOwnAddress(pod);
}

PodWarner NodeContext::WarnerFor(const std::string& uid) const {
  return [this, uid, on = loop, exists = alive](const char* reason, const absl::Status& status) {
    if (status.ok()) return;
    on->Post([this, uid, exists, reason, status] {
      const PodRecordPtr pod = *exists ? Find(uid) : nullptr;
      if (pod != nullptr) RecordEvent(*pod, "Warning", reason, std::string(status.message()));
    });
  };
}

void NodeContext::RecordEvent(const PodRecord& pod, absl::string_view type,
                              absl::string_view reason, const std::string& message,
                              const std::string& container) const {
  if (pod.object == nullptr || (options.lightweight && type == "Normal")) return;
  std::string path;
  if (!container.empty()) {
    const corev1::PodSpec& spec = pod.object->As<corev1::Pod>().spec();
    const char* list = "containers";
    for (const corev1::Container& each : spec.init_containers()) {
      if (each.name() == container) list = "initContainers";
    }
    for (const corev1::EphemeralContainer& each : spec.ephemeral_containers()) {
      if (each.ephemeral_container_common().name() == container) list = "ephemeralContainers";
    }
    path = absl::StrCat("spec.", list, "{", container, "}");
  }
  events.Record(*pod.object, type, reason, message.substr(0, kLongestEventMessage), path);
}

// A simulated pod is not probed at its address, which may belong to another program.
HandlerTarget NodeContext::TargetOf(const std::string& uid, const PodRecord& pod,
                                    const corev1::Container& container) const {
  const bool simulated = !pod.runtime->RunsProcesses();
  const bool host_network = pod.object->As<corev1::Pod>().spec().host_network();
  const bool no_network = !simulated && api::HasNoNetwork(pod.object->meta());
  const std::string address = no_network ? "127.0.0.1" : pod.ip;
  return {container,
          simulated ? "" : address,
          uid,
          pod.runtime,
          &loop->clock(),
          host_network,
          "",
          pod.state ? pod.state->head_pid : 0,
          no_network};
}

std::vector<SampledPod> NodeContext::PodsWithRunningContainers() const {
  std::vector<SampledPod> out;
  for (const auto& [uid, pod] : pods) {
    if (pod->object == nullptr || pod->runtime == nullptr || !AnyRunning(pod->state)) continue;
    out.push_back({pod->object, pod->runtime, *pod->state, options.pod_rules});
  }
  return out;
}

bool NodeContext::MeasuresMachine() const {
  return std::any_of(options.runtimes.begin(), options.runtimes.end(),
                     [](const auto& entry) { return entry.second->MeasuresUsage(); });
}

}  // namespace skiff::node
