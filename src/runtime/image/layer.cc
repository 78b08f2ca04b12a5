#include "runtime/image/layer.h"

#include <archive.h>
#include <archive_entry.h>
#include <fcntl.h>
#include <linux/openat2.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <cerrno>
#include <climits>
#include <filesystem>
#include <map>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/status.h"
#include "base/unique_fd.h"
#include "base/user_namespace.h"
#include "runtime/file_tree.h"
#include "runtime/rootless/id_mapping.h"

namespace skiff::runtime {
namespace {

constexpr absl::string_view kWhiteoutPrefix = ".wh.";
constexpr absl::string_view kOpaqueMarker = ".wh..wh..opq";
constexpr absl::string_view kAufsPrefix = ".wh..wh.";
constexpr char kAufsLinks[] = ".wh..wh.plnk";  // Holds the targets of hard links.
constexpr int kMaxDanglingLinks = 40;
constexpr int64_t kEarlyWritebackBytes = 256 << 10;

// "usr/bin/env" -> {"usr/bin", "env"}
std::pair<std::string, std::string> SplitLeaf(const std::string& name) {
  const size_t slash = name.rfind('/');
  if (slash == std::string::npos) return {"", name};
  return {name.substr(0, slash), name.substr(slash + 1)};
}

timespec ModificationTimeOf(archive_entry* entry) {
  return {archive_entry_mtime(entry), archive_entry_mtime_nsec(entry)};
}

absl::Status MarkOpaque(int dir) {
  if (fsetxattr(dir, OverlayXattr("opaque").c_str(), "y", 1, 0) == 0) return absl::OkStatus();
  return ErrnoStatus(errno, "mark the directory opaque");
}

// Unlike fchmodat, does not follow a link that a container has put in the file's place.
bool SetModeOfSpecialFile(int parent, const std::string& leaf, mode_t mode) {
  const UniqueFd fd(openat(parent, leaf.c_str(), O_PATH | O_NOFOLLOW | O_CLOEXEC));
  struct stat info {};
  if (!fd.valid() || fstat(fd.get(), &info) != 0) return false;
  return S_ISLNK(info.st_mode) ||
         chmod(absl::StrCat("/proc/self/fd/", fd.get()).c_str(), mode) == 0;
}

class Unpacker {
 public:
  // If `in_container`, the root is a container's and not a layer.
  Unpacker(UniqueFd root, UnpackedLayer* layer, bool in_container = false)
      : root_(std::move(root)), layer_(layer), in_container_(in_container) {}

  absl::Status Add(archive* reader, archive_entry* entry) {
    SKIFF_ASSIGN_OR_RETURN(const std::string name, CleanTarName(archive_entry_pathname(entry)));
    if (SplitLeaf(name).first.size() >= PATH_MAX) {
      return absl::InvalidArgumentError(absl::StrCat("entry \"", name.substr(0, 100),
                                                     "...\": its path is longer than ",
                                                     PATH_MAX - 1, " bytes"));
    }
    absl::Status status = AddNamed(reader, entry, name);
    return status.ok() ? status : Annotate(status, absl::StrCat("entry \"", name, "\""));
  }

  // Whiteouts come last: they apply to lower layers only, whatever the order of the entries.
  absl::Status Finish() {
    if (!in_container_) SKIFF_RETURN_IF_ERROR(RemoveAt(root_.get(), kAufsLinks));
    for (const auto& [dir, leaves] : whiteouts_) {
      SKIFF_RETURN_IF_ERROR(
          Annotate(AddWhiteouts(dir, leaves), absl::StrCat("whiteouts in \"", dir, "\"")));
    }
    for (const auto& [name, time] : directory_times_) {
      const timespec times[2] = {time, time};
      if (const auto fd = OpenIn(name); fd.ok()) futimens(fd->get(), times);
    }
    return absl::OkStatus();
  }

