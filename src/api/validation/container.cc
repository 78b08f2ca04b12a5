#include <set>
#include <string>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "api/containers.h"
#include "api/validation/kinds.h"
#include "api/validation/names.h"

namespace skiff::api {
namespace {

void CheckPorts(const corev1::Container& container, const Path& path, ErrorList* errors) {
  std::set<std::string> names;
  for (int i = 0; i < container.ports_size(); ++i) {
    const corev1::ContainerPort& port = container.ports(i);
    const Path at = path[i];
    if (!port.name().empty()) {
      const Sentences faults = CheckPortName(port.name());
      errors->InvalidEach(at / "name", port.name(), faults);
      if (faults.empty() && !names.insert(port.name()).second) {
        errors->Duplicate(at / "name", port.name());
      }
    }
    if (port.container_port() == 0) {
      errors->Required(at / "containerPort");
    } else {
      errors->InvalidEach(at / "containerPort", port.container_port(),
                          CheckPortNumber(port.container_port()));
    }
    if (port.host_port() != 0) {
      errors->InvalidEach(at / "hostPort", port.host_port(), CheckPortNumber(port.host_port()));
    }
    errors->OneOfRequired(at / "protocol", port.protocol(), {"SCTP", "TCP", "UDP"});
  }
}

// No two of the ports, with those that `taken` already has, are one port of the machine.
void CheckHostPorts(const corev1::Container& container, const Path& path,
                    std::set<std::string>* taken, ErrorList* errors) {
  for (int i = 0; i < container.ports_size(); ++i) {
    const corev1::ContainerPort& port = container.ports(i);
    if (port.host_port() == 0) continue;
    const std::string place =
        absl::StrCat(port.protocol(), "/", port.host_ip(), "/", port.host_port());
    if (!taken->insert(place).second) errors->Duplicate(path[i] / "hostPort", place);
  }
}

// In a template a port of the machine may be left out: the pod made from it is defaulted.
void CheckNetworkOfHost(const corev1::Container& container, const Path& path, ErrorList* errors) {
  for (int i = 0; i < container.ports_size(); ++i) {
    const corev1::ContainerPort& port = container.ports(i);
    if (port.host_port() == 0 || port.host_port() == port.container_port()) continue;
    errors->Invalid(path[i] / "hostPort", port.host_port(),
                    "must match `containerPort` when `hostNetwork` is true");
  }
}

// When a container begins again, apart from what the pod says of all.
void CheckRestarts(const corev1::Container& container, const Path& path, ErrorList* errors) {
  constexpr int kMostRules = 20;
  constexpr int kMostExitCodes = 255;
  const Path rules = path / "restartPolicyRules";
  if (container.has_restart_policy()) {
    errors->OneOf(path / "restartPolicy", container.restart_policy(),
                  {"Always", "Never", "OnFailure"});
  } else if (!container.restart_policy_rules().empty()) {
    errors->Required(path / "restartPolicy",
                     "must specify restartPolicy when restart rules are used");
  }
  if (container.restart_policy_rules_size() > kMostRules) errors->TooLong(rules, kMostRules);
  for (int i = 0; i < container.restart_policy_rules_size(); ++i) {
    const corev1::ContainerRestartRule& rule = container.restart_policy_rules(i);
    const Path codes = rules[i] / "exitCodes";
    errors->OneOf(rules[i] / "action", rule.action(), {"Restart"});
    if (!rule.has_exit_codes()) {
      errors->Required(codes, "must be specified");
      continue;
    }
    errors->OneOf(codes / "operator", rule.exit_codes().operator_(), {"In", "NotIn"});
    if (rule.exit_codes().values_size() > kMostExitCodes) {
      errors->TooLong(codes / "values", kMostExitCodes);
    }
  }
}

void CheckResizePolicy(const corev1::Container& container, const corev1::PodSpec& spec,
                       const Path& path, ErrorList* errors) {
  std::set<std::string> names;
  for (int i = 0; i < container.resize_policy_size(); ++i) {
    const corev1::ContainerResizePolicy& policy = container.resize_policy(i);
    if (!names.insert(policy.resource_name()).second) {
      errors->Duplicate(path[i], policy.resource_name());
    }
    errors->OneOfRequired(path, policy.resource_name(), {"cpu", "memory"});
    errors->OneOfRequired(path, policy.restart_policy(), {"NotRequired", "RestartContainer"});
    if (spec.restart_policy() == "Never" && policy.restart_policy() != "NotRequired") {
      errors->Invalid(path, policy.restart_policy(),
                      "must be 'NotRequired' when `restartPolicy` is 'Never'");
    }
  }
}

// Checks and remembers names and host ports over all containers of one pod.
class ContainerChecker {
 public:
  ContainerChecker(const corev1::PodSpec& spec, bool in_pod, const Volumes& volumes,
                   ErrorList* errors)
      : spec_(spec), in_pod_(in_pod), volumes_(volumes), errors_(errors), claims_(spec) {
    for (const auto* containers : {&spec.containers(), &spec.init_containers()}) {
      for (const corev1::Container& container : *containers) lasting_.insert(container.name());
    }
  }

