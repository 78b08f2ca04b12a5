#include "operations/backups/volume_unpacker.h"

#include <archive.h>
#include <archive_entry.h>
#include <fcntl.h>
#include <linux/openat2.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <cerrno>
#include <map>
#include <memory>

#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "base/unique_fd.h"
#include "base/user_namespace.h"
#include "node/volumes/sized_volume.h"
#include "runtime/file_tree.h"
#include "runtime/image/tar_reader.h"
#include "runtime/rootless/id_mapping.h"

namespace skiff::operations {
namespace {

class VolumeUnpacker {
 public:
  explicit VolumeUnpacker(int root) : root_(root) {}

  absl::Status Add(archive* reader, archive_entry* entry) {
    const char* const name = archive_entry_pathname(entry);
    return Annotate(Create(reader, entry), name == nullptr ? "an entry" : name);
  }

  // Directories get their attributes last: new files would change their times and inherit ACLs.
  absl::Status Finish() {
    for (auto it = directories_.rbegin(); it != directories_.rend(); ++it) {
      SKIFF_ASSIGN_OR_RETURN(const Place place, Find(archive_entry_pathname(it->get())));
      SKIFF_RETURN_IF_ERROR(Annotate(SetAttributes(place, it->get()), place.leaf));
    }
    return absl::OkStatus();
  }

  const std::map<std::string, int>& lost() const { return lost_; }

 private:
  struct Place {
    UniqueFd parent;
    std::string leaf;
  };

  absl::StatusOr<Place> Find(const char* name) const {
    const absl::StatusOr<std::string> path = runtime::CleanTarName(name);
    if (!path.ok() || name[0] == '/') return absl::DataLossError("it points outside the volume");
    const size_t slash = path->rfind('/');
    open_how how{};
    how.flags = O_PATH | O_DIRECTORY | O_CLOEXEC;
    how.resolve = RESOLVE_BENEATH | RESOLVE_NO_SYMLINKS;
    const std::string parent = slash == std::string::npos ? "." : path->substr(0, slash);
    UniqueFd fd(static_cast<int>(syscall(SYS_openat2, root_, parent.c_str(), &how, sizeof how)));
    if (!fd.valid()) return ErrnoStatus(errno, "open its directory without following links");
    return Place{std::move(fd), path->empty() ? "." : path->substr(slash + 1)};
  }

