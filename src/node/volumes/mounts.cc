#include "node/volumes/mounts.h"

#include <fcntl.h>
#include <sys/mount.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <fstream>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "base/status.h"
#include "node/volumes/timed_syscall.h"
#include "runtime/file_tree.h"

namespace skiff::node {
namespace {

constexpr absl::Duration kFileSystemTimeout = absl::Seconds(5);

struct MountEntry {
  std::string path;
  std::string type;
};

// Returns the mounts at or below a canonical path, outermost first. See proc_pid_mountinfo(5).
std::vector<MountEntry> MountsBelow(const std::string& dir) {
  constexpr size_t kPathField = 4;
  std::vector<MountEntry> out;
  std::ifstream table("/proc/thread-self/mountinfo");
  for (std::string line; std::getline(table, line);) {
    const std::vector<absl::string_view> fields = absl::StrSplit(line, ' ');
    const auto separator = std::find(fields.begin(), fields.end(), "-");
    if (fields.size() <= kPathField || fields.end() - separator < 2) continue;
    std::string path = absl::StrReplaceAll(
        fields[kPathField], {{"\\040", " "}, {"\\011", "\t"}, {"\\012", "\n"}, {"\\134", "\\"}});
    if (path != dir && !absl::StartsWith(path, dir + "/")) continue;
    out.push_back({std::move(path), std::string(separator[1])});
  }
  std::stable_sort(out.begin(), out.end(),
                   [](const auto& a, const auto& b) { return a.path < b.path; });
  return out;
}

absl::Status DetachMount(const MountEntry& entry) {
  const auto detach = [&entry] {
    return umount2(entry.path.c_str(), UMOUNT_NOFOLLOW | MNT_DETACH) == 0 ? 0 : errno;
  };
  // Releasing a network file system writes its dirty pages, which waits for the server. By then
  // the mount is detached, so a timeout is not a failure.
  const absl::StatusOr<int> error = entry.type == "tmpfs"
                                        ? absl::StatusOr<int>(detach())
                                        : RunInHelperProcess(detach, kFileSystemTimeout);
  if (absl::IsDeadlineExceeded(error.status())) return absl::OkStatus();
  if (!error.ok()) return Annotate(error.status(), "unmount " + entry.path);
  // EINVAL and ENOENT: the mount went with the one above it.
  if (*error == 0 || *error == EINVAL || *error == ENOENT) return absl::OkStatus();
  return ErrnoStatus(*error, "unmount " + entry.path);
}

}  // namespace

absl::Status CheckDirectoryResponds(const std::string& path) {
  const std::string inside = path + "/.";  // Fails with ENOTDIR for anything but a directory.
  const absl::StatusOr<int> error = RunInHelperProcess(
      [&inside] {
        struct statfs info;  // Unlike stat(2), statfs(2) is never answered from a cache.
        return statfs(inside.c_str(), &info) == 0 ? 0 : errno;
      },
      kFileSystemTimeout);
  if (!error.ok()) return Annotate(error.status(), "the file system of " + path);
  return *error == 0 ? absl::OkStatus() : ErrnoStatus(*error, path);
}

absl::Status MakeMountShared(const std::string& path) {
  std::error_code error;
  std::filesystem::path root = std::filesystem::canonical(path, error);
  if (error) return ErrnoStatus(error.value(), path);
  // EINVAL: the path is not the root of a mount.
  while (mount(nullptr, root.c_str(), nullptr, MS_SHARED, nullptr) != 0) {
    if (errno != EINVAL || root == "/") {
      return ErrnoStatus(errno, "make the mount of " + path + " shared for Bidirectional");
    }
    root = root.parent_path();
  }
  return absl::OkStatus();
}

absl::Status UnmountBelow(const std::string& dir) {
  std::error_code error;
  const std::filesystem::path canonical = std::filesystem::canonical(dir, error);
  if (error) return ErrnoStatus(error.value(), dir);
  for (const MountEntry& entry : MountsBelow(canonical.string())) {
    SKIFF_RETURN_IF_ERROR(DetachMount(entry));
  }
  return absl::OkStatus();
}

absl::Status FlushAndUnmount(const std::string& path) {
  if (!runtime::IsMountRoot(path)) return absl::OkStatus();
  const absl::StatusOr<int> error = RunInHelperProcess(
      [&path] {
        const int fd = open(path.c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC);
        if (fd < 0) return errno == EACCES ? 0 : errno;  // EACCES: the server squashes root.
        fsync(fd);                                       // For a block device.
        return syncfs(fd) == 0 ? 0 : errno;
      },
      kFileSystemTimeout);
  SKIFF_RETURN_IF_ERROR(DetachMount({path, ""}));
  if (!error.ok()) return Annotate(error.status(), "flush " + path);
  return *error == 0 ? absl::OkStatus() : ErrnoStatus(*error, "flush " + path);
}

}  // namespace skiff::node
