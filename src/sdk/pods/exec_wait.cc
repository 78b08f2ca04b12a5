#include "sdk/pods/exec_wait.h"

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "sdk/pods/workload_pods.h"

namespace skiff::sdk {
namespace {

// Puts the names of the pod and of the container into the query.
absl::Status FindRunningContainer(Objects& objects, ExecQuery* query) {
  SKIFF_ASSIGN_OR_RETURN(const api::ObjectPtr found,
                         FindTargetPod(objects, query->name_space, query->pod, query->container));
  const auto& pod = found->As<corev1::Pod>();
  query->pod = pod.metadata().name();
  SKIFF_ASSIGN_OR_RETURN(query->container, ChooseContainer(pod, query->container));
  const auto runs = [query](const corev1::ContainerStatus& status) {
    return status.name() == query->container && status.state().has_running();
  };
  if (absl::c_any_of(pod.status().container_statuses(), runs) ||
      absl::c_any_of(pod.status().init_container_statuses(), runs) ||
      absl::c_any_of(pod.status().ephemeral_container_statuses(), runs)) {
    return absl::OkStatus();
  }
  return absl::FailedPreconditionError(absl::StrCat("cannot exec: container ", query->container,
                                                    " of pod ", query->pod, " is not running"));
}

class ExecWait final : public Operation<ExecResult> {
 public:
  ExecWait(ClusterAccess* cluster, ExecQuery query, absl::Duration timeout, bool read_pod)
      : cluster_(cluster), query_(std::move(query)), timeout_(timeout), read_pod_(read_pod) {}

  absl::StatusOr<Result> Step() override {
    if (reported_) return Result::Done();
    if (stream_ == nullptr) SKIFF_RETURN_IF_ERROR(Start());
    if (const std::optional<absl::Status> end = ended_->end()) {
      SKIFF_RETURN_IF_ERROR(*end);
      reported_ = true;
      return Result::Of(std::move(*result_));
    }
    if (!deadline_.passed()) return Result::Pending(deadline_.left());
    stream_.reset();
    return absl::DeadlineExceededError(absl::StrCat("timed out waiting for ", query_.command[0],
                                                    " in pod ", query_.pod,
                                                    "; it may still be running"));
  }

 private:
  absl::Status Start() {
    if (read_pod_) {
      SKIFF_RETURN_IF_ERROR(cluster_->UseObjects(
          [this](Objects& objects) { return FindRunningContainer(objects, &query_); }));
    }
    const auto on_output = [result = result_](bool is_stderr, const std::string& data) {
      (is_stderr ? result->err : result->out) += data;
    };
    const auto on_end = [result = result_, ended = ended_](const absl::StatusOr<int>& exit_code) {
      result->exit_code = exit_code.value_or(0);
      ended->End(exit_code.status());
    };
    SKIFF_ASSIGN_OR_RETURN(stream_, cluster_->StartExec(query_, on_output, on_end));
    deadline_ = WaitDeadline(timeout_);
    return absl::OkStatus();
  }

  ClusterAccess* const cluster_;
  ExecQuery query_;
  const absl::Duration timeout_;
  const bool read_pod_;
  WaitDeadline deadline_{absl::InfiniteDuration()};
  // The callbacks write the result, and a step reads it only after the end.
  const std::shared_ptr<ExecResult> result_ = std::make_shared<ExecResult>();
  const std::shared_ptr<Inbox<bool>> ended_ = std::make_shared<Inbox<bool>>(wakeup());
  std::unique_ptr<Subscription> stream_;
  bool reported_ = false;
};

}  // namespace

std::unique_ptr<Operation<ExecResult>> WaitForExec(ClusterAccess* cluster, ExecQuery query,
                                                   absl::Duration timeout, bool read_pod) {
  return std::make_unique<ExecWait>(cluster, std::move(query), timeout, read_pod);
}

}  // namespace skiff::sdk
