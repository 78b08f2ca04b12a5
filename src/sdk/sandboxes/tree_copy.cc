#include "sdk/sandboxes/tree_copy.h"

#include <fcntl.h>
#include <sys/stat.h>

#include <cerrno>
#include <cstring>
#include <filesystem>
#include <set>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/host_call.h"
#include "base/rng.h"
#include "base/status.h"
#include "blobs/archive.h"

namespace skiff::sdk {
namespace {

constexpr int kMaxCopyDepth = 128;
constexpr int64_t kBytesPerCopiedEntry = 4096;

absl::Status LocalFileError(int error_number, absl::string_view verb, const std::string& path) {
  return SandboxErrno(error_number, absl::StrCat("cannot ", verb, " the local file \"", path,
                                                 "\": ", strerrordesc_np(error_number)));
}

std::string JoinCopyPath(const std::string& directory, const std::string& name) {
  return absl::StrCat(directory, absl::EndsWith(directory, "/") ? "" : "/", name);
}

// A directory stays writable for its owner, or its files could not be created.
uint32_t CopiedMode(uint32_t mode) { return (mode & 0777) | (S_ISDIR(mode) ? 0700 : 0); }

// As tar does, this replaces a file that it cannot write to: one that is read-only, another user's,
// or a running program. The others are written in place, because they may be mount points.
absl::Status CopyFileIn(SessionFiles& files, int fd, uint32_t mode, const std::string& path) {
  bool was_opened = false;
  absl::Status status = files.WriteFrom(path, CopiedMode(mode), fd, &was_opened);
  const std::string reason = ReasonOfSandboxError(status);
  if (was_opened || (reason != "EACCES" && reason != "EPERM" && reason != "ETXTBSY")) return status;
  const absl::StatusOr<FileInfo> old = files.Stat(path);
  if (!old.ok() || !S_ISREG(old->mode) || !files.Remove(path).ok()) return status;
  return files.WriteFrom(path, CopiedMode(mode), fd, &was_opened);
}

absl::Status CopyEntryIn(SessionFiles& files, const std::string& local, const std::string& path,
                         bool is_top, std::vector<std::string>* skipped);

absl::Status CopyDirectoryIn(SessionFiles& files, const std::string& local, uint32_t mode,
                             const std::string& path, std::vector<std::string>* skipped) {
  SKIFF_RETURN_IF_ERROR(files.MakeDirectory(path, CopiedMode(mode)));
  const absl::StatusOr<std::vector<FileInfo>> existing = files.List(path);
  if (!absl::IsPermissionDenied(existing.status())) SKIFF_RETURN_IF_ERROR(existing.status());
  std::set<std::string> links;
  for (const FileInfo& entry : existing.value_or(std::vector<FileInfo>())) {
    if (S_ISLNK(entry.mode)) links.insert(entry.name);
  }
  std::error_code error;
  for (std::filesystem::directory_iterator entry(local, error), end; !error && entry != end;
       entry.increment(error)) {
    const std::string name = entry->path().filename();
    const std::string target = JoinCopyPath(path, name);
    // A file replaces a link instead of changing what that points to. A directory follows it.
    if (links.contains(name) && std::filesystem::is_regular_file(entry->symlink_status(error))) {
      SKIFF_RETURN_IF_ERROR(files.Remove(target));
    }
    SKIFF_RETURN_IF_ERROR(CopyEntryIn(files, entry->path(), target, /*is_top=*/false, skipped));
  }
  return error ? LocalFileError(error.value(), "read", local) : absl::OkStatus();
}

bool NamesSandboxDirectory(SessionFiles& files, const std::string& path) {
  return path.ends_with('/') || S_ISDIR(files.Stat(path).value_or(FileInfo()).mode);
}

absl::Status CopyEntryIn(SessionFiles& files, const std::string& local, const std::string& path,
                         bool is_top, std::vector<std::string>* skipped) {
  struct stat info {};
  if ((is_top ? stat(local.c_str(), &info) : lstat(local.c_str(), &info)) != 0) {
    return LocalFileError(errno, "read", local);
  }
  if (S_ISDIR(info.st_mode)) return CopyDirectoryIn(files, local, info.st_mode, path, skipped);
  if (S_ISLNK(info.st_mode)) {
    std::error_code error;
    const std::string target = std::filesystem::read_symlink(local, error);
    return error ? LocalFileError(error.value(), "read", local) : files.MakeLink(path, target);
  }
  if (!S_ISREG(info.st_mode) && !is_top) {
    skipped->push_back(local);
    return absl::OkStatus();
  }
  const UniqueFd file(open(local.c_str(), O_RDONLY | O_CLOEXEC | (is_top ? 0 : O_NOFOLLOW)));
  if (!file.valid()) return LocalFileError(errno, "read", local);
  return CopyFileIn(files, file.get(), info.st_mode,
                    is_top && NamesSandboxDirectory(files, path)
                        ? JoinCopyPath(path, std::filesystem::path(local).filename())
                        : path);
}

// Below the top, every local path is opened from its directory's descriptor, without following
// links.
class OutwardCopy {
 public:
  // Where an entry goes.
  struct Destination {
    int directory;
    std::string name;
    std::string shown;  // For errors.
  };

