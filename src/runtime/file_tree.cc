#include "runtime/file_tree.h"

#include <dirent.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <linux/magic.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "base/status.h"
#include "base/unique_fd.h"
#include "base/user_namespace.h"
#include "runtime/rootless/id_mapping.h"

namespace skiff::runtime {
namespace {

using FileId = std::pair<dev_t, ino_t>;

FileId IdOf(const struct stat& info) { return {info.st_dev, info.st_ino}; }

UniqueFd OpenDir(int parent, const char* name) {
  return UniqueFd(openat(parent, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC));
}

struct FileFacts {
  FileId id;
  bool is_dir = false;
  bool is_mount_root = false;  // Device numbers cannot tell: a bind mount may have its parent's.
};

// Does not follow a link or wait for a network file system. Sets errno on failure.
std::optional<FileFacts> Inspect(int parent, const char* name) {
  constexpr int kFlags = AT_EMPTY_PATH | AT_SYMLINK_NOFOLLOW | AT_NO_AUTOMOUNT | AT_STATX_DONT_SYNC;
  struct statx info;
  // A FUSE mount of another user refuses every field, but still shows that it is a mount.
  if (statx(parent, name, kFlags, STATX_TYPE | STATX_INO, &info) != 0 &&
      (errno != EACCES || statx(parent, name, kFlags, 0, &info) != 0)) {
    return std::nullopt;
  }
  return FileFacts{{makedev(info.stx_dev_major, info.stx_dev_minor), info.stx_ino},
                   S_ISDIR(info.stx_mode),
                   (info.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0};
}

bool IsMountRootAt(int parent, const char* name) {
  const std::optional<FileFacts> facts = Inspect(parent, name);
  return facts.has_value() && facts->is_mount_root;
}

// Goes through a tree with no more than a few descriptors at a time: back up by "..", after a look
// whether that still is where it came from.
class TreeWalk {
 public:
  virtual ~TreeWalk() = default;

 protected:
  // False: `root` is no directory, or directories were moved meanwhile, and not all was seen.
  bool Walk(const char* root) {
    UniqueFd at = OpenDir(AT_FDCWD, root);
    if (!at.valid()) return false;
    const std::optional<FileFacts> top = Inspect(at.get(), "");
    if (!top.has_value()) return false;
    for (std::vector<Level> way = {Enter(at.get(), top->id)}; !way.empty();) {
      Level& here = way.back();
      if (!here.below.empty()) {
        UniqueFd next = OpenDir(at.get(), here.below.back().c_str());
        const std::optional<FileFacts> facts = Inspect(next.get(), "");
        if (facts.has_value() && !facts->is_mount_root) {
          at = std::move(next);
          way.push_back(Enter(at.get(), facts->id));
        } else {
          here.below.pop_back();
        }
        continue;
      }
      way.pop_back();
      if (way.empty()) break;
      at = OpenDir(at.get(), "..");
      if (!at.valid()) return false;
      const std::optional<FileFacts> parent = Inspect(at.get(), "");
      if (!parent.has_value() || parent->id != way.back().id) return false;
      Left(at.get(), way.back().below.back());
      way.back().below.pop_back();
    }
    return true;
  }

  // Everything but the root, directories before what is in them.
  virtual void Visit(int parent, const char* name, bool is_dir) = 0;
  // All below that directory was visited.
  virtual void Left(int /*parent*/, const std::string& /*name*/) {}
  // Called instead of Visit for a directory on which something is mounted.
  virtual void SkippedMount(const char* /*name*/) {}

 private:
  struct Level {
    FileId id;
    std::vector<std::string> below;  // Directories still to be entered; the last one is next.
  };

  Level Enter(int dir, FileId id) {
    Level out{id, {}};
    alignas(dirent64) char entries[16384];
    for (ssize_t size; (size = getdents64(dir, entries, sizeof entries)) > 0;) {
      for (ssize_t at = 0; at < size;) {
        const auto* entry = reinterpret_cast<const dirent64*>(entries + at);
        at += entry->d_reclen;
        if (VisitEntry(dir, entry->d_name, entry->d_type)) out.below.emplace_back(entry->d_name);
      }
    }
    return out;
  }

  // Returns whether the entry is a directory to enter.
  bool VisitEntry(int dir, const char* name, unsigned char type) {
    if (absl::string_view(name) == "." || absl::string_view(name) == "..") return false;
    const std::optional<FileFacts> facts =
        type == DT_DIR || type == DT_UNKNOWN ? Inspect(dir, name) : FileFacts();
    if (!facts.has_value()) return false;
    if (facts->is_mount_root) {
      SkippedMount(name);
      return false;
    }
    Visit(dir, name, facts->is_dir);
    return facts->is_dir;
  }
};

class Measuring : public TreeWalk {
 public:
  int64_t Bytes(const std::string& dir) {
    constexpr int64_t kBlockBytes = 512;  // As stat(2) counts.
    Walk(dir.c_str());
    return blocks_ * kBlockBytes;
  }

 private:
  void Visit(int parent, const char* name, bool /*is_dir*/) override {
    struct stat info;
    if (fstatat(parent, name, &info, AT_SYMLINK_NOFOLLOW) != 0) return;
    const bool again =
        info.st_nlink > 1 && !S_ISDIR(info.st_mode) && !several_names_.insert(IdOf(info)).second;
    if (!again) blocks_ += info.st_blocks;
  }

  int64_t blocks_ = 0;
  std::set<FileId> several_names_;
};

class Removing : public TreeWalk {
 public:
  absl::Status Remove(const std::string& path) {
    const std::optional<FileFacts> facts = Inspect(AT_FDCWD, path.c_str());
    if (!facts.has_value() && errno == ENOENT) return absl::OkStatus();
    if (facts.has_value() && facts->is_mount_root) {
      SkippedMount(path.c_str());
      return first_;
    }
    const bool is_dir = facts.has_value() && facts->is_dir;
    if (!is_dir && (unlink(path.c_str()) == 0 || errno == ENOENT)) return absl::OkStatus();
    Walk(path.c_str());
    if (rmdir(path.c_str()) == 0 || errno == ENOENT) return absl::OkStatus();
    return first_.ok() ? ErrnoStatus(errno, path) : first_;
  }

 private:
  void Visit(int parent, const char* name, bool is_dir) override {
    if (!is_dir) Unlink(parent, name, 0);
  }
  void Left(int parent, const std::string& name) override {
    Unlink(parent, name.c_str(), AT_REMOVEDIR);
  }
  void SkippedMount(const char* name) override {
    first_.Update(absl::FailedPreconditionError(
        absl::StrCat(name, " is a mount point, which is never deleted; unmount it")));
  }
  void Unlink(int parent, const char* name, int flags) {
    if (unlinkat(parent, name, flags) == 0 || errno == ENOENT || !first_.ok()) return;
    first_ = ErrnoStatus(errno, name);
  }

  absl::Status first_;
};

class Regrouping : public TreeWalk {
 public:
  explicit Regrouping(gid_t group) : group_(group) {}

  // The root comes last, so that a root with the group means that every file has been tried.
  absl::Status Apply(const std::string& dir) {
    const std::string root = dir + "/.";  // The directory itself may be a symbolic link.
    if (!Walk(root.c_str())) {
      const bool denied = errno == EACCES || errno == EPERM;  // As on NFS with root_squash.
      return {denied ? absl::StatusCode::kPermissionDenied : absl::StatusCode::kUnavailable,
              "cannot read all of " + dir};
    }
    Change(AT_FDCWD, root.c_str());
    return first_;
  }

 private:
  void Visit(int parent, const char* name, bool /*is_dir*/) override { Change(parent, name); }

  // Works on a descriptor, because a running pod may replace the name with a link at any time.
  void Change(int parent, const char* name) {
    const UniqueFd file(openat(parent, name, O_PATH | O_NOFOLLOW | O_CLOEXEC));
    struct stat info;
    if (!file.valid() || fstat(file.get(), &info) != 0 || S_ISLNK(info.st_mode)) return;
    const mode_t wanted = S_ISDIR(info.st_mode) ? 02770 : 0660;
    if (info.st_gid == group_ && (info.st_mode & wanted) == wanted) return;
    if (parent != AT_FDCWD && IsMountRootAt(file.get(), "")) return;
    const std::string path = absl::StrCat("/proc/self/fd/", file.get());
    if (chown(path.c_str(), static_cast<uid_t>(-1), group_) != 0) {
      first_.Update(ErrnoStatus(errno, name));
    }
    if (chmod(path.c_str(), (info.st_mode & 07777) | wanted) != 0) {
      first_.Update(ErrnoStatus(errno, name));
    }
  }

  const gid_t group_;
  absl::Status first_;
};

}  // namespace

bool IsMountRoot(const std::string& path, absl::Status* error) {
  const std::optional<FileFacts> facts = Inspect(AT_FDCWD, path.c_str());
  if (!facts.has_value() && errno != ENOENT && error != nullptr) *error = ErrnoStatus(errno, path);
  return facts.has_value() && facts->is_mount_root;
}

bool IsOnKernelFileSystem(int fd) {
  constexpr int64_t kMqueueMagic = 0x19800202;
  constexpr int64_t kTypes[] = {
      PROC_SUPER_MAGIC, SYSFS_MAGIC,   CGROUP_SUPER_MAGIC, CGROUP2_SUPER_MAGIC, DEVPTS_SUPER_MAGIC,
      DEBUGFS_MAGIC,    TRACEFS_MAGIC, SECURITYFS_MAGIC,   BPF_FS_MAGIC,        kMqueueMagic};
  struct statfs system {};
  return fstatfs(fd, &system) == 0 &&
         std::find(std::begin(kTypes), std::end(kTypes), system.f_type) != std::end(kTypes);
}

absl::Status GiveTreeToGroup(const std::string& dir, gid_t group) {
  return AsFileOwner([&] { return Regrouping(MappedId(group)).Apply(dir); });
}

int64_t DiskUsage(const std::string& dir) {
  int64_t bytes = 0;
  AsFileOwner([&] {
    bytes = Measuring().Bytes(dir);
    return absl::OkStatus();
  }).IgnoreError();
  return bytes;
}

void MakeSpreadDirectory(const std::string& path) {
  std::error_code ignored;
  std::filesystem::create_directories(path, ignored);
  const UniqueFd dir(open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  int flags = 0;
  if (ioctl(dir.get(), FS_IOC_GETFLAGS, &flags) != 0 || (flags & FS_TOPDIR_FL) != 0) return;
  flags |= FS_TOPDIR_FL;
  ioctl(dir.get(), FS_IOC_SETFLAGS, &flags);
}

absl::Status RemoveTree(const std::string& path) {
  absl::Status removed = Removing().Remove(path);
  // Containers leave files of subordinate users, and directories without permissions.
  if (removed.ok() || !Rootless()) return removed;
  return AsFileOwner([&] { return Removing().Remove(path); });
}

}  // namespace skiff::runtime