 private:
  absl::Status AddNamed(archive* reader, archive_entry* entry, const std::string& name) {
    for (const la_int64_t id : {archive_entry_uid(entry), archive_entry_gid(entry)}) {
      if (id < 0 || id >= la_int64_t{UINT32_MAX}) {
        return absl::InvalidArgumentError(absl::StrCat("its owner ", id, " is out of range"));
      }
    }
    if (name.empty()) return absl::OkStatus();  // A container's root is always 0755, root's.
    const auto [dir, leaf] = SplitLeaf(name);
    if (!in_container_ && dir != kAufsLinks && absl::StrContains("/" + dir, "/.wh."))
      return absl::OkStatus();
    if (!in_container_ && absl::StartsWith(leaf, kWhiteoutPrefix)) {
      if (leaf == ".wh." || leaf == ".wh.." || leaf == ".wh...") {
        return absl::InvalidArgumentError("names nothing that a whiteout could hide");
      }
      if (leaf == kOpaqueMarker || !absl::StartsWith(leaf, kAufsPrefix)) {
        whiteouts_[dir].insert(leaf);
      }
      return absl::OkStatus();
    }
    if (!parent_.valid() || dir != parent_name_ || parent_stale_) {
      SKIFF_ASSIGN_OR_RETURN(parent_, OpenDirectory(dir, 0));
      parent_name_ = dir;
      parent_stale_ = false;
    }
    if (archive_entry_hardlink(entry) != nullptr) return HardLink(entry, name, leaf);
    switch (archive_entry_filetype(entry)) {
      case AE_IFDIR:
        return Directory(entry, name, leaf);
      case AE_IFREG:
        return RegularFile(reader, entry, leaf);
      case AE_IFLNK:
      case AE_IFCHR:
      case AE_IFBLK:
      case AE_IFIFO:
        return SpecialFile(entry, leaf);
      default:
        return absl::InvalidArgumentError("has a type that no image layer may hold");
    }
  }

  absl::StatusOr<UniqueFd> OpenIn(const std::string& path) {
    open_how how{};
    how.flags = O_DIRECTORY | O_RDONLY | O_CLOEXEC;
    how.resolve = RESOLVE_IN_ROOT | RESOLVE_NO_MAGICLINKS;
    while (true) {
      const int fd = static_cast<int>(
          syscall(SYS_openat2, root_.get(), path.empty() ? "." : path.c_str(), &how, sizeof how));
      if (fd >= 0 && in_container_ && IsOnKernelFileSystem(fd)) {
        close(fd);
        return absl::PermissionDeniedError(absl::StrCat("/", path, " belongs to the kernel"));
      }
      if (fd >= 0) return UniqueFd(fd);
      // EAGAIN: a rename or mount somewhere on the machine raced with a "..".
      if (errno != EAGAIN) return ErrnoStatus(errno, path);
    }
  }

  // Returns false, with errno set, if the directory cannot be made.
  bool MakeImplicitDirectory(int parent, const std::string& leaf, const std::string& name) {
    if (mkdirat(parent, leaf.c_str(), 0755) != 0) return false;
    layer_->implicit_dirs.insert(name);
    const UniqueFd fd(openat(parent, leaf.c_str(), O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC));
    return fd.valid() && fchown(fd.get(), geteuid(), getegid()) == 0 && fchmod(fd.get(), 0755) == 0;
  }

  // Opens a directory inside the root, making what is missing (some archives leave parents out).
  // Only dangling links recurse: a frame for each level of a deep path would overflow the stack.
  absl::StatusOr<UniqueFd> OpenDirectory(const std::string& path, int links) {
    auto found = OpenIn(path);
    if (!absl::IsNotFound(found.status()) || links > kMaxDanglingLinks) return found;
    SKIFF_ASSIGN_OR_RETURN(UniqueFd parent, OpenIn(""));
    std::string walked;
    for (const absl::string_view part : absl::StrSplit(path, '/')) {
      absl::StrAppend(&walked, walked.empty() ? "" : "/", part);
      auto next = OpenIn(walked);
      if (absl::IsNotFound(next.status())) {
        SKIFF_RETURN_IF_ERROR(MakeMissingDirectory(parent.get(), walked, links));
        next = OpenIn(walked);
      }
      SKIFF_ASSIGN_OR_RETURN(parent, std::move(next));
    }
    return parent;
  }

