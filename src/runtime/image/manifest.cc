#include "runtime/image/manifest.h"

#include <simdjson.h>
#include <unistd.h>

#include <algorithm>
#include <map>
#include <set>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/image_reference.h"
#include "base/status.h"

namespace skiff::runtime {
namespace {

#if defined(__x86_64__)
constexpr absl::string_view kNativeArchitecture = "amd64";
constexpr absl::string_view kBaseVariant = "v1";
constexpr absl::string_view kCompatibleArchitecture = "386";
#elif defined(__aarch64__)
constexpr absl::string_view kNativeArchitecture = "arm64";
constexpr absl::string_view kBaseVariant = "v8";
constexpr absl::string_view kCompatibleArchitecture = "arm";
#else
#error "This architecture has no name in the OCI image specification's table yet"
#endif

constexpr size_t kMaxImageLayers = 499;  // Overlayfs takes 500, and one may be the parents layer.

using JsonField = simdjson::simdjson_result<simdjson::dom::element>;

std::string FieldText(const JsonField& field) {
  std::string_view out;
  return field.get(out) == simdjson::SUCCESS ? std::string(out) : std::string();
}

Platform PlatformAt(const JsonField& field) {
  return {FieldText(field["os"]), FieldText(field["architecture"]), FieldText(field["variant"])};
}

Descriptor DescriptorAt(const JsonField& field) {
  Descriptor out;
  out.media_type = FieldText(field["mediaType"]);
  out.digest = FieldText(field["digest"]);
  if (field["size"].get(out.size) != simdjson::SUCCESS) out.size = -1;
  out.platform = PlatformAt(field["platform"]);
  out.name = FieldText(field["annotations"]["io.containerd.image.name"]);
  if (out.name.empty()) {
    out.name = FieldText(field["annotations"]["org.opencontainers.image.ref.name"]);
  }
  return out;
}

bool LeadsToImages(const Descriptor& descriptor) {
  const std::string& type = descriptor.media_type;
  return descriptor.platform.os != "unknown" &&
         (type.empty() || type == "application/vnd.oci.image.manifest.v1+json" ||
          type == "application/vnd.oci.image.index.v1+json" ||
          absl::StartsWith(type, "application/vnd.docker.distribution.manifest."));
}

absl::Status CheckDescriptorDigest(const Descriptor& descriptor) {
  if (IsSha256Digest(descriptor.digest)) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat("the manifest names a blob \"",
                                                 descriptor.digest.substr(0, 140),
                                                 "\", which is no sha256 digest"));
}

// Go's name of an architecture, then the kernel's.
const std::map<std::string, std::string>& KernelArchitectures() {
  static const auto* const kNames = new std::map<std::string, std::string>{
      {"amd64", "x86_64"}, {"arm64", "aarch64"}, {"386", "i386"}, {"loong64", "loongarch64"}};
  return *kNames;
}

}  // namespace

Platform NativePlatform() { return {"linux", std::string(kNativeArchitecture), ""}; }

std::string Platform::ToString() const {
  return absl::StrCat(os.empty() ? "linux" : os, "/", architecture, variant.empty() ? "" : "/",
                      variant);
}

std::optional<int> Platform::Rank() const {
  if (!os.empty() && os != "linux") return std::nullopt;
  if (architecture.empty()) return 2;
  std::string go_name = architecture;
  std::string kernel_name = architecture;
  for (const auto& [go, kernel] : KernelArchitectures()) {
    if (architecture == kernel) go_name = go;
    if (architecture == go) kernel_name = kernel;
  }
  if (go_name == kNativeArchitecture) return variant.empty() || variant == kBaseVariant ? 0 : 1;
  if (go_name == kCompatibleArchitecture) return 3;
  if (access(("/proc/sys/fs/binfmt_misc/qemu-" + kernel_name).c_str(), F_OK) == 0) return 4;
  return std::nullopt;
}

