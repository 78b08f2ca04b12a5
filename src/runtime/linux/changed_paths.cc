#include "runtime/linux/changed_paths.h"

#include <fcntl.h>
#include <linux/openat2.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <cerrno>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/list_directory.h"
#include "base/status.h"
#include "base/unique_fd.h"
#include "runtime/image/layer_stack.h"
#include "runtime/rootless/id_mapping.h"

namespace skiff::runtime {
namespace {

constexpr size_t kMostChangeBytes = 256 << 20;

struct ChangedDirectory {
  std::string path;     // "" for the root, else "/a/b".
  StackedEntry image;   // No paths: the image has no such directory.
  bool opaque = false;  // It, or a directory above it, hides the image's files.
};

void AddChange(char kind, const std::string& path, std::string* out) {
  out->append(1, kind).append(path).push_back('\0');
}

absl::Status CompareDirectory(int upper, ChangedDirectory dir,
                              std::vector<ChangedDirectory>* pending, std::string* out) {
  open_how how{};
  how.flags = O_RDONLY | O_DIRECTORY | O_CLOEXEC;
  how.resolve = RESOLVE_BENEATH | RESOLVE_NO_SYMLINKS;
  const UniqueFd fd(
      static_cast<int>(syscall(SYS_openat2, upper, ("." + dir.path).c_str(), &how, sizeof how)));
  if (!fd.valid()) {
    const bool replaced = errno == ENOENT || errno == ENOTDIR || errno == ELOOP;
    return replaced ? absl::OkStatus() : ErrnoStatus(errno, dir.path.substr(0, 200));
  }
  char mark = 0;
  dir.opaque |= fgetxattr(fd.get(), OverlayXattr("opaque").c_str(), &mark, 1) == 1 && mark == 'y';
  std::set<std::string> names;
  absl::Status error;
  for (std::string& name : ListDirectory(absl::StrCat("/proc/self/fd/", fd.get()), &error)) {
    names.insert(std::move(name));
  }
  for (size_t i = 0; dir.opaque && i < dir.image.paths.size(); ++i) {
    for (std::string& name : ListDirectory(dir.image.paths[i], &error))
      names.insert(std::move(name));
  }
  SKIFF_RETURN_IF_ERROR(error);
  for (const std::string& name : names) {
    const std::string path = absl::StrCat(dir.path, "/", name);
    StackedEntry old = StackedChild(dir.image, name);
    struct stat info {};
    if (fstatat(fd.get(), name.c_str(), &info, AT_SYMLINK_NOFOLLOW) != 0 ||
        (S_ISCHR(info.st_mode) && info.st_rdev == 0)) {
      if (!old.paths.empty()) AddChange('D', path, out);
      continue;
    }
    AddChange(old.paths.empty() ? 'A' : 'C', path, out);
    if (!S_ISDIR(info.st_mode)) continue;
    pending->push_back(
        {path, S_ISDIR(old.info.st_mode) ? std::move(old) : StackedEntry(), dir.opaque});
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<std::string> ListChangedPaths(const std::vector<std::string>& layer_dirs,
                                             const std::string& upper) {
  std::string out;
  SKIFF_RETURN_IF_ERROR(AsFileOwner([&] {
    const UniqueFd root(open(upper.c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC));
    if (!root.valid()) return ErrnoStatus(errno, upper);
    std::vector<ChangedDirectory> pending = {{"", FindStacked(layer_dirs, "")}};
    while (!pending.empty()) {
      ChangedDirectory dir = std::move(pending.back());
      pending.pop_back();
      SKIFF_RETURN_IF_ERROR(CompareDirectory(root.get(), std::move(dir), &pending, &out));
      if (out.size() > kMostChangeBytes) {
        return absl::ResourceExhaustedError("the changed paths add up to more than 256 MiB");
      }
    }
    return absl::OkStatus();
  }));
  return out;
}

}  // namespace skiff::runtime
