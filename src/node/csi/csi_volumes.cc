#include "node/csi/csi_volumes.h"

#include <algorithm>
#include <optional>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "api/csi.h"
#include "api/local_path.h"
#include "base/backoff.h"
#include "node/csi/claim_expansion.h"
#include "node/volumes/host_paths.h"
#include "node/volumes/storage_references.h"
#include "node/volumes/storage_volumes.h"
#include "node/volumes/volumes.h"

namespace skiff::node {
namespace {

constexpr absl::Duration kCsiFirstRetry = absl::Milliseconds(100);
constexpr absl::Duration kCsiLongestRetry = absl::Seconds(30);
constexpr absl::Duration kCsiLongestPoll = absl::Seconds(2);
constexpr absl::Duration kCsiRepublishInterval = absl::Minutes(1);
// A wait is reported after about three seconds, and then once a minute.
constexpr int kCsiQuietPolls = 5;
constexpr int kCsiPollsPerEvent = 30;
// A stopping node gives up on a teardown after about six seconds of errors.
constexpr int kCsiReleaseAttempts = 7;

// Returns nothing for other volumes, and for a claim that the pod may not use.
std::optional<CsiMount> CsiMountOf(const corev1::Pod& pod, const corev1::Volume& volume,
                                   const References& references) {
  CsiMount mount;
  mount.pod_uid = pod.metadata().uid();
  if (volume.volume_source().has_csi()) {
    mount.name = volume.name();
    mount.driver = volume.volume_source().csi().driver();
    mount.handle = "csi-" + api::CsiDigest(mount.pod_uid + mount.name);
    return mount;
  }
  const StorageObjects objects = StorageObjectsOf(references, volume);
  if (objects.volume == nullptr || !CheckClaimIsUsable(pod, volume, objects).ok()) {
    return std::nullopt;
  }
  const auto& bound = objects.volume->As<corev1::PersistentVolume>();
  const auto local = api::LocalPathOf(bound);
  const corev1::PersistentVolumeSource& source = bound.spec().persistent_volume_source();
  if (!source.has_csi() ||
      (local && (!local->enforces_size || !api::IsLocalPathHandle(local->handle)))) {
    return std::nullopt;
  }
  mount.name = bound.metadata().name();
  mount.driver = source.csi().driver();
  mount.handle = source.csi().volume_handle();
  mount.claim = objects.claim->meta().name();
  mount.block = bound.spec().volume_mode() == "Block";
  mount.staging_name = mount.name;
  return mount;
}

}  // namespace

CsiVolumes::CsiVolumes(const NodeContext& node, UvExecutor* loop, WorkPool* pool)
    : node_(node),
      pool_(pool),
      calls_(std::make_shared<CsiCalls>(node.client, loop)),
      drivers_(node, loop, [this](const std::string& driver) { OnDriverChanged(driver); }),
      writer_(node, drivers_.registered()) {
  for (CsiMount& mount : ReadCsiRecords(node.options.state_dir, node.logger)) {
    Entry& entry = entries_[{mount.pod_uid, mount.name}];
    entry.mount = std::move(mount);
    entry.progress.recorded = true;
  }
  ReportVolumesInUse();
}

bool CsiVolumes::Request(const corev1::Pod& pod, const References& references, PodPlaces* places) {
  if (!HasStorageVolumes(pod.spec())) return true;
  const std::set<std::string> used = UsedVolumes(pod.spec());
  for (const corev1::Volume& volume : pod.spec().volumes()) {
    const std::optional<CsiMount> mount = CsiMountOf(pod, volume, references);
    if (!mount || !used.contains(volume.name())) continue;
    const Key key = {mount->pod_uid, mount->name};
    const auto [found, added] = entries_.try_emplace(key);
    Entry& entry = found->second;
    if (added) {
      // A volume has one staging path on a node, whichever PersistentVolume names it.
      const auto staged = absl::c_find_if(
          entries_, [&](const auto& other) { return other.second.mount.IsSameVolume(*mount); });
      entry.mount = *mount;
      if (staged != entries_.end()) entry.mount.staging_name = staged->second.mount.staging_name;
      ReportVolumesInUse();
      Step(key);
    } else if (entry.ready && entry.mount.IsSameVolume(*mount)) {
      const std::string dir = node_.options.host_paths->kubelet_dir().value_or("");
      places->csi_volumes[volume.name()] = {dir + mount->TargetPath(),
                                            entry.progress.needs_fs_group};
    }
  }
  return !IsPending(pod.metadata().uid());
}

bool CsiVolumes::IsPending(const std::string& uid) const {
  for (auto it = entries_.lower_bound({uid, ""}); it != entries_.end(); ++it) {
    if (it->first.first != uid) break;
    if (!it->second.ready) return true;
  }
  return false;
}

bool CsiVolumes::Holds(const std::string& uid) const {
  const auto first = entries_.lower_bound({uid, ""});
  return first != entries_.end() && first->first.first == uid;
}

std::set<std::string> CsiVolumes::Consumers() const {
  std::set<std::string> uids;
  for (const auto& [key, entry] : entries_) {
    if (!entry.mount.is_built_in()) uids.insert(key.first);
  }
  return uids;
}

void CsiVolumes::Release(const std::string& uid) {
  released_.insert(uid);
  OnPodChanged(uid);
}

bool CsiVolumes::IsReleasing(const std::string& uid) const {
  return pods_listed_ && !stopped_ && absl::c_any_of(entries_, [&](const auto& each) {
           const Entry& entry = each.second;
           return each.first.first == uid && drivers_.registered().contains(entry.mount.driver) &&
                  (entry.last != Operation::kTearDown || entry.failures < kCsiReleaseAttempts);
         });
}

std::vector<std::string> CsiVolumes::TargetPathsOf(const std::string& uid) const {
  std::vector<std::string> paths;
  const std::string dir = node_.options.host_paths->kubelet_dir().value_or("");
  for (const auto& [key, entry] : entries_) {
    if (key.first != uid || entry.mount.is_built_in() || !entry.progress.recorded) continue;
    paths.push_back(dir + entry.mount.TargetPath());
  }
  return paths;
}

void CsiVolumes::OnPodChanged(const std::string& uid) {
  if (!Holds(uid) || IsWanted(uid)) return;
  for (auto it = entries_.lower_bound({uid, ""}); it != entries_.end(); ++it) {
    if (it->first.first != uid) break;
    Step(it->first);
  }
}

void CsiVolumes::OnPodsListed() {
  pods_listed_ = true;
  StepAll("");
}

void CsiVolumes::OnNodeChanged() {
  writer_.Sync();
  for (auto& [key, entry] : entries_) {
    if (entry.progress.recorded || entry.failures > kCsiQuietPolls) continue;
    CancelTimer(&entry.retry);  // It may be waiting for status.volumesInUse.
    Step(key);
  }
}

void CsiVolumes::OnDriverChanged(const std::string& driver) {
  writer_.OnDriversChanged();
  for (auto& [key, entry] : entries_) {
    if (entry.mount.driver == driver) CancelTimer(&entry.retry);
  }
  StepAll(driver);
}

void CsiVolumes::Stop() {
  if (std::exchange(stopped_, true)) return;
  calls_->Cancel();
  drivers_.Stop();
  for (auto& [key, entry] : entries_) {
    CancelTimer(&entry.retry);
    CancelTimer(&entry.republish_timer);
    entry.claim.reset();
  }
}

bool CsiVolumes::IsWanted(const std::string& uid) const {
  const PodRecordPtr pod = node_.Find(uid);
  if (pod == nullptr || pod->removed || released_.contains(uid)) return false;
  return (pod->state && pod->state->alive) || pod->object == nullptr ||
         !IsTerminal(pod->object->As<corev1::Pod>());
}

CsiVolumes::Operation CsiVolumes::NextOperation(const Entry& entry) const {
  if (!IsWanted(entry.mount.pod_uid)) return Operation::kTearDown;
  if (node_.Find(entry.mount.pod_uid)->object == nullptr) return Operation::kNone;
  if (!entry.progress.published || entry.republish) return Operation::kPublish;
  return entry.expand && !entry.expansion_rejected ? Operation::kExpand : Operation::kNone;
}

absl::Status CsiVolumes::CheckCanRun(const Entry& entry, Operation operation) const {
  const CsiMount& mount = entry.mount;
  if (mount.is_built_in() || (operation == Operation::kTearDown && !entry.progress.recorded)) {
    return absl::OkStatus();
  }
  if (!drivers_.registered().contains(mount.driver)) {
    return CsiWait(absl::StrCat("driver name ", mount.driver,
                                " not found in the list of registered CSI drivers"));
  }
  if (entry.progress.recorded || mount.is_inline()) return absl::OkStatus();
  // Otherwise the controller could detach the volume while it is being mounted.
  const api::ObjectPtr node = node_.NodeObject();
  const bool reported =
      node != nullptr && absl::c_linear_search(node->As<corev1::Node>().status().volumes_in_use(),
                                               api::CsiUniqueName(mount.driver, mount.handle));
  return reported ? absl::OkStatus()
                  : CsiWait("the node has not yet reported the volume in status.volumesInUse");
}

// Never adds or erases an entry, so callers may be iterating over them.
void CsiVolumes::Step(const Key& key) {
  if (stopped_ || !pods_listed_) return;
  Entry& entry = entries_.at(key);
  const Operation operation = NextOperation(entry);
  if (entry.busy || operation == Operation::kNone) return;
  if (std::exchange(entry.last, operation) != operation) {
    entry.failures = 0;
    CancelTimer(&entry.retry);
  }
  const bool volume_is_busy = absl::c_any_of(entries_, [&entry](const auto& other) {
    return other.second.busy && other.second.mount.IsSameVolume(entry.mount);
  });
  if (entry.retry != 0 || volume_is_busy) return;
  if (const absl::Status can = CheckCanRun(entry, operation); !can.ok()) {
    return OnFailure(key, operation, can);
  }
  Run(key, operation);
}

void CsiVolumes::StepAll(const std::string& driver) {
  for (const auto& [key, entry] : entries_) {
    if (driver.empty() || entry.mount.driver == driver) Step(key);
  }
}

void CsiVolumes::Run(const Key& key, Operation operation) {
  Entry& entry = entries_.at(key);
  CsiJob job;
  job.calls = calls_;
  job.clock = &node_.loop->clock();
  job.node_name = node_.options.name;
  job.state_dir = node_.options.state_dir;
  job.kubelet_dir = node_.options.host_paths->kubelet_dir().value_or("");
  const auto driver = drivers_.registered().find(entry.mount.driver);
  if (driver != drivers_.registered().end()) job.driver = driver->second;
  job.mount = entry.mount;
  if (const PodRecordPtr pod = node_.Find(key.first)) job.pod = pod->object;
  if (operation == Operation::kTearDown) entry.progress.published = false;
  for (const auto& [other_key, other] : entries_) {
    if (!other.mount.IsSameVolume(entry.mount)) continue;
    job.staged = job.staged || other.progress.published;
    job.shared = job.shared || (other_key != key && other.progress.recorded);
  }
  if (operation == Operation::kExpand) entry.expand = false;
  entry.busy = true;
  pool_->Run([this, alive = node_.alive, loop = node_.loop, key, operation, job = std::move(job),
              progress = entry.progress] {
    Outcome outcome{progress, absl::OkStatus(), nullptr};
    if (operation == Operation::kPublish) {
      outcome.status = PublishCsiMount(job, &outcome.progress);
    } else if (operation == Operation::kExpand) {
      const absl::StatusOr<api::ObjectPtr> claim = ExpandCsiMount(job, &outcome.progress);
      outcome.status = claim.status();
      if (claim.ok()) outcome.expanded_claim = *claim;
    } else if (progress.recorded) {
      outcome.status = TearDownCsiMount(job);
    }
    loop->Post([this, alive, key, operation, outcome = std::move(outcome)] {
      if (*alive && !stopped_) OnDone(key, operation, outcome);
    });
  });
}

void CsiVolumes::OnDone(const Key& key, Operation operation, const Outcome& outcome) {
  Entry& entry = entries_.at(key);
  const std::string driver = entry.mount.driver;
  const PodRecordPtr pod = node_.Find(key.first);
  const bool has_pod = pod != nullptr && pod->object != nullptr;
  entry.busy = false;
  entry.progress = outcome.progress;
  if (operation == Operation::kExpand) {
    entry.ready = true;  // A failed expansion leaves the volume usable.
    entry.expand = entry.expand || !outcome.status.ok();
    entry.expansion_rejected =
        !outcome.status.ok() && outcome.status == entry.progress.expansion_rejection;
    if (has_pod) WatchClaim(key, pod->object->meta().namespace_());
  }
  if (outcome.expanded_claim != nullptr) {
    const std::string message =
        absl::StrCat("MountVolume.NodeExpandVolume succeeded for volume \"", key.second, "\"");
    node_.events.Record(*outcome.expanded_claim, "Normal", "FileSystemResizeSuccessful", message);
  }
  if (!outcome.status.ok()) {
    OnFailure(key, operation, outcome.status);
  } else if (operation == Operation::kTearDown) {
    Erase(key);
  } else {
    entry.failures = 0;
    if (operation == Operation::kPublish) entry.republish = false;
    if (entry.progress.republishes && entry.republish_timer == 0) {
      entry.republish_timer = node_.loop->PostAfter(kCsiRepublishInterval, [this, key] {
        entries_.at(key).republish_timer = 0;
        entries_.at(key).republish = true;
        Step(key);
      });
    }
  }
  StepAll(driver);
  if (operation != Operation::kPublish) node_.workers.Sync(key.first);
}

void CsiVolumes::OnFailure(const Key& key, Operation operation, const absl::Status& why) {
  Entry& entry = entries_.at(key);
  const bool waits = IsCsiWait(why);
  const int failures = entry.failures++;
  const absl::Duration delay =
      Backoff{kCsiFirstRetry, waits ? kCsiLongestPoll : kCsiLongestRetry}.Delay(failures);
  entry.retry = node_.loop->PostAfter(delay, [this, key] {
    entries_.at(key).retry = 0;
    Step(key);
  });
  // kAborted: a write of the claim met a newer version, or the driver is still at work.
  if (waits ? failures % kCsiPollsPerEvent != kCsiQuietPolls
            : absl::IsAborted(why) && failures < kCsiQuietPolls) {
    return;
  }
  const auto [reason, action] =
      operation == Operation::kPublish  ? std::pair("FailedMount", "MountVolume.SetUp")
      : operation == Operation::kExpand ? std::pair("VolumeResizeFailed", "MountVolume.NodeExpand")
                                        : std::pair("FailedUnMount", "UnmountVolume.TearDown");
  const std::string message =
      absl::StrCat(action, " failed for volume \"", key.second, "\" : ", why.message());
  const PodRecordPtr pod = node_.Find(key.first);
  if (pod != nullptr && pod->object != nullptr) {
    node_.RecordEvent(*pod, "Warning", reason, message);
  } else {
    node_.logger.Warning("deleted pod %s: %s", key.first, message);
  }
}

void CsiVolumes::WatchClaim(const Key& key, const std::string& name_space) {
  Entry& entry = entries_.at(key);
  if (entry.claim != nullptr || entry.mount.is_inline()) return;
  client::WatchOptions options;
  options.name_space = name_space;
  options.field_selector = "metadata.name=" + entry.mount.claim;
  entry.claim = std::make_unique<client::Informer>(
      node_.client, node_.loop, api::ResourceOf<corev1::PersistentVolumeClaim>(), options);
  entry.claim->AddHandler([this, key, &entry](const api::ObjectPtr&, const api::ObjectPtr& now) {
    if (now == nullptr) return;
    const auto& claim = now->As<corev1::PersistentVolumeClaim>();
    if (AwaitsNodeExpansion(claim) || WasExpandedElsewhere(claim, entry.progress.capacity_bytes)) {
      entry.expand = true;
      Step(key);
    }
  });
  entry.claim->Start();
}

void CsiVolumes::Erase(const Key& key) {
  CancelTimer(&entries_.at(key).retry);
  CancelTimer(&entries_.at(key).republish_timer);
  entries_.erase(key);
  ReportVolumesInUse();
}

void CsiVolumes::CancelTimer(Executor::TimerId* timer) {
  if (*timer != 0) node_.loop->Cancel(std::exchange(*timer, 0));
}

void CsiVolumes::ReportVolumesInUse() {
  std::set<std::string> names;
  for (const auto& [key, entry] : entries_) {
    const CsiMount& mount = entry.mount;
    if (mount.is_inline() || mount.is_built_in()) continue;
    names.insert(api::CsiUniqueName(mount.driver, mount.handle));
  }
  writer_.SetVolumesInUse(std::move(names));
}

}  // namespace skiff::node
