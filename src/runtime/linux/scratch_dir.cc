#include "runtime/linux/scratch_dir.h"

#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>

#include "base/status.h"
#include "runtime/file_tree.h"
#include "runtime/linux/records.h"

namespace skiff::runtime {
namespace {

constexpr char kTerminationFile[] = "/termination";
constexpr size_t kKeptTerminationBytes = 4096;

bool IsSymbolicLink(const std::string& path) {
  struct stat info;
  return lstat(path.c_str(), &info) == 0 && S_ISLNK(info.st_mode);
}

absl::Status ReplaceWithLink(const std::string& path, const std::string& target) {
  unlink(path.c_str());
  return symlink(target.c_str(), path.c_str()) == 0 ? absl::OkStatus() : ErrnoStatus(errno, path);
}

}  // namespace

absl::Status LinkScratchDir(const std::string& attempt_dir, const std::string& scratch_dir) {
  if (scratch_dir.empty()) return absl::OkStatus();
  for (const char* name : {"/upper", "/work", "/volumes"}) {
    const std::string target = scratch_dir + name;
    if (mkdir(target.c_str(), 0755) != 0 && errno != EEXIST) return ErrnoStatus(errno, target);
    SKIFF_RETURN_IF_ERROR(ReplaceWithLink(attempt_dir + name, target));
  }
  const std::string termination = scratch_dir + kTerminationFile;
  SKIFF_RETURN_IF_ERROR(WriteNewRecord(termination, ""));
  if (chmod(termination.c_str(), 0666) != 0) return ErrnoStatus(errno, termination);
  return ReplaceWithLink(attempt_dir + kTerminationFile, termination);
}

int64_t ScratchBytes(const std::string& attempt_dir) {
  return IsSymbolicLink(attempt_dir + "/upper") ? DiskUsage(attempt_dir + "/upper/..") : 0;
}

void KeepTerminationMessage(const std::string& attempt_dir) {
  const std::string path = attempt_dir + kTerminationFile;
  if (!IsSymbolicLink(path)) return;
  WriteRecord(path, ReadRecordEnd(path, kKeptTerminationBytes)).IgnoreError();
}

}  // namespace skiff::runtime
