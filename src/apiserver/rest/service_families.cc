#include "apiserver/rest/service_families.h"

#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "api/errors.h"
#include "api/json_value.h"
#include "api/validation/addresses.h"
#include "api/validation/field_errors.h"

namespace skiff::apiserver {
namespace {

using FamilyErrors = std::vector<api::FieldError>;

// Returns the empty string for "None" and for malformed text, which validation reports.
std::string FamilyOfClusterIp(const std::string& ip) {
  const auto address = api::IpAddress::ParseLoosely(ip);
  if (!address) return "";
  return address->is_v4 ? "IPv4" : "IPv6";
}

api::FieldError InvalidFamilyField(std::string field, std::string json, std::string why) {
  return {api::FieldError::Kind::kInvalid, std::move(field), std::move(json), std::move(why)};
}

void RejectFamilyPolicy(const corev1::ServiceSpec& spec, std::string why, FamilyErrors* errors) {
  errors->push_back(InvalidFamilyField("spec.ipFamilyPolicy",
                                       api::JsonString(spec.ip_family_policy()), std::move(why)));
}

// Only a change to SingleStack releases the second family. Unless `strict`, a shorter ipFamilies is
// accepted with any policy: earlier releases accepted it from Services that have no second address.
void DowngradeFamilies(const corev1::ServiceSpec& old, bool strict, corev1::ServiceSpec* spec,
                       FamilyErrors* errors) {
  if (spec->ip_family_policy() == "SingleStack") {
    if (spec->cluster_ips_size() == 2 && absl::c_equal(spec->cluster_ips(), old.cluster_ips())) {
      spec->mutable_cluster_ips()->RemoveLast();
    }
    if (spec->ip_families_size() == 2 && absl::c_equal(spec->ip_families(), old.ip_families())) {
      spec->mutable_ip_families()->RemoveLast();
    }
    return;
  }
  if (spec->cluster_ips_size() == 1 && old.cluster_ips_size() == 2) {
    RejectFamilyPolicy(*spec, "must be 'SingleStack' to release the secondary cluster IP", errors);
  }
  if (strict && spec->ip_families_size() == 1 && old.ip_families_size() == 2) {
    RejectFamilyPolicy(*spec, "must be 'SingleStack' to release the secondary IP family", errors);
  }
}

void CheckSingleStack(const corev1::ServiceSpec& spec, FamilyErrors* errors) {
  if (spec.ip_family_policy() != "SingleStack") return;
  constexpr char kNeedsDual[] = "must be 'RequireDualStack' or 'PreferDualStack' when multiple ";
  if (spec.cluster_ips_size() == 2) {
    RejectFamilyPolicy(spec, absl::StrCat(kNeedsDual, "cluster IPs are specified"), errors);
  }
  if (spec.ip_families_size() == 2) {
    RejectFamilyPolicy(spec, absl::StrCat(kNeedsDual, "IP families are specified"), errors);
  }
}

// An address that the client chose sets the family at its index, or must agree with it.
void InferFamilies(const std::vector<std::string>& configured, corev1::ServiceSpec* spec,
                   FamilyErrors* errors) {
  auto ips = spec->cluster_ips();
  if (ips.empty()) ips.Add(std::string(spec->cluster_ip()));
  for (int i = 0; i < ips.size() && i < 2; ++i) {
    const std::string family = FamilyOfClusterIp(ips[i]);
    if (family.empty()) return;
    const std::string field = absl::StrCat("spec.clusterIPs[", i, "]");
    if (i == 1 && family == FamilyOfClusterIp(ips[0])) {
      errors->assign({InvalidFamilyField("spec.clusterIPs", api::JsonOf(ips),
                                         "may specify no more than one IP for each IP family")});
    } else if (i < spec->ip_families_size()) {
      const std::string& named = spec->ip_families(i);
      if (named == family || (named != "IPv4" && named != "IPv6")) continue;
      errors->push_back(InvalidFamilyField(
          field, api::JsonString(ips[i]),
          absl::StrCat("expected an ", named, " value as indicated by `ipFamilies[", i, "]`")));
    } else if (absl::c_linear_search(configured, family)) {
      spec->add_ip_families(family);
    } else {
      errors->push_back(InvalidFamilyField(field, api::JsonString(ips[i]),
                                           family + " is not configured on this cluster"));
    }
  }
}

void CheckFamiliesConfigured(const std::vector<std::string>& configured,
                             const corev1::ServiceSpec& spec, FamilyErrors* errors) {
  if (spec.ip_family_policy() == "RequireDualStack" && configured.size() < 2) {
    RejectFamilyPolicy(spec, "this cluster is not configured for dual-stack services", errors);
  }
  for (int i = 0; i < spec.ip_families_size(); ++i) {
    const std::string& family = spec.ip_families(i);
    if ((family == "IPv4" || family == "IPv6") && !absl::c_linear_search(configured, family)) {
      errors->push_back(InvalidFamilyField(absl::StrCat("spec.ipFamilies[", i, "]"),
                                           api::JsonString(family),
                                           "not configured on this cluster"));
    }
  }
}

}  // namespace

absl::Status SettleServiceFamilies(const api::ClusterNetwork& network,
                                   const corev1::ServiceSpec* old, const std::string& name,
                                   corev1::ServiceSpec* spec) {
  if (spec->type() == "ExternalName") return absl::OkStatus();
  // A Service without an address or pods of its own may name families that the cluster lacks.
  const bool is_free = spec->cluster_ip() == "None" && spec->selector().empty();
  if (!spec->has_ip_family_policy()) {
    const char* fallback = is_free ? "RequireDualStack" : "SingleStack";
    const bool had = old != nullptr && old->has_ip_family_policy();
    spec->set_ip_family_policy(had ? old->ip_family_policy() : fallback);
  }
  const std::vector<std::string> configured = network.Families();
  FamilyErrors errors;
  if (old != nullptr) DowngradeFamilies(*old, !is_free && configured.size() == 2, spec, &errors);
  if (!is_free || configured.size() == 2) CheckSingleStack(*spec, &errors);
  InferFamilies(configured, spec, &errors);
  if (errors.empty() && !is_free) CheckFamiliesConfigured(configured, *spec, &errors);
  if (!errors.empty()) return api::Invalid(api::ResourceOf<corev1::Service>(), name, errors);
  if (spec->ip_families().empty()) spec->add_ip_families(configured.front());
  if (spec->ip_families_size() == 1 && spec->ip_family_policy() != "SingleStack" &&
      (is_free || configured.size() == 2)) {
    spec->add_ip_families(spec->ip_families(0) == "IPv4" ? "IPv6" : "IPv4");
  }
  return absl::OkStatus();
}

}  // namespace skiff::apiserver
