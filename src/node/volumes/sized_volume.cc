#include "node/volumes/sized_volume.h"

#include <fcntl.h>
#include <linux/loop.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <vector>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/list_directory.h"
#include "base/pending_file.h"
#include "base/status.h"
#include "base/sync_directory.h"
#include "base/unique_fd.h"
#include "runtime/file_tree.h"
#include "runtime/linux/bounded_disk.h"
#include "runtime/linux/head_process.h"

namespace skiff::node {
namespace {

constexpr char kVolumeImage[] = "disk.img";
constexpr char kNewVolumeImage[] = "disk.img.new";
constexpr char kResizeMarker[] = "disk.img.resizing";
constexpr off_t kShownToolOutput = 600;
constexpr int64_t kVolumeBlockBytes = 4096;
constexpr int64_t kVolumeMebibyte = 1 << 20;
constexpr int64_t kMostSpareBytes = 1 << 30;
constexpr unsigned long kExt4ResizeIoctl = _IOW('f', 16, uint64_t);  // EXT4_IOC_RESIZE_FS

// Serializes the work on one volume.
class VolumeDirectoryLock {
 public:
  explicit VolumeDirectoryLock(const std::string& dir)
      : directory_(open(dir.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC)) {
    while (!directory_.valid() || flock(directory_.get(), LOCK_EX) != 0) {
      if (errno == EINTR && directory_.valid()) continue;
      status_ = ErrnoStatus(errno, "lock " + dir);
      break;
    }
  }
  // A forked child may still have the descriptor.
  ~VolumeDirectoryLock() { flock(directory_.get(), LOCK_UN); }

  const absl::Status& status() const { return status_; }

