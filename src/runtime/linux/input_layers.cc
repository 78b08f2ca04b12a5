#include "runtime/linux/input_layers.h"

#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <cerrno>

#include "absl/algorithm/container.h"
#include "absl/functional/function_ref.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "base/status.h"
#include "base/user_namespace.h"
#include "runtime/linux/output_files.h"
#include "runtime/rootless/id_mapping.h"

namespace skiff::runtime {
namespace {

// An image may have 127 layers, and the options of a mount must fit one page.
constexpr size_t kMostInputLayers = 32;

// Whether the layer has `path`, or anything that would hide it in a lower layer.
bool LayerHidesPath(std::string dir, const std::string& path) {
  const std::string opaque = OverlayXattr("opaque");
  for (const absl::string_view name : absl::StrSplit(path, '/', absl::SkipEmpty())) {
    if (lgetxattr(dir.c_str(), opaque.c_str(), nullptr, 0) >= 0) return true;
    absl::StrAppend(&dir, "/", name);
    struct stat info {};
    if (lstat(dir.c_str(), &info) != 0) return errno != ENOENT;
    if (!S_ISDIR(info.st_mode)) return true;
  }
  return true;
}

absl::StatusOr<InputLayers> MakeInputLayers(const ContainerFiles& files, const std::string& cwd,
                                            const LargeInput::Owner& owner,
                                            absl::FunctionRef<bool(const std::string&)> is_hidden) {
  InputLayers layers;
  std::vector<std::string> paths;
  for (const LargeInput& input : files.large) paths.push_back(ContainerPath(cwd, input.path));
  for (size_t i = 0; i < paths.size() && layers.dirs.size() < kMostInputLayers; ++i) {
    const auto contains_it = [&](const std::string& other) {
      return other == "/" || paths[i].starts_with(other + "/");
    };
    if (files.large[i].make_layer == nullptr || is_hidden(paths[i]) ||
        (paths[i] != "/" && absl::c_any_of(paths, contains_it))) {
      continue;
    }
    SKIFF_ASSIGN_OR_RETURN(layers.dirs.emplace_back(), files.large[i].make_layer(paths[i], owner));
    layers.inputs.insert(i);
  }
  return layers;
}

LargeInput::Owner OwnerOfUser(const User& user) {
  return std::pair(static_cast<uint32_t>(user.uid), static_cast<uint32_t>(user.gid));
}

}  // namespace

absl::StatusOr<InputLayers> LayerImageInputs(const ContainerSpec& container,
                                             const ContainerPlace& place, const std::string& cwd,
                                             const User& user, Image* image) {
  // Without root, the node's files belong to the container's root, or to its only ID.
  if (container.files.large.empty() ||
      (Rootless() && place.mapped_ids > 1 && (user.uid != 0 || user.gid != 0))) {
    return InputLayers();
  }
  const auto is_hidden = [image](const std::string& path) {
    return path == "/" || absl::c_any_of(image->layer_dirs, [&](const std::string& layer) {
             return LayerHidesPath(layer, path);
           });
  };
  SKIFF_ASSIGN_OR_RETURN(InputLayers layers,
                         MakeInputLayers(container.files, cwd,
                                         Rootless() ? std::nullopt : OwnerOfUser(user), is_hidden));
  image->layer_dirs.insert(image->layer_dirs.begin(), layers.dirs.begin(), layers.dirs.end());
  return layers;
}

absl::StatusOr<InputLayers> LayerProcessInputs(const ContainerSpec& container,
                                               const ContainerPlace& place, const std::string& work,
                                               const User& user, Script* script) {
  SKIFF_ASSIGN_OR_RETURN(InputLayers layers,
                         MakeInputLayers(container.files, "/", OwnerOfUser(user),
                                         [](const std::string& /*path*/) { return false; }));
  if (layers.dirs.empty()) return layers;
  const std::string scratch = place.dir + "/overlay-work";
  if (mkdir(scratch.c_str(), 0700) != 0 && errno != EEXIST) return ErrnoStatus(errno, scratch);
  // The names are relative, because commas and colons separate the options.
  std::vector<std::string> lowers;
  for (const std::string& dir : layers.dirs) {
    const std::string link =
        place.dir + "/" + lowers.emplace_back(absl::StrCat("l", lowers.size()));
    unlink(link.c_str());
    if (symlink(dir.c_str(), link.c_str()) != 0) return ErrnoStatus(errno, link);
  }
  layers.marker = scratch + "/mounted";
  script->Step({"cd", place.dir});
  script->Step({"input-overlay", work,
                absl::StrCat("lowerdir=", absl::StrJoin(lowers, ":"),
                             ",upperdir=work,workdir=overlay-work,volatile,redirect_dir=off,",
                             "metacopy=off"),
                layers.marker});
  return layers;
}

}  // namespace skiff::runtime
