// What is allowed in a pod but hardly meant.
#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "api/validation/names.h"
#include "api/validation/warnings.h"

namespace skiff::api {
namespace {

using Container = corev1::Container;

// A file that a volume holds, and who brings it there: "" where only one can.
struct File {
  std::string path;
  std::string source;

  bool operator==(const File&) const = default;
  std::string ToString() const {
    return absl::StrCat(JsonOf(path), source.empty() ? "" : absl::StrCat(" (", source, ")"));
  }
};

// Files of one volume: none may be where another is, or a directory on the way to it.
class Files {
 public:
  Files(const corev1::Volume& volume, const std::string& what, Warnings* warnings)
      : head_(absl::StrCat("volume ", JsonOf(volume.name()), " (", what, ")")),
        warnings_(warnings) {}

  void Add(absl::string_view path, const std::string& source) {
    File added{std::string(absl::StripSuffix(path, "/")), source};
    for (const File& other : files_) {
      if (!Meet(added, other)) continue;
      warnings_->push_back(absl::StrCat(head_, ": overlapping paths: ", added.ToString(), " with ",
                                        other.ToString()));
    }
    files_.push_back(std::move(added));
  }
  template <typename Items>
  void AddAll(const Items& items, const std::string& source = "") {
    for (const auto& item : items) Add(item.path(), source);
  }
  void SayEmpty() { warnings_->push_back(absl::StrCat(head_, " has no sources provided")); }

 private:
  static bool Meet(const File& a, const File& b) {
    if (a.path.empty() || b.path.empty()) return false;
    return absl::StartsWith(absl::StrCat(a.path, "/"), absl::StrCat(b.path, "/")) ||
           absl::StartsWith(absl::StrCat(b.path, "/"), absl::StrCat(a.path, "/"));
  }

