#include "docker/images/image_description.h"

#include <algorithm>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "base/image_reference.h"
#include "base/read_file.h"
#include "base/status.h"
#include "docker/images/image_lookup.h"
#include "runtime/image/image_index.h"
#include "runtime/image/image_puller.h"

namespace skiff::docker {
namespace {

// Docker's API 1.43 stopped sending "<none>:<none>", and 1.44 "VirtualSize".
constexpr int kFirstVersionWithEmptyTags = 43;
constexpr int kFirstVersionWithoutVirtualSize = 44;

// The builds of other namespaces keep their names, because workloads refer to them.
constexpr char kUnnamedBuildPrefix[] = "skiff.local/docker/build:";

bool IsInternal(absl::string_view reference, absl::string_view kind) {
  return absl::StartsWith(reference, absl::StrCat(runtime::kClusterRegistry, "/")) &&
         absl::StrContains(reference, absl::StrCat("/", kind, ":"));
}

bool IsHeldName(absl::string_view reference) {
  return absl::StartsWith(reference, runtime::kHeldImagePrefix);
}

absl::Time CreatedOf(const Json& object) {
  return ParseTimestamp(object.TextOf("created"), absl::UnixEpoch()).value_or(absl::UnixEpoch());
}

std::string ParentOf(const Json& document) {
  const std::string parent = Settings(document).Object("config").String("Image");
  return IsSha256Digest(parent) ? parent : "";
}

// Clients index the configuration without checking that a member is there.
Json CompleteConfig(const Json& document) {
  Json config = JsonObject({{"Hostname", ""},
                            {"Domainname", ""},
                            {"User", ""},
                            {"AttachStdin", false},
                            {"AttachStdout", false},
                            {"AttachStderr", false},
                            {"Tty", false},
                            {"OpenStdin", false},
                            {"StdinOnce", false},
                            {"Env", nullptr},
                            {"Cmd", nullptr},
                            {"Image", ""},
                            {"Volumes", nullptr},
                            {"WorkingDir", ""},
                            {"Entrypoint", nullptr},
                            {"OnBuild", nullptr},
                            {"Labels", nullptr}});
  for (const auto& [key, value] : Settings(document).Raw("config").entries()) {
    config.Member(key) = value;
  }
  return config;
}

}  // namespace

bool IsUserTag(absl::string_view reference) {
  return !IsSha256Digest(reference) && !absl::StrContains(reference, '@') &&
         !IsHeldName(reference) && !absl::StartsWith(reference, kUnnamedBuildPrefix) &&
         !IsInternal(reference, "build-step");
}

bool IsBuildCache(const runtime::Image& image) {
  return !image.references.empty() &&
         std::all_of(image.references.begin(), image.references.end(),
                     [](const std::string& name) { return IsInternal(name, "build-step"); });
}

bool IsHeld(const runtime::Image& image) {
  return std::any_of(image.references.begin(), image.references.end(), IsHeldName);
}

int64_t LayerBytes(const std::string& layer_dir) {
  int64_t bytes = 0;
  return absl::SimpleAtoi(ReadFileContents(layer_dir + ".size").value_or(""), &bytes) ? bytes : 0;
}

absl::StatusOr<ImageDescription> DescribeImage(const runtime::ImageStore& store,
                                               runtime::Image image) {
  ImageDescription out;
  SKIFF_ASSIGN_OR_RETURN(out.document, ReadImageConfig(store, image.id));
  for (const auto* names : {&image.references, &image.digests}) {
    for (const std::string& name : *names) {
      if (IsUserTag(name)) out.tags.push_back(FamiliarName(name));
      if (absl::StrContains(name, '@') &&
          !absl::StartsWith(name, absl::StrCat(runtime::kClusterRegistry, "/"))) {
        out.digests.push_back(FamiliarName(name));
      }
    }
  }
  out.labels = Settings(out.document).Object("config").Map("Labels");
  out.created = CreatedOf(out.document);
  out.image = std::move(image);
  return out;
}

std::vector<ImageDescription> VisibleImages(const runtime::ImageStore& store) {
  std::vector<ImageDescription> visible;
  for (runtime::Image& image : store.List()) {
    const std::vector<std::string>& names = image.references;
    if (IsBuildCache(image) ||
        (IsHeld(image) && std::none_of(names.begin(), names.end(), IsUserTag))) {
      continue;
    }
    // It may have been removed since the list was read.
    if (auto described = DescribeImage(store, std::move(image)); described.ok()) {
      visible.push_back(*std::move(described));
    }
  }
  std::stable_sort(visible.begin(), visible.end(),
                   [](const auto& a, const auto& b) { return a.created > b.created; });
  return visible;
}

Json ImageDescription::Summary(int version, int64_t containers) const {
  using Names = std::vector<std::string>;
  const bool none = version < kFirstVersionWithEmptyTags && tags.empty() && digests.empty();
  Json summary = JsonObject({{"Id", image.id},
                             {"ParentId", ParentOf(document)},
                             {"RepoTags", none ? Names{"<none>:<none>"} : tags},
                             {"RepoDigests", none ? Names{"<none>@<none>"} : digests},
                             {"Created", absl::ToUnixSeconds(created)},
                             {"Size", image.size_bytes},
                             {"SharedSize", -1},
                             {"Labels", labels.empty() ? Json() : ToJson(labels)},
                             {"Containers", containers}});
  if (version < kFirstVersionWithoutVirtualSize) {
    summary.Member("VirtualSize") = ToJson(image.size_bytes);
  }
  return summary;
}

Json ImageDescription::Inspect(int version) const {
  Settings fields(document);
  const Json& history = fields.Raw("history");
  std::string comment = document.TextOf("comment");
  if (comment.empty() && !history.items().empty())
    comment = history.items().back().TextOf("comment");
  Json reply = JsonObject(
      {{"Id", image.id},
       {"RepoTags", tags},
       {"RepoDigests", digests},
       {"Parent", ParentOf(document)},
       {"Comment", comment},
       {"Created", FormatTimestamp(created)},
       {"Container", document.TextOf("container")},
       {"DockerVersion", document.TextOf("docker_version")},
       {"Author", document.TextOf("author")},
       {"Config", CompleteConfig(document)},
       {"Architecture", document.TextOf("architecture")},
       {"Os", document.TextOf("os")},
       {"Size", image.size_bytes},
       {"GraphDriver", JsonObject({{"Name", "overlay2"}, {"Data", nullptr}})},
       {"RootFS",
        JsonObject({{"Type", "layers"}, {"Layers", fields.Object("rootfs").Strings("diff_ids")}})},
       {"Metadata", JsonObject({{"LastTagTime", FormatTimestamp(absl::InfinitePast())}})}});
  if (fields.Has("variant")) reply.Member("Variant") = fields.Raw("variant");
  if (fields.Has("container_config"))
    reply.Member("ContainerConfig") = fields.Raw("container_config");
  if (version < kFirstVersionWithoutVirtualSize) {
    reply.Member("VirtualSize") = ToJson(image.size_bytes);
  }
  return reply;
}

Json ImageDescription::History() const {
  std::vector<Json> steps = Settings(document).Raw("history").items();
  if (steps.empty()) steps.resize(image.layer_dirs.size(), Json::Object());
  std::vector<Json> entries;
  size_t layer = 0;
  for (const Json& step : steps) {
    const bool has_layer = !Settings(step).Bool("empty_layer") && layer < image.layer_dirs.size();
    const bool newest = &step == &steps.back();
    entries.push_back(JsonObject({{"Id", newest ? image.id : "<missing>"},
                                  {"Created", absl::ToUnixSeconds(CreatedOf(step))},
                                  {"CreatedBy", step.TextOf("created_by")},
                                  {"Tags", newest && !tags.empty() ? ToJson(tags) : Json()},
                                  {"Size", has_layer ? LayerBytes(image.layer_dirs[layer++]) : 0},
                                  {"Comment", step.TextOf("comment")}}));
  }
  std::reverse(entries.begin(), entries.end());
  return ToJson(std::move(entries));
}

}  // namespace skiff::docker
