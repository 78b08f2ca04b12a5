#include "node/status/unmet_requests.h"

#include "absl/strings/str_cat.h"
#include "api/egress.h"
#include "api/pod_isolation.h"
#include "node/pods/pids_limit.h"
#include "node/volumes/pod_disk.h"

namespace skiff::node {
namespace {

class UnmetRequestList {
 public:
  explicit UnmetRequestList(const std::vector<MissingFeature>& missing) : missing_(missing) {}

  bool Lacks(const char* feature) const { return FindMissing(missing_, feature) != nullptr; }

  // Does nothing if the host has the feature.
  template <typename... Parts>
  void Add(const char* feature, const Parts&... effect) {
    const MissingFeature* cause = FindMissing(missing_, feature);
    if (cause != nullptr) requests_.push_back({absl::StrCat(effect...), *cause});
  }

  // As Add, for isolation without which the pod must not run.
  void Require(const char* feature, const char* effect) {
    const MissingFeature* cause = FindMissing(missing_, feature);
    if (cause != nullptr) requests_.push_back({effect, *cause, /*rejects=*/true});
  }

  void AddLimits(const corev1::ResourceRequirements& resources, absl::string_view owner) {
    if (resources.limits().contains("cpu")) {
      Add(kCpuLimitsFeature, "the CPU limit of ", owner, " is not enforced");
    }
    if (resources.limits().contains("memory")) {
      Add(kMemoryLimitsFeature, "the memory limit of ", owner, " is not enforced");
    }
  }

  std::vector<UnmetRequest> Take() { return std::move(requests_); }

 private:
  const std::vector<MissingFeature>& missing_;
  std::vector<UnmetRequest> requests_;
};

}  // namespace

std::string UnmetRequest::Message() const {
  return absl::StrCat(effect, ": ", cause.detail, "; to fix it: ", cause.remedy);
}

const MissingFeature* FindMissing(const std::vector<MissingFeature>& missing,
                                  absl::string_view feature) {
  for (const MissingFeature& one : missing) {
    if (one.feature == feature) return &one;
  }
  return nullptr;
}

std::vector<UnmetRequest> UnmetRequestsOf(const corev1::Pod& pod,
                                          const std::vector<MissingFeature>& missing) {
  if (missing.empty()) return {};
  const corev1::PodSpec& spec = pod.spec();
  UnmetRequestList out(missing);
  // A process on the host's network binds the host's port itself.
  const bool on_host_network = spec.host_network() || out.Lacks(kPodNetworkFeature);
  if (api::HasNoNetwork(pod.metadata())) {
    out.Require(kUserNamespacesFeature, "the pod cannot be cut off from the network");
  }
  if (api::HasEgressRules(pod.metadata())) {
    out.Require(kPodNetworkFeature, "the pod's egress rules cannot be enforced");
  }
  out.AddLimits(spec.resources(), "the pod");
  if (PidsLimitOf(pod).value_or(0) > 0) out.Add(kPidLimitsFeature, "the PID limit is not enforced");
  for (const auto* list : {&spec.init_containers(), &spec.containers()}) {
    for (const corev1::Container& container : *list) {
      const std::string owner = absl::StrCat("container \"", container.name(), "\"");
      out.AddLimits(container.resources(), owner);
      if (container.security_context().privileged()) {
        out.Add(kPrivilegedFeature, owner, " is not privileged on the host");
      }
      for (const corev1::ContainerPort& port : container.ports()) {
        if (port.host_port() == 0) continue;
        if (on_host_network && port.host_port() == port.container_port()) continue;
        out.Add(kPublishedPortsFeature, "host port ", port.host_port(), " is not published");
      }
    }
  }
  for (const corev1::Volume& volume : spec.volumes()) {
    if (volume.volume_source().empty_dir().medium() != "Memory") continue;
    out.Add(kMemoryVolumesFeature, "volume \"", volume.name(), "\" is a directory on disk");
  }
  return out.Take();
}

std::vector<UnmetRequest> UnmetIsolationOf(const corev1::Pod& pod,
                                           const std::vector<MissingFeature>& missing,
                                           bool has_image, bool rootless) {
  std::vector<UnmetRequest> out;
  const auto add = [&](const char* feature, const char* effect, bool rejects) {
    if (!has_image) {
      out.push_back({effect,
                     {feature, "pods of the RuntimeClass process use the host's file system",
                      "run the pod from an image, with the RuntimeClass linux"},
                     /*rejects=*/true});
    } else if (const MissingFeature* cause = FindMissing(missing, feature)) {
      out.push_back({effect, *cause, rejects});
    }
  };
  if (api::WantsUserNamespace(pod.spec())) {
    // Without root, a container's root is still not the host's.
    add(kPodUserNamespacesFeature, "the pod does not get its own user namespace", !rootless);
  }
  if (api::HasEgressRules(pod.metadata()) && !has_image) {
    add(kPodNetworkFeature, "the pod's egress rules cannot be enforced", /*rejects=*/true);
  }
  if (PodDiskBytes(pod) > 0) {
    add(kDiskLimitsFeature, "a fast writer can overrun the ephemeral-storage limit", true);
  }
  return out;
}

std::vector<UnmetRequest> UnmetRequestsOf(const corev1::Service& service,
                                          const std::vector<MissingFeature>& missing) {
  const std::string& type = service.spec().type();
  UnmetRequestList out(missing);
  out.Add(kPodNetworkFeature, "pods do not reach the Service");
  if (type == "NodePort" || type == "LoadBalancer") {
    out.Add(kPublishedPortsFeature, "the Service is not reachable from outside the cluster");
  }
  return out.Take();
}

}  // namespace skiff::node
