#include <map>
#include <set>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/status.h"
#include "cli/compose/conversion.h"
#include "cli/compose/membership.h"
#include "tests/fuzz/fuzz.h"

namespace skiff::fuzz {

void Compose(absl::string_view input) {
  namespace compose = cli::compose;
  constexpr char kDirectory[] = "/nonexistent/project/";
  std::map<std::string, std::string> files;
  for (absl::string_view part : absl::StrSplit(input, "#file ", absl::SkipEmpty())) {
    const std::string path = absl::StrCat(kDirectory, TakeLine(&part));
    files[path] = std::string(part);
  }
  compose::ProjectOptions options;
  for (const char* name : {"compose.yaml", "compose.override.yaml"}) {
    const std::string path = absl::StrCat(kDirectory, name);
    if (options.files.empty() || files.contains(path)) options.files.push_back(path);
  }
  options.environment = {{"HOME", "/nonexistent/home"}, {"SET", "x"}, {"EMPTY", ""}};
  options.reader = [&files](const std::string& path) -> absl::StatusOr<std::string> {
    if (!files.contains(path)) return absl::NotFoundError(path);
    return files.at(path);
  };
  const auto project = compose::LoadProject(options);
  if (!project.ok()) return;
  const auto membership = compose::MembershipOf(*project);
  const auto conversion = compose::ConvertProject(*project, {"fuzz", input.size() % 2 == 0});
  if (!conversion.ok() || !membership.ok()) return;
  std::set<std::string> started;
  for (const compose::Service& service : conversion->services) {
    for (const compose::Dependency& each : service.dependencies) {
      SKIFF_CHECK(started.contains(each.service));
    }
    SKIFF_CHECK(started.insert(service.name).second);
    SKIFF_CHECK(service.objects.back().Find("spec")->Find("template") != nullptr);
  }
  SKIFF_CHECK(started == membership->enabled);
  for (const api::JsonValue& object : conversion->shared_objects) {
    const std::string& name = object.Find("metadata")->TextOf("name");
    SKIFF_CHECK(object.TextOf("kind") != "PersistentVolumeClaim" ||
                membership->volumes.contains(name) ||
                membership->external.contains("PersistentVolumeClaim/" + name));
  }
}

}  // namespace skiff::fuzz
