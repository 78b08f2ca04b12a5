// Learns from watches when Jobs end. While none ends it advances a virtual clock, or fails the
// Jobs whose image a foreign cluster would retry for ever.
//
// Threads: as Operation.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "sdk/waits/cluster_access.h"
#include "sdk/waits/operation.h"

namespace skiff::sdk {

class JobTracker {
 public:
  JobTracker(ClusterAccess* cluster, std::shared_ptr<Wakeup> wakeup)
      : cluster_(cluster), events_(std::make_shared<Inbox<skiff::WatchEvent>>(std::move(wakeup))) {}

  // Opens a watch of Jobs. To miss no end, create or read a Job after this, and then call Add.
  absl::Status Watch(const ListQuery& query);
  // The same for one Job, through a watch that other waits of an embedded cluster may share.
  absl::Status WatchJob(const ObjectRef& job);
  void Add(const std::string& uid, ObjectRef job) { pending_[uid] = std::move(job); }
  // The Jobs that have been added and not yet taken, by UID.
  const std::map<std::string, ObjectRef>& pending() const { return pending_; }

  // Returns the last state of a Job that has ended or was deleted; null if there is none now.
  absl::StatusOr<api::ObjectPtr> TakeEnded();

  // Call when TakeEnded has returned null. Returns the time after which to call both again, or
  // nothing if a virtual clock has advanced by 30 days since the last Job ended.
  absl::StatusOr<std::optional<absl::Duration>> Idle(bool advance_clock);
  bool clock_was_still() const { return advanced_ == absl::ZeroDuration(); }

  // Returns the explained timeout of a wait for one Job.
  absl::Status TimeoutOf(const ObjectRef& job) const;

 private:
  ClusterAccess* const cluster_;
  const std::shared_ptr<Inbox<skiff::WatchEvent>> events_;
  std::vector<std::unique_ptr<Subscription>> watches_;
  std::map<std::string, ObjectRef> pending_;
  std::optional<ClusterTraits> traits_;
  absl::Duration advanced_;
  std::optional<WaitDeadline> image_check_;
};

// The message of that timeout without its causes.
std::string JobTimeoutMessage(const std::string& name);

}  // namespace skiff::sdk
