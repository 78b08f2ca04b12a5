#include "operations/backups/claim_restore.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "base/clock.h"
#include "base/list_directory.h"
#include "base/read_file.h"
#include "base/sync_directory.h"
#include "base/unique_fd.h"
#include "datadir/data_dir_mount.h"
#include "datadir/unfinished_restore.h"
#include "node/volumes/storage_volumes.h"
#include "operations/backups/volume_unpacker.h"
#include "runtime/file_tree.h"
#include "runtime/rootless/id_mapping.h"

namespace skiff::operations {
namespace {

// A restored copy of the cluster has volumes of the same names, so the inodes are compared too.
bool ProcessMountsVolume(const std::string& pid, const std::string& handle,
                         const std::string& path) {
  const std::string name = node::LocalPathDir("") + "/" + handle;
  const std::string mounts = ReadFileContents("/proc/" + pid + "/mountinfo").value_or("");
  for (const absl::string_view line : absl::StrSplit(mounts, '\n')) {
    // The fourth field is the mounted directory, and the fifth the mount point (proc(5)).
    const std::vector<std::string> fields = absl::StrSplit(line, ' ');
    const size_t at = fields.size() < 5 ? std::string::npos : (fields[3] + "/").find(name + "/");
    if (at == std::string::npos) continue;
    struct stat own {};
    struct stat mounted {};
    if (stat((path + fields[3].substr(at + name.size())).c_str(), &own) != 0 ||
        stat(absl::StrCat("/proc/", pid, "/root", fields[4]).c_str(), &mounted) != 0 ||
        (own.st_dev == mounted.st_dev && own.st_ino == mounted.st_ino)) {
      return true;
    }
  }
  return false;
}

// Pods outlive their server, so the kernel is asked and not the API.
absl::Status CheckVolumeUnused(const BackupVolume& volume, const std::string& path) {
  // The loop device of a sized volume holds a lock on the image.
  const UniqueFd image(
      volume.enforced_bytes > 0 ? open((path + "/disk.img").c_str(), O_RDONLY | O_CLOEXEC) : -1);
  bool used = image.valid() && flock(image.get(), LOCK_EX | LOCK_NB) != 0;
  for (const std::string& pid : ListDirectory("/proc")) {
    used = used || (absl::ascii_isdigit(pid[0]) && ProcessMountsVolume(pid, volume.handle, path));
  }
  if (!used) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "a pod has mounted it: delete its pods or scale them to zero, and wait until they are gone");
}

absl::Status RenameVolumeDirectory(const std::string& from, const std::string& to) {
  return runtime::AsFileOwner([&] {
    return rename(from.c_str(), to.c_str()) == 0 ? absl::OkStatus()
                                                 : ErrnoStatus(errno, "move " + from);
  });
}

// After a crash between the two steps the volume has no directory, so its pods do not start.
absl::Status ReplaceVolumeDirectory(const std::string& staged, RestoredClaim* claim) {
  if (access(claim->path.c_str(), F_OK) == 0) {
    claim->old_files = claim->path + absl::FormatTime(".replaced-%Y%m%dT%H%M%E3SZ",
                                                      SystemClock().Now(), absl::UTCTimeZone());
    SKIFF_RETURN_IF_ERROR(RenameVolumeDirectory(claim->path, claim->old_files));
  }
  absl::Status moved = RenameVolumeDirectory(staged, claim->path);
  if (moved.ok()) return SyncDirectory(claim->path.substr(0, claim->path.rfind('/')));
  if (claim->old_files.empty() || RenameVolumeDirectory(claim->old_files, claim->path).ok())
    return moved;
  return Annotate(moved, "its former files are in " + claim->old_files);
}

}  // namespace

