// The files are copied into kCopying in the volume, which is renamed to kCopied once they are on
// disk. Its entries then move up into the volume.
#include "runtime/image/volume_seed.h"

#include <dirent.h>
#include <fcntl.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <set>

#include "absl/strings/str_cat.h"
#include "base/mutex.h"
#include "base/status.h"
#include "base/unique_fd.h"
#include "runtime/file_tree.h"
#include "runtime/image/layer_stack.h"
#include "runtime/rootless/id_mapping.h"

namespace skiff::runtime {
namespace {

constexpr char kCopying[] = ".skiff-copying";
constexpr char kCopied[] = ".skiff-copied";
constexpr int kMaxSeedDepth = 100;

UniqueFd OpenSeedDirectory(int parent, const char* name) {
  return UniqueFd(openat(parent, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC));
}

// Adds names of a directory until `names` has `most`.
absl::Status AddNamesIn(int parent, const char* name, size_t most, std::set<std::string>* names) {
  const UniqueFd dir = OpenSeedDirectory(parent, name);
  alignas(dirent64) char entries[4096];
  ssize_t size = dir.valid() ? 0 : -1;
  while (size >= 0 && names->size() < most &&
         (size = getdents64(dir.get(), entries, sizeof entries)) > 0) {
    for (ssize_t at = 0; at < size;) {
      const auto* entry = reinterpret_cast<const dirent64*>(entries + at);
      at += entry->d_reclen;
      const absl::string_view found = entry->d_name;
      if (found != "." && found != "..") names->emplace(found);
    }
  }
  return size < 0 ? ErrnoStatus(errno, absl::StrCat("list ", name)) : absl::OkStatus();
}

absl::Status SetSeedAttributes(int fd, const struct stat& info, const std::string& what) {
  const timespec times[2] = {info.st_mtim, info.st_mtim};
  const bool done = fchown(fd, info.st_uid, info.st_gid) == 0 &&
                    fchmod(fd, info.st_mode & 07777) == 0 && futimens(fd, times) == 0;
  return done ? absl::OkStatus() : ErrnoStatus(errno, "set the owner and mode of " + what);
}

absl::Status CopySeedFile(const StackedEntry& file, int parent, const std::string& name) {
  const UniqueFd from(open(file.paths[0].c_str(), O_RDONLY | O_NOFOLLOW | O_CLOEXEC));
  if (!from.valid()) return ErrnoStatus(errno, file.paths[0]);
  const UniqueFd to(openat(parent, name.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
  if (!to.valid()) return ErrnoStatus(errno, "create " + name);
  for (ssize_t sent; (sent = sendfile(to.get(), from.get(), nullptr, size_t{1} << 30)) != 0;) {
    if (sent < 0 && errno != EINTR) return ErrnoStatus(errno, "write " + name);
  }
  return SetSeedAttributes(to.get(), file.info, name);
}

absl::Status CopySeedLink(const StackedEntry& link, int parent, const std::string& name) {
  std::error_code error;
  const std::string target = std::filesystem::read_symlink(link.paths[0], error);
  if (error) return ErrnoStatus(error.value(), link.paths[0]);
  const bool done =
      symlinkat(target.c_str(), parent, name.c_str()) == 0 &&
      fchownat(parent, name.c_str(), link.info.st_uid, link.info.st_gid, AT_SYMLINK_NOFOLLOW) == 0;
  return done ? absl::OkStatus() : ErrnoStatus(errno, "create " + name);
}

absl::Status CopySeedDirectory(const StackedEntry& dir, int parent, const std::string& name,
                               int depth) {
  if (depth > kMaxSeedDepth) {
    return absl::InvalidArgumentError("its directories are nested deeper than 100 levels");
  }
  if (mkdirat(parent, name.c_str(), 0700) != 0) return ErrnoStatus(errno, "create " + name);
  const UniqueFd made = OpenSeedDirectory(parent, name.c_str());
  if (!made.valid()) return ErrnoStatus(errno, name);
  std::set<std::string> names;
  for (const std::string& path : dir.paths) {
    SKIFF_RETURN_IF_ERROR(AddNamesIn(AT_FDCWD, path.c_str(), SIZE_MAX, &names));
  }
  for (const std::string& child : names) {
    const StackedEntry entry = StackedChild(dir, child);
    if (entry.paths.empty()) continue;  // A higher layer has deleted it.
    if (S_ISDIR(entry.info.st_mode)) {
      SKIFF_RETURN_IF_ERROR(CopySeedDirectory(entry, made.get(), child, depth + 1));
    } else if (S_ISREG(entry.info.st_mode)) {
      SKIFF_RETURN_IF_ERROR(CopySeedFile(entry, made.get(), child));
    } else if (S_ISLNK(entry.info.st_mode)) {
      SKIFF_RETURN_IF_ERROR(CopySeedLink(entry, made.get(), child));
    }
  }
  return depth == 0 ? absl::OkStatus() : SetSeedAttributes(made.get(), dir.info, name);
}

absl::Status MoveCopiedFiles(int volume) {
  const UniqueFd copied = OpenSeedDirectory(volume, kCopied);
  if (!copied.valid()) return ErrnoStatus(errno, kCopied);
  std::set<std::string> names;
  SKIFF_RETURN_IF_ERROR(AddNamesIn(copied.get(), ".", SIZE_MAX, &names));
  for (const std::string& name : names) {
    // What another pod has written meanwhile stays. NFS does not have RENAME_NOREPLACE.
    struct stat info {};
    if (fstatat(volume, name.c_str(), &info, AT_SYMLINK_NOFOLLOW) == 0) continue;
    if (renameat(copied.get(), name.c_str(), volume, name.c_str()) != 0) {
      return ErrnoStatus(errno, "move " + name);
    }
  }
  return absl::OkStatus();
}

// Whether the volume is empty, or has what an interrupted call has left.
absl::StatusOr<bool> AwaitsSeed(int volume) {
  std::set<std::string> names;
  SKIFF_RETURN_IF_ERROR(AddNamesIn(volume, ".", 1, &names));
  return names.empty() || OpenSeedDirectory(volume, kCopying).valid() ||
         OpenSeedDirectory(volume, kCopied).valid();
}

absl::Status Seed(const StackedEntry& source, int volume, const std::string& volume_path) {
  if (!OpenSeedDirectory(volume, kCopied).valid()) {
    const std::string copying = absl::StrCat(volume_path, "/", kCopying);
    SKIFF_RETURN_IF_ERROR(RemoveTree(copying));
    absl::Status status = CopySeedDirectory(source, volume, kCopying, 0);
    if (status.ok()) status = SetSeedAttributes(volume, source.info, "the volume");
    if (status.ok() && (syncfs(volume) != 0 || renameat(volume, kCopying, volume, kCopied) != 0)) {
      status = ErrnoStatus(errno, "store the files");
    }
    if (!status.ok()) {
      RemoveTree(copying).IgnoreError();  // It may have filled the disk.
      return status;
    }
  }
  SKIFF_RETURN_IF_ERROR(MoveCopiedFiles(volume));
  return RemoveTree(absl::StrCat(volume_path, "/", kCopied));
}

}  // namespace

absl::Status SeedVolume(const Image& image, const std::string& path, const std::string& volume) {
  std::vector<std::string> layers = image.layer_dirs;
  if (!image.parents_dir.empty()) layers.push_back(image.parents_dir);
  const auto run = [&](bool* needed) {
    return AsFileOwner([&]() -> absl::Status {
      const StackedEntry source = FindStacked(layers, path);
      if (source.paths.empty() || !S_ISDIR(source.info.st_mode)) return absl::OkStatus();
      // The path of an emptyDir may be a symbolic link.
      const UniqueFd dir = OpenSeedDirectory(AT_FDCWD, (volume + "/.").c_str());
      if (!dir.valid()) return ErrnoStatus(errno, volume);
      SKIFF_ASSIGN_OR_RETURN(const bool awaits, AwaitsSeed(dir.get()));
      if (needed != nullptr) *needed = awaits;
      return awaits && needed == nullptr ? Seed(source, dir.get(), volume) : absl::OkStatus();
    });
  };
  bool needed = false;
  SKIFF_RETURN_IF_ERROR(run(&needed));
  if (!needed) return absl::OkStatus();
  // Pods that share the volume may start together. A lock on the volume would not do, because a pod
  // could hold it.
  static Mutex& mutex = *new Mutex;
  MutexLock lock(&mutex);
  return run(nullptr);
}

}  // namespace skiff::runtime