  // Makes the directory `path` in `parent`, or its target if it is a dangling link.
  absl::Status MakeMissingDirectory(int parent, const std::string& path, int links) {
    const auto [dir, leaf] = SplitLeaf(path);
    char target[PATH_MAX];
    const ssize_t n = readlinkat(parent, leaf.c_str(), target, sizeof target);
    if (n <= 0) {
      return MakeImplicitDirectory(parent, leaf, path) ? absl::OkStatus()
                                                       : ErrnoStatus(errno, path);
    }
    const auto resolved = (std::filesystem::path("/" + dir) / std::string(target, target + n));
    SKIFF_ASSIGN_OR_RETURN(const std::string clean,
                           CleanTarName(resolved.lexically_normal().c_str()));
    return OpenDirectory(clean, links + 1).status();
  }

  absl::Status RemoveAt(int parent, const std::string& leaf) {
    parent_stale_ = true;
    if (unlinkat(parent, leaf.c_str(), 0) == 0 || errno == ENOENT) return absl::OkStatus();
    if (errno != EISDIR) return ErrnoStatus(errno, "replace the earlier entry");
    return RemoveTree(absl::StrCat("/proc/self/fd/", parent, "/", leaf));
  }

  // A later entry of the same name replaces the earlier one, as in any tar.
  absl::StatusOr<int> Replacing(const std::string& leaf, absl::string_view what,
                                absl::FunctionRef<int()> create) {
    int result = create();
    if (result < 0 && errno == EEXIST) {
      SKIFF_RETURN_IF_ERROR(RemoveAt(parent_.get(), leaf));
      result = create();
    }
    if (result < 0) return ErrnoStatus(errno, what);
    return result;
  }

