#include <limits>
#include <map>
#include <set>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/strip.h"
#include "api/validation/addresses.h"
#include "api/validation/kinds.h"
#include "api/validation/names.h"

namespace skiff::api {
namespace {

// resolv.conf(5) has room for so much.
void CheckSearches(const google::protobuf::RepeatedPtrField<std::string>& searches,
                   const Path& path, ErrorList* errors) {
  constexpr int kMost = 32;
  constexpr size_t kLongest = 2048;
  if (searches.size() > kMost) {
    errors->Invalid(path, searches, "must not have more than 32 search paths");
  }
  if (absl::StrJoin(searches, " ").size() > kLongest) {
    errors->Invalid(
        path, searches,
        "must not have more than 2048 characters (including spaces) in the search list");
  }
  for (int i = 0; i < searches.size(); ++i) {
    if (searches[i] == ".") continue;
    const absl::string_view domain = absl::StripSuffix(searches[i], ".");
    errors->InvalidEach(path[i], domain, CheckSearchDomain(domain));
  }
}

void CheckDns(const corev1::PodSpec& spec, const Path& path, ErrorList* errors) {
  errors->OneOfRequired(path / "dnsPolicy", spec.dns_policy(),
                        {"ClusterFirstWithHostNet", "ClusterFirst", "Default", "None"});
  const Path config = path / "dnsConfig";
  if (spec.dns_policy() == "None" && !spec.has_dns_config()) {
    return errors->Required(config, "must provide `dnsConfig` when `dnsPolicy` is None");
  }
  if (spec.dns_policy() == "None" && spec.dns_config().nameservers().empty()) {
    return errors->Required(config / "nameservers",
                            "must provide at least one DNS nameserver when `dnsPolicy` is None");
  }
  if (spec.dns_config().nameservers_size() > 3) {
    errors->Invalid(config / "nameservers", spec.dns_config().nameservers(),
                    "must not have more than 3 nameservers");
  }
  for (int i = 0; i < spec.dns_config().nameservers_size(); ++i) {
    const std::string& server = spec.dns_config().nameservers(i);
    errors->InvalidEach((config / "nameservers")[i], server, CheckIpLoosely(server));
  }
  CheckSearches(spec.dns_config().searches(), config / "searches", errors);
  for (int i = 0; i < spec.dns_config().options_size(); ++i) {
    if (spec.dns_config().options(i).name().empty()) {
      errors->Required((config / "options")[i], "must not be empty");
    }
  }
}

void CheckName(const std::string& name, NameCheck check, const Path& path, ErrorList* errors) {
  if (!name.empty()) errors->InvalidEach(path, name, check(name));
}

void CheckReferences(const corev1::PodSpec& spec, const Path& path, ErrorList* errors) {
  CheckName(spec.service_account_name(), CheckDns1123Subdomain, path / "serviceAccountName",
            errors);
  CheckName(spec.node_name(), CheckDns1123Subdomain, path / "nodeName", errors);
  CheckName(spec.hostname(), CheckDns1123Label, path / "hostname", errors);
  CheckName(spec.subdomain(), CheckDns1123Label, path / "subdomain", errors);
  CheckName(spec.priority_class_name(), CheckDns1123Subdomain, path / "priorityClassName", errors);
  CheckName(spec.runtime_class_name(), CheckDns1123Subdomain, path / "runtimeClassName", errors);
  for (int i = 0; i < spec.host_aliases_size(); ++i) {
    const corev1::HostAlias& alias = spec.host_aliases(i);
    const Path at = (path / "hostAliases")[i];
    errors->InvalidEach(at / "ip", alias.ip(), CheckIpLoosely(alias.ip()));
    for (int j = 0; j < alias.hostnames_size(); ++j) {
      errors->InvalidEach((at / "hostnames")[j], alias.hostnames(j),
                          CheckDns1123Subdomain(alias.hostnames(j)));
    }
  }
}

void CheckHostnameOverride(const corev1::PodSpec& spec, const Path& path, ErrorList* errors) {
  constexpr int64_t kLongest = 64;
  if (!spec.has_hostname_override()) return;
  if (spec.set_hostname_as_fqdn()) {
    errors->Forbidden(path, "may not be specified when setHostnameAsFQDN is true");
  }
  if (spec.host_network()) {
    errors->Forbidden(path, "may not be specified when hostNetwork is true");
  }
  if (spec.hostname_override().size() > kLongest) errors->TooLong(path, kLongest);
  errors->InvalidEach(path, spec.hostname_override(),
                      CheckDns1123Subdomain(spec.hostname_override()));
}

// Devices that are claimed for the pod, for its containers to name.
void CheckClaims(const corev1::PodSpec& spec, const Path& path, ErrorList* errors) {
  std::set<absl::string_view> names;
  for (int i = 0; i < spec.resource_claims_size(); ++i) {
    const corev1::PodResourceClaim& claim = spec.resource_claims(i);
    const Path at = path[i];
    if (claim.name().empty()) {
      errors->Required(at / "name");
    } else if (!names.insert(claim.name()).second) {
      errors->Duplicate(at / "name", claim.name());
    } else {
      errors->InvalidEach(at / "name", claim.name(), CheckDns1123Label(claim.name()));
    }
    if (claim.has_resource_claim_name() && claim.has_resource_claim_template_name()) {
      errors->Invalid(at, claim,
                      "at most one of `resourceClaimName` or `resourceClaimTemplateName` may be "
                      "specified");
    } else if (!claim.has_resource_claim_name() && !claim.has_resource_claim_template_name()) {
      errors->Invalid(at, claim,
                      "must specify one of: `resourceClaimName`, `resourceClaimTemplateName`");
    }
    if (claim.has_resource_claim_name()) {
      errors->InvalidEach(at / "resourceClaimName", claim.resource_claim_name(),
                          CheckDns1123Subdomain(claim.resource_claim_name()));
    }
    if (claim.has_resource_claim_template_name()) {
      errors->InvalidEach(at / "resourceClaimTemplateName", claim.resource_claim_template_name(),
                          CheckDns1123Subdomain(claim.resource_claim_template_name()));
    }
  }
}

// A pod that has users of its own shares none of the machine's namespaces in which they would be
// others.
void CheckHostUsers(const corev1::PodSpec& spec, const Path& path, ErrorList* errors) {
  if (!spec.has_host_users() || spec.host_users()) return;
  constexpr absl::string_view kWhy = "when `hostUsers` is false";
  if (spec.host_network()) errors->Forbidden(path / "hostNetwork", kWhy);
  if (spec.host_pid()) errors->Forbidden(path / "HostPID", kWhy);
  if (spec.host_ipc()) errors->Forbidden(path / "HostIPC", kWhy);
  ForEachContainer(spec, path, [&](const corev1::Container& container, const Path& at) {
    if (!container.volume_devices().empty()) errors->Forbidden(at / "volumeDevices", kWhy);
  });
}

// Variables are read from files only where an earlier container can have written them.
void CheckVariableFiles(const corev1::PodSpec& spec, const Path& path, ErrorList* errors) {
  std::map<absl::string_view, const corev1::Volume*> volumes;
  for (const corev1::Volume& volume : spec.volumes()) volumes.emplace(volume.name(), &volume);
  ForEachContainer(spec, path, [&](const corev1::Container& container, const Path& at) {
    for (int i = 0; i < container.env_size(); ++i) {
      if (!container.env(i).value_from().has_file_key_ref()) continue;
      const std::string& name = container.env(i).value_from().file_key_ref().volume_name();
      const Path name_at = (at / "env")[i] / "valueFrom" / "fileKeyRef" / "volumeName";
      const auto volume = volumes.find(name);
      if (volume == volumes.end()) {
        errors->NotFound(name_at, name);
      } else if (!volume->second->volume_source().has_empty_dir()) {
        errors->Invalid(name_at, name, "referenced volume must be of type emptyDir");
      }
    }
  });
}

// A pod lacks an account only if the ServiceAccount admission plugin is off, as under envtest.
void CheckTokensHaveAccount(const corev1::PodSpec& spec, const Path& path, ErrorList* errors) {
  if (!spec.service_account_name().empty()) return;
  for (int i = 0; i < spec.volumes_size(); ++i) {
    const auto& sources = spec.volumes(i).volume_source().projected().sources();
    for (int j = 0; j < sources.size(); ++j) {
      if (!sources[j].has_service_account_token()) continue;
      errors->Forbidden(
          ((path / "volumes")[i] / "projected" / "sources")[j] / "serviceAccountToken",
          "must not be specified when serviceAccountName is not set");
    }
  }
}

}  // namespace

void CheckPodSpec(const corev1::PodSpec& spec, const metav1::ObjectMeta* pod, const Path& path,
                  ErrorList* errors) {
  const Volumes volumes = CheckVolumes(spec, pod, path / "volumes", errors);
  const bool is_static = pod != nullptr && pod->annotations().contains(kMirrorAnnotation);
  if (is_static && !spec.resource_claims().empty()) {
    errors->Forbidden(Path("[]"), "static pods do not support resource claims");
  } else {
    CheckClaims(spec, path / "resourceClaims", errors);
  }
  CheckContainers(spec, pod != nullptr, volumes, path, errors);
  errors->OneOfRequired(path / "restartPolicy", spec.restart_policy(),
                        {"Always", "OnFailure", "Never"});
  CheckDns(spec, path, errors);
  CheckLabels(spec.node_selector(), path / "nodeSelector", errors);
  CheckPodSecurity(spec, path, errors);
  CheckReferences(spec, path, errors);
  if (spec.has_affinity()) CheckAffinity(spec.affinity(), path / "affinity", errors);
  CheckTolerations(spec.tolerations(), path / "tolerations", errors);
  CheckTopologySpread(spec, path / "topologySpreadConstraints", errors);
  CheckOverhead(spec.overhead(), path / "overhead", errors);
  CheckHostUsers(spec, path, errors);
  CheckHostnameOverride(spec, path / "hostnameOverride", errors);
  CheckPodOs(spec, path, errors);
  CheckHostProcess(spec, path, errors);
  CheckPodResources(spec, path / "resources", errors);
  CheckVariableFiles(spec, path, errors);
  if (spec.has_preemption_policy()) {
    errors->OneOfRequired(path / "preemptionPolicy", spec.preemption_policy(),
                          {"PreemptLowerPriority", "Never"});
  }
  if (spec.has_active_deadline_seconds() &&
      (spec.active_deadline_seconds() < 1 ||
       spec.active_deadline_seconds() > std::numeric_limits<int32_t>::max())) {
    errors->Invalid(path / "activeDeadlineSeconds", spec.active_deadline_seconds(),
                    "must be between 1 and 2147483647, inclusive");
  }
  std::set<std::string> gates;
  for (int i = 0; i < spec.scheduling_gates_size(); ++i) {
    const std::string& gate = spec.scheduling_gates(i).name();
    const Path at = (path / "schedulingGates")[i];
    errors->InvalidEach(at, gate, CheckQualifiedName(gate));
    if (!gates.insert(gate).second) errors->Duplicate(at, gate);
  }
  for (int i = 0; i < spec.readiness_gates_size(); ++i) {
    const std::string& type = spec.readiness_gates(i).condition_type();
    errors->InvalidEach((path / "readinessGates")[i] / "conditionType", type,
                        CheckQualifiedName(type));
  }
}

void CheckPodTemplate(const corev1::PodTemplateSpec& pod_template, const Path& path,
                      ErrorList* errors) {
  CheckLabels(pod_template.metadata().labels(), path / "labels", errors);
  CheckAnnotations(pod_template.metadata().annotations(), path / "annotations", errors);
  CheckPodAnnotations(pod_template.metadata().annotations(), pod_template.spec(),
                      path / "annotations", errors);
  CheckPodSpec(pod_template.spec(), nullptr, path / "spec", errors);
  CheckProfilesAgree(pod_template.metadata().annotations(), pod_template.spec(), path / "spec",
                     errors);
  if (!pod_template.spec().ephemeral_containers().empty()) {
    errors->Forbidden(path / "spec" / "ephemeralContainers",
                      "ephemeral containers not allowed in pod template");
  }
}

void CheckPod(const corev1::Pod& pod, ErrorList* errors) {
  const Path path("spec");
  CheckPodAnnotations(pod.metadata().annotations(), pod.spec(), Path("metadata.annotations"),
                      errors);
  CheckPodSpec(pod.spec(), &pod.metadata(), path, errors);
  CheckTokensHaveAccount(pod.spec(), path, errors);
  CheckProfilesAgree(pod.metadata().annotations(), pod.spec(), path, errors);
  if (!pod.spec().ephemeral_containers().empty()) {
    errors->Forbidden(path / "ephemeralContainers", "cannot be set on create");
  }
  if (pod.spec().scheduling_gates_size() > 0 && !pod.spec().node_name().empty()) {
    errors->Forbidden(path / "nodeName",
                      "cannot be set until all schedulingGates have been cleared");
  }
}

}  // namespace skiff::api