 private:
  UniqueFd directory_;
  absl::Status status_;
};

int64_t VolumeImageBytes(int64_t requested) {
  return std::max(requested, kVolumeMebibyte) / kVolumeBlockBytes * kVolumeBlockBytes;
}

// Runs a program of e2fsprogs on the image. Exit codes up to `worst_code` mean success.
absl::Status RunOnImage(std::vector<std::string> words, const UniqueFd& image, int worst_code = 0) {
  const std::string name = words[0];
  UniqueFd program(open(("/usr/sbin/" + name).c_str(), O_RDONLY | O_CLOEXEC));
  if (!program.valid()) program.Reset(open(("/sbin/" + name).c_str(), O_RDONLY | O_CLOEXEC));
  if (!program.valid()) {
    return absl::FailedPreconditionError("the host has no " + name + ": install e2fsprogs");
  }
  const UniqueFd output(memfd_create("output", MFD_CLOEXEC));
  if (!output.valid()) return ErrnoStatus(errno, "run " + name);
  words.emplace_back("/proc/self/fd/0");
  SKIFF_ASSIGN_OR_RETURN(const int code, runtime::RunHostTool(program, words, output, image.get()));
  if (code >= 0 && code <= worst_code) return absl::OkStatus();
  std::string tail(kShownToolOutput, '\0');
  const off_t begin = std::max<off_t>(lseek(output.get(), 0, SEEK_END) - kShownToolOutput, 0);
  tail.resize(std::max<ssize_t>(pread(output.get(), tail.data(), tail.size(), begin), 0));
  return absl::InternalError(absl::StrCat(name, " failed: ", absl::StripAsciiWhitespace(tail)));
}

// An interrupted resize2fs can leave the file system damaged, so it must pass a check first.
absl::Status CheckInterruptedResize(const std::string& dir, const UniqueFd& image) {
  const std::string marker = absl::StrCat(dir, "/", kResizeMarker);
  if (access(marker.c_str(), F_OK) != 0) return absl::OkStatus();
  if (const absl::Status checked = RunOnImage({"e2fsck", "-fp"}, image, /*worst_code=*/1);
      !checked.ok()) {
    return absl::DataLossError(absl::StrCat("a resize was interrupted; repair ", dir, "/",
                                            kVolumeImage, " with e2fsck -f: ", checked.message()));
  }
  return unlink(marker.c_str()) == 0 ? absl::OkStatus() : ErrnoStatus(errno, marker);
}

// Extends the image and allocates all of it. A tenth of the disk, or 1 GiB if that is less, stays
// free for the node itself.
absl::Status ReserveImage(const UniqueFd& image, int64_t bytes) {
  struct stat info {};
  struct statvfs disk {};
  if (fstat(image.get(), &info) != 0 || fstatvfs(image.get(), &disk) != 0) {
    return ErrnoStatus(errno, kVolumeImage);
  }
  const auto total = static_cast<int64_t>(disk.f_blocks * disk.f_frsize);
  const int64_t spare =
      static_cast<int64_t>(disk.f_bavail * disk.f_frsize) - std::min(total / 10, kMostSpareBytes);
  if (bytes > info.st_size && bytes - info.st_size > spare) {
    return absl::ResourceExhaustedError(absl::StrCat(
        "the volume needs ", (bytes - info.st_size) / kVolumeMebibyte, "Mi more of the node's disk",
        ", which can spare ", std::max<int64_t>(spare, 0) / kVolumeMebibyte,
        "Mi: free some space or request less"));
  }
  if (fallocate(image.get(), 0, 0, bytes) == 0) return absl::OkStatus();
  absl::Status failed = ErrnoStatus(errno, "reserve the volume's space with fallocate");
  if (ftruncate(image.get(), info.st_size) != 0) failed.Update(ErrnoStatus(errno, kVolumeImage));
  return failed;
}

// The image gets its name only once it holds a complete file system.
absl::Status CreateVolumeImage(const std::string& dir, int64_t bytes) {
  for (const std::string& name : ListDirectory(dir)) {
    if (name == kNewVolumeImage) continue;
    return absl::FailedPreconditionError(
        absl::StrCat(dir, " has no ", kVolumeImage,
                     " but holds other files, which a new file system would "
                     "hide: move them away"));
  }
  SKIFF_ASSIGN_OR_RETURN(PendingFile file,
                         PendingFile::Create(absl::StrCat(dir, "/", kVolumeImage),
                                             {.temporary = absl::StrCat(dir, "/", kNewVolumeImage),
                                              .flags = O_RDWR | O_TRUNC}));
  const UniqueFd& image = file.fd();
  SKIFF_RETURN_IF_ERROR(ReserveImage(image, bytes));
  SKIFF_RETURN_IF_ERROR(RunOnImage({"mke2fs", "-qF", "-text4", "-b4096", "-I256", "-i16384", "-m0",
                                    "-Enodiscard,lazy_itable_init=1,lazy_journal_init=1"},
                                   image));
  return file.Commit(FileSync::kFileAndDirectory);
}

// Opens the loop device that another pod's mount has attached to the image.
absl::StatusOr<UniqueFd> FindLoopDevice(const UniqueFd& image, std::string* path) {
  struct stat file {};
  if (fstat(image.get(), &file) != 0) return ErrnoStatus(errno, kVolumeImage);
  for (const std::string& name : ListDirectory("/sys/block")) {
    if (!absl::StartsWith(name, "loop")) continue;
    *path = "/dev/" + name;
    UniqueFd device(open(path->c_str(), O_RDONLY | O_CLOEXEC));
    loop_info64 info{};
    if (device.valid() && ioctl(device.get(), LOOP_GET_STATUS64, &info) == 0 &&
        info.lo_device == file.st_dev && info.lo_inode == file.st_ino) {
      return device;
    }
  }
  return absl::UnavailableError(absl::StrCat(kVolumeImage, " is locked by another process"));
}

bool LockUnusedImage(const UniqueFd& image) { return flock(image.get(), LOCK_EX | LOCK_NB) == 0; }

// Uses a mount that has no mount point (fsmount(2)), because the pods' own may come and go.
absl::Status GrowMountedImage(const UniqueFd& image, int64_t bytes) {
  std::string path;
  SKIFF_ASSIGN_OR_RETURN(const UniqueFd device, FindLoopDevice(image, &path));
  const UniqueFd context(static_cast<int>(syscall(SYS_fsopen, "ext4", FSOPEN_CLOEXEC)));
  if (!context.valid() || ioctl(device.get(), LOOP_SET_CAPACITY, 0) != 0 ||
      syscall(SYS_fsconfig, context.get(), FSCONFIG_SET_STRING, "source", path.c_str(), 0) != 0 ||
      syscall(SYS_fsconfig, context.get(), FSCONFIG_CMD_CREATE, nullptr, nullptr, 0) != 0) {
    return ErrnoStatus(errno, "open the file system on " + path);
  }
  const UniqueFd mounted(static_cast<int>(syscall(SYS_fsmount, context.get(), FSMOUNT_CLOEXEC, 0)));
  if (!mounted.valid()) return ErrnoStatus(errno, "mount " + path);
  const UniqueFd root(openat(mounted.get(), ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  auto blocks = static_cast<uint64_t>(bytes / kVolumeBlockBytes);
  if (root.valid() && ioctl(root.get(), kExt4ResizeIoctl, &blocks) == 0) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(
      ErrnoStatus(errno, "grow the mounted file system, which needs CAP_SYS_RESOURCE").message(),
      "; it grows when all of its pods have been deleted and one starts"));
}

}  // namespace

absl::StatusOr<std::string> MountSizedVolume(const std::string& dir, int64_t bytes,
                                             const std::string& mount_point) {
  if (const std::optional<MissingFeature> missing = runtime::MissingBoundedDisks()) {
    return absl::FailedPreconditionError(
        absl::StrCat("this node cannot enforce the volume's size: ", missing->detail, "; ",
                     missing->remedy, ", or use a StorageClass without enforceSize"));
  }
  const VolumeDirectoryLock lock(dir);
  SKIFF_RETURN_IF_ERROR(lock.status());
  if (!runtime::IsMountRoot(mount_point)) {
    const std::string file = absl::StrCat(dir, "/", kVolumeImage);
    if (access(file.c_str(), F_OK) != 0 && errno == ENOENT) {
      SKIFF_RETURN_IF_ERROR(CreateVolumeImage(dir, VolumeImageBytes(bytes)));
    }
    const UniqueFd image(open(file.c_str(), O_RDWR | O_CLOEXEC));
    if (!image.valid()) return ErrnoStatus(errno, file);
    // fstrim or a sparse copy may have left holes. The data must stay reachable on a full disk.
    ReserveImage(image, lseek(image.get(), 0, SEEK_END)).IgnoreError();
    std::string path;
    const bool unused = LockUnusedImage(image);
    if (unused) SKIFF_RETURN_IF_ERROR(CheckInterruptedResize(dir, image));
    SKIFF_ASSIGN_OR_RETURN(const UniqueFd device, unused ? runtime::AttachLoopDevice(image, &path)
                                                         : FindLoopDevice(image, &path));
    // Initializing the inode tables would punch holes into the image.
    if ((mkdir(mount_point.c_str(), 0700) != 0 && errno != EEXIST) ||
        mount(path.c_str(), mount_point.c_str(), "ext4", MS_NODEV, "noinit_itable") != 0) {
      return ErrnoStatus(errno, absl::StrCat("mount ", file, " as ext4"));
    }
  }
  // Databases refuse a directory that holds lost+found.
  std::string data = mount_point + "/data";
  if (access(data.c_str(), F_OK) == 0) return data;
  const std::string fresh = data + ".new";
  if ((mkdir(fresh.c_str(), 0777) != 0 && errno != EEXIST) || chmod(fresh.c_str(), 0777) != 0 ||
      rename(fresh.c_str(), data.c_str()) != 0) {
    return ErrnoStatus(errno, data);
  }
  return data;
}

absl::Status GrowSizedVolume(const std::string& dir, int64_t bytes) {
  const VolumeDirectoryLock lock(dir);
  if (absl::IsNotFound(lock.status())) return absl::OkStatus();
  SKIFF_RETURN_IF_ERROR(lock.status());
  const std::string file = absl::StrCat(dir, "/", kVolumeImage);
  const UniqueFd image(open(file.c_str(), O_RDWR | O_CLOEXEC));
  if (!image.valid()) return errno == ENOENT ? absl::OkStatus() : ErrnoStatus(errno, file);
  bytes = std::max<int64_t>(VolumeImageBytes(bytes), lseek(image.get(), 0, SEEK_END));
  SKIFF_RETURN_IF_ERROR(ReserveImage(image, bytes));
  if (!LockUnusedImage(image)) return GrowMountedImage(image, bytes);
  SKIFF_RETURN_IF_ERROR(RunOnImage({"e2fsck", "-fp"}, image, /*worst_code=*/1));
  const std::string marker = absl::StrCat(dir, "/", kResizeMarker);
  if (!UniqueFd(open(marker.c_str(), O_CREAT | O_CLOEXEC, 0600)).valid()) {
    return ErrnoStatus(errno, marker);
  }
  SKIFF_RETURN_IF_ERROR(SyncDirectory(dir));
  SKIFF_RETURN_IF_ERROR(RunOnImage({"resize2fs"}, image));
  return fsync(image.get()) == 0 && unlink(marker.c_str()) == 0 ? absl::OkStatus()
                                                                : ErrnoStatus(errno, file);
}

}  // namespace skiff::node
