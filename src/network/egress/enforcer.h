// Keeps the egress rules of one node's pods in force, from before a pod has its link until its
// address is released.
//
// Threads: the loop's. Destroy it before the loop stops; what it has programmed stays.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "network/egress/data_path.h"
#include "network/egress/report_writer.h"
#include "network/egress/rule_records.h"
#include "network/pod_links.h"

namespace skiff::network::egress {

class Enforcer final : private FilteredPods {
 public:
  // `links` outlives it.
  Enforcer(EgressContext context, const PodLinks* links);
  ~Enforcer();

  // Takes over the pods of an earlier process, and returns whether there are any. After it, these
  // pods may be reconnected.
  absl::StatusOr<bool> Restore();

  void OnPod(const api::ObjectPtr& pod);
  void OnPodGone(const std::string& uid);
  // Calls `done` at most once, with OK when the pod, which may have no rules, can get its link.
  void Admit(const std::string& uid, uint32_t number, std::function<void(absl::Status)> done);
  // The pod has no link any more.
  void Release(const std::string& uid);
  void Retain(const std::set<std::string>& uids);

 private:
  struct Admission {
    std::function<void(absl::Status)> done;
    Executor::TimerId timer = 0;
  };

  FilteredPodPtr PodAt(const Ip& address) const override;
  const PublicAddresses& public_addresses() const override { return path_->public_addresses(); }
  void Refuse(const FilteredPodPtr& pod, absl::string_view kind,
              absl::string_view destination) override;
  absl::Status AddNamed(FilteredPod* pod, const std::string& name,
                        const std::vector<Ip>& addresses) override {
    return path_->AddNamed(pod, name, addresses);
  }

  absl::Status DeleteStaleFlows(uint32_t number);
  void SetNumber(const FilteredPodPtr& pod, uint32_t number);
  absl::Status UpdatePath();
  std::vector<FilteredPodPtr> PodsToFilter() const;
  absl::Status Enforce(FilteredPod* pod);
  void Sync(const FilteredPodPtr& pod);
  void SyncAll();
  void ScheduleRetry(const absl::Status& cause);
  void Complete(const std::string& uid, const absl::Status& status);

  const EgressContext context_;
  const PodLinks* const links_;
  const RuleRecords records_;
  std::map<std::string, FilteredPodPtr> pods_;    // By UID.
  std::map<uint32_t, FilteredPodPtr> by_number_;  // Those with an address.
  std::map<std::string, Admission> admissions_;   // By UID.
  std::set<std::string> restored_;                // The UIDs of pods that no Admit has to wait for.
  std::deque<std::pair<absl::Duration, std::string>> gone_;  // By the monotonic time of OnPodGone.
  ReportWriter reports_;
  std::unique_ptr<DataPath> path_;
  // The numbers whose addresses may have tracked connections; all, before the first deletion.
  std::optional<std::set<uint32_t>> used_numbers_;
  Executor::TimerId retry_timer_ = 0;
};

}  // namespace skiff::network::egress