  const std::string head_;
  Warnings* warnings_;
  std::vector<File> files_;
};

void LookAtProjection(const corev1::Volume& volume, Warnings* warnings) {
  Files files(volume, "Projected", warnings);
  for (const corev1::VolumeProjection& source : volume.volume_source().projected().sources()) {
    if (source.has_config_map()) {
      const std::string& name = source.config_map().local_object_reference().name();
      files.AddAll(source.config_map().items(), absl::StrCat("ConfigMap ", JsonOf(name)));
    } else if (source.has_secret()) {
      const std::string& name = source.secret().local_object_reference().name();
      files.AddAll(source.secret().items(), absl::StrCat("Secret ", JsonOf(name)));
    } else if (source.has_downward_api()) {
      files.AddAll(source.downward_api().items(), "DownwardAPI");
    } else if (source.has_service_account_token()) {
      files.Add(source.service_account_token().path(), "ServiceAccountToken");
    } else if (source.has_cluster_trust_bundle()) {
      const auto& bundle = source.cluster_trust_bundle();
      files.Add(bundle.path(),
                absl::StrCat("ClusterTrustBundle ",
                             JsonOf(bundle.has_name() ? bundle.name() : bundle.signer_name())));
    } else if (source.has_pod_certificate()) {
      const auto& certificate = source.pod_certificate();
      files.Add(certificate.credential_bundle_path(), "PodCertificate credential bundle");
      files.Add(certificate.key_path(), "PodCertificate key");
      files.Add(certificate.certificate_chain_path(), "PodCertificate chain");
    } else {
      files.SayEmpty();
    }
  }
}

void LookAtFiles(const corev1::Volume& volume, Warnings* warnings) {
  const corev1::VolumeSource& source = volume.volume_source();
  if (source.has_config_map()) {
    const std::string& name = source.config_map().local_object_reference().name();
    Files(volume, absl::StrCat("ConfigMap ", JsonOf(name)), warnings)
        .AddAll(source.config_map().items());
  }
  if (source.has_secret()) {
    Files(volume, absl::StrCat("Secret ", JsonOf(source.secret().secret_name())), warnings)
        .AddAll(source.secret().items());
  }
  if (source.has_downward_api()) {
    Files(volume, "DownwardAPI", warnings).AddAll(source.downward_api().items());
  }
  if (source.has_projected()) LookAtProjection(volume, warnings);
}

void LookAtVolumes(const corev1::PodSpec& spec, const Path& path, Warnings* warnings) {
  for (int i = 0; i < spec.volumes_size(); ++i) {
    const corev1::VolumeSource& source = spec.volumes(i).volume_source();
    const auto deprecated = [&](bool given, absl::string_view member, absl::string_view since) {
      if (given) warnings->push_back(absl::StrCat((path[i] / member).text(), ": ", since));
    };
    deprecated(source.has_photon_persistent_disk(), "photonPersistentDisk",
               "deprecated in v1.11, non-functional in v1.16+");
    deprecated(source.has_git_repo(), "gitRepo",
               "deprecated in v1.11, and disabled by default in v1.33+");
    deprecated(source.has_scale_io(), "scaleIO", "deprecated in v1.16, non-functional in v1.22+");
    deprecated(source.has_flocker(), "flocker", "deprecated in v1.22, non-functional in v1.25+");
    deprecated(source.has_storageos(), "storageOS",
               "deprecated in v1.22, non-functional in v1.25+");
    deprecated(source.has_quobyte(), "quobyte", "deprecated in v1.22, non-functional in v1.25+");
    deprecated(source.has_glusterfs(), "glusterfs",
               "deprecated in v1.25, non-functional in v1.26+");
    if (source.has_ephemeral()) {
      LookAtAmounts(source.ephemeral().volume_claim_template().spec().resources(),
                    path[i] / "ephemeral" / "volumeClaimTemplate" / "spec" / "resources", warnings);
    }
    deprecated(source.has_cephfs(), "cephfs", "deprecated in v1.28, non-functional in v1.31+");
    deprecated(source.has_rbd(), "rbd", "deprecated in v1.28, non-functional in v1.31+");
  }
  for (const corev1::Volume& volume : spec.volumes()) LookAtFiles(volume, warnings);
}

// A variable that is set again, not from what it was.
void LookAtVariables(const Container& container, const Path& path, Warnings* warnings) {
  std::set<absl::string_view> names;
  for (int i = 0; i < container.env_size(); ++i) {
    const corev1::EnvVar& variable = container.env(i);
    if (names.insert(variable.name()).second) continue;
    const std::string before = absl::StrCat("$(", variable.name(), ")");
    if (!variable.has_value_from() && variable.value() != before &&
        absl::StrContains(variable.value(), before)) {
      continue;
    }
    warnings->push_back(absl::StrCat(path[i].text(), ": hides previous definition of ",
                                     JsonOf(variable.name()),
                                     ", which may be dropped when using apply"));
  }
}

// Ports of all containers of a pod, which share its addresses.
class PortWarnings {
 public:
  explicit PortWarnings(Warnings* warnings) : warnings_(warnings) {}

  void Look(const Container& container, const Path& path) {
    for (int i = 0; i < container.ports_size(); ++i) Look(container.ports(i), path[i]);
  }

 private:
  struct Seen {
    std::string at;
    const corev1::ContainerPort* port;
  };

  void Look(const corev1::ContainerPort& port, const Path& path) {
    if (warnings_->is_full()) return;
    const std::string at(path.text());
    if (!port.host_ip().empty() && port.host_port() == 0) {
      warnings_->push_back(absl::StrCat(at, ": hostIP set without hostPort: ", JsonOf(port)));
    }
    std::vector<Seen>& others = ports_[absl::StrCat(port.container_port(), "/", port.protocol())];
    for (const Seen& other : others) {
      const absl::string_view how = Clash(port, *other.port);
      if (how.empty()) continue;
      warnings_->push_back(absl::StrCat(at, ": ", how, " port definition with ", other.at));
    }
    others.push_back({at, &port});
    if (port.name().empty()) return;
    const auto [first, is_new] = names_.insert({port.name(), at});
    if (is_new) return;
    warnings_->push_back(
        absl::StrCat(at, ": duplicate port name ", JsonOf(port.name()), " with ", first->second,
                     ", services and probes that select ports by name will use ", first->second));
  }
  static absl::string_view Clash(const corev1::ContainerPort& a, const corev1::ContainerPort& b) {
    if (a.host_ip() == b.host_ip() && a.host_port() == b.host_port()) return "duplicate";
    if (a.host_port() == 0 || b.host_port() == 0) return "overlapping";
    const bool one_is_any = a.host_ip().empty() != b.host_ip().empty();
    return a.host_port() == b.host_port() && one_is_any ? "dangerously ambiguous" : "";
  }

