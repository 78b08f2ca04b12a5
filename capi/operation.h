// skiff_operation: an sdk::Operation behind a file descriptor.
//
// Threads: one at a time.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/fork_safety.h"
#include "base/mutex.h"
#include "base/unique_fd.h"
#include "capi/internal.h"
#include "sdk/jobs/job_map.h"
#include "sdk/jobs/job_report.h"
#include "sdk/jobs/shared_inputs.h"
#include "sdk/waits/cluster_access.h"
#include "sdk/waits/operation.h"

namespace skiff::capi {

// Owns what a skiff_step points to.
struct StepItem {
  struct Output {
    skiff_output_kind kind;
    std::string path;
    std::string data;
  };
  std::string json;
  std::vector<Output> outputs;
};

StepItem ItemOfReport(sdk::JobReport report);

// A timerfd(2) that is readable while a step is due. Any thread may call.
class StepTimer {
 public:
  absl::Status Open();
  int fd() const { return fd_.get(); }

  void Raise();
  void Lower();
  // Does nothing if Raise was called after the last Lower.
  void RaiseAfter(absl::Duration delay);

 private:
  UniqueFd fd_;
  Mutex mutex_;
  bool raised_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace skiff::capi

struct skiff_operation : skiff::ProcessBound {
  using Result = skiff::sdk::StepResult<skiff::capi::StepItem>;

  virtual absl::StatusOr<Result> Await(absl::Duration limit) = 0;
  // Removes what the operation has created for its own use, and closes its watches and streams.
  virtual void Finish() = 0;
  // Null unless it is a map that has not ended.
  virtual skiff::sdk::MapOperation* map() = 0;

  std::shared_ptr<skiff::Cluster> cluster;  // The operation may outlive the cluster's handle.
  skiff::sdk::SharedInputs shared;          // Of a map.
  skiff::capi::StepTimer timer;
  std::optional<absl::Status> end;  // OK if it is done.
  skiff::capi::StepItem item;
  std::vector<skiff_output> outputs;  // They point into `item`.
};

namespace skiff::capi {

template <typename Item>
class OperationHandle final : public skiff_operation {
 public:
  OperationHandle(std::unique_ptr<sdk::Operation<Item>> operation, StepItem (*convert)(Item))
      : operation_(std::move(operation)), wakeup_(operation_->wakeup()), convert_(convert) {
    wakeup_->SetListener([this] { timer.Raise(); });
  }
  ~OperationHandle() override { wakeup_->SetListener(nullptr); }

  absl::StatusOr<Result> Await(absl::Duration limit) override {
    SKIFF_ASSIGN_OR_RETURN(sdk::StepResult<Item> step, sdk::AwaitStep(*operation_, limit));
    if (step.item.has_value()) return Result::Of(convert_(*std::move(step.item)));
    return Result{step.state, step.retry_in, {}};
  }
  void Finish() override {
    if (const auto operation = std::move(operation_)) operation->Cancel();
  }
  sdk::MapOperation* map() override { return dynamic_cast<sdk::MapOperation*>(operation_.get()); }

 private:
  std::unique_ptr<sdk::Operation<Item>> operation_;
  const std::shared_ptr<sdk::Wakeup> wakeup_;
  StepItem (*const convert_)(Item);
};

// Checks the two arguments that every function which opens an operation has.
inline absl::StatusOr<sdk::ClusterAccess*> AccessForOperation(const skiff_cluster* cluster,
                                                              skiff_operation** operation) {
  SKIFF_RETURN_IF_ERROR(Check({Whole(cluster), Pointer("operation", operation)}));
  const auto* bound = dynamic_cast<const ProcessBound*>(cluster->cluster.get());
  if (bound != nullptr && bound->inherited()) return InheritedHandleError();
  return sdk::ClusterAccess::Of(cluster->cluster.get());
}

// Gives `*out` a handle whose first step is due.
template <typename Item>
absl::Status OpenOperation(const skiff_cluster* cluster,
                           std::unique_ptr<sdk::Operation<Item>> operation,
                           StepItem (*convert)(Item), skiff_operation** out) {
  auto handle = std::make_unique<OperationHandle<Item>>(std::move(operation), convert);
  handle->cluster = cluster->cluster;
  SKIFF_RETURN_IF_ERROR(handle->timer.Open());
  handle->timer.Raise();
  *out = handle.release();
  return absl::OkStatus();
}

}  // namespace skiff::capi
