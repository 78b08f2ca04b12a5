#include "sdk/sandboxes/stopped_pod.h"

#include <vector>

#include "absl/algorithm/container.h"
#include "api/container_annotations.h"
#include "api/containers.h"
#include "api/egress.h"
#include "api/pod_isolation.h"
#include "base/sandbox_changes.h"
#include "base/sandbox_marks.h"
#include "base/sandbox_words.h"
#include "base/status.h"
#include "client/run_data.h"
#include "sdk/sandboxes/pool_pod.h"

namespace skiff::sdk {
namespace {

// A pod with a scheduling gate cannot have a nodeName.
void RequireNodeByAffinity(const std::string& node, corev1::PodSpec* spec) {
  corev1::NodeSelector* selector =
      spec->mutable_affinity()
          ->mutable_node_affinity()
          ->mutable_required_during_scheduling_ignored_during_execution();
  selector->clear_node_selector_terms();
  auto* field = selector->add_node_selector_terms()->add_match_fields();
  field->set_key("metadata.name");
  field->set_operator_("In");
  field->add_values(node);
}

void SetStoppedSpec(const corev1::Pod& pod, corev1::PodSpec* spec) {
  *spec = pod.spec();
  const bool has_host_path = absl::c_any_of(
      spec->volumes(), [](const auto& volume) { return volume.volume_source().has_host_path(); });
  const corev1::ContainerStatus* status = api::FindContainerStatus(pod, kSandboxContainer);
  // No other node can fetch an image by its ID alone.
  const bool has_local_image = status != nullptr && status->image_id().starts_with("sha256:");
  if (!spec->node_name().empty() && (has_host_path || has_local_image ||
                                     api::PodAnnotation(pod, kSandboxPinnedAnnotation) == "true")) {
    RequireNodeByAffinity(spec->node_name(), spec);
  }
  spec->clear_node_name();
  spec->clear_ephemeral_containers();
  spec->add_scheduling_gates()->set_name(kSandboxStoppedGate);
  // Only the first container gets the inputs, and a pod patch may have put another there.
  for (int i = 1; i < spec->containers_size(); ++i) {
    if (spec->containers(i).name() == kSandboxContainer)
      spec->mutable_containers()->SwapElements(0, i);
  }
  corev1::Container* container = spec->mutable_containers(0);
  // The changes fit only the image that they were made on, and its tag may move.
  if (status != nullptr && !status->image_id().empty()) container->set_image(status->image_id());
  if (container->command_size() == 2) {  // A sandbox from a pool does not wait for a claim again.
    container->set_command(1, container->command(1).substr(0, container->command(1).find(',')));
    const std::string lifetime = api::PodAnnotation(pod, kLifetimeAnnotation);
    if (!lifetime.empty()) container->set_command(1, lifetime);
  }
}

}  // namespace

absl::Status CheckSandboxCanStop(const corev1::Pod& pod) {
  if (!pod.metadata().finalizers().empty()) {
    return absl::FailedPreconditionError("its pod has finalizers");
  }
  const bool has_init = absl::c_any_of(pod.spec().containers(), [](const auto& container) {
    return container.name() == kSandboxContainer &&
           IsSandboxInit({container.command().begin(), container.command().end()});
  });
  return has_init ? absl::OkStatus()
                  : absl::FailedPreconditionError("its pod patch has replaced its command");
}

absl::StatusOr<corev1::Pod> StoppedPodOf(const corev1::Pod& pod, const std::string& blob) {
  const metav1::ObjectMeta& old = pod.metadata();
  SKIFF_ASSIGN_OR_RETURN(std::vector<client::DataInput> inputs, client::DataInputsOf(old));
  std::erase_if(inputs, [](const auto& input) { return input.path == kSandboxChangesPath; });
  inputs.push_back({.path = kSandboxChangesPath, .blob = blob});
  corev1::Pod stopped;
  metav1::ObjectMeta* meta = stopped.mutable_metadata();
  meta->set_name(old.name());
  meta->set_namespace_(old.namespace_());
  *meta->mutable_owner_references() = old.owner_references();
  *meta->mutable_labels() = old.labels();
  meta->mutable_labels()->erase(kSandboxPoolLabel);
  auto& annotations = *meta->mutable_annotations() = old.annotations();
  annotations[kSandboxIdAnnotation] = SandboxIdOf(old);
  annotations[kSandboxImageAnnotation] = InfoOfSandbox(pod).image;
  annotations[client::kRunDataAnnotation] = client::EncodeDataInputs(inputs);
  // A pod that has failed may be collected, and this one has the only copy of the files.
  annotations.erase(kStartDeadlineAnnotation);
  annotations.erase(api::kEgressRequestAnnotation);
  annotations.erase(api::kEgressReportAnnotation);
  // Rules that were set later hold from the first packet of the next start.
  if (api::HasEgressRules(old) && !api::HasNoNetwork(old)) {
    annotations[api::kPodNetworkAnnotation] = api::kFilteredNetwork;
  }
  SetStoppedSpec(pod, stopped.mutable_spec());
  return stopped;
}

bool HasStoppedGate(const corev1::Pod& pod) {
  return !pod.metadata().has_deletion_timestamp() &&
         absl::c_any_of(pod.spec().scheduling_gates(),
                        [](const auto& gate) { return gate.name() == kSandboxStoppedGate; });
}

std::string UnrestoredBlobOf(const corev1::Pod& pod) {
  const auto inputs = client::DataInputsOf(pod.metadata());
  if (!inputs.ok() || inputs->empty() || inputs->back().path != kSandboxChangesPath ||
      pod.metadata().has_deletion_timestamp()) {
    return "";
  }
  const corev1::ContainerStatus* status = api::FindContainerStatus(pod, kSandboxContainer);
  const bool has_run = status != nullptr && !status->container_id().empty() &&
                       status->state().terminated().reason() != "StartError";
  return has_run ? "" : inputs->back().blob;
}

}  // namespace skiff::sdk
