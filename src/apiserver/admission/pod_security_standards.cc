#include "apiserver/admission/pod_security_standards.h"

#include <algorithm>
#include <set>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "api/kubernetes_version.h"

namespace skiff::apiserver {
namespace {

// What is asked of later versions is not known here.
constexpr int kNewest = api::kKubernetesMinor;

using NameList = std::vector<std::string>;
using NameSet = std::set<std::string>;

struct PodView {
  const metav1::ObjectMeta& meta;
  const corev1::PodSpec& spec;
  int minor;  // Of the standard that it is held to.

  bool own_users() const { return spec.has_host_users() && !spec.host_users(); }
  // These can neither set nor need what only Linux has.
  bool windows() const { return minor >= 25 && spec.os().name() == "windows"; }

  template <typename Visit>
  void ForEach(Visit visit) const {
    for (const corev1::Container& container : spec.init_containers()) visit(container);
    for (const corev1::Container& container : spec.containers()) visit(container);
    for (const corev1::EphemeralContainer& container : spec.ephemeral_containers()) {
      visit(container.ephemeral_container_common());
    }
  }
  // The names of those that are so.
  template <typename Is>
  NameList Those(Is is) const {
    NameList out;
    ForEach([&](const auto& container) {
      if (is(container)) out.push_back(container.name());
    });
    return out;
  }
};

template <typename Names>
std::string Quote(const Names& names) {
  return names.empty() ? "" : absl::StrCat("\"", absl::StrJoin(names, "\", \""), "\"");
}

std::string Plural(absl::string_view what, size_t count) {
  return absl::StrCat(what, count == 1 ? "" : "s");
}

template <typename Names>
std::string Containers(const Names& names) {
  return absl::StrCat(Plural("container", names.size()), " ", Quote(names));
}

// `pod and containers "a", "b"`; empty if neither does it.
std::string Culprits(bool pod, const NameList& containers) {
  NameList out;
  if (pod) out.push_back("pod");
  if (!containers.empty()) out.push_back(Containers(containers));
  return absl::StrJoin(out, " and ");
}

// No reason: nothing is wrong.
Violation Unless(bool fine, const char* reason, std::string detail) {
  return fine ? Violation() : Violation{reason, std::move(detail)};
}

// ---- baseline

bool IsAllowedProfile(const std::string& type) {
  return type == "RuntimeDefault" || type == "Localhost";
}

Violation AppArmor(const PodView& pod) {
  NameSet values;
  const auto is_bad = [&values](const auto& security) {
    const std::string& type = security.app_armor_profile().type();
    const bool bad = security.has_app_armor_profile() && !IsAllowedProfile(type);
    if (bad) values.insert(type);
    return bad;
  };
  const bool whole = is_bad(pod.spec.security_context());
  std::string who =
      Culprits(whole, pod.Those([&](const auto& each) { return is_bad(each.security_context()); }));
  NameSet annotations;
  for (const auto& [key, value] : pod.meta.annotations()) {
    if (!absl::StartsWith(key, "container.apparmor.security.beta.kubernetes.io/")) continue;
    if (value.empty() || value == "runtime/default" || absl::StartsWith(value, "localhost/")) {
      continue;
    }
    annotations.insert(absl::StrCat(key, "=\"", absl::Utf8SafeCEscape(value), "\""));
  }
  if (!annotations.empty()) {
    absl::StrAppend(&who, who.empty() ? "" : " and ", Plural("annotation", annotations.size()));
  }
  NameList all(values.begin(), values.end());
  all.insert(all.end(), annotations.begin(), annotations.end());
  return Unless(who.empty(),
                all.size() == 1 ? "forbidden AppArmor profile" : "forbidden AppArmor profiles",
                absl::StrCat(who, " must not set AppArmor profile type to ", Quote(all)));
}

Violation BaselineCapabilities(const PodView& pod) {
  static const auto* const kUsual =
      new NameSet({"AUDIT_WRITE", "CHOWN", "DAC_OVERRIDE", "FOWNER", "FSETID", "KILL", "MKNOD",
                   "NET_BIND_SERVICE", "SETFCAP", "SETGID", "SETPCAP", "SETUID", "SYS_CHROOT"});
  NameSet added;
  const NameList who = pod.Those([&added](const auto& container) {
    bool bad = false;
    for (const std::string& one : container.security_context().capabilities().add()) {
      if (kUsual->contains(one)) continue;
      added.insert(one);
      bad = true;
    }
    return bad;
  });
  return Unless(who.empty(), "non-default capabilities",
                absl::StrCat(Containers(who), " must not include ", Quote(added),
                             " in securityContext.capabilities.add"));
}

Violation HostNamespaces(const PodView& pod) {
  NameList shared;
  if (pod.spec.host_network()) shared.push_back("hostNetwork=true");
  if (pod.spec.host_pid()) shared.push_back("hostPID=true");
  if (pod.spec.host_ipc()) shared.push_back("hostIPC=true");
  return Unless(shared.empty(), "host namespaces", absl::StrJoin(shared, ", "));
}

// Containers that are processes of the machine, on its own files.
Violation ProcessRuntime(const PodView& pod) {
  return Unless(pod.spec.runtime_class_name() != "process", "host processes",
                "pod must not set runtimeClassName=\"process\"");
}

Violation HostPaths(const PodView& pod) {
  NameList volumes;
  for (const corev1::Volume& volume : pod.spec.volumes()) {
    if (volume.volume_source().has_host_path()) volumes.push_back(volume.name());
  }
  return Unless(volumes.empty(), "hostPath volumes",
                absl::StrCat(Plural("volume", volumes.size()), " ", Quote(volumes)));
}

Violation HostPorts(const PodView& pod) {
  NameSet ports;
  const NameList who = pod.Those([&ports](const auto& container) {
    bool bad = false;
    for (const corev1::ContainerPort& port : container.ports()) {
      if (port.host_port() == 0) continue;
      ports.insert(absl::StrCat(port.host_port()));
      bad = true;
    }
    return bad;
  });
  return Unless(who.empty(), "hostPort",
                absl::StrCat(Containers(who), who.size() == 1 ? " uses " : " use ",
                             Plural("hostPort", ports.size()), " ", absl::StrJoin(ports, ", ")));
}

Violation ProbedHosts(const PodView& pod) {
  NameSet who;
  NameSet hosts;
  pod.ForEach([&](const auto& container) {
    const auto look = [&](const auto& handler) {
      for (const std::string* host : {&handler.http_get().host(), &handler.tcp_socket().host()}) {
        if (host->empty()) continue;
        who.insert(container.name());
        hosts.insert(*host);
      }
    };
    look(container.liveness_probe().handler());
    look(container.readiness_probe().handler());
    look(container.startup_probe().handler());
    look(container.lifecycle().post_start());
    look(container.lifecycle().pre_stop());
  });
  return Unless(who.empty(), "probe or lifecycle host",
                absl::StrCat(Containers(who), who.size() == 1 ? " uses " : " use ",
                             Plural("probe or lifecycle host", hosts.size()), " ", Quote(hosts)));
}

Violation Privileged(const PodView& pod) {
  const NameList who =
      pod.Those([](const auto& each) { return each.security_context().privileged(); });
  return Unless(who.empty(), "privileged",
                absl::StrCat(Containers(who), " must not set securityContext.privileged=true"));
}

Violation RestrictedProcMount(const PodView& pod) {
  NameSet mounts;
  const NameList who = pod.Those([&mounts](const auto& container) {
    const auto& security = container.security_context();
    const bool bad = security.has_proc_mount() && security.proc_mount() != "Default";
    if (bad) mounts.insert(security.proc_mount());
    return bad;
  });
  return Unless(
      who.empty(), "procMount",
      absl::StrCat(Containers(who), " must not set securityContext.procMount to ", Quote(mounts)));
}

Violation ProcMount(const PodView& pod) {
  return pod.minor >= 35 && pod.own_users() ? Violation() : RestrictedProcMount(pod);
}

Violation SeLinux(const PodView& pod) {
  NameSet types;
  bool user = false;
  bool role = false;
  const auto is_bad = [&](const corev1::SELinuxOptions& options) {
    const std::string& type = options.type();
    const bool usual = type.empty() || type == "container_t" || type == "container_init_t" ||
                       type == "container_kvm_t" ||
                       (type == "container_engine_t" && pod.minor >= 31);
    if (!usual) types.insert(type);
    user = user || !options.user().empty();
    role = role || !options.role().empty();
    return !usual || !options.user().empty() || !options.role().empty();
  };
  const bool whole = is_bad(pod.spec.security_context().se_linux_options());
  const std::string who = Culprits(whole, pod.Those([&](const auto& each) {
    return is_bad(each.security_context().se_linux_options());
  }));
  NameList what;
  if (!types.empty()) {
    what.push_back(absl::StrCat(Plural("type", types.size()), " ", Quote(types)));
  }
  if (user) what.push_back("user may not be set");
  if (role) what.push_back("role may not be set");
  return Unless(who.empty(), "seLinuxOptions",
                absl::StrCat(who, " set forbidden securityContext.seLinuxOptions: ",
                             absl::StrJoin(what, "; ")));
}

// Where profiles were annotations.
Violation AnnotatedSeccomp(const PodView& pod) {
  NameSet bad;
  const auto look = [&](const std::string& key) {
    const auto found = pod.meta.annotations().find(key);
    if (found == pod.meta.annotations().end()) return;
    const std::string& value = found->second;
    if (value == "runtime/default" || value == "docker/default" ||
        absl::StartsWith(value, "localhost/")) {
      return;
    }
    bad.insert(absl::StrCat(key, "=\"", absl::Utf8SafeCEscape(value), "\""));
  };
  look("seccomp.security.alpha.kubernetes.io/pod");
  pod.ForEach([&](const auto& container) {
    look(absl::StrCat("container.seccomp.security.alpha.kubernetes.io/", container.name()));
  });
  return Unless(
      bad.empty(), "seccompProfile",
      absl::StrCat("forbidden ", Plural("annotation", bad.size()), " ", absl::StrJoin(bad, ", ")));
}

Violation ForbiddenSeccomp(const PodView& pod) {
  NameSet values;
  const auto is_bad = [&values](const auto& security) {
    const std::string& type = security.seccomp_profile().type();
    const bool bad = security.has_seccomp_profile() && !IsAllowedProfile(type);
    if (bad) values.insert(type);
    return bad;
  };
  const bool whole = is_bad(pod.spec.security_context());
  const std::string who =
      Culprits(whole, pod.Those([&](const auto& each) { return is_bad(each.security_context()); }));
  return Unless(
      who.empty(), "seccompProfile",
      absl::StrCat(who, " must not set securityContext.seccompProfile.type to ", Quote(values)));
}

Violation BaselineSeccomp(const PodView& pod) {
  return pod.minor < 19 ? AnnotatedSeccomp(pod) : ForbiddenSeccomp(pod);
}

Violation Sysctls(const PodView& pod) {
  static constexpr struct {
    absl::string_view name;
    int since;
  } kSafe[] = {
      {"kernel.shm_rmid_forced", 0},
      {"net.ipv4.ip_local_port_range", 0},
      {"net.ipv4.tcp_syncookies", 0},
      {"net.ipv4.ping_group_range", 0},
      {"net.ipv4.ip_unprivileged_port_start", 0},
      {"net.ipv4.ip_local_reserved_ports", 27},
      {"net.ipv4.tcp_keepalive_time", 29},
      {"net.ipv4.tcp_fin_timeout", 29},
      {"net.ipv4.tcp_keepalive_intvl", 29},
      {"net.ipv4.tcp_keepalive_probes", 29},
      {"net.ipv4.tcp_rmem", 32},
      {"net.ipv4.tcp_wmem", 32},
      {"net.ipv4.tcp_slow_start_after_idle", 37},
      {"net.ipv4.tcp_notsent_lowat", 37},
  };
  NameList bad;
  for (const corev1::Sysctl& sysctl : pod.spec.security_context().sysctls()) {
    const bool safe = std::any_of(std::begin(kSafe), std::end(kSafe), [&](const auto& one) {
      return one.name == sysctl.name() && one.since <= pod.minor;
    });
    if (!safe) bad.push_back(sysctl.name());
  }
  return Unless(bad.empty(), "forbidden sysctls", absl::StrJoin(bad, ", "));
}

Violation WindowsHostProcess(const PodView& pod) {
  const std::string who = Culprits(
      pod.spec.security_context().windows_options().host_process(), pod.Those([](const auto& each) {
        return each.security_context().windows_options().host_process();
      }));
  return Unless(who.empty(), "hostProcess",
                absl::StrCat(who, " must not set securityContext.windowsOptions.hostProcess=true"));
}

// ---- restricted

Violation PrivilegeEscalation(const PodView& pod) {
  if (pod.windows()) return {};
  const NameList who = pod.Those([](const auto& each) {
    const auto& security = each.security_context();
    return !security.has_allow_privilege_escalation() || security.allow_privilege_escalation();
  });
  return Unless(
      who.empty(), "allowPrivilegeEscalation != false",
      absl::StrCat(Containers(who), " must set securityContext.allowPrivilegeEscalation=false"));
}

Violation RestrictedCapabilities(const PodView& pod) {
  if (pod.windows()) return {};
  const NameList keeping = pod.Those([](const auto& each) {
    const auto& drop = each.security_context().capabilities().drop();
    return std::find(drop.begin(), drop.end(), "ALL") == drop.end();
  });
  NameSet added;
  const NameList adding = pod.Those([&added](const auto& each) {
    bool bad = false;
    for (const std::string& one : each.security_context().capabilities().add()) {
      if (one == "NET_BIND_SERVICE") continue;
      added.insert(one);
      bad = true;
    }
    return bad;
  });
  NameList what;
  if (!keeping.empty()) {
    what.push_back(
        absl::StrCat(Containers(keeping), " must set securityContext.capabilities.drop=[\"ALL\"]"));
  }
  if (!adding.empty()) {
    what.push_back(absl::StrCat(Containers(adding), " must not include ", Quote(added),
                                " in securityContext.capabilities.add"));
  }
  return Unless(what.empty(), "unrestricted capabilities", absl::StrJoin(what, "; "));
}

// The name in JSON of what the volume is, "unknown" for what is not restricted and for nothing.
std::string RestrictedTypeOf(const corev1::VolumeSource& source) {
  const auto& of = *source.GetReflection();
  std::vector<const google::protobuf::FieldDescriptor*> set;
  of.ListFields(source, &set);
  return set.empty() ? "unknown" : set[0]->json_name();
}

Violation RestrictedVolumes(const PodView& pod) {
  static const auto* const kFine =
      new NameSet({"configMap", "csi", "downwardAPI", "emptyDir", "ephemeral", "image",
                   "persistentVolumeClaim", "projected", "secret"});
  NameList who;
  NameSet types;
  for (const corev1::Volume& volume : pod.spec.volumes()) {
    const std::string type = RestrictedTypeOf(volume.volume_source());
    if (kFine->contains(type)) continue;
    who.push_back(volume.name());
    types.insert(type);
  }
  return Unless(who.empty(), "restricted volume types",
                absl::StrCat(Plural("volume", who.size()), " ", Quote(who),
                             who.size() == 1 ? " uses " : " use ",
                             Plural("restricted volume type", types.size()), " ", Quote(types)));
}

Violation RunAsNonRoot(const PodView& pod) {
  if (pod.minor >= 35 && pod.own_users()) return {};
  const auto& whole = pod.spec.security_context();
  const std::string who = Culprits(
      whole.has_run_as_non_root() && !whole.run_as_non_root(), pod.Those([](const auto& each) {
        const auto& security = each.security_context();
        return security.has_run_as_non_root() && !security.run_as_non_root();
      }));
  if (!who.empty()) {
    return {"runAsNonRoot != true",
            absl::StrCat(who, " must not set securityContext.runAsNonRoot=false")};
  }
  const NameList silent = pod.Those([&whole](const auto& each) {
    return !whole.run_as_non_root() && !each.security_context().has_run_as_non_root();
  });
  return Unless(
      silent.empty(), "runAsNonRoot != true",
      absl::StrCat("pod or ", Containers(silent), " must set securityContext.runAsNonRoot=true"));
}

Violation RunAsUser(const PodView& pod) {
  if (pod.minor >= 35 && pod.own_users()) return {};
  const auto is_root = [](const auto& security) {
    return security.has_run_as_user() && security.run_as_user() == 0;
  };
  const std::string who =
      Culprits(is_root(pod.spec.security_context()),
               pod.Those([&](const auto& each) { return is_root(each.security_context()); }));
  return Unless(who.empty(), "runAsUser=0", absl::StrCat(who, " must not set runAsUser=0"));
}

Violation RestrictedSeccomp(const PodView& pod) {
  if (pod.windows()) return {};
  Violation forbidden = ForbiddenSeccomp(pod);
  if (!forbidden.reason.empty()) return forbidden;
  const bool whole = pod.spec.security_context().has_seccomp_profile();
  const NameList silent = pod.Those([whole](const auto& each) {
    return !whole && !each.security_context().has_seccomp_profile();
  });
  return Unless(silent.empty(), "seccompProfile",
                absl::StrCat("pod or ", Containers(silent),
                             " must set securityContext.seccompProfile.type to \"RuntimeDefault\" "
                             "or \"Localhost\""));
}

constexpr int kNever = kNewest + 1;

struct Demand {
  Violation (*check)(const PodView& pod);
  int since = 0;  // Of the level where it stands.
  // Of a baseline one: since when the restricted level has a stricter one instead.
  int replaced = kNever;
};

// In the order in which Kubernetes tells of them.
constexpr Demand kBaselineDemands[] = {
    {AppArmor},
    {BaselineCapabilities, 0, 22},
    {HostNamespaces},
    {HostPaths, 0, 0},
    {ProcessRuntime},
    {HostPorts},
    {ProbedHosts, 34},
    {Privileged},
    {ProcMount, 0, 35},
    {SeLinux},
    {BaselineSeccomp, 0, 19},
    {Sysctls},
    {WindowsHostProcess},
};
constexpr Demand kRestrictedDemands[] = {
    {PrivilegeEscalation, 8},
    {RestrictedCapabilities, 22},
    {RestrictedProcMount, 35},
    {RestrictedVolumes},
    {RunAsNonRoot},
    {RunAsUser, 23},
    {RestrictedSeccomp, 19},
};

}  // namespace

std::string SecurityStandard::ToString() const {
  static constexpr const char* kLevels[] = {"privileged", "baseline", "restricted"};
  const std::string version = minor == kLatest ? "latest" : absl::StrCat("v1.", minor);
  return absl::StrCat(kLevels[static_cast<int>(level)], ":", version);
}

Violations FindViolations(const SecurityStandard& standard, const metav1::ObjectMeta& meta,
                          const corev1::PodSpec& spec) {
  Violations out;
  if (standard.level == SecurityLevel::kPrivileged) return out;
  const bool latest = standard.minor == SecurityStandard::kLatest;
  const PodView pod{meta, spec, latest ? kNewest : std::min(standard.minor, kNewest)};
  const auto add = [&](const Demand& demand) {
    if (demand.since > pod.minor) return;
    Violation violation = demand.check(pod);
    if (!violation.reason.empty()) out.push_back(std::move(violation));
  };
  const bool restricted = standard.level == SecurityLevel::kRestricted;
  for (const Demand& demand : kBaselineDemands) {
    if (!restricted || demand.replaced > pod.minor) add(demand);
  }
  if (!restricted) return out;
  for (const Demand& demand : kRestrictedDemands) add(demand);
  return out;
}

std::string ReasonsOf(const Violations& violations) {
  return absl::StrJoin(violations, ", ", [](std::string* out, const Violation& one) {
    absl::StrAppend(out, one.reason);
  });
}

std::string DetailsOf(const Violations& violations) {
  return absl::StrJoin(violations, ", ", [](std::string* out, const Violation& one) {
    absl::StrAppend(out, one.reason);
    if (!one.detail.empty()) absl::StrAppend(out, " (", one.detail, ")");
  });
}

}  // namespace skiff::apiserver
