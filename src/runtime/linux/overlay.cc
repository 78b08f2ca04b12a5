#include "runtime/linux/overlay.h"

#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <set>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/status.h"
#include "base/user_namespace.h"
#include "runtime/image/layer_stack.h"

namespace skiff::runtime {
namespace {

std::vector<std::string> OverlayLayers(const Image& image) {
  std::vector<std::string> layers = VisibleLayers(image.layer_dirs);
  if (!image.parents_dir.empty()) layers.push_back(image.parents_dir);
  return layers;
}

// The options of a mount must fit one page, and commas and colons separate them. So the layers are
// named by short symbolic links, relative to `dir`, whatever the data directory is called. Returns
// those names, highest layer first.
absl::StatusOr<std::vector<std::string>> LinkLayers(const std::vector<std::string>& layers,
                                                    const std::string& dir) {
  std::vector<std::string> lowers;
  for (size_t i = layers.size(); i-- > 0;) {
    const std::string link = absl::StrCat(dir, "/", lowers.emplace_back(absl::StrCat("l", i)));
    // An earlier try of this attempt may have left it.
    if (symlink(layers[i].c_str(), link.c_str()) != 0 &&
        (errno != EEXIST || unlink(link.c_str()) != 0 ||
         symlink(layers[i].c_str(), link.c_str()) != 0)) {
      return ErrnoStatus(errno, link);
    }
  }
  return lowers;
}

void MapLayers(const std::vector<std::string>& layers, std::set<std::string>* id_mapped,
               Script* script) {
  for (const std::string& layer : layers) {
    if (id_mapped->insert(layer).second) script->Step({"idmap", layer});
  }
}

const char* OverlayFormatOptions() {
  return Rootless() ? ",userxattr" : ",redirect_dir=off,metacopy=off";
}

}  // namespace

absl::Status AddOverlay(const Image& image, const std::string& bottom_layer, const std::string& dir,
                        std::set<std::string>* id_mapped, Script* script) {
  std::vector<std::string> layers = OverlayLayers(image);
  if (!bottom_layer.empty()) layers.insert(layers.begin(), bottom_layer);
  std::vector<std::string> directories = {"upper", "work"};
  SKIFF_ASSIGN_OR_RETURN(std::vector<std::string> lowers, LinkLayers(layers, dir));
  if (lowers.empty()) lowers.push_back(directories.emplace_back("empty"));
  for (const std::string& name : directories) {
    const std::string path = absl::StrCat(dir, "/", name);
    if (mkdir(path.c_str(), 0755) != 0 && errno != EEXIST) return ErrnoStatus(errno, path);
  }
  if (id_mapped != nullptr) {
    MapLayers(layers, id_mapped, script);
    script->Step({"idmap", dir + "/upper/.."});  // The upper directory may be a link.
  }
  // Over its own directory, which nobody sees so but the container's mount namespace. What the
  // container wrote need not outlive the machine: volatile, for without it each container's end
  // writes out the whole file system below (overlayfs.rst, "Volatile mount"). Without
  // redirects and metadata-only copies, which userxattr also excludes, `upper` is a whole layer.
  script->Step({"cd", dir});
  script->Step({"mount", "overlay", dir, "overlay", "0",
                absl::StrCat("lowerdir=", absl::StrJoin(lowers, ":"),
                             ",upperdir=upper,workdir=work,volatile", OverlayFormatOptions())});
  return absl::OkStatus();
}

absl::Status AddReadOnlyOverlay(const Image& image, const std::string& dir,
                                std::set<std::string>* id_mapped, Script* script) {
  // Such an overlay needs two layers, and its root has the mode of the highest.
  std::vector<std::string> layers = OverlayLayers(image);
  if (layers.empty()) layers.push_back(dir + "/bottom");
  layers.push_back(dir + "/top");
  for (const std::string& path : {dir, dir + "/bottom", dir + "/top"}) {
    if ((mkdir(path.c_str(), 0755) != 0 && errno != EEXIST) || chmod(path.c_str(), 0755) != 0) {
      return ErrnoStatus(errno, path);
    }
  }
  SKIFF_ASSIGN_OR_RETURN(const std::vector<std::string> lowers, LinkLayers(layers, dir));
  if (id_mapped != nullptr) MapLayers(layers, id_mapped, script);
  script->Step({"cd", dir});
  script->Step({"mount", "overlay", dir, "overlay", absl::StrCat(MS_RDONLY | MS_NODEV),
                absl::StrCat("lowerdir=", absl::StrJoin(lowers, ":"), OverlayFormatOptions())});
  return absl::OkStatus();
}

}  // namespace skiff::runtime
