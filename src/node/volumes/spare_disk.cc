#include "node/volumes/spare_disk.h"

#include <unistd.h>

namespace skiff::node {
namespace {

// Leaves the processors to the start of the pod that has taken the spare.
constexpr absl::Duration kSpareDiskDelay = absl::Milliseconds(20);
constexpr absl::Duration kSpareDiskLifetime = absl::Seconds(10);

}  // namespace

bool SpareDisk::MountOn(const std::string& dir, int64_t bytes) {
  bool mounted = false;
  {
    // The lock also keeps the next image from taking the path before this one has left it.
    const MutexLock lock(&mutex_);
    wanted_bytes_ = bytes;
    if (spare_.has_value() && spare_bytes_ == bytes) {
      mounted = spare_->MountOn(dir).ok();
      spare_.reset();
    }
  }
  refill_.RunWithin(kSpareDiskDelay).IgnoreError();  // Without a spare, a pod creates its own.
  return mounted;
}

absl::Duration SpareDisk::Refill() {
  int64_t bytes = 0;
  std::optional<runtime::DetachedDisk> old;
  {
    const MutexLock lock(&mutex_);
    bytes = std::exchange(wanted_bytes_, 0);
    if (spare_.has_value() && spare_bytes_ == bytes) return kSpareDiskLifetime;
    old = std::exchange(spare_, std::nullopt);
  }
  old.reset();
  if (bytes == 0) return absl::InfiniteDuration();
  auto disk = runtime::DetachedDisk::Create(image_path_, bytes, {"containers", "volumes"});
  if (!disk.ok()) return absl::InfiniteDuration();  // The next pod meets the error, and reports it.
  const MutexLock lock(&mutex_);
  spare_.emplace(*std::move(disk));
  spare_bytes_ = bytes;
  return kSpareDiskLifetime;
}

void SpareDisk::Discard() {
  const MutexLock lock(&mutex_);
  spare_.reset();
  unlink(image_path_.c_str());
}

void SpareDisk::Stop() {
  refill_.Stop();
  const MutexLock lock(&mutex_);
  spare_.reset();
}

}  // namespace skiff::node