absl::StatusOr<BackupVolume> FindClaimInBackup(const BackupManifest& manifest,
                                               const std::string& claim) {
  std::vector<std::string> claims;
  std::vector<std::string> handles;
  BackupVolume found;
  for (const BackupVolume& volume : manifest.volumes) {
    if (volume.state == "copied") claims.push_back(volume.claim);
    if (volume.claim != claim && volume.handle != claim) continue;
    handles.push_back(volume.handle);
    found = volume;
  }
  if (handles.size() > 1) {
    return absl::FailedPreconditionError(
        "several volumes have belonged to a claim of that name; give one of " +
        absl::StrJoin(handles, ", "));
  }
  if (found.state == "copied") return found;
  return absl::NotFoundError(
      absl::StrCat("backup ", manifest.name, " does not have its files; it has those of: ",
                   claims.empty() ? "no claim" : absl::StrJoin(claims, ", ")));
}

absl::StatusOr<RestoredClaim> RestoreClaim(BackupDestination* destination,
                                           const BackupManifest& manifest,
                                           const BackupVolume& source, const BackupVolume& target,
                                           const std::string& data_dir) {
  const std::string node_dir = data_dir + "/nodes/" + target.node;
  const UniqueFd lock(open((node_dir + "/..").c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!lock.valid()) {
    if (errno != ENOENT) return ErrnoStatus(errno, node_dir);
    return absl::FailedPreconditionError(
        absl::StrCat("its node ", target.node, " is not in ", data_dir,
                     ": run the command on that node's machine, with its --data-dir"));
  }
  const datadir::UnfinishedRestore other(data_dir);
  if (flock(lock.get(), LOCK_EX | LOCK_NB) != 0 || other.exists()) {
    return absl::FailedPreconditionError("another restore has not finished in " + data_dir);
  }
  const std::string volumes = node::LocalPathDir(node_dir);
  RestoredClaim out;
  out.path = volumes + "/" + target.handle;
  SKIFF_RETURN_IF_ERROR(CheckVolumeUnused(target, out.path));
  const std::string staged = volumes + "/.restoring";
  // The mount point is that of a whole restore, which `skiff reset` unmounts after a crash.
  const auto clean = [&] {
    other.Unmount();
    runtime::RemoveTree(other.staging()).IgnoreError();
    runtime::RemoveTree(staged).IgnoreError();
  };
  clean();
  const absl::Cleanup clean_at_end = clean;
  for (const std::string& dir : {volumes, other.staging()}) {
    if (mkdir(dir.c_str(), 0700) != 0 && errno != EEXIST)
      return ErrnoStatus(errno, "create " + dir);
  }
  const auto read = [&] { return ReadBackupFile(destination, manifest, source.file()); };
  SKIFF_RETURN_IF_ERROR(CreateRestoredVolume(read, staged, target.enforced_bytes,
                                             other.mount_point(), &out.warnings));
  SKIFF_RETURN_IF_ERROR(SyncFileSystemOf(volumes));
  SKIFF_RETURN_IF_ERROR(CheckVolumeUnused(target, out.path));
  SKIFF_RETURN_IF_ERROR(ReplaceVolumeDirectory(staged, &out));
  return out;
}

absl::StatusOr<RestoredClaim> ExtractClaim(BackupDestination* destination,
                                           const BackupManifest& manifest,
                                           const BackupVolume& source,
                                           const std::string& directory) {
  RestoredClaim out;
  out.path = datadir::ResolvedPath(directory);
  if (access(out.path.c_str(), F_OK) == 0) {
    return absl::AlreadyExistsError(directory + " exists: name a new directory");
  }
  std::string staged = out.path + ".restoring-XXXXXX";
  if (mkdtemp(staged.data()) == nullptr) return ErrnoStatus(errno, "create " + directory);
  const absl::Cleanup clean = [&] { runtime::RemoveTree(staged).IgnoreError(); };
  SKIFF_RETURN_IF_ERROR(
      UnpackVolume(ReadBackupFile(destination, manifest, source.file()), staged, &out.warnings));
  SKIFF_RETURN_IF_ERROR(RenameVolumeDirectory(staged, out.path));
  return out;
}

}  // namespace skiff::operations
