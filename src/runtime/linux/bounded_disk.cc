#include "runtime/linux/bounded_disk.h"

#include <fcntl.h>
#include <linux/loop.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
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

absl::StatusOr<UniqueFd> CreateDiskImage(const std::string& dir, int64_t bytes) {
  SKIFF_ASSIGN_OR_RETURN(const auto format, FormatFor(bytes));
  const std::string path = dir + "/image";
  UniqueFd image(open(path.c_str(), O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600));
  if (!image.valid() || unlink(path.c_str()) != 0 || ftruncate(image.get(), bytes) != 0) {
    return ErrnoStatus(errno, path);
  }
  for (const auto& [offset, block] : *format) {
    const ssize_t written = pwrite(image.get(), block.data(), block.size(), offset);
    if (written != kDiskBlockBytes) return ErrnoStatus(written < 0 ? errno : ENOSPC, path);
  }
  return image;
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
  struct statvfs host;
  if (statvfs(dir.c_str(), &host) != 0) return ErrnoStatus(errno, dir);
  const auto host_bytes = static_cast<int64_t>(host.f_blocks * host.f_frsize);
  if (host_bytes > 0) bytes = std::min(bytes, host_bytes);
  bytes = std::max(bytes, kSmallestDiskBytes) / kDiskBlockBytes * kDiskBlockBytes;
  SKIFF_ASSIGN_OR_RETURN(const UniqueFd image, CreateDiskImage(dir, bytes));
  std::string path;
  SKIFF_ASSIGN_OR_RETURN(const UniqueFd device, AttachLoopDevice(image, &path));
  if (mount(path.c_str(), dir.c_str(), "ext4", MS_NODEV, "nobarrier,noinit_itable") != 0) {
    return ErrnoStatus(errno, absl::StrCat("mount ", path, " as ext4"));
  }
  return absl::OkStatus();
}

}  // namespace skiff::runtime
