#include "api/api_services.h"

#include <set>

#include "absl/container/flat_hash_map.h"
#include "absl/strings/str_cat.h"
#include "api/resource.h"

namespace skiff::api {
namespace {

apiregistrationv1::APIService Make(absl::string_view group, absl::string_view version,
                                   int group_priority, int version_priority, const char* managed) {
  apiregistrationv1::APIService out;
  out.mutable_metadata()->set_name(ApiServiceName(group, version));
  (*out.mutable_metadata()->mutable_labels())[kAutomanaged] = managed;
  if (!group.empty()) out.mutable_spec()->set_group(std::string(group));
  out.mutable_spec()->set_version(std::string(version));
  out.mutable_spec()->set_group_priority_minimum(group_priority);
  out.mutable_spec()->set_version_priority(version_priority);
  return out;
}

}  // namespace

int GroupPriority(absl::string_view group) {
  static const auto* const kPriorities = new absl::flat_hash_map<absl::string_view, int>({
      {"apiregistration.k8s.io", 20000},
      {"", 18000},
      {"apps", 17800},
      {"events.k8s.io", 17750},
      {"authentication.k8s.io", 17700},
      {"authorization.k8s.io", 17600},
      {"autoscaling", 17500},
      {"batch", 17400},
      {"certificates.k8s.io", 17300},
      {"networking.k8s.io", 17200},
      {"policy", 17100},
      {"rbac.authorization.k8s.io", 17000},
      {"storage.k8s.io", 16800},
      {"apiextensions.k8s.io", 16700},
      {"admissionregistration.k8s.io", 16700},
      {"scheduling.k8s.io", 16600},
      {"coordination.k8s.io", 16500},
      {"node.k8s.io", 16300},
      {"discovery.k8s.io", 16200},
      {"resource.k8s.io", 16200},
      {"flowcontrol.apiserver.k8s.io", 16100},
      {"storagemigration.k8s.io", 15800},
  });
  const auto found = kPriorities->find(group);
  return found == kPriorities->end() ? 0 : found->second;
}

namespace {

int VersionPriorityOf(const ResourceInfo& resource) {
  if (resource.group.empty()) return 1;
  if (resource.group == "autoscaling" && resource.version == "v2") return 30;
  const bool late = resource.group == "flowcontrol.apiserver.k8s.io" ||
                    resource.group == "resource.k8s.io";  // After several that are served no more.
  return late ? 21 : 15;
}

}  // namespace

std::string ApiServiceName(absl::string_view group, absl::string_view version) {
  return absl::StrCat(version, ".", group);
}

std::vector<apiregistrationv1::APIService> BuiltInApiServices() {
  std::set<std::string> seen;
  std::vector<apiregistrationv1::APIService> out;
  for (const ResourceInfo& resource : Resources()) {
    // Who registers the others is not registered itself.
    if (resource.group == "apiregistration.k8s.io") continue;
    if (!seen.insert(resource.api_version()).second) continue;
    out.push_back(Make(resource.group, resource.version, GroupPriority(resource.group),
                       VersionPriorityOf(resource), "onstart"));
  }
  return out;
}

apiregistrationv1::APIService CustomApiService(absl::string_view group, absl::string_view version) {
  return Make(group, version, 1000, 100, "true");
}

}  // namespace skiff::api
