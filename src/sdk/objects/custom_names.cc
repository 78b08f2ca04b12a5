#include "sdk/objects/custom_names.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "api/conditions.h"
#include "api/custom_kind.h"
#include "apiserver/custom/definition.h"
#include "k8s.io/apiextensions_apiserver/pkg/apis/apiextensions/v1/generated.pb.h"

namespace skiff::sdk {
namespace {

using Definition = apiextensionsv1::CustomResourceDefinition;
using Names = apiextensionsv1::CustomResourceDefinitionNames;

bool HasName(const Names& names, const std::string& lower) {
  const auto& short_names = names.short_names();
  return lower == names.plural() || lower == names.singular() ||
         absl::EqualsIgnoreCase(lower, names.kind()) ||
         std::find(short_names.begin(), short_names.end(), lower) != short_names.end();
}

// "widgets.v1.example.com": a name, and after the first dot, if there is one, whose.
struct Written {
  explicit Written(const std::string& text) {
    const std::pair<std::string, std::string> parts =
        absl::StrSplit(absl::AsciiStrToLower(text), absl::MaxSplits('.', 1));
    std::tie(name, rest) = parts;
  }
  bool Means(const std::string& group, const std::string& version) const {
    return rest == group || rest == absl::StrCat(version, ".", group);
  }

  std::string name;
  std::string rest;
};

// The newest version that is served and fits.
const api::ResourceInfo* Newest(const Definition& definition,
                                absl::FunctionRef<bool(const std::string& version)> fits) {
  const auto* established = api::FindCondition(definition.status().conditions(), "Established");
  if (established == nullptr || established->status() != "True") return nullptr;
  std::string newest;
  for (const auto& version : definition.spec().versions()) {
    if (!version.served() || !fits(version.name())) continue;
    if (newest.empty() || apiserver::IsNewerVersion(version.name(), newest))
      newest = version.name();
  }
  if (newest.empty()) return nullptr;
  const Names& names = definition.status().accepted_names();
  return &api::CustomKind({definition.spec().group(), newest, names.plural(), names.kind(),
                           definition.spec().scope() == "Namespaced"});
}

}  // namespace

const api::ResourceInfo* FindCustomResource(const std::vector<api::ObjectPtr>& definitions,
                                            const std::string& written) {
  const Written meant(written);
  for (const api::ObjectPtr& object : definitions) {
    const auto& definition = object->As<Definition>();
    if (!HasName(definition.status().accepted_names(), meant.name)) continue;
    const api::ResourceInfo* found = Newest(definition, [&](const std::string& version) {
      return meant.rest.empty() || meant.Means(definition.spec().group(), version);
    });
    if (found != nullptr) return found;
  }
  return nullptr;
}

bool IsCustomName(const std::string& written) {
  return std::count(written.begin(), written.end(), '.') >= 2;
}

bool Makes(const api::Object& object, const std::string& written) {
  const auto& definition = object.As<Definition>();
  const Written meant(written);
  const auto& versions = definition.spec().versions();
  return HasName(definition.status().accepted_names(), meant.name) &&
         std::any_of(versions.begin(), versions.end(), [&](const auto& version) {
           return meant.Means(definition.spec().group(), version.name());
         });
}

const api::ResourceInfo* FindCustomKind(const std::vector<api::ObjectPtr>& definitions,
                                        const std::string& api_version, const std::string& kind) {
  for (const api::ObjectPtr& object : definitions) {
    const auto& definition = object->As<Definition>();
    if (definition.status().accepted_names().kind() != kind) continue;
    const api::ResourceInfo* found = Newest(definition, [&](const std::string& version) {
      return api_version == absl::StrCat(definition.spec().group(), "/", version);
    });
    if (found != nullptr) return found;
  }
  return nullptr;
}

}  // namespace skiff::sdk