bool Manifest::IsImage() const {
  const bool attestation = !layers.empty() && absl::StrContains(layers[0].media_type, "+json");
  return !attestation && (config.media_type.empty() ||
                          config.media_type == "application/vnd.oci.image.config.v1+json" ||
                          config.media_type == "application/vnd.docker.container.image.v1+json" ||
                          config.media_type == "application/octet-stream");
}

absl::StatusOr<Manifest> ParseManifest(const std::string& text) {
  simdjson::dom::parser parser;
  const JsonField root = parser.parse(text);
  if (root.error() != simdjson::SUCCESS) {
    return absl::InvalidArgumentError("the manifest is not the JSON it should be");
  }
  if (root["fsLayers"].error() == simdjson::SUCCESS) {
    return absl::InvalidArgumentError(
        "the manifest has Docker's obsolete schema 1: push the image again with a current tool");
  }
  Manifest out;
  simdjson::dom::array list;
  if (root["manifests"].get(list) == simdjson::SUCCESS) {
    out.is_index = true;
    for (simdjson::dom::element item : list) {
      Descriptor descriptor = DescriptorAt(JsonField(simdjson::dom::element(item)));
      if (LeadsToImages(descriptor)) out.manifests.push_back(std::move(descriptor));
    }
    return out;
  }
  out.config = DescriptorAt(root["config"]);
  SKIFF_RETURN_IF_ERROR(CheckDescriptorDigest(out.config));
  if (root["layers"].get(list) != simdjson::SUCCESS) return out;
  for (simdjson::dom::element item : list) {
    out.layers.push_back(DescriptorAt(JsonField(simdjson::dom::element(item))));
    SKIFF_RETURN_IF_ERROR(CheckDescriptorDigest(out.layers.back()));
  }
  return out;
}

std::vector<Descriptor> RunnableManifests(const Manifest& index) {
  std::multimap<int, Descriptor> by_rank;
  for (const Descriptor& descriptor : index.manifests) {
    if (const auto rank = descriptor.platform.Rank()) by_rank.emplace(*rank, descriptor);
  }
  std::vector<Descriptor> out;
  out.reserve(by_rank.size());
  for (auto& [rank, descriptor] : by_rank) out.push_back(std::move(descriptor));
  return out;
}

absl::Status NoMatchingPlatform(const std::vector<Platform>& offered) {
  std::set<std::string> names;
  for (const Platform& platform : offered) names.insert(platform.ToString());
  return absl::InvalidArgumentError(absl::StrCat(
      "no match for platform linux/", kNativeArchitecture, ", which this machine is",
      names.empty() ? ": it holds no container image"
                    : absl::StrCat(": the image is for ", absl::StrJoin(names, ", "),
                                   "; build it with --platform linux/", kNativeArchitecture),
      " (no match for platform in manifest)"));
}

absl::StatusOr<ImageLayers> ParseImageLayers(const std::string& config, size_t layer_count) {
  simdjson::dom::parser parser;
  const JsonField root = parser.parse(config);
  if (root.error() != simdjson::SUCCESS)
    return absl::InvalidArgumentError("its config is not JSON");
  ImageLayers out;
  out.platform = PlatformAt(root);
  if (simdjson::dom::array list; root["rootfs"]["diff_ids"].get(list) == simdjson::SUCCESS) {
    for (simdjson::dom::element item : list) {
      out.diff_ids.push_back(FieldText(JsonField(simdjson::dom::element(item))));
      // It becomes a path: an image must not choose which.
      if (IsSha256Digest(out.diff_ids.back())) continue;
      return absl::InvalidArgumentError(absl::StrCat(
          "its config names a layer \"", out.diff_ids.back(), "\", which is no sha256 digest"));
    }
  }
  if (out.diff_ids.size() != layer_count) {
    return absl::InvalidArgumentError(absl::StrCat(
        "it has ", layer_count, " layers where its config names ", out.diff_ids.size()));
  }
  if (layer_count > kMaxImageLayers) {
    return absl::InvalidArgumentError(absl::StrCat("it has ", layer_count, " layers, more than ",
                                                   kMaxImageLayers, ": squash the image"));
  }
  return out;
}

}  // namespace skiff::runtime
