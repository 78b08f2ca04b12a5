// A file system of a fixed size, for code that must not fill the host's disk: ext4 on a loop device
// over a sparse file. The file has no name, so unmounting frees everything, and so does a reboot.
//
// Threads: any; calls block on the disk.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "base/missing_feature.h"
#include "base/unique_fd.h"

namespace skiff::runtime {

// Returns what this host lacks for MountBoundedDisk, if anything.
std::optional<MissingFeature> MissingBoundedDisks();

// Attaches a free loop device with blocks of 4096 bytes to the image, and stores its path. The
// kernel detaches the image once the returned device is closed and not mounted.
absl::StatusOr<UniqueFd> AttachLoopDevice(const UniqueFd& image, std::string* path);

// Mounts an empty file system on the existing directory. It takes at most `bytes`, but at least
// 1 MiB, of the file system of that directory. The first call for each size runs mke2fs.
absl::Status MountBoundedDisk(const std::string& dir, int64_t bytes);

// Such a file system before it has a mount point.
class DetachedDisk {
 public:
  // The image is the file `image_path` until MountOn or the destructor. `directories` are created
  // in the file system's root.
  static absl::StatusOr<DetachedDisk> Create(const std::string& image_path, int64_t bytes,
                                             const std::vector<std::string>& directories);
  DetachedDisk(DetachedDisk&&) noexcept = default;
  DetachedDisk& operator=(DetachedDisk&& other) noexcept;
  ~DetachedDisk();

  // Has the result of MountBoundedDisk. `dir` must be on the file system of the image.
  absl::Status MountOn(const std::string& dir);

 private:
  static absl::StatusOr<DetachedDisk> TryToCreate(const std::string& image_path, int64_t bytes,
                                                  const std::vector<std::string>& directories);
  DetachedDisk(std::string image_path, std::string device_path, UniqueFd root)
      : image_path_(std::move(image_path)),
        device_path_(std::move(device_path)),
        root_(std::move(root)) {}

  std::string image_path_;
  std::string device_path_;
  UniqueFd root_;  // Keeps the file system open.
};

}  // namespace skiff::runtime
