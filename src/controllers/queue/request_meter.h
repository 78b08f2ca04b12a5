// Measures what the pods of one queue's Jobs request, which admission may make differ from their
// templates, and records it in client::kQueueRequestsAnnotation. A Job with pods is measured by
// them, and any other by a dry run of creating its pod.
//
// Threads: the control loop. Replies that arrive after its destruction are dropped.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "client/job_queue.h"
#include "controllers/controller.h"

namespace skiff::controllers {

// The active pods of Jobs, by the Job's UID and the pod's name.
using ActiveJobPods = std::map<std::string, std::map<std::string, api::ObjectPtr>>;

class RequestMeter {
 public:
  // `key` is the queue's key in the runner. The references outlive the meter.
  RequestMeter(const ControllerContext& context, const ActiveJobPods& pods, std::string key)
      : context_(context), pods_(pods), key_(std::move(key)) {}
  RequestMeter(const RequestMeter&) = delete;
  RequestMeter& operator=(const RequestMeter&) = delete;
  ~RequestMeter() { *alive_ = false; }

  // Notes that the Job has to be measured again.
  void Invalidate(const api::Object& job);
  void Forget(const std::string& name);

  // Returns the writes that record the measurements so far. They precede any admission.
  Plan PlanRecords();
  // Starts the dry runs that are due, and returns false if there are none. `candidates` are about
  // to be admitted, so they are measured anew. The key is suspended until the dry runs have ended.
  bool StartDryRuns(const std::vector<api::ObjectPtr>& candidates);
  // When the dry runs that failed are due again.
  absl::Time retry_at() const { return retry_at_; }

 private:
  struct Measurement {
    api::ObjectPtr job;
    std::string annotation;
  };

  api::ObjectPtr FindJob(const std::string& name) const;
  void MeasureRunningJobs();
  void OnDryRun(const api::ObjectPtr& job, const absl::StatusOr<api::ObjectPtr>& pod);

  const ControllerContext& context_;
  const ActiveJobPods& pods_;
  const std::string key_;
  // All by the Job's name.
  std::set<std::string> stale_running_;
  std::set<std::string> stale_without_pods_;
  std::set<std::string> fresh_;  // Measured for the admission that is being decided.
  std::set<std::string> failed_;
  std::map<std::string, Measurement> unrecorded_;
  absl::Time retry_at_ = absl::InfiniteFuture();
  size_t dry_runs_ = 0;  // In flight.
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace skiff::controllers