  void Regular(const corev1::Container& container, const Path& path) {
    Common(container, path);
    CheckHostPorts(container, path / "ports", &host_ports_, errors_);
    if (spec_.host_network()) CheckNetworkOfHost(container, path / "ports", errors_);
    if (container.has_lifecycle()) {
      CheckLifecycle(container.lifecycle(), spec_, path / "lifecycle", errors_);
    }
    CheckProbes(container, path, errors_);
    CheckRestarts(container, path, errors_);
  }

  void Init(const corev1::Container& container, const Path& path) {
    Common(container, path);
    CheckRestarts(container, path, errors_);
    std::set<std::string> own_ports;  // Kubernetes lets it have the same as another container.
    CheckHostPorts(container, path / "ports", &own_ports, errors_);
    if (container.restart_policy() == "Always") {
      if (!container.restart_policy_rules().empty()) {
        errors_->Forbidden(path / "restartPolicyRules",
                           "restartPolicyRules are not allowed for init containers with restart "
                           "policy Always");
      }
      CheckProbes(container, path, errors_);
      if (container.has_lifecycle()) {
        CheckLifecycle(container.lifecycle(), spec_, path / "lifecycle", errors_);
      }
      return;
    }
    NotInInit(container.has_lifecycle(), path / "lifecycle");
    NotInInit(container.has_liveness_probe(), path / "livenessProbe");
    NotInInit(container.has_readiness_probe(), path / "readinessProbe");
    NotInInit(container.has_startup_probe(), path / "startupProbe");
  }

  // After all others. It is there to look at the pod, not to do its work: what serves that is not
  // for it.
  void Ephemeral(const corev1::EphemeralContainer& added, const Path& path) {
    const corev1::Container container = AsContainer(added);
    Common(container, path);
    const std::string& target = added.target_container_name();
    if (!target.empty() && !lasting_.contains(target)) {
      errors_->NotFound(path / "targetContainerName", target);
    }
    NotInEphemeral(!container.ports().empty(), path / "ports");
    NotInEphemeral(container.resources().ByteSizeLong() > 0, path / "resources");
    NotInEphemeral(!container.resize_policy().empty(), path / "resizePolicy");
    NotInEphemeral(container.has_restart_policy(), path / "restartPolicy");
    NotInEphemeral(!container.restart_policy_rules().empty(), path / "restartPolicyRules");
    NotInEphemeral(container.has_liveness_probe(), path / "livenessProbe");
    NotInEphemeral(container.has_readiness_probe(), path / "readinessProbe");
    NotInEphemeral(container.has_startup_probe(), path / "startupProbe");
    NotInEphemeral(container.has_lifecycle(), path / "lifecycle");
    for (int i = 0; i < container.volume_mounts_size(); ++i) {
      const corev1::VolumeMount& mount = container.volume_mounts(i);
      const Path at = (path / "volumeMounts")[i];
      NotInEphemeral(!mount.sub_path().empty(), at / "subPath");
      NotInEphemeral(!mount.sub_path_expr().empty(), at / "subPathExpr");
    }
  }

