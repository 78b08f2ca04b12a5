#include "node/containers/image_volumes.h"

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/read_file.h"
#include "base/replace_file.h"
#include "base/status.h"

namespace skiff::node {
namespace {

constexpr char kImagePayload[] = "skiff/image";  // "POLICY REFERENCE"

// No volume's name begins with a dot.
std::string ImageRecordPath(const std::string& volumes_dir, const std::string& volume) {
  return absl::StrCat(volumes_dir, "/..image.", volume);
}

}  // namespace

std::vector<RequiredImage> RequiredImages(const corev1::Pod& pod,
                                          const corev1::Container& container) {
  std::vector<RequiredImage> out = {{container.image(), container.image_pull_policy(), ""}};
  for (const corev1::Volume& volume : pod.spec().volumes()) {
    const auto mounts_it = [&](const auto& mount) { return mount.name() == volume.name(); };
    if (volume.volume_source().has_image() &&
        absl::c_any_of(container.volume_mounts(), mounts_it)) {
      const corev1::ImageVolumeSource& source = volume.volume_source().image();
      out.push_back({source.reference(), source.pull_policy(), volume.name()});
    }
  }
  return out;
}

std::string ResolvedImageOf(const runtime::ImageStore& store, const std::string& volumes_dir,
                            const std::string& volume) {
  if (volume.empty()) return "";
  const std::string id = ReadFileContents(ImageRecordPath(volumes_dir, volume)).value_or("");
  return !id.empty() && store.Find(id).ok() ? id : "";
}

absl::Status ResolveImageVolumes(const runtime::ImageStore& store, const std::string& volumes_dir,
                                 runtime::ContainerSpec* spec) {
  for (runtime::Mount& mount : spec->mounts) {
    if (mount.image.empty()) continue;
    std::string id = ResolvedImageOf(store, volumes_dir, mount.volume);
    if (id.empty()) {
      const auto image = store.Find(mount.image);
      if (!image.ok()) return AboutImage(image.status(), {mount.image, "", mount.volume});
      id = image->id;
      SKIFF_RETURN_IF_ERROR(ReplacePrivateFile(ImageRecordPath(volumes_dir, mount.volume), id));
    }
    store.MarkUsed(id);
    mount.image = id;
  }
  return absl::OkStatus();
}

absl::Status AboutImage(absl::Status error, const RequiredImage& image) {
  const std::string text = absl::StrCat(image.pull_policy, " ", image.reference);
  error.SetPayload(kImagePayload, absl::Cord(absl::string_view(text)));
  return error;
}

RequiredImage ImageOfError(const absl::Status& error, const corev1::Container& container) {
  const auto payload = error.GetPayload(kImagePayload);
  if (!payload) return {container.image(), container.image_pull_policy(), ""};
  const std::string text(*payload);
  const std::pair<std::string, std::string> parts = absl::StrSplit(text, absl::MaxSplits(' ', 1));
  return {parts.second, parts.first, ""};
}

}  // namespace skiff::node