  absl::Status Directory(archive_entry* entry, const std::string& name, const std::string& leaf) {
    const auto open = [&] {
      if (mkdirat(parent_.get(), leaf.c_str(), 0755) != 0 && errno != EEXIST) return -1;
      const int fd = openat(parent_.get(), leaf.c_str(), O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
      if (fd < 0 && (errno == ENOTDIR || errno == ELOOP)) errno = EEXIST;
      return fd;
    };
    SKIFF_ASSIGN_OR_RETURN(const int opened, Replacing(leaf, "make the directory", open));
    const UniqueFd fd(opened);
    if (in_container_ && IsOnKernelFileSystem(fd.get())) return absl::OkStatus();
    layer_->implicit_dirs.erase(name);
    directory_times_[name] = ModificationTimeOf(entry);
    return SetAttributes(fd.get(), entry);
  }

  // Without a `reader` the file is empty.
  absl::Status RegularFile(archive* reader, archive_entry* entry, const std::string& leaf) {
    const auto open = [&] {
      return openat(parent_.get(), leaf.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    };
    SKIFF_ASSIGN_OR_RETURN(const int opened, Replacing(leaf, "create the file", open));
    const UniqueFd fd(opened);
    if (reader != nullptr) {
      SKIFF_RETURN_IF_ERROR(WriteTarContent(reader, entry, fd.get()));
      const int64_t size = archive_entry_size(entry);
      layer_->size_bytes += size;
      // The disk writes while the rest is unpacked, which shortens the final sync.
      if (size >= kEarlyWritebackBytes) sync_file_range(fd.get(), 0, 0, SYNC_FILE_RANGE_WRITE);
    }
    const timespec times[2] = {ModificationTimeOf(entry), ModificationTimeOf(entry)};
    futimens(fd.get(), times);
    return SetAttributes(fd.get(), entry);
  }

  absl::Status SpecialFile(archive_entry* entry, const std::string& leaf) {
    const mode_t type = archive_entry_filetype(entry);
    // Only root can create a device file, and no container could open it.
    const bool device = (type == AE_IFCHR || type == AE_IFBLK) && archive_entry_rdev(entry) != 0;
    if (device && Rootless()) return RegularFile(nullptr, entry, leaf);
    const char* const target = archive_entry_symlink(entry);
    const int parent = parent_.get();
    const auto create = [&] {
      return type == AE_IFLNK ? symlinkat(target != nullptr ? target : "", parent, leaf.c_str())
                              : mknodat(parent, leaf.c_str(), type, archive_entry_rdev(entry));
    };
    SKIFF_RETURN_IF_ERROR(Replacing(leaf, "make the link or special file", create).status());
    if (fchownat(parent, leaf.c_str(), MappedId(archive_entry_uid(entry)),
                 MappedId(archive_entry_gid(entry)), AT_SYMLINK_NOFOLLOW) != 0 ||
        (type != AE_IFLNK &&
         !SetModeOfSpecialFile(parent, leaf, archive_entry_perm(entry) & 07777))) {
      return ErrnoStatus(errno, "set owner and mode");
    }
    const timespec times[2] = {ModificationTimeOf(entry), ModificationTimeOf(entry)};
    utimensat(parent, leaf.c_str(), times, AT_SYMLINK_NOFOLLOW);
    return absl::OkStatus();
  }

  absl::Status HardLink(archive_entry* entry, const std::string& name, const std::string& leaf) {
    SKIFF_ASSIGN_OR_RETURN(const std::string target, CleanTarName(archive_entry_hardlink(entry)));
    if (target == name) return absl::OkStatus();
    const std::pair<std::string, std::string> from = SplitLeaf(target);
    // Whiteouts are empty files to the tools that deduplicate by hard links.
    if (!in_container_ && absl::StartsWith(from.second, kWhiteoutPrefix))
      return RegularFile(nullptr, entry, leaf);
    const auto dir = OpenIn(from.first);
    absl::Status status = dir.status();
    if (status.ok()) {
      status = Replacing(leaf, absl::StrCat("link to \"", target, "\""), [&] {
                 return linkat(dir->get(), from.second.c_str(), parent_.get(), leaf.c_str(), 0);
               }).status();
    }
    if (!absl::IsNotFound(status)) return status;
    return absl::InvalidArgumentError(
        absl::StrCat("it is a hard link to \"", target,
                     "\", which is not in the same layer: rebuild the image"));
  }

  static absl::Status SetAttributes(int fd, archive_entry* entry) {
    // Owner first: chown(2) clears the set-user-ID bit.
    if (fchown(fd, MappedId(archive_entry_uid(entry)), MappedId(archive_entry_gid(entry))) != 0 ||
        fchmod(fd, archive_entry_perm(entry) & 07777) != 0) {
      return ErrnoStatus(errno, "set owner and mode");
    }
    const char* xattr_name = nullptr;
    const void* value = nullptr;
    size_t size = 0;
    archive_entry_xattr_reset(entry);
    while (archive_entry_xattr_next(entry, &xattr_name, &value, &size) == ARCHIVE_OK) {
      if (IsImageXattr(xattr_name)) fsetxattr(fd, xattr_name, value, size, 0);
    }
    return absl::OkStatus();
  }

  absl::Status AddWhiteouts(const std::string& dir, const std::set<std::string>& leaves) {
    SKIFF_ASSIGN_OR_RETURN(UniqueFd fd, OpenIn(""));
    std::string walked;
    for (const absl::string_view view : absl::StrSplit(dir, '/', absl::SkipEmpty())) {
      const std::string part(view);
      absl::StrAppend(&walked, walked.empty() ? "" : "/", part);
      if (!MakeImplicitDirectory(fd.get(), part, walked) && errno != EEXIST) {
        return ErrnoStatus(errno, walked);
      }
      const int next = openat(fd.get(), part.c_str(), O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
      // This layer has replaced or deleted the directory, which hides all that was in it.
      if (next < 0 && (errno == ENOTDIR || errno == ELOOP)) return absl::OkStatus();
      if (next < 0) return ErrnoStatus(errno, walked);
      fd = UniqueFd(next);
    }
    for (const std::string& leaf : leaves) {
      SKIFF_RETURN_IF_ERROR(leaf == kOpaqueMarker
                                ? MarkOpaque(fd.get())
                                : Hide(fd.get(), dir, leaf.substr(kWhiteoutPrefix.size())));
    }
    // Overlayfs lists the whiteouts of a directory that exists in one layer only, unless the
    // directory has an origin.
    fsetxattr(fd.get(), OverlayXattr("origin").c_str(), "", 0, 0);
    return absl::OkStatus();
  }

  absl::Status Hide(int parent, const std::string& dir, const std::string& leaf) {
    if (mknodat(parent, leaf.c_str(), S_IFCHR, makedev(0, 0)) == 0) return absl::OkStatus();
    if (errno != EEXIST) return ErrnoStatus(errno, "make a whiteout");
    // The layer has an entry of that name. A directory must not merge with the deleted one.
    const UniqueFd fd(openat(parent, leaf.c_str(), O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC));
    layer_->implicit_dirs.erase(dir.empty() ? leaf : absl::StrCat(dir, "/", leaf));
    return fd.valid() ? MarkOpaque(fd.get()) : absl::OkStatus();
  }

  const UniqueFd root_;
  UnpackedLayer* const layer_;
  const bool in_container_;
  UniqueFd parent_;  // Of the previous entry; the next one is usually beside it.
  std::string parent_name_;
  bool parent_stale_ = false;
  std::map<std::string, std::set<std::string>> whiteouts_;  // By directory; parents sort first.
  std::map<std::string, timespec> directory_times_;
};

}  // namespace

// An image must not speak to overlayfs or to the host's security modules.
bool IsImageXattr(absl::string_view name) {
  return name == "security.capability" || absl::StartsWith(name, "system.posix_acl_") ||
         (absl::StartsWith(name, "user.") && !absl::StartsWith(name, "user.overlay."));
}

absl::StatusOr<UnpackedLayer> UnpackLayer(const ByteSource& tar, const std::string& dir,
                                          const TarProgress& progress, const EntryFilter& filter) {
  UniqueFd root(open(dir.c_str(), O_DIRECTORY | O_CLOEXEC));
  if (!root.valid()) return ErrnoStatus(errno, dir);
  UnpackedLayer layer;
  Unpacker unpacker(std::move(root), &layer);
  const auto add = [&](archive* reader, archive_entry* entry) {
    const absl::StatusOr<bool> wanted = filter ? filter(entry) : true;
    return wanted.value_or(false) ? unpacker.Add(reader, entry) : wanted.status();
  };
  SKIFF_RETURN_IF_ERROR(AsFileOwner([&]() -> absl::Status {
    SKIFF_ASSIGN_OR_RETURN(layer.diff_id, ReadTar(tar, progress, add));
    return unpacker.Finish();
  }));
  return layer;
}

absl::Status UnpackIntoRoot(const ByteSource& tar, int root, const EntryFilter& filter) {
  UniqueFd own(fcntl(root, F_DUPFD_CLOEXEC, 0));
  if (!own.valid()) return ErrnoStatus(errno, "open the root");
  UnpackedLayer unused;
  Unpacker unpacker(std::move(own), &unused, /*in_container=*/true);
  const auto add = [&](archive* reader, archive_entry* entry) {
    const absl::StatusOr<bool> wanted = filter(entry);
    return wanted.value_or(false) ? unpacker.Add(reader, entry) : wanted.status();
  };
  return AsFileOwner([&] {
    SKIFF_RETURN_IF_ERROR(ReadTar(tar, nullptr, add).status());
    return unpacker.Finish();
  });
}

}  // namespace skiff::runtime
