#include "sdk/serve/serve_manifests.h"

#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "api/codec.h"
#include "api/service_sleep.h"
#include "api/variable_references.h"
#include "sdk/jobs/run_plan.h"

namespace skiff::sdk {
namespace {

constexpr int kServedGraceSeconds = 5;

void SetServedLabels(const ServeOptions& options, metav1::ObjectMeta* meta) {
  meta->mutable_labels()->insert(options.labels.begin(), options.labels.end());
  (*meta->mutable_labels())[kServedLabel] = options.name;
}

void SetServedContainer(const ServeOptions& options, corev1::Container* container) {
  container->set_name("main");
  container->set_image(options.image);
  container->set_image_pull_policy("IfNotPresent");  // Or each wake-up would ask the registry.
  for (const std::string& word : options.command) {
    container->add_command(api::EscapeVariableReferences(word));
  }
  for (const auto& [name, value] : options.env) {
    corev1::EnvVar* variable = container->add_env();
    variable->set_name(name);
    variable->set_value(api::EscapeVariableReferences(value));
  }
  for (const std::string& name : options.secrets) {
    container->add_env_from()->mutable_secret_ref()->mutable_local_object_reference()->set_name(
        name);
  }
  const auto limit = [container](const char* resource, const std::string& amount) {
    if (amount.empty()) return;
    (*container->mutable_resources()->mutable_limits())[resource].set_string(amount);
  };
  limit("cpu", options.cpu);
  limit("memory", options.memory);
  container->add_ports()->set_container_port(options.port);
  corev1::Probe* probe = container->mutable_readiness_probe();
  probe->mutable_handler()->mutable_tcp_socket()->mutable_port()->set_int_val(options.port);
  container->set_termination_message_policy("FallbackToLogsOnError");
}

}  // namespace

absl::Status CheckServeOptions(const ServeOptions& options) {
  if (options.image.empty()) return absl::InvalidArgumentError("the image is empty");
  if (options.port == 0) return absl::InvalidArgumentError("the port must be from 1 to 65535");
  if (options.replicas < 1) return absl::InvalidArgumentError("replicas must be at least 1");
  if (options.idle <= absl::ZeroDuration() || options.start_timeout <= absl::ZeroDuration()) {
    return absl::InvalidArgumentError("the idle time and the start timeout must be above 0");
  }
  return absl::OkStatus();
}

std::string ServiceOfServe(const ServeOptions& options) {
  corev1::Service service;
  service.mutable_metadata()->set_name(options.name);
  SetServedLabels(options, service.mutable_metadata());
  if (options.idle != absl::InfiniteDuration()) {
    (*service.mutable_metadata()->mutable_annotations())[api::kIdleAfterAnnotation] =
        absl::FormatDuration(absl::Ceil(options.idle, absl::Seconds(1)));
  }
  (*service.mutable_spec()->mutable_selector())[kServedLabel] = options.name;
  corev1::ServicePort* port = service.mutable_spec()->add_ports();
  port->set_port(options.port);
  port->mutable_target_port()->set_int_val(options.port);
  std::string json;
  api::EncodeJson(service, {.kind = "Service", .api_version = "v1"}, &json);
  return json;
}

absl::StatusOr<std::string> DeploymentOfServe(const ServeOptions& options,
                                              const std::string& service_uid) {
  appsv1::Deployment deployment;
  deployment.mutable_metadata()->set_name(options.name);
  SetServedLabels(options, deployment.mutable_metadata());
  metav1::OwnerReference* owner = deployment.mutable_metadata()->add_owner_references();
  owner->set_api_version("v1");
  owner->set_kind("Service");
  owner->set_name(options.name);
  owner->set_uid(service_uid);
  appsv1::DeploymentSpec* spec = deployment.mutable_spec();
  spec->set_replicas(options.replicas);
  (*spec->mutable_selector()->mutable_match_labels())[kServedLabel] = options.name;
  metav1::ObjectMeta* pod_meta = spec->mutable_template_()->mutable_metadata();
  SetServedLabels(options, pod_meta);
  (*pod_meta->mutable_annotations())[api::kWakePortsAnnotation] =
      absl::StrCat(options.port, "/TCP");
  corev1::PodSpec* pod = spec->mutable_template_()->mutable_spec();
  pod->set_termination_grace_period_seconds(kServedGraceSeconds);
  pod->set_automount_service_account_token(false);
  pod->set_enable_service_links(false);
  SetServedContainer(options, pod->add_containers());
  for (const std::string& name : options.pull_secrets)
    pod->add_image_pull_secrets()->set_name(name);
  if (const absl::Status added = AddRunVolumes(options.volumes, pod); !added.ok()) {
    return absl::Status(added.code(), absl::StripPrefix(added.message(), kBadRunPrefix));
  }
  std::string json;
  api::EncodeJson(deployment, {.kind = "Deployment", .api_version = "apps/v1"}, &json);
  return json;
}

bool IsServedDeploymentUp(const api::Object& deployment) {
  const auto& typed = deployment.As<appsv1::Deployment>();
  const appsv1::DeploymentStatus& status = typed.status();
  return api::HasAsleepReplicas(typed) ||
         (status.observed_generation() >= typed.metadata().generation() &&
          status.updated_replicas() == status.replicas() && status.available_replicas() > 0);
}

absl::Status CheckServedPod(const corev1::Pod& pod) {
  for (const corev1::ContainerStatus& container : pod.status().container_statuses()) {
    const corev1::ContainerStateWaiting& waiting = container.state().waiting();
    const std::string text = absl::StrCat(waiting.reason(), ": ", waiting.message());
    for (const char* reason : {"ImagePullBackOff", "ErrImageNeverPull"}) {
      if (waiting.reason() == reason) return absl::NotFoundError(text);
    }
    for (const char* reason : {"InvalidImageName", "CreateContainerConfigError"}) {
      if (waiting.reason() == reason) return absl::InvalidArgumentError(text);
    }
    if (waiting.reason() != "CrashLoopBackOff") continue;
    const corev1::ContainerStateTerminated& ended = container.last_state().terminated();
    return absl::FailedPreconditionError(
        absl::StrCat("the program keeps exiting with code ", ended.exit_code(), " (",
                     ended.reason(), ")", ended.message().empty() ? "" : ": ", ended.message()));
  }
  return absl::OkStatus();
}

}  // namespace skiff::sdk
