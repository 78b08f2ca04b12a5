#include "cli/compose/separation.h"

#include <iostream>

#include "absl/algorithm/container.h"
#include "absl/strings/numbers.h"
#include "api/pod_isolation.h"
#include "base/status.h"
#include "cli/compose/networks.h"

namespace skiff::cli::compose {
namespace {

using api::JsonValue;

bool IsOnPodNetwork(const JsonValue& pod) {
  return !MemberOf(MemberOf(pod, "spec"), "hostNetwork").boolean() &&
         AnnotationsOf(pod).TextOf(api::kPodNetworkAnnotation) != api::kNoNetwork;
}

// A service publishes ports on its node, or through a Service that has an outside port.
void OpenPublishedPorts(const JsonValue& workload, const std::vector<JsonValue>& services,
                        networkingv1::NetworkPolicy* policy) {
  const auto open = [policy](const JsonValue& port, const char* target) {
    if (int number = 0; absl::SimpleAtoi(port.TextOf(target), &number)) {
      OpenPort(port.TextOf("protocol"), number, policy);
    }
  };
  const JsonValue& pod = MemberOf(TemplateOf(workload), "spec");
  for (const JsonValue& container : MemberOf(pod, "containers").items()) {
    for (const JsonValue& port : MemberOf(container, "ports").items()) {
      if (port.Find("hostPort") != nullptr) open(port, "containerPort");
    }
  }
  for (const JsonValue& service : services) {
    const JsonValue& spec = MemberOf(service, "spec");
    if (spec.TextOf("type") == "ClusterIP") continue;
    for (const JsonValue& port : MemberOf(spec, "ports").items()) open(port, "targetPort");
  }
}

absl::Status AddMissingPolicy(const JsonValue& workload, const NetworkLabels& networks,
                              DeployedProject* deployed) {
  const std::string& name = ServiceOf(workload);
  SKIFF_ASSIGN_OR_RETURN(const auto policies, deployed->List("NetworkPolicy", name));
  if (!policies.empty()) return absl::OkStatus();
  SKIFF_ASSIGN_OR_RETURN(const auto services, deployed->List("Service", name));
  networkingv1::NetworkPolicy policy = IngressPolicy(deployed->name(), name, networks);
  OpenPublishedPorts(workload, services, &policy);
  policy.mutable_metadata()->set_name(name);
  policy.mutable_metadata()->set_namespace_(deployed->name_space());
  *policy.mutable_metadata()->mutable_labels() = policy.spec().pod_selector().match_labels();
  SKIFF_RETURN_IF_ERROR(deployed->Apply(ManifestOf(policy)));
  std::cout << "service " << name << " now admits only the members of its networks\n";
  return absl::OkStatus();
}

}  // namespace

std::set<NetworkLabels> NetworksOfWorkloads(const std::vector<JsonValue>& workloads) {
  std::set<NetworkLabels> out;
  for (const JsonValue& workload : workloads) out.insert(NetworksOfTemplate(TemplateOf(workload)));
  out.erase(NetworkLabels());
  return out;
}

absl::Status SeparateStayingServices(const std::vector<JsonValue>& staying,
                                     const Conversion& wanted, DeployedProject* deployed) {
  std::set<NetworkLabels> starting;
  for (const Service& service : wanted.services) {
    starting.insert(NetworksOfTemplate(TemplateOf(service.objects.back())));
  }
  starting.erase(NetworkLabels());
  for (const JsonValue& workload : staying) {
    if (ServiceOf(workload).empty() || !IsOnPodNetwork(TemplateOf(workload))) continue;
    const NetworkLabels own = NetworksOfTemplate(TemplateOf(workload));
    if (own.empty()) {
      std::cerr << "Warning: an earlier version started service " << ServiceOf(workload)
                << " without recording its networks; run `up` for it to separate them\n";
      continue;
    }
    const auto is_stranger = [&own](const NetworkLabels& other) {
      return absl::c_none_of(other, [&own](const std::string& one) { return own.contains(one); });
    };
    if (absl::c_none_of(starting, is_stranger)) continue;
    SKIFF_RETURN_IF_ERROR(AddMissingPolicy(workload, own, deployed));
  }
  return absl::OkStatus();
}

}  // namespace skiff::cli::compose
