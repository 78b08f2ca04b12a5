#include "cluster/operations/manifests/directory_scan.h"

#include <linux/magic.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/vfs.h>

#include <algorithm>
#include <csignal>
#include <initializer_list>
#include <set>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/list_directory.h"
#include "base/read_file.h"

namespace skiff::cluster::manifests {
namespace {

constexpr off_t kLargestManifestBytes = 64 << 20;

bool HasExtension(const std::string& name, std::initializer_list<const char*> extensions) {
  return std::any_of(extensions.begin(), extensions.end(),
                     [&](const char* one) { return absl::EndsWithIgnoreCase(name, one); });
}

// It has no device number, which may change when the machine starts.
std::string FileSignature(const struct stat& info) {
  return absl::StrCat(info.st_ino, ":", info.st_size, ":", info.st_mtim.tv_sec, ".",
                      info.st_mtim.tv_nsec, ":", info.st_ctim.tv_sec, ".", info.st_ctim.tv_nsec);
}

std::string ParentFolder(const std::string& path) {
  const size_t slash = path.rfind('/');
  return slash == std::string::npos ? "." : path.substr(0, slash);
}

// The kernel grants a read lease only on a file that nobody has open for writing (fcntl(2)). NFS
// and SMB also refuse one for other reasons, and a user gets none on the files of other users.
bool IsOpenForWriting(int fd) {
  struct statfs system;
  if (fstatfs(fd, &system) != 0) return false;
  const auto type = static_cast<uint32_t>(system.f_type);
  constexpr uint32_t kCifs = 0xFF534D42;
  constexpr uint32_t kSmb2 = 0xFE534D42;
  if (type == NFS_SUPER_MAGIC || type == kCifs || type == kSmb2) return false;
  // A writer that arrives during the lease causes a signal. The default, SIGIO, ends the process.
  if (fcntl(fd, F_SETSIG, SIGURG) != 0) return false;
  if (fcntl(fd, F_SETLEASE, F_RDLCK) != 0) return errno == EAGAIN;
  fcntl(fd, F_SETLEASE, F_UNLCK);
  return false;
}

class DirectoryWalk {
 public:
  explicit DirectoryWalk(const std::string& root) : root_(root) {}

  DirectoryScan Run() && {
    Visit(".");
    return std::move(scan_);
  }

 private:
  void Visit(const std::string& path) {
    const std::string full = path == "." ? root_ : absl::StrCat(root_, "/", path);
    struct stat info;
    if (stat(full.c_str(), &info) != 0) {
      const int error = errno;
      const bool removed = error == ENOENT && path != "." && lstat(full.c_str(), &info) != 0;
      if (!removed) Fail(path, ErrnoStatus(error, full));
    } else if (S_ISDIR(info.st_mode)) {
      VisitFolder(path, full, info.st_ino);
    } else if (path == ".") {
      Fail(path, ErrnoStatus(ENOTDIR, full));
    } else if (HasExtension(path, {".yaml", ".yml", ".json"})) {
      scan_.manifests[path] = FileSignature(info);
    } else if (HasExtension(path, {".tar", ".tar.gz", ".tgz", ".tar.zst", ".tzst", ".tar.xz",
                                   ".txz", ".tar.bz2", ".tbz2"})) {
      if (!S_ISREG(info.st_mode)) {
        return Fail(path, absl::InvalidArgumentError("it is not a regular file"));
      }
      scan_.archives[path] = FileSignature(info);
    }
  }

  void VisitFolder(const std::string& path, const std::string& full, ino_t inode) {
    struct stat index;
    if (path != "." && access((full + "/oci-layout").c_str(), F_OK) == 0) {
      const bool indexed = stat((full + "/index.json").c_str(), &index) == 0;
      scan_.archives[path] = indexed ? FileSignature(index) : "no index";
      return;
    }
    struct statvfs system;
    if (statvfs(full.c_str(), &system) != 0) return Fail(path, ErrnoStatus(errno, full));
    const std::string identity = absl::StrCat("[", absl::Hex(system.f_fsid), ":", inode, "]");
    if (!ancestors_.insert(identity).second) return;  // A link to a folder above.
    absl::Status listed;
    std::vector<std::string> names = ListDirectory(full, &listed);
    if (!listed.ok()) Fail(path, listed);
    std::erase(names, "lost+found");
    scan_.folders[path] = {identity, names.empty()};
    for (const std::string& name : names) {
      if (name[0] == '.' || name[0] == '#') continue;
      Visit(path == "." ? name : absl::StrCat(path, "/", name));
    }
    ancestors_.erase(identity);
  }

  void Fail(const std::string& path, const absl::Status& status) {
    scan_.errors[path] = std::string(status.message());
  }

  const std::string& root_;
  DirectoryScan scan_;
  std::set<std::string> ancestors_;
};

}  // namespace

std::string DirectoryScan::FoldersAbove(const std::string& path) const {
  std::string identities;
  for (std::string at = path; at != ".";) {
    at = ParentFolder(at);
    if (const auto found = folders.find(at); found != folders.end()) {
      identities += found->second.identity;
    }
  }
  return identities;
}

bool DirectoryScan::MayBeUnmounted(const std::string& path, const std::string& known) const {
  for (std::string at = path; at != ".";) {
    at = ParentFolder(at);
    if (const auto found = folders.find(at); found != folders.end()) {
      return found->second.empty && !absl::StrContains(known, found->second.identity);
    }
  }
  return true;
}

DirectoryScan ScanDirectory(const std::string& root) { return DirectoryWalk(root).Run(); }

absl::StatusOr<std::string> ReadFinishedFile(const std::string& path,
                                             const std::string& signature) {
  const UniqueFd fd(open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY));
  struct stat info;
  if (!fd.valid() || fstat(fd.get(), &info) != 0) return ErrnoStatus(errno, path);
  if (!S_ISREG(info.st_mode)) return absl::InvalidArgumentError("it is not a regular file");
  if (info.st_size > kLargestManifestBytes) {
    return absl::InvalidArgumentError("it is larger than 64 MiB; split it");
  }
  if (IsOpenForWriting(fd.get())) {
    return absl::UnavailableError(
        "a program has it open for writing; it is read once it is closed");
  }
  SKIFF_ASSIGN_OR_RETURN(std::string text, ReadDescriptorContents(fd.get(), path));
  if (fstat(fd.get(), &info) != 0) return ErrnoStatus(errno, path);
  if (FileSignature(info) != signature) return absl::AbortedError("it changed while it was read");
  return text;
}

}  // namespace skiff::cluster::manifests
