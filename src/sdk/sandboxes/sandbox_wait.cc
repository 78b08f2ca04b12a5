#include "sdk/sandboxes/sandbox_wait.h"

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "api/codec.h"
#include "sdk/sandboxes/sandbox_pod.h"
#include "sdk/sandboxes/sandbox_stop.h"

namespace skiff::sdk {
namespace {

// A pod that is pending without a status of its containers, and is not being deleted, is starting.
bool MaySettleSandbox(const skiff::WatchEvent& event) {
  const auto has = [&event](const char* text) {
    return absl::StrContains(event.object_json, text);
  };
  return event.type == skiff::WatchEvent::Type::kDeleted || has("\"containerStatuses\"") ||
         has("\"deletionTimestamp\"") || has("\"Failed\"") || has("\"Succeeded\"");
}

class SandboxWait final : public Operation<std::string> {
 public:
  SandboxWait(ClusterAccess* cluster, ObjectRef pod, absl::Duration timeout)
      : cluster_(cluster), pod_(std::move(pod)), deadline_(timeout) {}

  absl::StatusOr<Result> Step() override {
    if (reported_) return Result::Done();
    SKIFF_RETURN_IF_ERROR(changes_->WatchStatus());
    absl::StatusOr<std::string> json = cluster_->Get(pod_);
    if (absl::IsNotFound(json.status())) {
      SKIFF_RETURN_IF_ERROR(FinishInterruptedStops(*cluster_, pod_.name_space, pod_.name));
      json = cluster_->Get(pod_);
    }
    if (absl::IsNotFound(json.status()) && watch_ != nullptr) {
      return SandboxEnded(absl::StrCat("sandbox ", pod_.name, " has ended: its pod was deleted"));
    }
    SKIFF_RETURN_IF_ERROR(json.status());
    corev1::Pod pod;
    SKIFF_RETURN_IF_ERROR(api::DecodeJson(*json, &pod));
    const absl::Status state = StateOfSandbox(pod);
    if (!absl::IsUnavailable(state)) {
      if (!IsStoppedSandbox(pod)) SKIFF_RETURN_IF_ERROR(state);
      reported_ = true;
      return Result::Of(*std::move(json));
    }
    if (deadline_.passed()) {
      return absl::DeadlineExceededError(absl::StrCat("timed out: ", state.message()));
    }
    if (watch_ != nullptr) return Result::Pending(deadline_.left());
    SKIFF_ASSIGN_OR_RETURN(
        watch_, cluster_->Watch(
                    QueryOfName(pod_),
                    [wakeup = wakeup()](const skiff::WatchEvent& event) {
                      if (MaySettleSandbox(event)) wakeup->Raise();
                    },
                    [changes = changes_](absl::Status why) { changes->End(std::move(why)); }));
    return Result::Pending(absl::ZeroDuration());
  }

 private:
  ClusterAccess* const cluster_;
  const ObjectRef pod_;
  const WaitDeadline deadline_;
  const std::shared_ptr<Inbox<bool>> changes_ = std::make_shared<Inbox<bool>>(wakeup());
  std::unique_ptr<Subscription> watch_;
  bool reported_ = false;
};

}  // namespace

std::unique_ptr<Operation<std::string>> WaitForSandbox(ClusterAccess* cluster, ObjectRef pod,
                                                       absl::Duration timeout) {
  return std::make_unique<SandboxWait>(cluster, std::move(pod), timeout);
}

}  // namespace skiff::sdk
