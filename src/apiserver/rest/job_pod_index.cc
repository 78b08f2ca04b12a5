#include "apiserver/rest/job_pod_index.h"

#include <algorithm>
#include <utility>

#include "store/state_machine.h"

namespace skiff::apiserver {
namespace {

constexpr char kIndexedJobLabel[] = "batch.kubernetes.io/controller-uid";
constexpr uint64_t kJobPodIndexRevisions = 10'000;

const std::string* JobUidOf(const api::ObjectPtr& pod) {
  if (pod == nullptr) return nullptr;
  const auto found = pod->meta().labels().find(kIndexedJobLabel);
  return found == pod->meta().labels().end() ? nullptr : &found->second;
}

}  // namespace

std::optional<std::string> SelectedJobUid(const api::LabelSelector& selector) {
  for (const api::LabelSelector::Requirement& each : selector.requirements()) {
    if (each.key == kIndexedJobLabel && each.op == api::LabelSelector::Operator::kIn &&
        each.values.size() == 1) {
      return each.values[0];
    }
  }
  return std::nullopt;
}

std::vector<std::string> JobPodIndex::KeysOf(const store::Snapshot& snapshot,
                                             const std::string& job_uid) {
  const api::ResourceInfo& resource = api::ResourceOf<corev1::Pod>();
  store::ObjectTree pods =
      dynamic_cast<const store::TreeSnapshot&>(snapshot).tree().Slice(store::Prefix(resource));
  const MutexLock lock(&mutex_);
  pods_.Compare(pods, [this](const api::ObjectPtr& old, const api::ObjectPtr& now)
                          ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
                            if (const std::string* uid = JobUidOf(old)) {
                              auto& of_job = by_job_.at(*uid);
                              of_job.erase(old.get());
                              if (of_job.empty()) by_job_.erase(*uid);
                            }
                            if (const std::string* uid = JobUidOf(now)) {
                              by_job_[*uid].insert(now.get());
                            }
                          });
  pods_ = std::move(pods);
  revision_ = snapshot.revision();
  std::vector<std::string> keys;
  if (const auto found = by_job_.find(job_uid); found != by_job_.end()) {
    for (const api::Object* pod : found->second) {
      keys.push_back(store::Key(resource, pod->meta().namespace_(), pod->meta().name()));
    }
  }
  std::sort(keys.begin(), keys.end());
  return keys;
}

void JobPodIndex::Expire(uint64_t revision) {
  const uint64_t used = revision_.load(std::memory_order_relaxed);
  if (used == 0 || revision < used + kJobPodIndexRevisions) return;
  const MutexLock lock(&mutex_);
  revision_ = 0;
  by_job_.clear();
  pods_ = {};
}

}  // namespace skiff::apiserver
