#include "runtime/linux/container_root.h"

#include <archive_entry.h>
#include <fcntl.h>
#include <linux/openat2.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cerrno>
#include <climits>
#include <memory>
#include <optional>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "base/status.h"
#include "runtime/file_tree.h"
#include "runtime/image/layer.h"
#include "runtime/image/tree_packer.h"
#include "runtime/linux/mounts.h"
#include "runtime/rootless/id_mapping.h"

namespace skiff::runtime {
namespace {

constexpr size_t kMostTableBytes = 1 << 20;

std::string PathOfDescriptor(const UniqueFd& fd) {
  return absl::StrCat("/proc/self/fd/", fd.get());
}

std::string LinkText(int dir, const std::string& name) {
  char text[PATH_MAX];
  const ssize_t size = readlinkat(dir, name.c_str(), text, sizeof text);
  return size <= 0 ? "" : std::string(text, static_cast<size_t>(size));
}

ByteSource PackOpenDirectory(UniqueFd dir, PackOptions options) {
  options.source = PackOptions::Source::kContainer;
  ByteSource tar = PackTree(PathOfDescriptor(dir), std::move(options));
  return [dir = std::make_shared<UniqueFd>(std::move(dir)), tar = std::move(tar)] { return tar(); };
}

}  // namespace

absl::StatusOr<ContainerRoot> ContainerRoot::Of(const UniqueFd& process) {
  UniqueFd mounts(openat(process.get(), "ns/mnt", O_RDONLY | O_CLOEXEC));
  UniqueFd root(mounts.valid() ? openat(process.get(), "root", O_PATH | O_DIRECTORY | O_CLOEXEC)
                               : -1);
  if (root.valid()) return ContainerRoot(std::move(mounts), std::move(root));
  if (errno == ENOENT || errno == ESRCH) return absl::AbortedError("the container has ended");
  return ErrnoStatus(errno, "open the container's root");
}

absl::StatusOr<UniqueFd> ContainerRoot::Open(const std::string& path, int flags) const {
  open_how how{};
  how.flags = static_cast<uint64_t>(flags | O_PATH | O_CLOEXEC);
  how.resolve = RESOLVE_IN_ROOT | RESOLVE_NO_MAGICLINKS;
  UniqueFd fd;
  SKIFF_RETURN_IF_ERROR(AsFileOwner([&] {
    do {  // EAGAIN: a rename or mount somewhere on the machine raced with a "..".
      fd.Reset(static_cast<int>(syscall(SYS_openat2, root_.get(), path.c_str(), &how, sizeof how)));
    } while (!fd.valid() && errno == EAGAIN);
    if (fd.valid()) return absl::OkStatus();
    const bool malformed = errno == ENOTDIR || errno == ELOOP;
    const absl::Status error = ErrnoStatus(errno, path);
    return malformed ? absl::InvalidArgumentError(error.message()) : error;
  }));
  return fd;
}

std::string ContainerRoot::ReadTable(const std::string& path) const {
  const absl::StatusOr<UniqueFd> handle = Open(path, 0);
  struct stat info {};
  if (!handle.ok() || fstat(handle->get(), &info) != 0 || !S_ISREG(info.st_mode) ||
      IsOnKernelFileSystem(handle->get())) {
    return "";
  }
  const UniqueFd file(open(PathOfDescriptor(*handle).c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC));
  std::string text(std::min(kMostTableBytes, static_cast<size_t>(info.st_size)), '\0');
  text.resize(
      static_cast<size_t>(std::max<ssize_t>(read(file.get(), text.data(), text.size()), 0)));
  return text;
}

absl::StatusOr<User> ContainerRoot::FindUser(const std::string& text) const {
  return ResolveUser({}, text, ReadTable("/etc/passwd"), ReadTable("/etc/group"));
}

std::string ContainerRoot::ResolveLink(const std::string& path, const UniqueFd& link) const {
  // The kernel names a file of another mount namespace from that namespace's root.
  if (const auto target = Open(path, 0); target.ok()) {
    return LinkText(AT_FDCWD, PathOfDescriptor(*target));
  }
  const std::string text = LinkText(link.get(), "");
  return CleanMountPath(absl::StartsWith(text, "/") ? text : absl::StrCat(path, "/../", text));
}

absl::StatusOr<std::string> ContainerRoot::Stat(const std::string& path) const {
  SKIFF_ASSIGN_OR_RETURN(const UniqueFd file, Open(path, O_NOFOLLOW));
  struct stat info {};
  if (fstat(file.get(), &info) != 0) return ErrnoStatus(errno, path);
  return absl::StrCat(info.st_mode, " ", info.st_size, " ",
                      absl::ToUnixNanos(absl::TimeFromTimespec(info.st_mtim)), " ",
                      S_ISLNK(info.st_mode) ? ResolveLink(path, file) : "");
}

absl::StatusOr<ByteSource> ContainerRoot::Pack(const std::string& path) const {
  SKIFF_ASSIGN_OR_RETURN(UniqueFd file, Open(path, O_NOFOLLOW));
  struct stat info {};
  if (fstat(file.get(), &info) != 0) return ErrnoStatus(errno, path);
  const std::string clean = CleanMountPath(path);
  const std::string leaf = clean.substr(clean.rfind('/') + 1);
  if (S_ISDIR(info.st_mode)) {
    return PackOpenDirectory(std::move(file),
                             {.prefix = absl::EndsWith(path, "/.") ? "./" : leaf + "/"});
  }
  SKIFF_ASSIGN_OR_RETURN(UniqueFd parent,
                         Open(path.substr(0, path.rfind('/') + 1) + ".", O_DIRECTORY));
  return PackOpenDirectory(std::move(parent), {.only = leaf});
}

absl::StatusOr<ByteSource> ContainerRoot::PackRootFileSystem() const {
  SKIFF_ASSIGN_OR_RETURN(UniqueFd root, Open("/", O_DIRECTORY));
  return PackOpenDirectory(std::move(root), {.skips_mounts = true});
}

absl::Status ContainerRoot::CheckSameType(const std::string& path, bool is_directory) const {
  const absl::StatusOr<UniqueFd> old = Open(path, O_NOFOLLOW);
  struct stat info {};
  if (!old.ok() || fstat(old->get(), &info) != 0 || S_ISDIR(info.st_mode) == is_directory) {
    return absl::OkStatus();
  }
  return absl::InvalidArgumentError(
      is_directory
          ? absl::StrCat("cannot overwrite non-directory \"", path, "\" with a directory")
          : absl::StrCat("cannot overwrite directory \"", path, "\" with a non-directory"));
}

absl::Status ContainerRoot::Unpack(const ContainerCall& call, const ByteSource& tar) const {
  const std::string dir = CleanMountPath(call.path);
  SKIFF_ASSIGN_OR_RETURN(const UniqueFd target, Open(dir, O_DIRECTORY));
  if (struct statvfs mount{};
      fstatvfs(target.get(), &mount) == 0 && (mount.f_flag & ST_RDONLY) != 0) {
    return absl::PermissionDeniedError(absl::StrCat(dir, " is marked read-only"));
  }
  std::optional<User> owner;
  if (!call.user.empty()) {
    SKIFF_ASSIGN_OR_RETURN(owner, FindUser(call.user));
  }
  const auto place = [&](archive_entry* entry) -> absl::StatusOr<bool> {
    SKIFF_ASSIGN_OR_RETURN(const std::string name, CleanTarName(archive_entry_pathname(entry)));
    if (name.empty()) return false;  // The directory itself keeps its owner and mode.
    const std::string path = CleanMountPath(absl::StrCat(dir, "/", name));
    if (call.keeps_file_types) {
      SKIFF_RETURN_IF_ERROR(CheckSameType(path, archive_entry_filetype(entry) == AE_IFDIR));
    }
    archive_entry_copy_pathname(entry, path.c_str());
    if (archive_entry_hardlink(entry) != nullptr) {
      SKIFF_ASSIGN_OR_RETURN(const std::string other, CleanTarName(archive_entry_hardlink(entry)));
      archive_entry_copy_hardlink(entry, absl::StrCat(dir, "/", other).c_str());
    }
    if (owner) {
      archive_entry_set_uid(entry, owner->uid);
      archive_entry_set_gid(entry, owner->gid);
    }
    return true;
  };
  return UnpackIntoRoot(tar, root_.get(), place);
}

}  // namespace skiff::runtime
