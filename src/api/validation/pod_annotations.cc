#include <optional>
#include <set>
#include <string>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "api/egress.h"
#include "api/pod_isolation.h"
#include "api/validation/addresses.h"
#include "api/validation/kinds.h"

namespace skiff::api {
namespace {

constexpr absl::string_view kAppArmor = "container.apparmor.security.beta.kubernetes.io/";
constexpr absl::string_view kSeccomp = "seccomp.security.alpha.kubernetes.io/pod";
constexpr absl::string_view kContainerSeccomp = "container.seccomp.security.alpha.kubernetes.io/";
constexpr char kDeletionCost[] = "controller.kubernetes.io/pod-deletion-cost";

bool IsDeletionCost(absl::string_view text) {
  int32_t cost = 0;
  const bool begins_well =
      text == "0" || (!text.empty() && absl::StrContains("-123456789", text[0]));
  return begins_well && absl::SimpleAtoi(text, &cost);
}

void CheckSeccompProfile(const std::string& profile, const Path& path, ErrorList* errors) {
  if (profile == "runtime/default" || profile == "docker/default" || profile == "unconfined")
    return;
  absl::string_view file = profile;
  if (absl::ConsumePrefix(&file, "localhost/")) {
    CheckLocalPath(std::string(file), path, errors);
  } else {
    errors->Invalid(path, profile, "must be a valid seccomp profile");
  }
}

std::set<std::string> ContainersOf(const corev1::PodSpec& spec) {
  std::set<std::string> out;
  ForEachContainer(spec, Path(),
                   [&](const corev1::Container& one, const Path&) { out.insert(one.name()); });
  return out;
}

void CheckAppArmorProfile(const std::string& container, const std::string& profile,
                          const std::set<std::string>& containers, const Path& path,
                          ErrorList* errors) {
  if (!containers.contains(container)) errors->Invalid(path, container, "container not found");
  if (profile.empty() || profile == "runtime/default" || profile == "unconfined" ||
      absl::StartsWith(profile, "localhost/")) {
    return;
  }
  errors->Invalid(path, profile, absl::StrCat("invalid AppArmor profile name: ", JsonOf(profile)));
}

// An empty host is the pod itself.
bool NamesLoopback(const std::string& host) {
  if (host.empty() || host == "localhost") return true;
  const std::optional<IpAddress> address = IpAddress::ParseLoosely(host);
  return address && (address->is_v4 ? address->bytes[12] == 127 : address->ToString() == "::1");
}

// `path` is the annotation's.
void CheckNeedsNoNetwork(const corev1::PodSpec& spec, const Path& path, ErrorList* errors) {
  const auto forbid = [&](const auto&... what) {
    errors->Forbidden(path, absl::StrCat("a pod without a network cannot have ", what...));
  };
  if (spec.host_network()) forbid("hostNetwork");
  for (const std::string& server : spec.dns_config().nameservers()) {
    if (!NamesLoopback(server)) forbid("the name server ", server);
  }
  const auto check_hosts = [&](const auto& handler) {
    for (const std::string* host : {&handler.http_get().host(), &handler.tcp_socket().host()}) {
      if (!NamesLoopback(*host)) forbid("a probe or hook for the host ", *host);
    }
  };
  ForEachContainer(spec, Path(), [&](const corev1::Container& container, const Path&) {
    for (const corev1::ContainerPort& port : container.ports()) {
      if (port.host_port() != 0) forbid("the host port ", port.host_port());
    }
    check_hosts(container.startup_probe().handler());
    check_hosts(container.readiness_probe().handler());
    check_hosts(container.liveness_probe().handler());
    check_hosts(container.lifecycle().post_start());
    check_hosts(container.lifecycle().pre_stop());
  });
}

void CheckEgressRules(const std::string& value, const corev1::PodSpec& spec, const Path& path,
                      ErrorList* errors) {
  if (const auto rules = EgressRules::Parse(value); !rules.ok()) {
    errors->Invalid(path, value, std::string(rules.status().message()));
  }
  if (spec.host_network())
    errors->Forbidden(path, "a pod with egress rules cannot have hostNetwork");
}

// Whether it stays as the pod was made with it; `what` it is, for those who try to change it.
bool IsFixed(const std::string& key, absl::string_view* what) {
  if (absl::StartsWith(key, kAppArmor)) {
    *what = "AppArmor annotations";
  } else if (key == kMirrorAnnotation) {
    *what = "mirror pod annotation";
  } else if (key == kPodNetworkAnnotation || key == kStrictAnnotation) {
    *what = "an annotation that sets the pod's isolation";
  } else {
    return false;
  }
  return true;
}

// What a profile's field says, as the annotations say it.
template <typename Profile>
std::string AsAnnotation(const Profile& profile) {
  if (profile.type() == "Unconfined") return "unconfined";
  if (profile.type() == "RuntimeDefault") return "runtime/default";
  return absl::StrCat("localhost/", profile.localhost_profile());
}

// `what`: "seccomp", "apparmor".
template <typename Profile>
void CheckAgrees(const Labels& annotations, const std::string& key, const Profile& profile,
                 absl::string_view what, const Path& path, ErrorList* errors) {
  const auto found = annotations.find(key);
  if (found == annotations.end() || found->second == AsAnnotation(profile)) return;
  if (found->second == "docker/default" && profile.type() == "RuntimeDefault") return;
  const bool same_type =
      profile.type() == "Localhost" && absl::StartsWith(found->second, "localhost/");
  errors->Forbidden(
      path / (same_type ? "localhostProfile" : "type"),
      absl::StrCat(what, same_type ? " profile" : " type", " in annotation and field must match"));
}

}  // namespace

void CheckProfilesAgree(const Labels& annotations, const corev1::PodSpec& spec, const Path& path,
                        ErrorList* errors) {
  if (annotations.empty()) return;
  const corev1::PodSecurityContext& whole = spec.security_context();
  if (whole.has_seccomp_profile()) {
    CheckAgrees(annotations, std::string(kSeccomp), whole.seccomp_profile(), "seccomp",
                path / "securityContext" / "seccompProfile", errors);
  }
  ForEachContainer(spec, path, [&](const corev1::Container& container, const Path& at) {
    const corev1::SecurityContext& own = container.security_context();
    const Path security = at / "securityContext";
    if (own.has_seccomp_profile()) {
      CheckAgrees(annotations, absl::StrCat(kContainerSeccomp, container.name()),
                  own.seccomp_profile(), "seccomp", security / "seccompProfile", errors);
    }
    const corev1::AppArmorProfile& profile =
        own.has_app_armor_profile() ? own.app_armor_profile() : whole.app_armor_profile();
    if (!profile.type().empty() && spec.os().name() != "windows") {
      CheckAgrees(annotations, absl::StrCat(kAppArmor, container.name()), profile, "apparmor",
                  security / "appArmorProfile", errors);
    }
  });
}

void CheckPodAnnotations(const Labels& annotations, const corev1::PodSpec& spec, const Path& path,
                         ErrorList* errors) {
  std::optional<std::set<std::string>> containers;  // Few pods have to know.
  for (const auto& [key, value] : annotations) {
    if (key == kMirrorAnnotation && spec.node_name().empty()) {
      errors->Invalid(path.Key(key), value,
                      "must set spec.nodeName if mirror pod annotation is set");
    } else if (key == kDeletionCost && !IsDeletionCost(value)) {
      errors->Invalid(path.Key(key), value, "must be a 32bit integer");
    } else if (key == kEgressAnnotation) {
      CheckEgressRules(value, spec, path.Key(key), errors);
    } else if (key == kPodNetworkAnnotation && value == kFilteredNetwork) {
      CheckEgressRules("none", spec, path.Key(key), errors);
    } else if (key == kPodNetworkAnnotation && value != kNoNetwork) {
      errors->Invalid(path.Key(key), value,
                      "must be \"none\" or \"filtered\"; leave it out for the pod network");
    } else if (key == kPodNetworkAnnotation) {
      CheckNeedsNoNetwork(spec, path.Key(key), errors);
    } else if (key == kStrictAnnotation && value != "true" && value != "false") {
      errors->Invalid(path.Key(key), value, "must be \"true\" or \"false\"");
    } else if (key == kSeccomp || absl::StartsWith(key, kContainerSeccomp)) {
      CheckSeccompProfile(value, path / key, errors);
    } else if (absl::StartsWith(key, kAppArmor)) {
      if (!containers.has_value()) containers = ContainersOf(spec);
      CheckAppArmorProfile(key.substr(kAppArmor.size()), value, *containers, path.Key(key), errors);
    }
  }
}

void CheckPodAnnotationsUpdate(const corev1::Pod& now, const corev1::Pod& old, ErrorList* errors) {
  const Path path("metadata.annotations");
  const Labels& after = now.metadata().annotations();
  const Labels& before = old.metadata().annotations();
  absl::string_view what;
  for (const auto& [key, value] : before) {
    const auto kept = after.find(key);
    if ((kept != after.end() && kept->second == value) || !IsFixed(key, &what)) continue;
    errors->Forbidden(path.Key(key), absl::StrCat("may not remove or update ", what));
  }
  for (const auto& [key, value] : after) {
    if (before.contains(key) || !IsFixed(key, &what)) continue;
    errors->Forbidden(path.Key(key), absl::StrCat("may not add ", what));
  }
  const auto cost = before.find(kDeletionCost);
  Labels checked = after;  // What was stored under looser rules may stay.
  if (cost != before.end() && !IsDeletionCost(cost->second)) checked.erase(kDeletionCost);
  checked.erase(kPodNetworkAnnotation);
  checked.erase(kStrictAnnotation);
  CheckPodAnnotations(checked, now.spec(), path, errors);
}

}  // namespace skiff::api