  OutwardCopy(SessionFiles* files, int64_t max_bytes) : files_(files), budget_(max_bytes) {}

  std::vector<std::string> TakeSkipped() { return std::move(skipped_); }

  absl::Status Fill(const std::string& path, int fd, const std::string& shown) {
    return files_->Read(path, &budget_, [&](absl::string_view data) {
      while (!data.empty()) {
        const WithoutWriteSignals guard;
        const ssize_t n = TEMP_FAILURE_RETRY(write(fd, data.data(), data.size()));
        if (n < 0) return LocalFileError(errno, "write", shown);
        data.remove_prefix(static_cast<size_t>(n));
      }
      return absl::OkStatus();
    });
  }

  absl::Status CopyFile(const std::string& path, const FileInfo& info, const Destination& to) {
    const std::string temporary = absl::StrCat(".skiff-copy-", absl::Hex(names_.Next()));
    UniqueFd file(openat(to.directory, temporary.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC,
                         CopiedMode(info.mode)));
    if (!file.valid()) return LocalFileError(errno, "create", to.shown);
    absl::Status status = Fill(path, file.get(), to.shown);
    const timespec times[] = {{0, UTIME_OMIT}, absl::ToTimespec(info.modified)};
    futimens(file.get(), times);  // Not every file system keeps times.
    if (status.ok() &&
        (close(file.Release()) != 0 ||
         renameat(to.directory, temporary.c_str(), to.directory, to.name.c_str()) != 0)) {
      status = LocalFileError(errno, "write", to.shown);
    }
    if (!status.ok()) unlinkat(to.directory, temporary.c_str(), 0);
    return status;
  }

  absl::Status CopyDirectory(const std::string& path, uint32_t mode, const Destination& to,
                             int depth) {
    if (depth > kMaxCopyDepth) {
      return SandboxErrno(ELOOP, absl::StrCat("cannot copy \"", path, "\": it is more than ",
                                              kMaxCopyDepth, " directories deep"));
    }
    SKIFF_ASSIGN_OR_RETURN(const std::vector<FileInfo> entries, files_->List(path));
    if (mkdirat(to.directory, to.name.c_str(), CopiedMode(mode)) != 0 && errno != EEXIST) {
      return LocalFileError(errno, "create", to.shown);
    }
    const UniqueFd directory(
        openat(to.directory, to.name.c_str(),
               O_PATH | O_DIRECTORY | O_CLOEXEC | (depth > 0 ? O_NOFOLLOW : 0)));
    if (!directory.valid()) return LocalFileError(errno, "open", to.shown);
    for (const FileInfo& entry : entries) {
      SKIFF_RETURN_IF_ERROR(
          CopyEntry(JoinCopyPath(path, entry.name), entry,
                    {directory.get(), entry.name, JoinCopyPath(to.shown, entry.name)}, depth));
    }
    return absl::OkStatus();
  }

