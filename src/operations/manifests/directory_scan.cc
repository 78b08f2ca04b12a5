#include "operations/manifests/directory_scan.h"

#include <linux/magic.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/vfs.h>

#include <algorithm>
#include <csignal>
#include <filesystem>
#include <initializer_list>
#include <set>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "base/list_directory.h"
#include "base/read_file.h"

namespace skiff::operations::manifests {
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

// rsync writes NAME as .NAME.XXXXXX.
bool IsTransferName(const std::string& name) {
  return (name[0] == '.' && name.size() > 8 && name[name.size() - 7] == '.') ||
         HasExtension(name, {".part", ".partial", ".filepart"});
}

// A folder that is deleted and created again often gets the same inode, but not the same time.
std::string BirthTime(const std::string& path) {
  struct statx info;
  if (statx(AT_FDCWD, path.c_str(), 0, STATX_BTIME, &info) != 0 ||
      (info.stx_mask & STATX_BTIME) == 0)
    return "";
  return absl::StrCat("(", info.stx_btime.tv_sec, ".", info.stx_btime.tv_nsec, ")");
}

class DirectoryWalk {
 public:
  explicit DirectoryWalk(const std::string& root) : root_(root) {}

  DirectoryScan Run() && {
    Visit(".");
    std::error_code error;
    std::filesystem::path above = std::filesystem::canonical(root_, error);
    while (above.has_relative_path() && !VisitRepository(above)) above = above.parent_path();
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

  // Returns whether the folder is the top of a git work tree.
  bool VisitRepository(const std::filesystem::path& folder) {
    std::filesystem::path git = folder / ".git";
    struct stat info;
    if (stat(git.c_str(), &info) != 0) return false;
    if (S_ISREG(info.st_mode)) {  // A submodule or a linked work tree.
      const std::string link = ReadFileContents(git.string()).value_or("");
      git = folder / std::string(absl::StripAsciiWhitespace(absl::StripPrefix(link, "gitdir:")));
    }
    git /= "index.lock";
    if (access(git.c_str(), F_OK) == 0) scan_.git_lock = git.string();
    return true;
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
    scan_.folders[path] = {identity + BirthTime(full),
                           absl::c_linear_search(names, kAllowEmptyFile),
                           names.size() == 1 && names[0] == ".keep", VisitRepository(full)};
    for (const std::string& name : names) {
      const std::string child = path == "." ? name : absl::StrCat(path, "/", name);
      struct stat info;
      if (IsTransferName(name) && stat(absl::StrCat(full, "/", name).c_str(), &info) == 0) {
        scan_.transfers[child] = FileSignature(info);
      }
      if (name[0] != '.' && name[0] != '#') Visit(child);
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

std::string DirectoryScan::EmptiedFolder(const std::string& path, const std::string& known,
                                         const std::set<std::string>& remaining) const {
  for (std::string at = path; at != ".";) {
    at = ParentFolder(at);
    const auto found = folders.find(at);
    if (found == folders.end()) continue;
    const std::string prefix = at == "." ? "" : at + "/";
    const auto next = remaining.lower_bound(prefix);
    if (next != remaining.end() && next->starts_with(prefix)) break;
    const Folder& folder = found->second;
    const bool replaced = !absl::StrContains(known, folder.identity);
    // Earlier releases told users to confirm a replaced, empty folder with .keep.
    if (folder.allows_empty || (replaced && folder.only_keep)) break;
    if (at == "." || replaced || folder.repository) return at;
  }
  return "";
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

}  // namespace skiff::operations::manifests
