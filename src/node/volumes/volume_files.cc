#include "node/volumes/volume_files.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <set>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/list_directory.h"
#include "base/status.h"
#include "base/unique_fd.h"
#include "base/write_fully.h"
#include "runtime/file_tree.h"
#include "runtime/rootless/id_mapping.h"

namespace skiff::node {
namespace {

namespace fs = std::filesystem;

constexpr char kData[] = "..data";
constexpr char kNewData[] = "..data_tmp";
constexpr char kVersion[] = "..v";  // "..v1", "..v2" …

absl::Status MakeDir(const std::string& path, std::optional<int64_t> group) {
  if (mkdir(path.c_str(), 0755) != 0 && errno != EEXIST) return ErrnoStatus(errno, path);
  chmod(path.c_str(), 0755);  // Past the process's umask.
  if (!group) return absl::OkStatus();
  if (chown(path.c_str(), static_cast<uid_t>(-1), runtime::MappedId(*group)) != 0) {
    return ErrnoStatus(errno, absl::StrCat("give ", path, " to fsGroup ", *group));
  }
  chmod(path.c_str(), 02775);
  return absl::OkStatus();
}

absl::Status WriteFile(const std::string& path, const VolumeFile& file,
                       std::optional<int64_t> group) {
  const UniqueFd fd(open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
  if (!fd.valid()) return ErrnoStatus(errno, path);
  SKIFF_RETURN_IF_ERROR(WriteAll(fd.get(), file.content, path));
  if (file.owner && fchown(fd.get(), runtime::MappedId(*file.owner), static_cast<gid_t>(-1)) != 0) {
    return ErrnoStatus(errno, absl::StrCat("give ", path, " to the user ", *file.owner));
  }
  if (group && fchown(fd.get(), static_cast<uid_t>(-1), runtime::MappedId(*group)) != 0) {
    return ErrnoStatus(errno, absl::StrCat("give ", path, " to fsGroup ", *group));
  }
  if (fchmod(fd.get(), (file.mode & 0777) | (group ? 0440 : 0)) != 0) {
    return ErrnoStatus(errno, path);
  }
  return absl::OkStatus();
}

// The version that is shown; empty if there is none.
std::string Shown(const std::string& dir) {
  std::error_code none;
  return fs::read_symlink(absl::StrCat(dir, "/", kData), none).string();
}

bool SameFile(const fs::path& path, const VolumeFile& file, std::optional<int64_t> group) {
  struct stat info;
  if (lstat(path.c_str(), &info) != 0 || !S_ISREG(info.st_mode)) return false;
  if (static_cast<size_t>(info.st_size) != file.content.size()) return false;
  if ((info.st_mode & 0777) != ((file.mode & 0777) | (group ? 0440u : 0u))) return false;
  if (file.owner && info.st_uid != runtime::MappedId(*file.owner)) return false;
  // A container may have a lease on it, which would hold up who opens it.
  const UniqueFd fd(open(path.c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC));
  std::string content(file.content.size(), '\0');
  const ssize_t n = pread(fd.get(), content.data(), content.size(), 0);
  return n == static_cast<ssize_t>(content.size()) && content == file.content;
}

bool IsShown(const std::string& dir, const VolumeFiles& files, std::optional<int64_t> group) {
  const std::string version = Shown(dir);
  if (version.empty()) return false;
  const fs::path root = absl::StrCat(dir, "/", version);
  size_t there = 0;
  std::error_code error;
  for (auto it = fs::recursive_directory_iterator(root, error);
       !error && it != fs::recursive_directory_iterator(); it.increment(error)) {
    if (it->is_directory(error)) continue;
    const auto file = files.find(fs::relative(it->path(), root, error).string());
    if (file == files.end() || !SameFile(it->path(), file->second, group)) return false;
    ++there;
  }
  return !error && there == files.size();
}

absl::Status WriteVersion(const std::string& root, const VolumeFiles& files,
                          std::optional<int64_t> group) {
  SKIFF_RETURN_IF_ERROR(runtime::RemoveTree(root));  // Of a write that was broken off.
  SKIFF_RETURN_IF_ERROR(MakeDir(root, group));
  for (const auto& [path, file] : files) {
    for (size_t slash = path.find('/'); slash != std::string::npos;
         slash = path.find('/', slash + 1)) {
      SKIFF_RETURN_IF_ERROR(MakeDir(absl::StrCat(root, "/", path.substr(0, slash)), group));
    }
    SKIFF_RETURN_IF_ERROR(WriteFile(absl::StrCat(root, "/", path), file, group));
  }
  return absl::OkStatus();
}

// The names that people see are links into `..data`: they change only when names come and go.
absl::Status LinkNames(const std::string& dir, const VolumeFiles& files) {
  std::set<std::string> names;
  for (const auto& [path, file] : files) names.insert(path.substr(0, path.find('/')));
  for (const std::string& name : names) {
    const std::string link = absl::StrCat(dir, "/", name);
    if (symlink(absl::StrCat(kData, "/", name).c_str(), link.c_str()) != 0 && errno != EEXIST) {
      return ErrnoStatus(errno, link);
    }
  }
  absl::Status listed;
  std::error_code error;
  for (const std::string& name : ListDirectory(dir, &listed)) {
    const fs::path path = fs::path(dir) / name;
    // What is not a link is the mount point of a nested volume; removing it would unmount that.
    if (absl::StartsWith(name, "..") || names.contains(name) || !fs::is_symlink(path, error))
      continue;
    fs::remove(path, error);
  }
  return listed;
}

}  // namespace

absl::Status WriteAll(int fd, absl::string_view content, const std::string& path) {
  return WriteFully(fd, content) ? absl::OkStatus() : ErrnoStatus(errno, path);
}

absl::Status CheckVolumePath(const std::string& path) {
  const std::vector<std::string> parts = absl::StrSplit(path, '/');
  bool good = !path.empty() && !absl::StartsWith(path, "/") && !absl::StartsWith(path, "..");
  for (const std::string& part : parts) good = good && part != "..";
  if (good) return absl::OkStatus();
  return absl::InvalidArgumentError(
      absl::StrCat("path \"", path, "\" must be relative, without '..'"));
}

absl::Status PublishFiles(const std::string& dir, const VolumeFiles& files,
                          std::optional<int64_t> group) {
  for (const auto& [path, file] : files) SKIFF_RETURN_IF_ERROR(CheckVolumePath(path));
  SKIFF_RETURN_IF_ERROR(MakeDir(dir, group));
  const std::string old = Shown(dir);
  if (!IsShown(dir, files, group)) {
    int number = 0;
    if (!absl::StartsWith(old, kVersion) || !absl::SimpleAtoi(old.substr(3), &number)) number = 0;
    const std::string version = absl::StrCat(kVersion, number + 1);
    SKIFF_RETURN_IF_ERROR(WriteVersion(absl::StrCat(dir, "/", version), files, group));
    // A volume that has `..data` counts as complete.
    if (old.empty()) SKIFF_RETURN_IF_ERROR(LinkNames(dir, files));
    const std::string next = absl::StrCat(dir, "/", kNewData);
    unlink(next.c_str());
    if (symlink(version.c_str(), next.c_str()) != 0 ||
        rename(next.c_str(), absl::StrCat(dir, "/", kData).c_str()) != 0) {
      return ErrnoStatus(errno, next);
    }
    std::error_code ignored;
    if (!old.empty()) fs::remove_all(absl::StrCat(dir, "/", old), ignored);
  }
  return LinkNames(dir, files);
}

}  // namespace skiff::node