  Warnings* warnings_;
  std::map<std::string, std::vector<Seen>> ports_;
  std::map<std::string, std::string> names_;
};

void LookAtContainers(const corev1::PodSpec& spec, const Path& path, Warnings* warnings) {
  PortWarnings ports(warnings);
  const auto look = [&](const auto& containers, const Path& list) {
    for (int i = 0; i < containers.size(); ++i) {
      LookAtAmounts(containers[i].resources(), list[i] / "resources", warnings);
      LookAtVariables(containers[i], list[i] / "env", warnings);
      ports.Look(containers[i], list[i] / "ports");
    }
  };
  look(spec.init_containers(), path / "initContainers");
  look(spec.containers(), path / "containers");
}

void SayNoMatch(const Path& path, Warnings* warnings) {
  warnings->push_back(absl::StrCat((path / "labelSelector").text(),
                                   ": a null labelSelector results in matching no pod"));
}

template <typename Affinity>
void LookAtPodAffinity(const Affinity& affinity, const Path& path, Warnings* warnings) {
  const auto& required = affinity.required_during_scheduling_ignored_during_execution();
  for (int i = 0; i < required.size(); ++i) {
    if (required[i].has_label_selector()) continue;
    SayNoMatch((path / "requiredDuringSchedulingIgnoredDuringExecution")[i], warnings);
  }
  const auto& preferred = affinity.preferred_during_scheduling_ignored_during_execution();
  for (int i = 0; i < preferred.size(); ++i) {
    if (preferred[i].pod_affinity_term().has_label_selector()) continue;
    SayNoMatch((path / "preferredDuringSchedulingIgnoredDuringExecution")[i] / "podAffinityTerm",
               warnings);
  }
}

void LookAtNodeAffinity(const corev1::NodeAffinity& nodes, const Path& path, Warnings* warnings) {
  LookAtNodeSelector(nodes.required_during_scheduling_ignored_during_execution(),
                     path / "requiredDuringSchedulingIgnoredDuringExecution", warnings);
  for (int i = 0; i < nodes.preferred_during_scheduling_ignored_during_execution_size(); ++i) {
    LookAtNodeTerm(nodes.preferred_during_scheduling_ignored_during_execution(i).preference(), true,
                   (path / "preferredDuringSchedulingIgnoredDuringExecution")[i] / "preference",
                   warnings);
  }
}

void LookAtPlacement(const corev1::PodSpec& spec, const Path& path, Warnings* warnings) {
  for (const auto& label : spec.node_selector()) {
    const std::string why = WhyDeprecated(label.first);
    if (why.empty()) continue;
    const Path at = (path / "nodeSelector").Key(label.first);
    warnings->push_back(absl::StrCat(at.text(), ": ", why));
  }
  if (spec.affinity().has_node_affinity()) {
    LookAtNodeAffinity(spec.affinity().node_affinity(), path / "affinity" / "nodeAffinity",
                       warnings);
  }
  for (int i = 0; i < spec.topology_spread_constraints_size(); ++i) {
    const corev1::TopologySpreadConstraint& constraint = spec.topology_spread_constraints(i);
    const Path at = (path / "topologySpreadConstraints")[i];
    const std::string why = WhyDeprecated(constraint.topology_key());
    if (!why.empty()) {
      warnings->push_back(
          absl::StrCat((at / "topologyKey").text(), ": ", constraint.topology_key(), " is ", why));
    }
    if (!constraint.has_label_selector()) SayNoMatch(at, warnings);
  }
}

// Kubernetes once took them for fields.
void LookAtAnnotations(const Labels& annotations, const Path& path, Warnings* warnings) {
  static constexpr std::pair<absl::string_view, absl::string_view> kOld[] = {
      {"scheduler.alpha.kubernetes.io/critical-pod",
       "non-functional in v1.16+; use the \"priorityClassName\" field instead"},
      {"security.alpha.kubernetes.io/sysctls",
       "non-functional in v1.11+; use the \"sysctls\" field instead"},
      {"security.alpha.kubernetes.io/unsafe-sysctls",
       "non-functional in v1.11+; use the \"sysctls\" field instead"},
  };
  for (const auto& [key, why] : kOld) {
    if (!annotations.contains(std::string(key))) continue;
    warnings->push_back(absl::StrCat(path.Key(key).text(), ": ", why));
  }
}

// Of what is allowed to whom there are fields now; the annotations alone do nothing.
void LookAtSeccomp(const Labels& annotations, const corev1::PodSpec& spec, const Path& path,
                   Warnings* warnings) {
  const auto look = [&](const std::string& key, bool has_field) {
    if (has_field || !annotations.contains(key)) return;
    warnings->push_back(
        absl::StrCat(path.Key(key).text(),
                     ": non-functional in v1.27+; use the \"seccompProfile\" field instead"));
  };
  look("seccomp.security.alpha.kubernetes.io/pod", spec.security_context().has_seccomp_profile());
  ForEachContainer(spec, Path(), [&](const Container& container, const Path&) {
    look(absl::StrCat("container.seccomp.security.alpha.kubernetes.io/", container.name()),
         container.security_context().has_seccomp_profile());
  });
}

// Those after the first of that name, or address, are for nothing.
template <typename List, typename Member>
void LookAtRepeated(const List& list, Member member, absl::string_view what, const Path& path,
                    Warnings* warnings) {
  std::set<absl::string_view> seen;
  for (int i = 0; i < list.size(); ++i) {
    const std::string& text = (list[i].*member)();
    if (seen.insert(text).second) continue;
    warnings->push_back(
        absl::StrCat((path[i] / what).text(), ": duplicate ", what, " ", JsonOf(text)));
  }
}

}  // namespace

void LookAtPod(const metav1::ObjectMeta& meta, const corev1::PodSpec& spec, const Path& path,
               Warnings* warnings) {
  const Path at = path / "spec";
  LookAtPlacement(spec, at, warnings);
  if (!meta.annotations().empty()) {
    LookAtAnnotations(meta.annotations(), path / "metadata" / "annotations", warnings);
    LookAtSeccomp(meta.annotations(), spec, path / "metadata" / "annotations", warnings);
  }
  LookAtVolumes(spec, at / "volumes", warnings);
  LookAtRepeated(spec.host_aliases(), &corev1::HostAlias::ip, "ip", at / "hostAliases", warnings);
  for (int i = 0; i < spec.host_aliases_size(); ++i) {
    LookAtIp(spec.host_aliases(i).ip(), (at / "hostAliases")[i] / "ip", warnings);
  }
  for (int i = 0; i < spec.dns_config().nameservers_size(); ++i) {
    LookAtIp(spec.dns_config().nameservers(i), (at / "dnsConfig" / "nameservers")[i], warnings);
  }
  const auto& secrets = spec.image_pull_secrets();
  const Path secrets_path = at / "imagePullSecrets";
  LookAtRepeated(secrets, &corev1::LocalObjectReference::name, "name", secrets_path, warnings);
  for (int i = 0; i < secrets.size(); ++i) {
    if (!secrets[i].name().empty()) continue;
    warnings->push_back(
        absl::StrCat((secrets_path[i] / "name").text(), ": invalid empty name \"\""));
  }
  LookAtContainers(spec, at, warnings);
  if (spec.termination_grace_period_seconds() < 0) {
    warnings->push_back(
        absl::StrCat((at / "terminationGracePeriodSeconds").text(),
                     ": must be >= 0; negative values are invalid and will be treated as 1"));
  }
  if (!spec.has_affinity()) return;
  const Path affinity = at / "affinity";
  LookAtPodAffinity(spec.affinity().pod_affinity(), affinity / "podAffinity", warnings);
  LookAtPodAffinity(spec.affinity().pod_anti_affinity(), affinity / "podAntiAffinity", warnings);
}

}  // namespace skiff::api