 private:
  void NotInEphemeral(bool given, const Path& path) {
    if (given) errors_->Forbidden(path, "cannot be set for an Ephemeral Container");
  }

  void Common(const corev1::Container& container, const Path& path) {
    if (container.name().empty()) {
      errors_->Required(path / "name");
    } else {
      errors_->InvalidEach(path / "name", container.name(), CheckDns1123Label(container.name()));
      if (!names_.insert(container.name()).second) {
        errors_->Duplicate(path / "name", container.name());
      }
    }
    // A program of this machine comes without an image.
    if (container.image().empty()) {
      if (spec_.runtime_class_name() != "process") errors_->Required(path / "image");
    } else if (in_pod_ &&
               absl::StripAsciiWhitespace(container.image()).size() != container.image().size()) {
      errors_->Invalid(path / "image", container.image(),
                       "must not have leading or trailing whitespace");
    }
    errors_->OneOfRequired(path / "imagePullPolicy", container.image_pull_policy(),
                           {"Always", "IfNotPresent", "Never"});
    errors_->OneOfRequired(path / "terminationMessagePolicy",
                           container.termination_message_policy(),
                           {"File", "FallbackToLogsOnError"});
    CheckPorts(container, path / "ports", errors_);
    CheckEnv(container, path, errors_);
    CheckVolumeMounts(container, volumes_, path / "volumeMounts", errors_);
    CheckVolumeDevices(container, volumes_, path / "volumeDevices", errors_);
    CheckResources(container.resources(), path / "resources", errors_);
    claims_.Check(container.resources().claims(), path / "resources" / "claims", errors_);
    CheckResizePolicy(container, spec_, path / "resizePolicy", errors_);
    if (container.has_security_context()) {
      CheckContainerSecurity(container.security_context(), path / "securityContext", errors_);
      if (container.security_context().proc_mount() == "Unmasked" &&
          (!spec_.has_host_users() || spec_.host_users())) {
        errors_->Invalid(path / "securityContext" / "procMount", "Unmasked",
                         "`hostUsers` must be false to use `Unmasked`");
      }
    }
  }

  void NotInInit(bool given, const Path& path) {
    if (given) {
      errors_->Forbidden(path, "may not be set for init containers without restartPolicy=Always");
    }
  }

  const corev1::PodSpec& spec_;
  const bool in_pod_;
  const Volumes& volumes_;
  ErrorList* errors_;
  const ClaimNames claims_;
  std::set<absl::string_view> lasting_;  // Containers that are not ephemeral.
  std::set<std::string> names_;
  std::set<std::string> host_ports_;
};

}  // namespace

void ForEachContainer(const corev1::PodSpec& spec, const Path& path,
                      absl::FunctionRef<void(const corev1::Container&, const Path&)> visit) {
  for (int i = 0; i < spec.init_containers_size(); ++i) {
    visit(spec.init_containers(i), (path / "initContainers")[i]);
  }
  for (int i = 0; i < spec.containers_size(); ++i) {
    visit(spec.containers(i), (path / "containers")[i]);
  }
  for (int i = 0; i < spec.ephemeral_containers_size(); ++i) {
    visit(AsContainer(spec.ephemeral_containers(i)), (path / "ephemeralContainers")[i]);
  }
}

void CheckContainers(const corev1::PodSpec& spec, bool in_pod, const Volumes& volumes,
                     const Path& path, ErrorList* errors) {
  ContainerChecker checker(spec, in_pod, volumes, errors);
  if (spec.containers().empty()) errors->Required(path / "containers");
  for (int i = 0; i < spec.containers_size(); ++i) {
    checker.Regular(spec.containers(i), (path / "containers")[i]);
  }
  for (int i = 0; i < spec.init_containers_size(); ++i) {
    checker.Init(spec.init_containers(i), (path / "initContainers")[i]);
  }
  for (int i = 0; i < spec.ephemeral_containers_size(); ++i) {
    checker.Ephemeral(spec.ephemeral_containers(i), (path / "ephemeralContainers")[i]);
  }
}

}  // namespace skiff::api
