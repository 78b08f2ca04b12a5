#include "operations/idle/idle_stop_component.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "base/pod_pause.h"
#include "base/run_on_loop.h"
#include "base/status.h"
#include "sdk/sandboxes/pod_sandbox.h"
#include "sdk/sandboxes/sandbox_pause.h"

namespace skiff::operations {
namespace {

constexpr int kConcurrentIdleStops = 4;
// Of a stop that has failed, and of the check whether this member has become the leader.
constexpr absl::Duration kIdleStopRetry = absl::Seconds(30);

absl::Status StopIdlePod(Cluster& cluster, const metav1::ObjectMeta& pod) {
  SKIFF_ASSIGN_OR_RETURN(const std::unique_ptr<Sandbox> sandbox,
                         cluster.FindSandbox(pod.name(), pod.namespace_(), absl::ZeroDuration()));
  return sdk::StopIfIdle(*sandbox);
}

}  // namespace

absl::Status IdleStopComponent::Start() {
  if (base_.loops.virtual_time() != nullptr) return absl::OkStatus();
  loop_ = base_.loops.front();
  pool_ = std::make_unique<ElasticPool>(kConcurrentIdleStops);
  RunOnLoop(loop_, [this] {
    client::WatchOptions selection;
    selection.label_selector = absl::StrCat(kIdleActionLabel, "=stop");
    events_ = std::make_unique<client::EventRecorder>(plane_.client(), loop_, "idle-sandboxes",
                                                      "idle-sandboxes");
    pods_ = std::make_unique<client::Informer>(plane_.client(), loop_,
                                               api::ResourceOf<corev1::Pod>(), selection);
    pods_->AddHandler([this](const api::ObjectPtr&, const api::ObjectPtr& now) { Consider(now); });
    pods_->Start();
  });
  return absl::OkStatus();
}

absl::Status IdleStopComponent::Stop(const StopRequest& /*request*/) {
  if (loop_ == nullptr) return absl::OkStatus();
  RunOnLoop(loop_, [this] {
    if (retry_ != 0) loop_->Cancel(retry_);
    pods_.reset();
    events_.reset();
  });
  pool_.reset();
  return absl::OkStatus();
}

void IdleStopComponent::Consider(const api::ObjectPtr& pod) {
  if (pod == nullptr || !sdk::IsPausedForIdling(pod->As<corev1::Pod>())) return;
  const std::string& uid = pod->meta().uid();
  // A group of members in this process includes its leader.
  const bool leads = plane_.single() == nullptr || plane_.single()->leads();
  if (!leads || failed_.contains(uid)) return ConsiderAllLater();
  if (!stopping_.insert(uid).second) return;
  Executor::Task stop = [this, pod] {
    loop_->Post([this, pod, status = StopIdlePod(*cluster_, pod->meta())] {
      if (pods_ != nullptr) OnStopEnded(pod, status);
    });
  };
  if (!pool_->TryRun(&stop)) OnStopEnded(pod, absl::ResourceExhaustedError("no thread is left"));
}

void IdleStopComponent::OnStopEnded(const api::ObjectPtr& pod, const absl::Status& status) {
  stopping_.erase(pod->meta().uid());
  if (!status.ok() && !absl::IsAborted(status) && !absl::IsNotFound(status)) {
    failed_.insert(pod->meta().uid());
    events_->Record(*pod, "Warning", "FailedIdleStop", std::string(status.message()));
  }
  // The sandbox may have been resumed and become idle again meanwhile.
  ConsiderAllLater();
}

void IdleStopComponent::ConsiderAllLater() {
  if (retry_ != 0) return;
  retry_ = loop_->PostAfter(kIdleStopRetry, [this] {
    retry_ = 0;
    failed_.clear();
    for (const auto& [key, pod] : pods_->objects()) Consider(pod);
  });
}

}  // namespace skiff::operations
