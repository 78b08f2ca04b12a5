#include "blobs/lease_keeper.h"

#include "base/status.h"

namespace skiff::blobs {

void LeaseKeeper::ReleaseAll() {
  renewal_.Stop();
  const MutexLock lock(&mutex_);
  for (const Lease& lease : leases_) {
    if (!store_->Release(name_space_, lease.name).ok()) break;  // The others expire.
  }
  leases_.clear();
}

absl::Status LeaseKeeper::Add(std::string lease) {
  {
    const MutexLock lock(&mutex_);
    leases_.push_back({std::move(lease), SystemClock().Now()});
  }
  return renewal_.RunWithin(kLeaseDuration / 8);
}

absl::Status LeaseKeeper::Check() {
  const absl::Status renewed = RenewOlderThan(kLeaseDuration / 2);
  if (!absl::IsNotFound(renewed)) return renewed;
  return absl::AbortedError("the cluster was out of reach for too long, and discarded the upload");
}

// The wall clock also counts the time for which this machine was suspended.
absl::Status LeaseKeeper::RenewOlderThan(absl::Duration age) {
  const MutexLock lock(&mutex_);
  for (Lease& lease : leases_) {
    const absl::Time now = SystemClock().Now();
    if (now - lease.renewed < age) continue;
    SKIFF_RETURN_IF_ERROR(store_->Renew(name_space_, lease.name));
    lease.renewed = now;
  }
  return absl::OkStatus();
}

}  // namespace skiff::blobs
