#include "controllers/sleep/sleep_groups.h"

#include "absl/strings/str_cat.h"
#include "api/same.h"
#include "controllers/sleep/sleep_plan.h"

namespace skiff::controllers {
namespace {

bool CanSleep(const api::ObjectPtr& service) {
  return service != nullptr && api::HasIdleTime(service->meta()) &&
         SleepObstacle(service->As<corev1::Service>()).empty();
}

bool IsLiveWorkload(const api::ObjectPtr& workload) {
  return workload != nullptr && !workload->meta().has_deletion_timestamp();
}

}  // namespace

std::string SleepGroups::KeyOfWorkload(const api::Object& workload) {
  return absl::StrCat(client::Informer::KeyOf(workload), " ", workload.resource().kind);
}

api::ObjectPtr SleepGroups::Workload(const std::string& key) const {
  return (key.ends_with(" Deployment") ? deployments_ : stateful_sets_)
      ->Get(key.substr(0, key.find(' ')));
}

void SleepGroups::Link(const std::string& service, const std::string& workload) {
  workloads_of_[service].insert(workload);
  services_of_[workload].insert(service);
}

std::set<std::string> SleepGroups::OnService(const api::ObjectPtr& before,
                                             const api::ObjectPtr& now) {
  const std::string key = client::Informer::KeyOf(now != nullptr ? *now : *before);
  const auto known = workloads_of_.find(key);
  if (known != workloads_of_.end() && before != nullptr && CanSleep(now) &&
      api::SameEntries(before->As<corev1::Service>().spec().selector(),
                       now->As<corev1::Service>().spec().selector())) {
    return {};
  }
  std::set<std::string> linked;
  if (known != workloads_of_.end()) linked = std::move(workloads_of_.extract(known).mapped());
  for (const std::string& workload : linked) {
    services_of_[workload].erase(key);
    if (services_of_[workload].empty()) services_of_.erase(workload);
  }
  if (!CanSleep(now)) return linked;
  workloads_of_[key];
  for (const client::Informer* informer : {deployments_, stateful_sets_}) {
    for (const api::ObjectPtr& workload : informer->In(now->meta().namespace_())) {
      if (IsLiveWorkload(workload) && SelectsWorkload(now->As<corev1::Service>(), *workload)) {
        Link(key, KeyOfWorkload(*workload));
      }
    }
  }
  return linked;
}

std::set<std::string> SleepGroups::OnWorkload(const api::ObjectPtr& before,
                                              const api::ObjectPtr& now) {
  if (workloads_of_.empty()) return {};
  const std::string key = KeyOfWorkload(now != nullptr ? *now : *before);
  std::set<std::string> linked;
  if (const auto known = services_of_.find(key); known != services_of_.end()) {
    linked = known->second;
  }
  if (IsLiveWorkload(before) && IsLiveWorkload(now) &&
      api::SameEntries(PodTemplateOfWorkload(*before).metadata().labels(),
                       PodTemplateOfWorkload(*now).metadata().labels())) {
    return linked;
  }
  services_of_.erase(key);
  for (const std::string& service : linked) workloads_of_[service].erase(key);
  if (!IsLiveWorkload(now)) return linked;
  const std::string prefix = now->meta().namespace_() + "/";
  for (auto it = workloads_of_.lower_bound(prefix);
       it != workloads_of_.end() && it->first.starts_with(prefix); ++it) {
    if (!SelectsWorkload(services_->Get(it->first)->As<corev1::Service>(), *now)) continue;
    Link(it->first, key);
    linked.insert(it->first);
  }
  return linked;
}

SleepGroups::Group SleepGroups::GroupOf(const std::string& key) const {
  Group group;
  for (std::vector<std::string> open = {key}; !open.empty();) {
    const std::string next = std::move(open.back());
    open.pop_back();
    const bool is_workload = IsWorkloadKey(next);
    const auto& links = is_workload ? services_of_ : workloads_of_;
    const auto found = links.find(next);
    if (found == links.end()) continue;
    if (!(is_workload ? group.workloads : group.services).insert(next).second) continue;
    open.insert(open.end(), found->second.begin(), found->second.end());
  }
  return group;
}

}  // namespace skiff::controllers
