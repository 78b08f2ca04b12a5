#include "runtime/image/layer_stack.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <deque>
#include <filesystem>
#include <map>
#include <set>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "base/read_file.h"
#include "base/status.h"
#include "base/unique_fd.h"
#include "base/user_namespace.h"
#include "runtime/image/digest.h"
#include "runtime/rootless/id_mapping.h"

namespace skiff::runtime {
namespace {

constexpr int kMaxSymlinks = 40;
// Correcting omitted parents takes time by the cube of their depth, under the store's lock.
constexpr int kMaxCorrectedDepth = 64;

bool IsOpaqueDirectory(const std::string& path) {
  char value = 0;
  return lgetxattr(path.c_str(), OverlayXattr("opaque").c_str(), &value, 1) == 1 && value == 'y';
}

StackedEntry StackedRoot(const std::vector<std::string>& layer_dirs) {
  StackedEntry root;
  for (auto layer = layer_dirs.rbegin(); layer != layer_dirs.rend(); ++layer) {
    root.paths.push_back(*layer);
    if (IsOpaqueDirectory(*layer)) break;
  }
  return root;
}

std::string ReadFilePrefix(const std::string& path, size_t size) {
  const UniqueFd fd(open(path.c_str(), O_RDONLY | O_NOFOLLOW | O_CLOEXEC));
  std::string out(size, '\0');
  const ssize_t n = fd.valid() ? read(fd.get(), out.data(), out.size()) : 0;
  out.resize(n > 0 ? static_cast<size_t>(n) : 0);
  return out;
}

absl::Status MakeDirectoryLike(const std::string& path, const struct stat& info) {
  if (mkdir(path.c_str(), 0755) != 0 && errno == EEXIST) return absl::OkStatus();
  if (chown(path.c_str(), info.st_uid, info.st_gid) != 0 ||
      chmod(path.c_str(), info.st_mode & 07777) != 0) {
    return ErrnoStatus(errno, path);
  }
  return absl::OkStatus();
}

// Returns the directories on the way to `name` and itself, with their right attributes; nothing if
// the stack shows those already. `implicit` has paths in layers.
std::map<std::string, struct stat> CorrectionsFor(const StackedEntry& root, const std::string& name,
                                                  const std::set<std::string>& implicit) {
  std::map<std::string, struct stat> out;
  StackedEntry dir = root;
  struct stat right {};
  std::string walked;
  for (const absl::string_view part : absl::StrSplit(name, '/')) {
    // An opaque marker hides the content of a directory, not the directory.
    const StackedEntry all = StackedChild(dir, part, /*through_opaque=*/true);
    if (all.paths.empty() || !S_ISDIR(all.info.st_mode)) return {};
    const auto source = std::find_if(all.paths.begin(), all.paths.end(),
                                     [&](const auto& path) { return !implicit.contains(path); });
    if (source == all.paths.end() || lstat(source->c_str(), &right) != 0) right = all.info;
    absl::StrAppend(&walked, "/", part);
    out[walked] = right;
    dir = StackedChild(dir, part);
  }
  const struct stat& shown = dir.info;
  if (shown.st_mode == right.st_mode && shown.st_uid == right.st_uid &&
      shown.st_gid == right.st_gid) {
    return {};
  }
  return out;
}

}  // namespace

StackedEntry StackedChild(const StackedEntry& dir, absl::string_view name, bool through_opaque) {
  StackedEntry out;
  for (const std::string& parent : dir.paths) {
    const std::string path = absl::StrCat(parent, "/", name);
    struct stat info {};
    if (lstat(path.c_str(), &info) != 0) continue;
    const bool whiteout = S_ISCHR(info.st_mode) && info.st_rdev == 0;
    if (whiteout || (!S_ISDIR(info.st_mode) && !out.paths.empty())) break;
    if (out.paths.empty()) out.info = info;
    out.paths.push_back(path);
    if (!S_ISDIR(info.st_mode) || (!through_opaque && IsOpaqueDirectory(path))) break;
  }
  return out;
}

std::vector<std::string> VisibleLayers(const std::vector<std::string>& layer_dirs) {
  std::vector<std::string> out;
  for (const std::string& layer : StackedRoot(layer_dirs).paths) {
    if (std::find(out.begin(), out.end(), layer) == out.end()) out.push_back(layer);
  }
  std::reverse(out.begin(), out.end());
  return out;
}

StackedEntry FindStacked(const std::vector<std::string>& layer_dirs, absl::string_view path) {
  const absl::StatusOr<LayeredPath> found = ResolveLayeredPath(layer_dirs, path);
  return found.ok() ? found->entry : StackedEntry();
}

std::string ReadLayeredFile(const std::vector<std::string>& layer_dirs, absl::string_view path,
                            size_t max_bytes) {
  const StackedEntry entry = FindStacked(layer_dirs, path);
  // Opening a device node of the image would open the host's device.
  if (entry.paths.empty() || !S_ISREG(entry.info.st_mode)) return "";
  return ReadFilePrefix(entry.paths[0],
                        std::min(max_bytes, static_cast<size_t>(entry.info.st_size)));
}

absl::StatusOr<LayeredPath> ResolveLayeredPath(const std::vector<std::string>& layer_dirs,
                                               absl::string_view path) {
  std::vector<StackedEntry> entries = {StackedRoot(layer_dirs)};
  // The root has no attributes of its own.
  const auto mode_of_last = [&entries]() -> mode_t {
    return entries.size() == 1 ? S_IFDIR : entries.back().info.st_mode;
  };
  std::vector<std::string> names;
  std::deque<std::string> rest = absl::StrSplit(path, '/');
  for (int links = 0; !rest.empty();) {
    const std::string name = std::move(rest.front());
    rest.pop_front();
    if (name == ".." && !names.empty()) {
      entries.pop_back();
      names.pop_back();
    }
    if (name.empty() || name == "." || name == "..") continue;
    if (!entries.back().paths.empty() && !S_ISDIR(mode_of_last())) {
      return absl::InvalidArgumentError(
          absl::StrCat("/", absl::StrJoin(names, "/"), " is not a directory in the image"));
    }
    StackedEntry entry = StackedChild(entries.back(), name);
    if (!S_ISLNK(entry.info.st_mode)) {
      entries.push_back(std::move(entry));
      names.push_back(name);
      continue;
    }
    if (++links > kMaxSymlinks) {
      return absl::InvalidArgumentError(absl::StrCat(path, ": too many levels of symbolic links"));
    }
    std::error_code error;
    const std::string target = std::filesystem::read_symlink(entry.paths[0], error);
    if (target.starts_with('/')) {
      entries.resize(1);
      names.clear();
    }
    const std::vector<std::string> parts = absl::StrSplit(target, '/');
    rest.insert(rest.begin(), parts.begin(), parts.end());
  }
  const mode_t mode = mode_of_last();
  using Kind = LayeredPath::Kind;
  const Kind kind = mode == 0 ? Kind::kMissing : S_ISDIR(mode) ? Kind::kDirectory : Kind::kOther;
  return LayeredPath{absl::StrJoin(names, "/"), kind, std::move(entries.back())};
}

absl::StatusOr<bool> BuildParentsLayer(const std::vector<std::string>& layer_dirs,
                                       const std::string& dir) {
  if (Rootless() && !InUserNamespace() && OpenUserNamespace().ok()) {
    absl::StatusOr<bool> built;
    SKIFF_RETURN_IF_ERROR(
        AsFileOwner([&] { return (built = BuildParentsLayer(layer_dirs, dir)).status(); }));
    return built;
  }
  std::set<std::string> names;
  std::set<std::string> implicit;
  for (const std::string& layer : layer_dirs) {
    const std::string list = ReadFileContents(layer + ".implicit").value_or("");
    for (const absl::string_view name : absl::StrSplit(list, '\0', absl::SkipEmpty())) {
      if (std::count(name.begin(), name.end(), '/') >= kMaxCorrectedDepth) continue;
      if (&layer != &layer_dirs.front()) names.emplace(name);
      implicit.insert(absl::StrCat(layer, "/", name));
    }
  }
  const StackedEntry root = StackedRoot(layer_dirs);
  std::map<std::string, struct stat> corrections;
  for (const std::string& name : names) corrections.merge(CorrectionsFor(root, name, implicit));
  if (corrections.empty()) return false;
  if (mkdir(dir.c_str(), 0755) != 0) return ErrnoStatus(errno, dir);
  for (const auto& [name, info] : corrections) {
    SKIFF_RETURN_IF_ERROR(MakeDirectoryLike(dir + name, info));
  }
  for (const auto& [name, info] : corrections) {
    const timespec times[2] = {info.st_mtim, info.st_mtim};
    utimensat(AT_FDCWD, (dir + name).c_str(), times, 0);
  }
  return true;
}

}  // namespace skiff::runtime
