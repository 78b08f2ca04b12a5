#include "apiserver/http/discovery.h"

#include <openssl/sha.h>

#include <algorithm>
#include <span>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "api/api_services.h"
#include "api/custom_kind.h"
#include "api/json_value.h"
#include "api/kubernetes_version.h"
#include "api/resource.h"
#include "base/architecture.h"

namespace skiff::apiserver::http {
namespace {

using api::JsonString;

std::string List(std::span<const absl::string_view> values) {
  std::string out = "[";
  for (const absl::string_view value : values) {
    absl::StrAppend(&out, out.size() > 1 ? "," : "", JsonString(value));
  }
  return out + "]";
}

// Tells clients which resources share their objects (apiserver's discovery.StorageVersionHash).
std::string StorageVersionHash(const api::ResourceInfo& stored) {
  const std::string name = absl::StrCat(stored.group, "/", stored.version, "/", stored.kind);
  unsigned char digest[SHA256_DIGEST_LENGTH];
  SHA256(reinterpret_cast<const unsigned char*>(name.data()), name.size(), digest);
  constexpr size_t kBytes = 8;
  return absl::Base64Escape({reinterpret_cast<const char*>(digest), kBytes});
}

// By name, as Kubernetes lists them; those of a custom resource come as they are.
std::vector<api::ResourceInfo::Subresource> SortedParts(const api::ResourceInfo& resource) {
  std::vector<api::ResourceInfo::Subresource> out(resource.subresources.begin(),
                                                  resource.subresources.end());
  if (api::IsCustom(resource)) return out;
  std::sort(out.begin(), out.end(), [](const auto& a, const auto& b) { return a.name < b.name; });
  return out;
}

// What the objects of a resource are stored as.
const api::ResourceInfo& StoredAs(const api::ResourceInfo& resource,
                                  std::span<const CustomDefinitionPtr> custom) {
  if (!api::IsCustom(resource)) return resource.stored();
  for (const CustomDefinitionPtr& definition : custom) {
    const CustomVersion* const version = definition->Find(resource.version);
    const bool own = version != nullptr && &version->served_as == &resource;
    if (own && definition->storage() != nullptr) return *definition->storage()->resource;
  }
  return resource;
}

void AppendLegacy(const api::ResourceInfo& resource, const api::ResourceInfo& stored,
                  std::string* out) {
  absl::StrAppend(out, out->back() == '[' ? "" : ",", "{\"name\":", JsonString(resource.resource),
                  ",\"singularName\":", JsonString(resource.singular),
                  ",\"namespaced\":", resource.namespaced ? "true" : "false",
                  ",\"kind\":", JsonString(resource.kind), ",\"verbs\":", List(resource.verbs));
  if (!resource.short_names.empty()) {
    absl::StrAppend(out, ",\"shortNames\":", List(resource.short_names));
  }
  if (!resource.categories.empty()) {
    absl::StrAppend(out, ",\"categories\":", List(resource.categories));
  }
  if (resource.has_objects()) {
    absl::StrAppend(out, ",\"storageVersionHash\":", JsonString(StorageVersionHash(stored)));
  }
  *out += "}";
  for (const auto& sub : SortedParts(resource)) {
    absl::StrAppend(
        out, ",{\"name\":", JsonString(absl::StrCat(resource.resource, "/", sub.name)),
        ",\"singularName\":\"\",\"namespaced\":", resource.namespaced ? "true" : "false");
    if (sub.group != resource.group) {
      absl::StrAppend(out, ",\"group\":", JsonString(sub.group),
                      ",\"version\":", JsonString(sub.version));
    }
    absl::StrAppend(out, ",\"kind\":", JsonString(sub.kind), ",\"verbs\":", List(sub.verbs), "}");
  }
}

// Of built-in kinds, without the group and version where these are the list's own.
std::string ResponseKind(const api::ResourceInfo& list, absl::string_view group,
                         absl::string_view version, absl::string_view kind) {
  if (group == list.group && version == list.version && !api::IsCustom(list)) group = version = "";
  return absl::StrCat("{\"group\":", JsonString(group), ",\"version\":", JsonString(version),
                      ",\"kind\":", JsonString(kind), "}");
}

void AppendAggregated(const api::ResourceInfo& resource, std::string* out) {
  const char* scope = resource.namespaced ? "Namespaced" : "Cluster";
  absl::StrAppend(
      out, out->back() == '[' ? "" : ",", "{\"resource\":", JsonString(resource.resource),
      ",\"responseKind\":", ResponseKind(resource, resource.group, resource.version, resource.kind),
      ",\"scope\":\"", scope, "\",\"singularResource\":", JsonString(resource.singular),
      ",\"verbs\":", List(resource.verbs));
  if (!resource.short_names.empty()) {
    absl::StrAppend(out, ",\"shortNames\":", List(resource.short_names));
  }
  if (!resource.categories.empty()) {
    absl::StrAppend(out, ",\"categories\":", List(resource.categories));
  }
  if (!resource.subresources.empty()) {
    *out += ",\"subresources\":[";
    for (const auto& sub : SortedParts(resource)) {
      absl::StrAppend(
          out, out->back() == '[' ? "" : ",", "{\"subresource\":", JsonString(sub.name),
          ",\"responseKind\":", ResponseKind(resource, sub.group, sub.version, sub.kind),
          ",\"verbs\":", List(sub.verbs), "}");
    }
    *out += "]";
  }
  *out += "}";
}

}  // namespace

std::string ApiVersionsJson(absl::string_view server_address) {
  return absl::StrCat(R"({"kind":"APIVersions","versions":["v1"],)"
                      R"("serverAddressByClientCIDRs":[{"clientCIDR":"0.0.0.0/0","serverAddress":)",
                      JsonString(server_address), "}]}");
}

Discovery::Discovery(std::vector<CustomDefinitionPtr> custom,
                     std::shared_ptr<const AggregatedApis> aggregated,
                     absl::Span<const AggregatedApi> fallback)
    : custom_(std::move(custom)), aggregated_(std::move(aggregated)) {
  const auto add = [this](const api::ResourceInfo& resource) {
    VersionOf(resource.group, resource.version)->resources.push_back(&resource);
  };
  for (const api::ResourceInfo& resource : api::Resources()) add(resource);
  std::vector<const CustomVersion*> versions;
  for (const CustomDefinitionPtr& definition : custom_) {
    for (const CustomVersion& version : definition->versions) {
      if (version.served) versions.push_back(&version);
    }
  }
  std::stable_sort(versions.begin(), versions.end(), [](const auto* a, const auto* b) {
    if (a->resource->group != b->resource->group) return a->resource->group < b->resource->group;
    if (a->resource->version == b->resource->version) return false;
    return IsNewerVersion(a->resource->version, b->resource->version);
  });
  for (const CustomVersion* version : versions) add(version->served_as);
  if (aggregated_ != nullptr) {
    for (const auto& api : *aggregated_) {
      // The built-in API stands in for a server that is starting or has failed.
      if (!api->available && !fallback.empty() && api->group == fallback.front().group) continue;
      // What is served here never leaves.
      Version* const version = VersionOf(api->group, api->version);
      if (version->resources.empty()) version->elsewhere = api.get();
    }
  }
  if (!fallback.empty() && Find(fallback.front().group) == nullptr) {
    for (const AggregatedApi& api : fallback) VersionOf(api.group, api.version)->elsewhere = &api;
  }
  std::stable_sort(groups_.begin(), groups_.end(), [](const Group& a, const Group& b) {
    return api::GroupPriority(a.name) > api::GroupPriority(b.name);
  });
}

Discovery::Version* Discovery::VersionOf(absl::string_view group_name,
                                         absl::string_view version_name) {
  auto group = std::find_if(groups_.begin(), groups_.end(),
                            [&](const Group& one) { return one.name == group_name; });
  if (group == groups_.end()) group = groups_.insert(group, {group_name, {}});
  auto version = std::find_if(group->versions.begin(), group->versions.end(),
                              [&](const Version& one) { return one.name == version_name; });
  if (version == group->versions.end()) {
    version = group->versions.insert(version, {version_name, {}});
  }
  return &*version;
}

const Discovery::Group* Discovery::Find(absl::string_view group) const {
  for (const Group& one : groups_) {
    if (one.name == group) return &one;
  }
  return nullptr;
}

const Discovery::Version* Discovery::Find(absl::string_view group_name,
                                          absl::string_view version_name) const {
  const Group* group = Find(group_name);
  if (group == nullptr) return nullptr;
  for (const Version& version : group->versions) {
    if (version.name == version_name) return &version;
  }
  return nullptr;
}

const AggregatedApi* Discovery::Elsewhere(absl::string_view group,
                                          absl::string_view version) const {
  const Version* const found = Find(group, version);
  return found == nullptr ? nullptr : found->elsewhere;
}

std::string Discovery::Body(const Group& group) {
  std::vector<std::string> versions;
  for (const Version& version : group.versions) {
    versions.push_back(
        absl::StrCat("{\"groupVersion\":", JsonString(absl::StrCat(group.name, "/", version.name)),
                     ",\"version\":", JsonString(version.name), "}"));
  }
  return absl::StrCat("\"name\":", JsonString(group.name), ",\"versions\":[",
                      absl::StrJoin(versions, ","), "],\"preferredVersion\":", versions[0], "}");
}

std::string Discovery::GroupListJson() const {
  std::string out = R"({"kind":"APIGroupList","apiVersion":"v1","groups":[)";
  for (const Group& group : groups_) {
    if (group.name.empty()) continue;
    absl::StrAppend(&out, out.back() == '[' ? "" : ",", "{", Body(group));
  }
  return out + "]}";
}

std::string Discovery::GroupJson(absl::string_view wanted) const {
  const Group* group = wanted.empty() ? nullptr : Find(wanted);
  if (group == nullptr) return "";
  return absl::StrCat(R"({"kind":"APIGroup","apiVersion":"v1",)", Body(*group));
}

std::string Discovery::ResourceListJson(absl::string_view group,
                                        absl::string_view version_name) const {
  const Version* const version = Find(group, version_name);
  if (version == nullptr || version->elsewhere != nullptr) return "";
  // That of the core group has never said its own version.
  std::string out = absl::StrCat(
      R"({"kind":"APIResourceList",)", group.empty() ? "" : R"("apiVersion":"v1",)",
      "\"groupVersion\":", JsonString(version->resources[0]->api_version()), ",\"resources\":[");
  for (const api::ResourceInfo* resource : version->resources) {
    AppendLegacy(*resource, StoredAs(*resource, custom_), &out);
  }
  return out + "]}";
}

std::string Discovery::AggregatedJson(bool core, absl::string_view form) const {
  std::string out =
      absl::StrCat(R"({"kind":"APIGroupDiscoveryList","apiVersion":"apidiscovery.k8s.io/)", form,
                   R"(","metadata":{},"items":[)");
  for (const Group& group : groups_) {
    if (group.name.empty() != core) continue;
    absl::StrAppend(&out, out.back() == '[' ? "" : ",", "{\"metadata\":{");
    if (!core) absl::StrAppend(&out, "\"name\":", JsonString(group.name));
    out += "},\"versions\":[";
    for (const Version& version : group.versions) {
      absl::StrAppend(&out, out.back() == '[' ? "" : ",", "{\"version\":", JsonString(version.name),
                      ",\"freshness\":\"");
      if (version.elsewhere != nullptr) {
        const std::string& resources = version.elsewhere->resources;
        absl::StrAppend(&out, resources.empty() ? "Stale" : "Current",
                        "\",\"resources\":", resources.empty() ? "[]" : resources, "}");
        continue;
      }
      out += "Current\",\"resources\":[";
      for (const api::ResourceInfo* resource : version.resources) AppendAggregated(*resource, &out);
      out += "]}";
    }
    out += "]}";
  }
  return out + "]}";
}

std::string VersionJson() {
  return absl::StrCat(
      R"({"major":"1","minor":")", api::kKubernetesMinor,
      R"(","emulationMajor":"1","emulationMinor":")", api::kKubernetesMinor,
      R"(","minCompatibilityMajor":"1","minCompatibilityMinor":")", api::kKubernetesMinor - 1,
      R"(","gitVersion":")", api::kKubernetesVersion,
      R"(","gitCommit":"skiff",)"
      R"("gitTreeState":"clean","buildDate":"2026-01-01T00:00:00Z","goVersion":"none",)"
      R"("compiler":"gcc","platform":"linux/)",
      kArchitecture, R"("})");
}

}  // namespace skiff::apiserver::http
