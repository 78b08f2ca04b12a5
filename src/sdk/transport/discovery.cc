#include "sdk/transport/discovery.h"

#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "api/custom_kind.h"
#include "base/status.h"

namespace skiff::sdk {
namespace {

const std::vector<api::JsonValue>& DiscoveredItems(const api::JsonValue& object, const char* name) {
  static const auto* const kNone = new std::vector<api::JsonValue>;
  const api::JsonValue* member = object.Find(name);
  return member == nullptr ? *kNone : member->items();
}

std::pair<std::string, std::string> SplitApiVersion(const std::string& api_version) {
  if (!absl::StrContains(api_version, '/')) return {"", api_version};
  return absl::StrSplit(api_version, absl::MaxSplits('/', 1));
}

absl::StatusOr<std::string> PathOfApiVersion(const std::string& api_version) {
  const auto [group, version] = SplitApiVersion(api_version);
  SKIFF_ASSIGN_OR_RETURN(const std::string last, PathSegment(version));
  if (version == api_version) return "/api" + last;
  SKIFF_ASSIGN_OR_RETURN(const std::string first, PathSegment(group));
  return absl::StrCat("/apis", first, last);
}

std::vector<ServedResource> ParseResourceList(const std::string& api_version,
                                              const api::JsonValue& list) {
  const std::vector<api::JsonValue>& items = DiscoveredItems(list, "resources");
  std::set<std::string> all_names;
  for (const api::JsonValue& item : items) all_names.insert(item.TextOf("name"));
  std::vector<ServedResource> resources;
  for (const api::JsonValue& item : items) {
    if (absl::StrContains(item.TextOf("name"), '/')) continue;
    ServedResource& resource = resources.emplace_back();
    std::tie(resource.group, resource.version) = SplitApiVersion(api_version);
    resource.plural = item.TextOf("name");
    resource.kind = item.TextOf("kind");
    const api::JsonValue* namespaced = item.Find("namespaced");
    resource.namespaced = namespaced != nullptr && namespaced->boolean();
    resource.scalable = all_names.contains(resource.plural + "/scale");
    resource.names = {resource.plural, absl::AsciiStrToLower(resource.kind),
                      item.TextOf("singularName")};
    for (const auto& name : DiscoveredItems(item, "shortNames")) resource.names.insert(name.text());
    resource.names.erase("");
    resource.singular = item.TextOf("singularName");
    if (resource.singular.empty()) resource.singular = absl::AsciiStrToLower(resource.kind);
    for (const auto& name : DiscoveredItems(item, "categories"))
      resource.categories.push_back(name.text());
  }
  return resources;
}

}  // namespace

const api::ResourceInfo& ServedResource::Untyped() const {
  return api::CustomKind({group, version, plural, kind, namespaced});
}

const api::ResourceInfo& ServedResource::Typed() const {
  for (const api::ResourceInfo& known : api::Resources()) {
    if (known.group == group && known.version == version && known.resource == plural &&
        known.has_objects()) {
      return known;
    }
  }
  return Untyped();
}

absl::StatusOr<Discovery::Resources> Discovery::Read(const std::string& api_version) {
  {
    const MutexLock lock(&mutex_);
    if (const auto it = by_version_.find(api_version); it != by_version_.end()) return it->second;
  }
  SKIFF_ASSIGN_OR_RETURN(const std::string path, PathOfApiVersion(api_version));
  const absl::StatusOr<api::JsonValue> list =
      connection_->CallJson({.path = path, .timeout = timeout_});
  if (absl::IsNotFound(list.status())) return std::make_shared<std::vector<ServedResource>>();
  SKIFF_RETURN_IF_ERROR(list.status());
  const MutexLock lock(&mutex_);
  return by_version_[api_version] =
             std::make_shared<std::vector<ServedResource>>(ParseResourceList(api_version, *list));
}

absl::StatusOr<std::vector<std::string>> Discovery::GroupVersions() {
  SKIFF_ASSIGN_OR_RETURN(const api::JsonValue groups,
                         connection_->CallJson({.path = "/apis", .timeout = timeout_}));
  std::vector<std::string> out;
  const auto add = [&out](const api::JsonValue& version) {
    const std::string& name = version.TextOf("groupVersion");
    if (!absl::c_linear_search(out, name)) out.push_back(name);
  };
  for (const api::JsonValue& group : DiscoveredItems(groups, "groups")) {
    if (const api::JsonValue* preferred = group.Find("preferredVersion")) add(*preferred);
    absl::c_for_each(DiscoveredItems(group, "versions"), add);
  }
  return out;
}

Discovery::Found Discovery::FindIn(const std::string& api_version,
                                   absl::FunctionRef<bool(const ServedResource&)> matches) {
  SKIFF_ASSIGN_OR_RETURN(const Resources resources, Read(api_version));
  for (const ServedResource& resource : *resources) {
    if (matches(resource)) return std::optional(resource);
  }
  return std::optional<ServedResource>();
}

// `group` is GROUP, VERSION.GROUP, or empty for any.
Discovery::Found Discovery::FindName(const std::string& name, const std::string& group) {
  const auto matches = [&](const ServedResource& each) { return each.names.contains(name); };
  if (group.empty() || group == "v1.") {
    Found found = FindIn("v1", matches);
    if (!found.ok() || found->has_value()) return found;
  }
  SKIFF_ASSIGN_OR_RETURN(const std::vector<std::string> api_versions, GroupVersions());
  absl::Status skipped;
  for (const std::string& api_version : api_versions) {
    const auto [served, version] = SplitApiVersion(api_version);
    if (!group.empty() && group != served && group != absl::StrCat(version, ".", served)) continue;
    Found found = FindIn(api_version, matches);
    // An aggregated API that is down must not hide the groups after it.
    if (group.empty() && absl::IsUnavailable(found.status())) {
      skipped = found.status();
    } else if (!found.ok() || found->has_value()) {
      return found;
    }
  }
  // The API server itself may be what is down.
  if (!skipped.ok()) SKIFF_RETURN_IF_ERROR(GroupVersions().status());
  return std::optional<ServedResource>();
}

absl::StatusOr<ServedResource> Discovery::FindOrReread(const std::string& written,
                                                       absl::FunctionRef<Found()> find) {
  for (int attempt = 0; attempt < 2; ++attempt) {
    SKIFF_ASSIGN_OR_RETURN(std::optional<ServedResource> found, find());
    if (found.has_value()) return *std::move(found);
    const MutexLock lock(&mutex_);
    by_version_.clear();
  }
  return absl::NotFoundError(
      absl::StrCat("the server doesn't have a resource type \"", written, "\""));
}

absl::StatusOr<ServedResource> Discovery::Named(const std::string& written) {
  {
    const MutexLock lock(&mutex_);
    if (const auto it = by_name_.find(written); it != by_name_.end()) return it->second;
  }
  const std::string lower = absl::AsciiStrToLower(written);
  const std::pair<std::string, std::string> parts = absl::StrSplit(lower, absl::MaxSplits('.', 1));
  SKIFF_ASSIGN_OR_RETURN(const ServedResource found, FindOrReread(written, [&] {
                           return FindName(parts.first, parts.second);
                         }));
  const MutexLock lock(&mutex_);
  return by_name_[written] = found;
}

absl::StatusOr<ServedResource> Discovery::OfKind(const std::string& api_version,
                                                 const std::string& kind) {
  return FindOrReread(absl::StrCat(kind, " in ", api_version), [&] {
    return FindIn(api_version, [&](const ServedResource& each) { return each.kind == kind; });
  });
}

absl::StatusOr<std::string> CollectionPath(const api::ResourceInfo& resource,
                                           const std::string& name_space) {
  SKIFF_ASSIGN_OR_RETURN(std::string path, PathOfApiVersion(resource.api_version()));
  if (resource.namespaced && !name_space.empty()) {
    SKIFF_ASSIGN_OR_RETURN(const std::string segment, PathSegment(name_space));
    absl::StrAppend(&path, "/namespaces", segment);
  }
  SKIFF_ASSIGN_OR_RETURN(const std::string plural, PathSegment(std::string(resource.resource)));
  return path + plural;
}

absl::StatusOr<std::string> ObjectPath(const api::ResourceInfo& resource,
                                       const std::string& name_space, const std::string& name) {
  SKIFF_ASSIGN_OR_RETURN(const std::string segment, PathSegment(name));
  if (resource.namespaced && name_space.empty()) {
    return absl::InvalidArgumentError(
        absl::StrCat(resource.qualified(), " \"", name, "\" needs a namespace"));
  }
  SKIFF_ASSIGN_OR_RETURN(const std::string collection, CollectionPath(resource, name_space));
  return collection + segment;
}

}  // namespace skiff::sdk