  absl::Status Create(archive* reader, archive_entry* entry) {
    SKIFF_ASSIGN_OR_RETURN(const Place place, Find(archive_entry_pathname(entry)));
    const int dir = place.parent.get();
    const char* const leaf = place.leaf.c_str();
    const mode_t type = archive_entry_filetype(entry);
    if (const char* const target = archive_entry_hardlink(entry)) {
      SKIFF_ASSIGN_OR_RETURN(const Place first, Find(target));
      const bool linked = linkat(first.parent.get(), first.leaf.c_str(), dir, leaf, 0) == 0;
      return linked ? absl::OkStatus() : ErrnoStatus(errno, "link");
    }
    if (type == AE_IFDIR) {
      if (place.leaf != "." && mkdirat(dir, leaf, 0700) != 0) return ErrnoStatus(errno, "create");
      directories_.emplace_back(archive_entry_clone(entry), archive_entry_free);
      return absl::OkStatus();
    }
    if (type == AE_IFREG) {
      const UniqueFd file(openat(dir, leaf, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
      if (!file.valid()) return ErrnoStatus(errno, "create");
      SKIFF_RETURN_IF_ERROR(runtime::WriteTarContent(reader, entry, file.get()));
    } else if (type == AE_IFLNK) {
      const char* const target = archive_entry_symlink(entry);
      if (symlinkat(target ? target : "", dir, leaf) != 0) return ErrnoStatus(errno, "create");
    } else if (mknodat(dir, leaf, type | 0600, archive_entry_rdev(entry)) != 0) {
      if (errno != EPERM) return ErrnoStatus(errno, "create");
      ++lost_["device files"];
      return absl::OkStatus();
    }
    return SetAttributes(place, entry);
  }

  // The owner comes first, because changing it clears set-ID bits and file capabilities.
  absl::Status SetAttributes(const Place& place, archive_entry* entry) {
    const int dir = place.parent.get();
    const char* const leaf = place.leaf.c_str();
    const auto uid = static_cast<uid_t>(archive_entry_uid(entry));
    const auto gid = static_cast<gid_t>(archive_entry_gid(entry));
    if (fchownat(dir, leaf, uid, gid, AT_SYMLINK_NOFOLLOW) != 0) {
      if (!Rootless()) return ErrnoStatus(errno, "set its owner");
      if (uid != 0 || gid != 0) ++lost_["owners of files"];
    }
    const std::string path = absl::StrCat("/proc/self/fd/", dir, "/", leaf);
    const char* name = nullptr;
    const void* value = nullptr;
    size_t size = 0;
    archive_entry_xattr_reset(entry);
    while (archive_entry_xattr_next(entry, &name, &value, &size) == ARCHIVE_OK) {
      if (lsetxattr(path.c_str(), name, value, size, 0) == 0) continue;
      if (errno == ENOSPC) return ErrnoStatus(errno, name);
      ++lost_[absl::StrCat("extended attributes ", name)];
    }
    const timespec time = {archive_entry_mtime(entry), archive_entry_mtime_nsec(entry)};
    const timespec times[2] = {time, time};
    if ((archive_entry_filetype(entry) != AE_IFLNK &&
         fchmodat(dir, leaf, archive_entry_perm(entry), 0) != 0) ||
        utimensat(dir, leaf, times, AT_SYMLINK_NOFOLLOW) != 0) {
      return ErrnoStatus(errno, "set its mode and time");
    }
    return absl::OkStatus();
  }

  const int root_;
  std::vector<std::unique_ptr<archive_entry, void (*)(archive_entry*)>> directories_;
  std::map<std::string, int> lost_;
};

}  // namespace

absl::Status UnpackVolume(const runtime::ByteSource& tar, const std::string& dir,
                          std::vector<std::string>* warnings) {
  const UniqueFd root(open(dir.c_str(), O_DIRECTORY | O_CLOEXEC));
  if (!root.valid()) return ErrnoStatus(errno, dir);
  VolumeUnpacker unpacker(root.get());
  SKIFF_RETURN_IF_ERROR(runtime::AsFileOwner([&]() -> absl::Status {
    const auto add = [&](archive* reader, archive_entry* entry) {
      return unpacker.Add(reader, entry);
    };
    SKIFF_RETURN_IF_ERROR(runtime::ReadTar(tar, nullptr, add).status());
    return unpacker.Finish();
  }));
  for (const auto& [what, count] : unpacker.lost()) {
    warnings->push_back("this user or file system cannot restore its " + what);
  }
  return absl::OkStatus();
}

absl::Status CreateEmptyVolume(const std::string& dir) {
  const bool made = mkdir(dir.c_str(), 0777) == 0 && chmod(dir.c_str(), 0777) == 0;
  return made ? absl::OkStatus() : ErrnoStatus(errno, dir);
}

absl::Status CreateRestoredVolume(absl::FunctionRef<runtime::ByteSource()> open_tar,
                                  const std::string& dir, int64_t enforced_bytes,
                                  const std::string& mount_point,
                                  std::vector<std::string>* warnings) {
  const auto unpack = [&](int64_t bytes) -> absl::Status {
    SKIFF_RETURN_IF_ERROR(CreateEmptyVolume(dir));
    if (bytes <= 0) return UnpackVolume(open_tar(), dir, warnings);
    const auto data = node::MountSizedVolume(dir, bytes, mount_point);
    absl::Status status = data.ok() ? UnpackVolume(open_tar(), *data, warnings) : data.status();
    if (status.ok()) status = SyncFileSystemOf(mount_point);
    umount2(mount_point.c_str(), MNT_DETACH | UMOUNT_NOFOLLOW);
    return status;
  };
  absl::Status status = unpack(enforced_bytes);
  if (enforced_bytes <= 0 || !absl::IsResourceExhausted(status)) return status;
  // A new file system can have more metadata than one that grew to the same size.
  SKIFF_RETURN_IF_ERROR(runtime::RemoveTree(dir));
  warnings->emplace_back("it was full, so its file system is now larger than its size");
  return unpack(enforced_bytes + enforced_bytes / 4 + (8 << 20));
}

absl::Status SyncFileSystemOf(const std::string& dir) {
  const UniqueFd fd(open(dir.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  return fd.valid() && syncfs(fd.get()) == 0 ? absl::OkStatus() : ErrnoStatus(errno, dir);
}

}  // namespace skiff::operations
