// Refuses the calls of Cluster that need the cluster's own process.
//
// Threads: any.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/clock.h"
#include "sdk/workload_calls.h"

namespace skiff::sdk {

class WithoutEmbeddedCalls : public WorkloadCalls {
 public:
  // A connection does not reveal its credentials.
  std::string kubeconfig() const override { return ""; }
  std::string data_dir() const override { return ""; }
  absl::Time Now() const override { return SystemClock().Now(); }
  uint64_t seed() const override { return 0; }

  absl::StatusOr<std::vector<std::string>> LoadImage(const std::string&) override {
    return Refused("load an image");
  }
  absl::Status StopPods(absl::Duration) override { return Refused("stop all pods"); }
  absl::Status Advance(absl::Duration) override { return Refused("advance the clock"); }
  absl::Status Settle(absl::Duration) override {
    return Refused("wait until the cluster has settled");
  }
  absl::Status AssertIdle(absl::Duration) override { return Refused("inspect the cluster"); }
  absl::StatusOr<std::string> Inspect() override { return Refused("inspect the cluster"); }
  absl::Status InjectFault(const Fault&) override { return Refused("inject a fault"); }
  absl::StatusOr<std::shared_ptr<const SavedCluster>> Save() override {
    return Refused("save the cluster");
  }
  absl::Status Restore(const std::shared_ptr<const SavedCluster>&) override {
    return Refused("restore the cluster");
  }
  absl::StatusOr<SnapshotInfo> SaveSnapshot(const std::string&) override {
    return Refused("save a snapshot");
  }
  absl::StatusOr<std::vector<MemberInfo>> Members() override { return Refused("list members"); }
  absl::StatusOr<std::string> AddMember(const std::string&, const std::string&) override {
    return Refused("add a member");
  }
  absl::Status PromoteMember(const std::string&) override { return Refused("promote a member"); }
  absl::Status RemoveMember(const std::string&) override { return Refused("remove a member"); }
  absl::Status LeadMember(const std::string&) override { return Refused("move leadership"); }

 private:
  static absl::Status Refused(const char* action) {
    return absl::UnimplementedError(
        absl::StrCat("a connection cannot ", action, ": that needs an embedded cluster"));
  }
};

}  // namespace skiff::sdk
