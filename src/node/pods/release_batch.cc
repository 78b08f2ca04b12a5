#include "node/pods/release_batch.h"

#include <algorithm>
#include <utility>

#include "absl/algorithm/container.h"
#include "api/container_annotations.h"
#include "api/pod_isolation.h"
#include "api/pod_resources.h"

namespace skiff::node {
namespace {

// A batch is due when no pod has started or finished for this long, when it is full, or at its age.
constexpr absl::Duration kReleaseQuietTime = absl::Milliseconds(25);
constexpr size_t kLargestReleaseBatch = 16;
constexpr absl::Duration kOldestReleaseBatch = absl::Milliseconds(500);

bool HoldsExclusiveResource(const corev1::Container& container) {
  return absl::c_any_of(container.ports(),
                        [](const auto& port) { return port.host_port() != 0; }) ||
         absl::c_any_of(container.resources().limits(),
                        [](const auto& limit) { return !api::IsNativeResource(limit.first); });
}

bool ShowsOnlyObjects(const corev1::Volume& volume) {
  const corev1::VolumeSource& source = volume.volume_source();
  return source.has_projected() || source.has_secret() || source.has_config_map() ||
         source.has_downward_api();
}

}  // namespace

bool MayDelayRelease(const corev1::Pod& pod) {
  const corev1::PodSpec& spec = pod.spec();
  const bool has_user_ids = spec.has_host_users() && !spec.host_users();
  if (has_user_ids || pod.metadata().annotations().contains(api::kKeepAddressAnnotation)) {
    return false;
  }
  // An evicted pod's files are the reason for its eviction.
  return !api::IsStrict(pod.metadata()) && pod.status().reason() != "Evicted" &&
         spec.resource_claims().empty() && absl::c_all_of(spec.volumes(), ShowsOnlyObjects) &&
         absl::c_none_of(spec.containers(), HoldsExclusiveResource) &&
         absl::c_none_of(spec.init_containers(), HoldsExclusiveResource);
}

bool ReleaseBatch::Holds(const std::string& uid, const PodRecord& pod) {
  if (pod.release_is_due || !pod.runtime->HasShims() ||
      !MayDelayRelease(pod.object->As<corev1::Pod>())) {
    return false;
  }
  if (!waiting_.insert(uid).second) return true;
  last_activity_ = node_.loop->clock().Monotonic();
  if (waiting_.size() == 1) first_added_ = last_activity_;
  if (waiting_.size() == 1 || waiting_.size() == kLargestReleaseBatch) {
    node_.loop->Post([this, alive = node_.alive] {
      if (*alive) FlushIfDue();
    });
  }
  return true;
}

void ReleaseBatch::OnPodStart() { last_activity_ = node_.loop->clock().Monotonic(); }

void ReleaseBatch::FlushIfDue() {
  const absl::Duration left =
      std::min(first_added_ + kOldestReleaseBatch, last_activity_ + kReleaseQuietTime) -
      node_.loop->clock().Monotonic();
  if (waiting_.empty() || waiting_.size() >= kLargestReleaseBatch || left <= absl::ZeroDuration()) {
    return Flush();
  }
  if (timer_ != 0) return;
  timer_ = node_.loop->PostAfter(left, [this, alive = node_.alive] {
    if (!*alive) return;
    timer_ = 0;
    FlushIfDue();
  });
}

void ReleaseBatch::Flush() {
  if (timer_ != 0) node_.loop->Cancel(std::exchange(timer_, 0));
  for (const std::string& uid : std::exchange(waiting_, {})) {
    const PodRecordPtr pod = node_.Find(uid);
    if (pod == nullptr) continue;
    pod->release_is_due = true;
    node_.workers.Sync(uid);
  }
}

}  // namespace skiff::node
