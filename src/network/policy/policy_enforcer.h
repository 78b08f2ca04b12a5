// Enforces NetworkPolicy on one node. While the cluster has no policy, it has no table and watches
// neither pods nor namespaces. The rules that it finds stay in force until its informers have
// synced.
//
// A new pod is connected only after Admit. Watches of different resources are not ordered, so Admit
// lists the policies and waits until the informer has them all: a policy that was created before a
// pod holds for that pod's first packet.
//
// Threads: the loop's.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/log.h"
#include "client/add_ons_watch.h"
#include "client/informer.h"
#include "network/pod_links.h"
#include "network/policy/connection_check.h"
#include "network/policy/policy_table.h"

namespace skiff::network {

class PolicyEnforcer {
 public:
  // Everything given outlives it. `netfilter` is a NETLINK_NETFILTER socket in the node's
  // namespace.
  PolicyEnforcer(const NodeNamespace* node, const PodLinks* links, NetlinkSocket* netfilter,
                 client::Client* client, Executor* loop, Logger logger);
  ~PolicyEnforcer();

  // Calls `done` at most once, with OK when the pod may be connected: its rules are in force, or no
  // policy is known, or the API does not answer and the pod is blocked until it does.
  void Admit(const std::string& pod_uid, uint32_t number, std::function<void(absl::Status)> done);
  // Replaces the tables, after somebody else has changed one.
  void Rebuild();
  // Returns the verdict on a connection that the node holds.
  PolicyVerdict Check(const PolicyQuery& query);

 private:
  struct Admission {
    uint32_t number = 0;                     // In the node's pod subnets.
    std::function<void(absl::Status)> done;  // Null once it has been called.
    absl::Duration deadline;                 // On the monotonic clock.
    // The revision of the newest policy at some time after Admit; 0 if there was none.
    std::optional<uint64_t> revision;
  };
  struct PeerInformers;

  void OnPolicy(const api::ObjectPtr& before, const api::ObjectPtr& now);
  void ListPolicies();
  void OnListed(const std::set<std::string>& pod_uids,
                const absl::StatusOr<client::ListResult>& list);
  void ScheduleSync();
  void ScheduleRetry();
  void Retry();
  absl::Status GiveUpWaiting(Admission* admission);
  absl::Status Sync();
  absl::Status Enforce(std::map<std::string, uint32_t> local_numbers);
  absl::Status StopEnforcing();
  PolicyInputs InputsFor(const PolicyScope& scope,
                         const std::map<std::string, uint32_t>& local_numbers) const;
  // Programs each table with the elements that `plan` returns for its family.
  absl::Status Program(absl::FunctionRef<std::vector<PolicyElement>(const PolicyScope&)> plan);
  absl::Status BlockAllPods();
  bool TablesExist() const;
  absl::Status Complete(Admission* admission, const absl::Status& status);
  bool HasPoliciesFor(const Admission& admission) const;
  bool disabled() const;

  const NodeNamespace* const node_;
  const PodLinks* const links_;
  NetlinkSocket* const netfilter_;
  client::Client* const client_;
  Executor* const loop_;
  const Logger logger_;
  // This file exists while the node has the table, so that a reboot does not open its pods.
  const std::string marker_path_;
  std::vector<PolicyTable> tables_;  // One for each IP family.
  client::Informer policies_;
  client::AddOnsWatch add_ons_;
  std::unique_ptr<PeerInformers> peers_;

  std::map<std::string, ParsedPolicy> parsed_;
  std::map<IpFamily, ConnectionCheck> checks_;       // Built on demand; every change discards them.
  std::map<std::string, Admission> admissions_;      // By pod UID.
  std::map<std::string, uint32_t> programmed_pods_;  // Their numbers, by UID.
  std::set<std::string> admitted_;  // The UIDs of pods that Admit or an earlier process has seen.
  std::set<uint32_t> used_numbers_;
  uint64_t newest_listed_ = 0;  // A worker's cached list has no revision of its own.
  bool enforcing_ = false;
  bool table_lost_ = false;  // Until the policies are known again, all pods must be blocked.
  bool listing_ = false;
  Executor::TimerId sync_timer_ = 0;
  Executor::TimerId retry_timer_ = 0;
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace skiff::network
