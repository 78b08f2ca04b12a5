#include "datadir/data_dir_mount.h"

#include <pwd.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <filesystem>
#include <optional>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/fnv1a.h"
#include "base/paths.h"
#include "base/read_file.h"
#include "base/replace_file.h"
#include "runtime/file_tree.h"

namespace skiff::datadir {
namespace {

struct MountRecord {
  std::string mount_point;
  std::string data_dir;
};

std::filesystem::path MountRecordsDir() {
  if (const char* state = std::getenv("XDG_STATE_HOME"); state != nullptr && *state == '/') {
    return absl::StrCat(state, "/skiff/mounts");
  }
  const char* home = std::getenv("HOME");
  passwd entry{};
  std::array<char, 4096> strings;
  if (home == nullptr || *home != '/') {  // As in a systemd unit.
    passwd* found = nullptr;
    getpwuid_r(geteuid(), &entry, strings.data(), strings.size(), &found);
    home = found != nullptr ? found->pw_dir : "/root";
  }
  return absl::StrCat(home, "/.local/state/skiff/mounts");
}

std::string MountRecordPath(const std::string& data_dir) {
  return MountRecordsDir() / absl::StrCat(absl::Hex(Fnv1a(ResolvedPath(data_dir).string())));
}

std::optional<MountRecord> ReadMountRecord(const std::string& path) {
  const std::string text = ReadFileContents(path).value_or("");
  const std::pair<std::string, std::string> lines = absl::StrSplit(text, absl::MaxSplits('\n', 1));
  if (lines.second.empty()) return std::nullopt;
  return MountRecord{lines.first, lines.second};
}

// Removes the records of data directories that were deleted from a mounted file system.
void PruneMountRecords() {
  std::error_code error;
  for (const auto& entry : std::filesystem::directory_iterator(MountRecordsDir(), error)) {
    const std::optional<MountRecord> record = ReadMountRecord(entry.path());
    if (record && runtime::IsMountRoot(record->mount_point) &&
        access(record->data_dir.c_str(), F_OK) != 0 && errno == ENOENT) {
      unlink(entry.path().c_str());
    }
  }
}

}  // namespace

std::filesystem::path ResolvedPath(const std::string& path) {
  std::error_code error;
  const auto out = std::filesystem::weakly_canonical(std::filesystem::absolute(path, error), error);
  return out.has_filename() ? out : out.parent_path();
}

std::string MountPointAbove(const std::string& path) {
  std::filesystem::path at = ResolvedPath(path);
  while (at.has_relative_path() && !runtime::IsMountRoot(at)) at = at.parent_path();
  return at;
}

void RecordDataDirMount(const std::string& data_dir, const Logger& logger) {
  const std::string mount_point = MountPointAbove(data_dir);
  // Nobody expects these to keep data.
  const bool scratch = mount_point == "/tmp" || mount_point == "/run" || mount_point == "/dev/shm";
  if (scratch || mount_point == "/" || mount_point == MountPointAbove(MountRecordsDir())) {
    return ForgetDataDirMount(data_dir);
  }
  const std::string path = MountRecordPath(data_dir);
  const std::string text = absl::StrCat(mount_point, "\n", ResolvedPath(data_dir).string());
  if (ReadFileContents(path).value_or("") == text) return;
  PruneMountRecords();
  std::error_code error;
  CreateOwnedDirectories(MountRecordsDir(), error);
  if (const absl::Status written = ReplacePrivateFile(path, text); !written.ok()) {
    logger.Warning(
        "a start while %s is not mounted would create a new cluster, because the mount point "
        "cannot be recorded: %s; set XDG_STATE_HOME to a writable directory",
        mount_point, written.message());
  }
}

absl::Status CheckDataDirMounted(const std::string& data_dir) {
  if (HoldsCluster(data_dir)) return absl::OkStatus();
  const std::string path = MountRecordPath(data_dir);
  const std::optional<MountRecord> record = ReadMountRecord(path);
  if (!record || runtime::IsMountRoot(record->mount_point)) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(
      "data directory ", data_dir, " held a cluster on the file system at ", record->mount_point,
      ", which is not mounted: mount it; or, to start without that data, delete ", path));
}

void ForgetDataDirMount(const std::string& data_dir) { unlink(MountRecordPath(data_dir).c_str()); }

bool HoldsCluster(const std::string& data_dir) {
  constexpr std::array kFiles = {"/store/CURRENT", "/member/member.json", "/worker/identity.json",
                                 "/datastore.lock"};
  return std::any_of(kFiles.begin(), kFiles.end(), [&](const char* file) {
    return access((data_dir + file).c_str(), F_OK) == 0;
  });
}

}  // namespace skiff::datadir