 private:
  absl::Status CopyEntry(const std::string& path, const FileInfo& entry, const Destination& to,
                         int depth) {
    const std::string& name = entry.name;
    if (name.empty() || name == "." || name == ".." || absl::StrContains(name, '/')) {
      return SessionBroken("malformed file name");
    }
    if ((budget_ -= kBytesPerCopiedEntry) < 0) {
      return SandboxErrno(EFBIG, "cannot copy \"" + path + "\": the copy exceeds the size limit");
    }
    if (S_ISREG(entry.mode)) return CopyFile(path, entry, to);
    if (S_ISDIR(entry.mode)) return CopyDirectory(path, entry.mode, to, depth + 1);
    if (!S_ISLNK(entry.mode) || !blobs::LinkStaysInside(entry.link_target, depth + 1)) {
      skipped_.push_back(path);
    } else if ((unlinkat(to.directory, name.c_str(), 0) != 0 && errno != ENOENT) ||
               symlinkat(entry.link_target.c_str(), to.directory, name.c_str()) != 0) {
      return LocalFileError(errno, "create", to.shown);
    }
    return absl::OkStatus();
  }

  SessionFiles* const files_;
  int64_t budget_;
  Rng names_ = Rng::FromSystem();
  std::vector<std::string> skipped_;
};

absl::Status CopyTopFile(OutwardCopy& copy, const std::string& path, const FileInfo& source,
                         const std::string& local) {
  struct stat info {};
  // A file does not go into a directory. If it did, the sandbox could put a directory in its place,
  // whose entries would replace any file there.
  if (stat(local.c_str(), &info) == 0 && S_ISDIR(info.st_mode)) {
    return SandboxErrno(
        EISDIR, absl::StrCat("cannot copy the file \"", path, "\" to the directory \"", local,
                             "\": add a file name to the local path"));
  }
  if (stat(local.c_str(), &info) == 0 && !S_ISREG(info.st_mode)) {
    // A device or a pipe, such as /dev/stdout, must not be replaced.
    const UniqueFd file(open(local.c_str(), O_WRONLY | O_CLOEXEC));
    return file.valid() ? copy.Fill(path, file.get(), local)
                        : LocalFileError(errno, "write", local);
  }
  const std::filesystem::path full = std::filesystem::path(".") / local;
  const UniqueFd parent(open(full.parent_path().c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC));
  if (!parent.valid()) return LocalFileError(errno, "create", local);
  return copy.CopyFile(path, source, {parent.get(), full.filename(), local});
}

// "~" is not expanded: the path may be a name that the sandbox has chosen.
absl::Status CheckLocalPath(const std::string& local) {
  if (!local.empty() && !absl::StrContains(local, '\0')) return absl::OkStatus();
  return absl::InvalidArgumentError("the local path is empty or has a zero byte");
}

}  // namespace

absl::StatusOr<std::vector<std::string>> CopyTreeIn(SessionFiles& files, const std::string& local,
                                                    const std::string& path) {
  SKIFF_RETURN_IF_ERROR(CheckLocalPath(local));
  std::vector<std::string> skipped;
  SKIFF_RETURN_IF_ERROR(CopyEntryIn(files, local, path, /*is_top=*/true, &skipped));
  return skipped;
}

absl::StatusOr<std::vector<std::string>> CopyTreeOut(SessionFiles& files, const std::string& path,
                                                     const std::string& local, int64_t max_bytes) {
  SKIFF_RETURN_IF_ERROR(CheckLocalPath(local));
  SKIFF_ASSIGN_OR_RETURN(const FileInfo top, files.Stat(path));
  OutwardCopy copy(&files, max_bytes);
  SKIFF_RETURN_IF_ERROR(S_ISDIR(top.mode)
                            ? copy.CopyDirectory(path, top.mode, {AT_FDCWD, local, local}, 0)
                            : CopyTopFile(copy, path, top, local));
  return copy.TakeSkipped();
}

}  // namespace skiff::sdk
