#include "runtime/linux/image_mounts.h"

#include <map>

#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "runtime/image/layer_stack.h"
#include "runtime/linux/overlay.h"
#include "runtime/linux/records.h"
#include "runtime/rootless/id_mapping.h"

namespace skiff::runtime {
namespace {

// Returns the path without symbolic links, which the shim would resolve on the host.
absl::StatusOr<std::string> PathInMountedImage(const Image& image, const Mount& mount) {
  if (mount.image_path.empty()) return std::string();
  absl::StatusOr<LayeredPath> found;
  const absl::Status status = AsFileOwner([&] {
    found = ResolveLayeredPath(image.layer_dirs, mount.image_path);
    return found.status();
  });
  const std::string what =
      absl::StrCat("subPath \"", mount.image_path, "\" of volume \"", mount.volume, "\"");
  if (!status.ok()) return Annotate(status, what);
  if (found->kind == LayeredPath::Kind::kMissing) {
    return absl::InvalidArgumentError(what + " does not exist in its image");
  }
  return "/" + found->path;
}

}  // namespace

absl::Status AddImageMounts(const ImageStore& images, const std::string& dir,
                            std::set<std::string>* id_mapped, std::vector<PlannedMount>* mounts,
                            Script* script) {
  std::map<std::string, std::string> roots;  // By image ID.
  std::string record;
  for (PlannedMount& planned : *mounts) {
    Mount& mount = planned.mount;
    if (mount.image.empty()) continue;
    SKIFF_ASSIGN_OR_RETURN(const Image image, images.Find(mount.image));
    SKIFF_ASSIGN_OR_RETURN(const std::string path, PathInMountedImage(image, mount));
    std::string& root = roots[image.id];
    if (root.empty()) {
      root = absl::StrCat(dir, "/image-", roots.size());
      SKIFF_RETURN_IF_ERROR(AddReadOnlyOverlay(image, root, id_mapped, script));
      absl::StrAppend(&record, image.id, "\n");
    }
    mount.source = root + path;
    mount.read_only = true;
  }
  return record.empty() ? absl::OkStatus() : WriteNewRecord(dir + "/volume-images", record);
}

}  // namespace skiff::runtime
