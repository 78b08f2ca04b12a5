#include "runtime/linux/bounded_disk.h"

#include <fcntl.h>
#include <linux/loop.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <map>
#include <memory>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "base/mutex.h"
#include "base/socket_pair.h"
#include "base/status.h"
#include "base/user_namespace.h"
#include "runtime/linux/head_process.h"

namespace skiff::runtime {
namespace {

constexpr char kLoopControl[] = "/dev/loop-control";
constexpr char kDiskImageName[] = "/image";
constexpr int64_t kDiskBlockBytes = 4096;
constexpr int64_t kSmallestDiskBytes = 1 << 20;
constexpr size_t kMostCachedFormats = 16;

// The blocks of an empty file system that are not zero, by offset: about 100 KiB for 1 GiB.
using DiskFormat = std::map<off_t, std::string>;

UniqueFd OpenMke2fs() {
  UniqueFd program(open("/usr/sbin/mke2fs", O_RDONLY | O_CLOEXEC));
  if (!program.valid()) program.Reset(open("/sbin/mke2fs", O_RDONLY | O_CLOEXEC));
  return program;
}

// The content need not survive a crash, so there is no journal and no backup superblock.
absl::Status RunMke2fs(const UniqueFd& image) {
  const UniqueFd program = OpenMke2fs();
  if (!program.valid()) return ErrnoStatus(errno, "/sbin/mke2fs");
  UniqueFd ours;
  UniqueFd theirs;
  SKIFF_RETURN_IF_ERROR(MakeSocketPair(&ours, &theirs));
  SKIFF_ASSIGN_OR_RETURN(
      const int code,
      RunHostTool(program,
                  {"mke2fs", "-qF", "-text4", "-b4096", "-I256", "-i8192", "-m0",
                   "-O^has_journal,^resize_inode,sparse_super2",
                   "-Enum_backup_sb=0,lazy_itable_init=1,nodiscard", "/proc/self/fd/0"},
                  theirs, image.get()));
  if (code == 0) return absl::OkStatus();
  theirs.Reset();
  return absl::InternalError(
      absl::StrCat("mke2fs failed: ", absl::StripAsciiWhitespace(Hear(ours).text)));
}

absl::StatusOr<DiskFormat> CreateFormat(int64_t bytes) {
  const UniqueFd image(memfd_create("disk", MFD_CLOEXEC));
  if (!image.valid() || ftruncate(image.get(), bytes) != 0) return ErrnoStatus(errno, "memfd");
  SKIFF_RETURN_IF_ERROR(RunMke2fs(image));
  DiskFormat format;
  std::string block(kDiskBlockBytes, '\0');
  for (off_t at = 0; (at = lseek(image.get(), at, SEEK_DATA)) >= 0; at += kDiskBlockBytes) {
    if (pread(image.get(), block.data(), block.size(), at) != kDiskBlockBytes) {
      return ErrnoStatus(errno, "read the output of mke2fs");
    }
    if (block.find_first_not_of('\0') != std::string::npos) format[at] = block;
  }
  if (format.empty()) return absl::InternalError("mke2fs wrote no file system");
  return format;
}

// Copying a format takes a twentieth of the time that mke2fs takes.
absl::StatusOr<std::shared_ptr<const DiskFormat>> FormatFor(int64_t bytes) {
  struct Cache {
    Mutex mutex;
    std::map<int64_t, std::shared_ptr<const DiskFormat>> by_size ABSL_GUARDED_BY(mutex);
  };
  static Cache* const cache = new Cache;
  const MutexLock lock(&cache->mutex);
  if (const auto it = cache->by_size.find(bytes); it != cache->by_size.end()) return it->second;
  SKIFF_ASSIGN_OR_RETURN(DiskFormat format, CreateFormat(bytes));
  if (cache->by_size.size() >= kMostCachedFormats) cache->by_size.clear();
  return cache->by_size[bytes] = std::make_shared<const DiskFormat>(std::move(format));
}

// `is_named` leaves the file at `path`.
absl::StatusOr<UniqueFd> CreateDiskImage(const std::string& path, int64_t bytes, bool is_named) {
  struct statvfs host;
  const std::string dir = path.substr(0, path.rfind('/'));
  if (statvfs(dir.c_str(), &host) != 0) return ErrnoStatus(errno, dir);
  const auto host_bytes = static_cast<int64_t>(host.f_blocks * host.f_frsize);
  if (host_bytes > 0) bytes = std::min(bytes, host_bytes);
  bytes = std::max(bytes, kSmallestDiskBytes) / kDiskBlockBytes * kDiskBlockBytes;
  SKIFF_ASSIGN_OR_RETURN(const auto format, FormatFor(bytes));
  unlink(path.c_str());
  UniqueFd image(open(path.c_str(), O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
  if (!image.valid() || (!is_named && unlink(path.c_str()) != 0) ||
      ftruncate(image.get(), bytes) != 0) {
    return ErrnoStatus(errno, path);
  }
  for (const auto& [offset, block] : *format) {
    const ssize_t written = pwrite(image.get(), block.data(), block.size(), offset);
    if (written != kDiskBlockBytes) return ErrnoStatus(written < 0 ? errno : ENOSPC, path);
  }
  return image;
}

absl::Status MountDiskDevice(const std::string& device, const std::string& dir) {
  if (mount(device.c_str(), dir.c_str(), "ext4", MS_NODEV, "nobarrier,noinit_itable") != 0) {
    return ErrnoStatus(errno, absl::StrCat("mount ", device, " as ext4"));
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<UniqueFd> AttachLoopDevice(const UniqueFd& image, std::string* path) {
  const UniqueFd control(open(kLoopControl, O_RDWR | O_CLOEXEC));
  if (!control.valid()) return ErrnoStatus(errno, kLoopControl);
  loop_config config{};
  config.fd = static_cast<uint32_t>(image.get());
  config.block_size = kDiskBlockBytes;
  config.info.lo_flags = LO_FLAGS_AUTOCLEAR | LO_FLAGS_DIRECT_IO;  // Pages are cached only once.
  // Another process may take the free device first.
  for (int tries = 0; tries < 100; ++tries) {
    const int number = ioctl(control.get(), LOOP_CTL_GET_FREE);
    if (number < 0) return ErrnoStatus(errno, "find a free loop device");
    *path = absl::StrCat("/dev/loop", number);
    UniqueFd device(open(path->c_str(), O_RDWR | O_CLOEXEC));
    if (device.valid() && ioctl(device.get(), LOOP_CONFIGURE, &config) == 0) return device;
    if (errno != EBUSY && errno != ENXIO) return ErrnoStatus(errno, *path);
  }
  return ErrnoStatus(EBUSY, "find a free loop device");
}

std::optional<MissingFeature> MissingBoundedDisks() {
  if (Rootless()) {
    return {{kDiskLimitsFeature, "an ordinary user cannot mount a file system of a fixed size",
             "run Skiff as root"}};
  }
  if (!UniqueFd(open(kLoopControl, O_RDWR | O_CLOEXEC)).valid()) {
    return {{kDiskLimitsFeature, std::string(ErrnoStatus(errno, kLoopControl).message()),
             "load the module (modprobe loop), and give Skiff the host's /dev"}};
  }
  if (!OpenMke2fs().valid()) {
    return {{kDiskLimitsFeature, "the host has no mke2fs", "install e2fsprogs"}};
  }
  return std::nullopt;
}

absl::Status MountBoundedDisk(const std::string& dir, int64_t bytes) {
  SKIFF_ASSIGN_OR_RETURN(const UniqueFd image,
                         CreateDiskImage(dir + kDiskImageName, bytes, /*is_named=*/false));
  std::string path;
  SKIFF_ASSIGN_OR_RETURN(const UniqueFd device, AttachLoopDevice(image, &path));
  return MountDiskDevice(path, dir);
}

absl::StatusOr<DetachedDisk> DetachedDisk::Create(const std::string& image_path, int64_t bytes,
                                                  const std::vector<std::string>& directories) {
  absl::StatusOr<DetachedDisk> disk = TryToCreate(image_path, bytes, directories);
  if (!disk.ok()) unlink(image_path.c_str());
  return disk;
}

absl::StatusOr<DetachedDisk> DetachedDisk::TryToCreate(
    const std::string& image_path, int64_t bytes, const std::vector<std::string>& directories) {
  SKIFF_ASSIGN_OR_RETURN(const UniqueFd image,
                         CreateDiskImage(image_path, bytes, /*is_named=*/true));
  std::string path;
  SKIFF_ASSIGN_OR_RETURN(const UniqueFd device, AttachLoopDevice(image, &path));
  const UniqueFd context(static_cast<int>(syscall(SYS_fsopen, "ext4", FSOPEN_CLOEXEC)));
  const auto configure = [&context](unsigned command, const char* key, const char* value) {
    return syscall(SYS_fsconfig, context.get(), command, key, value, 0) == 0;
  };
  if (!context.valid() || !configure(FSCONFIG_SET_STRING, "source", path.c_str()) ||
      !configure(FSCONFIG_SET_FLAG, "nobarrier", nullptr) ||
      !configure(FSCONFIG_SET_FLAG, "noinit_itable", nullptr) ||
      !configure(FSCONFIG_CMD_CREATE, nullptr, nullptr)) {
    return ErrnoStatus(errno, "open the file system on " + path);
  }
  const UniqueFd mount(
      static_cast<int>(syscall(SYS_fsmount, context.get(), FSMOUNT_CLOEXEC, MOUNT_ATTR_NODEV)));
  if (!mount.valid()) return ErrnoStatus(errno, "mount " + path);
  // A forked child would keep an O_PATH descriptor, which that of a mount is.
  UniqueFd root(openat(mount.get(), ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!root.valid()) return ErrnoStatus(errno, "open the file system on " + path);
  for (const std::string& name : directories) {
    if (mkdirat(root.get(), name.c_str(), 0777) != 0) return ErrnoStatus(errno, name);
  }
  return DetachedDisk(image_path, path, std::move(root));
}

DetachedDisk& DetachedDisk::operator=(DetachedDisk&& other) noexcept {
  std::swap(image_path_, other.image_path_);
  std::swap(device_path_, other.device_path_);
  std::swap(root_, other.root_);
  return *this;
}

DetachedDisk::~DetachedDisk() {
  if (root_.valid()) unlink(image_path_.c_str());
}

absl::Status DetachedDisk::MountOn(const std::string& dir) {
  // The loop device keeps showing the last name of its file, and so tells whose it is.
  const std::string image = dir + kDiskImageName;
  if (rename(image_path_.c_str(), image.c_str()) != 0 || unlink(image.c_str()) != 0) {
    return ErrnoStatus(errno, image);
  }
  SKIFF_RETURN_IF_ERROR(MountDiskDevice(device_path_, dir));  // It shares the open file system.
  root_.Reset();
  return absl::OkStatus();
}

}  // namespace skiff::runtime
