#include "node/eviction/evictor.h"

#include <sys/statvfs.h>
#include <unistd.h>

#include "absl/strings/str_cat.h"
#include "api/conditions.h"
#include "api/on_demand.h"
#include "client/node_stats.h"
#include "node/config/pod_rules.h"
#include "node/eviction/eviction.h"
#include "node/pods/on_demand.h"
#include "node/stats/host_usage.h"
#include "node/stats/stats_sampler.h"

namespace skiff::node {
namespace {

constexpr absl::Duration kPressureCheckPeriod = absl::Seconds(2);
// A condition outlasts its cause by this long, so that it does not oscillate.
constexpr absl::Duration kPressureTransitionPeriod = absl::Minutes(5);
// Evicting a pod with less on disk frees almost nothing, so it is spared during a short shortage.
constexpr int64_t kNegligibleDiskBytes = 1 << 20;
constexpr absl::Duration kShortDiskShortage = absl::Seconds(30);

struct PressureReport {
  const char* condition;
  const char* reason;
  const char* message;
  const char* event;
};
constexpr PressureReport kPressureReports[] = {
    {"MemoryPressure", "KubeletHasInsufficientMemory", "kubelet has insufficient memory available",
     "NodeHasInsufficientMemory"},
    {"DiskPressure", "KubeletHasDiskPressure", "kubelet has disk pressure", "NodeHasDiskPressure"},
    {"PIDPressure", "KubeletHasInsufficientPID", "kubelet has insufficient PID available",
     "NodeHasInsufficientPID"},
};

// Inode use is not measured, so disk use stands in for it.
int64_t UsageOfScarce(PressureSignal signal, const SampledPod& pod, const PodPlaces& places) {
  const std::string& uid = pod.object->meta().uid();
  int64_t sum = 0;
  if (signal == PressureSignal::kDisk || signal == PressureSignal::kInodes) {
    if (places.volumes_dir.empty()) return 0;
    const DiskUse use = MeasureDisk(pod.object->As<corev1::Pod>(), places, pod.runtime);
    for (const auto* part : {&use.containers, &use.volumes}) {
      for (const auto& [name, bytes] : *part) sum += bytes;
    }
    return sum;
  }
  for (const runtime::ContainerState& container : pod.state.containers) {
    if (container.phase != runtime::ContainerPhase::kRunning) continue;
    if (signal == PressureSignal::kPids) {
      sum += pod.runtime->CountTasks(uid, container);
    } else if (pod.runtime->MeasuresUsage()) {
      sum += pod.runtime->ContainerUsage(uid, container).value_or(runtime::Usage()).memory_bytes;
    } else {
      sum += SimulatedUsage(pod.rules.get(), pod.object->As<corev1::Pod>(), container.name)
                 .memory_bytes;
    }
  }
  return sum;
}

}  // namespace

void Evictor::CheckPressureLater() {
  if (node_.options.eviction_thresholds.empty()) return;
  node_.loop->PostAfter(kPressureCheckPeriod, [this, alive = node_.alive] {
    if (*alive && node_.running) CheckPressure();
  });
}

void Evictor::CheckPressure() {
  if (!node_.MeasuresMachine()) {
    client::NodeStats stats;
    stats.memory_bytes = {node_.options.memory_bytes, node_.options.memory_bytes};
    for (const SampledPod& pod : node_.PodsWithRunningContainers()) {
      const int64_t used = UsageOfScarce(PressureSignal::kMemory, pod, {});
      stats.memory_bytes->available = std::max<int64_t>(0, stats.memory_bytes->available - used);
    }
    return OnShortages(FindShortages(node_.options.eviction_thresholds, stats));
  }
  pool_->Run([this, alive = node_.alive] {
    client::NodeStats stats;
    ReadHostUsage(node_.options.state_dir, &stats);
    node_.loop->Post(
        [this, alive, shortages = FindShortages(node_.options.eviction_thresholds, stats)] {
          if (*alive && node_.running) OnShortages(shortages);
        });
  });
}

void Evictor::OnShortages(const std::vector<Shortage>& shortages) {
  UpdatePressureConditions(shortages);
  const absl::Duration now = node_.loop->clock().Monotonic();
  const bool of_disk = !shortages.empty() && shortages.front().signal == PressureSignal::kDisk;
  disk_short_since_ = of_disk ? std::optional(disk_short_since_.value_or(now)) : std::nullopt;
  const int64_t least_usage =
      of_disk && now - *disk_short_since_ < kShortDiskShortage ? kNegligibleDiskBytes : 0;
  // What an evicted pod holds is free only after it has been released.
  const bool evicting = std::any_of(node_.pods.begin(), node_.pods.end(), [](const auto& entry) {
    const PodRecord& pod = *entry.second;
    return pod.memory.eviction && !pod.memory.released && !pod.removed && pod.state &&
           pod.state->alive;
  });
  std::vector<std::pair<SampledPod, PodPlaces>> pods;
  if (!shortages.empty() && !evicting) {
    for (const SampledPod& pod : node_.PodsWithRunningContainers()) {
      const std::string& uid = pod.object->meta().uid();
      pods.emplace_back(pod, node_.workers.PlacesOf(uid, *node_.Find(uid)));
    }
  }
  if (pods.empty()) return CheckPressureLater();
  // Measuring disk use may take long, so it gets a thread of its own.
  slow_pool_->Run([this, alive = node_.alive, least_usage, shortage = shortages.front(),
                   pods = std::move(pods)] {
    std::vector<EvictionCandidate> candidates;
    candidates.reserve(pods.size());
    for (const auto& [pod, places] : pods) {
      const int64_t usage = UsageOfScarce(shortage.signal, pod, places);
      if (usage >= least_usage) candidates.push_back({pod.object, usage});
    }
    node_.loop->Post(
        [this, alive, shortage, ranked = RankForEviction(shortage.signal, std::move(candidates))] {
          if (!*alive || !node_.running) return;
          if (!ranked.empty()) EvictForPressure(ranked.front().pod->meta().uid(), shortage);
          CheckPressureLater();
        });
  });
}

void Evictor::EvictForPressure(const std::string& uid, const Shortage& shortage) {
  const PodRecordPtr pod = node_.Find(uid);
  if (pod == nullptr || pod->object == nullptr || !AnyRunning(pod->state)) return;
  if (const api::ObjectPtr node = node_.NodeObject()) {
    node_.events.Record(*node, "Warning", "EvictionThresholdMet",
                        absl::StrCat("Attempting to reclaim ", shortage.Resource()));
  }
  if (api::IsOnDemand(pod->object->As<corev1::Pod>())) {
    return KillForPressure(node_, uid, *pod, shortage.EvictionMessage());
  }
  pod->memory.eviction = shortage.EvictionMessage();
  pod->memory.evicted_for_pressure = true;
  node_.RecordEvent(*pod, "Warning", "Evicted", *pod->memory.eviction);
  node_.workers.Sync(uid);
}

void Evictor::UpdatePressureConditions(const std::vector<Shortage>& shortages) {
  const absl::Duration now = node_.loop->clock().Monotonic();
  const api::ObjectPtr node = node_.NodeObject();
  bool changed = false;
  for (const PressureReport& report : kPressureReports) {
    const bool met = std::any_of(shortages.begin(), shortages.end(), [&](const Shortage& shortage) {
      return absl::string_view(shortage.Condition()) == report.condition;
    });
    const auto known = shortage_seen_at_.find(report.condition);
    if (met && known == shortage_seen_at_.end()) {
      changed = true;
      if (node != nullptr) node_.events.Record(*node, "Normal", report.event, report.message);
    }
    if (met) {
      shortage_seen_at_[report.condition] = now;
    } else if (known != shortage_seen_at_.end() &&
               now - known->second >= kPressureTransitionPeriod) {
      changed = true;
      shortage_seen_at_.erase(known);
    }
  }
  if (changed) conditions_changed_();
}

void Evictor::DescribePressure(const corev1::NodeStatus& before, corev1::NodeStatus* status) const {
  for (const PressureReport& report : kPressureReports) {
    const bool full = disk_full_ && absl::string_view(report.condition) == "DiskPressure";
    if (!full && !shortage_seen_at_.contains(report.condition)) continue;
    auto* condition = api::SetCondition(report.condition, "True", report.reason, report.message,
                                        node_.loop->clock().Now(), status->mutable_conditions());
    const auto* earlier = api::FindCondition(before.conditions(), report.condition);
    if (earlier == nullptr || earlier->status() != "True") continue;
    *condition->mutable_last_transition_time() = earlier->last_transition_time();
  }
}

bool Evictor::RejectsForPressure(PodRecord& pod) {
  for (const auto& [condition, seen_at] : shortage_seen_at_) {
    if (IsAdmittedUnder(condition, pod.object->As<corev1::Pod>())) continue;
    pod.memory.refusal = {"Evicted", absl::StrCat("The node had condition: [", condition, "]. ")};
    node_.RecordEvent(pod, "Warning", "Evicted", pod.memory.refusal->message);
    return true;
  }
  return false;
}

void Evictor::CheckForFullDisk() {
  const std::vector<EvictionThreshold>& thresholds = node_.options.eviction_thresholds;
  if (!node_.MeasuresMachine() ||
      std::any_of(thresholds.begin(), thresholds.end(), [](const auto& threshold) {
        return threshold.signal == PressureSignal::kDisk;
      })) {
    return;
  }
  struct statvfs disk {};
  if (statvfs(node_.options.state_dir.c_str(), &disk) != 0 || disk.f_blocks == 0) return;
  const uint64_t blocks = geteuid() == 0 ? disk.f_bfree : disk.f_bavail;
  const bool full =
      blocks * disk.f_frsize < kNegligibleDiskBytes || (disk.f_files != 0 && disk.f_favail == 0);
  if (std::exchange(disk_full_, full) != full) conditions_changed_();
}

void Evictor::MeasureDisks() {
  CheckForFullDisk();
  for (const auto& [uid, pod] : node_.pods) {
    if (pod->object == nullptr || measuring_.contains(uid) || pod->memory.eviction) continue;
    if (!AnyRunning(pod->state) || !HasDiskLimits(pod->object->As<corev1::Pod>().spec())) continue;
    const PodPlaces places = node_.workers.PlacesOf(uid, *pod);
    if (places.volumes_dir.empty()) continue;
    measuring_.insert(uid);
    // On a thread of its own: there may be any number of files.
    slow_pool_->Run([this, alive = node_.alive, loop = node_.loop, uid = uid, object = pod->object,
                     places, runtime = pod->runtime] {
      const auto& typed = object->As<corev1::Pod>();
      loop->Post([this, alive, uid, why = DiskExcess(typed, MeasureDisk(typed, places, runtime))] {
        if (*alive) OnMeasured(uid, why);
      });
    });
  }
}

void Evictor::OnMeasured(const std::string& uid, const std::optional<std::string>& excess) {
  const PodRecordPtr pod = node_.Find(uid);
  measuring_.erase(uid);
  if (pod == nullptr) return;
  if (!excess || pod->object == nullptr || pod->object->meta().has_deletion_timestamp()) return;
  pod->memory.eviction = excess;
  node_.RecordEvent(*pod, "Warning", "Evicted", *excess);
  node_.workers.Sync(uid);
}

}  // namespace skiff::node
