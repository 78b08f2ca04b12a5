// Follows a container's log: waits for the container to start, and resumes a broken stream at the
// same byte.
//
// Threads: as Operation.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "sdk/waits/cluster_access.h"
#include "sdk/waits/operation.h"

namespace skiff::sdk {

// The items are pieces of the log. The operation is done when the container has ended, or when a
// Job has ended without a pod. kDeadlineExceeded: no pod of a workload started in `start_timeout`.
// A single pod that has not started by then gives the error of Cluster::FollowLogs.
std::unique_ptr<Operation<std::string>> FollowLog(ClusterAccess* cluster, LogQuery query,
                                                  absl::Duration start_timeout);

// One log, read through as many streams as it takes.
class ResumingLog {
 public:
  // How often a broken stream is reopened without a byte in between.
  static constexpr int kMaxResumes = 20;

  struct Source {
    // Opens a stream from that byte on, which fills the inbox.
    std::function<absl::StatusOr<std::unique_ptr<Subscription>>(
        int64_t offset, const std::shared_ptr<Inbox<std::string>>& inbox)>
        open;
    // Whether another attempt can succeed; false once the cluster is closed.
    std::function<bool()> may_resume;
    absl::Duration pause = absl::Milliseconds(50);  // It grows by this much with each failure.
  };

  ResumingLog(Source source, int64_t offset, std::shared_ptr<Wakeup> wakeup)
      : source_(std::move(source)), offset_(offset), wakeup_(std::move(wakeup)) {}

  absl::StatusOr<StepResult<std::string>> Step();

 private:
  absl::StatusOr<StepResult<std::string>> OnFailure(const absl::Status& why);

  const Source source_;
  int64_t offset_;
  int64_t opened_at_ = 0;  // The offset at which `stream_` began.
  const std::shared_ptr<Wakeup> wakeup_;
  std::shared_ptr<Inbox<std::string>> pieces_;
  std::unique_ptr<Subscription> stream_;
  int failures_ = 0;
  WaitDeadline resume_at_{absl::ZeroDuration()};
};

}  // namespace skiff::sdk
