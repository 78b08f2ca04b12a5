// Keeps one unused file system for the next strict pod, of the size that the last one had. Creating
// one, and the first writes to it, would otherwise be a fifth of a sandbox's start. The spare is
// mounted nowhere, and is freed after some seconds without a pod.
//
// Threads: any.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "base/mutex.h"
#include "blobs/periodic_task.h"
#include "runtime/linux/bounded_disk.h"

namespace skiff::node {

// The name of the spare's image in the node's state directory.
inline constexpr char kSpareDiskFile[] = "spare-disk";

class SpareDisk {
 public:
  // The spare's image is the file `image_path` until a pod gets it.
  explicit SpareDisk(std::string image_path) : image_path_(std::move(image_path)) {}

  // Mounts the spare on the existing directory if it has that size, and returns whether it did.
  // Either way, the next spare will have that size.
  bool MountOn(const std::string& dir, int64_t bytes);
  // Frees the spare, or the image that a killed process has left. No spare follows a Stop.
  void Discard();
  void Stop();

 private:
  absl::Duration Refill();

  const std::string image_path_;
  Mutex mutex_;
  std::optional<runtime::DetachedDisk> spare_ ABSL_GUARDED_BY(mutex_);
  int64_t spare_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  int64_t wanted_bytes_ ABSL_GUARDED_BY(mutex_) =
      0;  // 0 if no pod has asked since the last Refill.
  blobs::PeriodicTask refill_{[this] { return Refill(); }};
};

}  // namespace skiff::node
