#include "cli/session.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "api/resource.h"
#include "base/status.h"
#include "cli/running_cluster.h"
#include "sdk/objects/kind_name.h"

namespace skiff::cli {
namespace {

ResourceType BuiltInType(const api::ResourceInfo& info) {
  ResourceType out;
  out.group = std::string(info.group);
  out.version = std::string(info.version);
  out.plural = std::string(info.resource);
  out.singular = std::string(info.singular);
  out.kind = std::string(info.kind);
  out.namespaced = info.namespaced;
  for (const absl::string_view name : info.categories) out.categories.emplace_back(name);
  out.schema = info.prototype->GetDescriptor();
  return out;
}

ResourceType ServedType(const sdk::ServedResource& served) {
  return {.group = served.group,
          .version = served.version,
          .plural = served.plural,
          .singular = served.singular,
          .kind = served.kind,
          .namespaced = served.namespaced,
          .categories = served.categories};
}

// As in kubectl, the first labels of a group stand for the group.
bool TypeHasName(const sdk::ServedResource& type, const std::string& lower) {
  const std::pair<std::string, std::string> parts = absl::StrSplit(lower, absl::MaxSplits('.', 1));
  const auto& [name, group] = parts;
  return type.names.contains(name) &&
         (absl::StartsWith(type.group + ".", group + ".") || group.empty() ||
          group == absl::StrCat(type.version, ".", type.group));
}

}  // namespace

std::string ResourceType::ApiVersion() const {
  return group.empty() ? version : absl::StrCat(group, "/", version);
}

std::string ResourceType::Label(const std::string& name) const {
  return absl::StrCat(singular, group.empty() ? "" : ".", group, "/", name);
}

std::string ResourceType::Path(const std::string& name_space, const std::string& name) const {
  std::string out = absl::StrCat(group.empty() ? "/api/" : "/apis/", ApiVersion());
  if (namespaced && !name_space.empty()) absl::StrAppend(&out, "/namespaces/", Escape(name_space));
  absl::StrAppend(&out, "/", plural);
  if (!name.empty()) absl::StrAppend(&out, "/", Escape(name));
  return out;
}

absl::StatusOr<Session> Session::Open(const Common& common) {
  SKIFF_ASSIGN_OR_RETURN(absl::Duration timeout,
                         ParseDurationFlag("--request-timeout", common.request_timeout));
  if (timeout <= absl::ZeroDuration()) timeout = absl::InfiniteDuration();
  SKIFF_ASSIGN_OR_RETURN(const client::RestConfig config, FindCluster(common.kubeconfig));
  SKIFF_ASSIGN_OR_RETURN(ApiClient connection, ApiClient::FromConfig(config, timeout));
  Session out(std::move(connection), timeout);
  out.name_space_ = config.name_space;
  out.namespace_is_explicit_ = !common.kubeconfig.name_space.empty();
  return out;
}

absl::StatusOr<std::vector<sdk::ServedResource>> Session::DiscoverExtensions() {
  SKIFF_ASSIGN_OR_RETURN(const std::vector<std::string> api_versions, discovery_->GroupVersions());
  std::set<std::string> built_in;
  for (const api::ResourceInfo& info : api::Resources()) built_in.insert(info.api_version());
  std::vector<sdk::ServedResource> out;
  for (const std::string& api_version : api_versions) {
    if (built_in.contains(api_version)) continue;
    // An aggregated API that is down must not hide the others.
    const auto resources = discovery_->Read(api_version);
    if (resources.ok()) out.insert(out.end(), (*resources)->begin(), (*resources)->end());
  }
  return out;
}

absl::StatusOr<std::vector<ResourceType>> Session::Resolve(const std::string& written) {
  const absl::StatusOr<const api::ResourceInfo*> known = sdk::ResolveKind(written);
  if (known.ok()) return std::vector<ResourceType>{BuiltInType(**known)};
  const std::string lower = absl::AsciiStrToLower(written);
  SKIFF_ASSIGN_OR_RETURN(const std::vector<sdk::ServedResource> extensions, DiscoverExtensions());
  for (const sdk::ServedResource& type : extensions) {
    if (TypeHasName(type, lower)) return std::vector<ResourceType>{ServedType(type)};
  }
  std::vector<ResourceType> category;
  std::set<std::pair<std::string, std::string>> seen;
  const auto consider = [&](const ResourceType& type) {
    if (absl::c_linear_search(type.categories, lower) &&
        seen.emplace(type.group, type.plural).second) {
      category.push_back(type);
    }
  };
  for (const api::ResourceInfo& info : api::Resources()) consider(BuiltInType(info));
  for (const sdk::ServedResource& type : extensions) consider(ServedType(type));
  if (category.empty()) return known.status();
  return category;
}

absl::StatusOr<ResourceType> Session::ResolveKind(const std::string& api_version,
                                                  const std::string& kind) {
  if (const api::ResourceInfo* known = api::FindKind(api_version, kind)) return BuiltInType(*known);
  const auto served = discovery_->OfKind(api_version, kind);
  if (served.ok()) return ServedType(*served);
  // No server has a malformed version.
  if (!absl::IsNotFound(served.status()) && !absl::IsInvalidArgument(served.status()))
    return served.status();
  return absl::NotFoundError(
      absl::StrCat("no matches for kind \"", kind, "\" in version \"", api_version, "\""));
}

absl::StatusOr<absl::Duration> ParseDurationFlag(absl::string_view flag, const std::string& text) {
  const bool bare = text.find_first_not_of("-.0123456789") == std::string::npos;
  absl::Duration out;
  if (absl::ParseDuration(bare ? text + "s" : text, &out)) return out;
  return absl::InvalidArgumentError(absl::StrCat(
      flag, ": \"", text, "\" is not a duration; write seconds, or units as in 90s, 5m or 1h30m"));
}

const api::JsonValue& MemberOf(const api::JsonValue& object, absl::string_view name) {
  static const api::JsonValue kAbsent;
  const api::JsonValue* found = object.Find(name);
  return found == nullptr ? kAbsent : *found;
}

}  // namespace skiff::cli
