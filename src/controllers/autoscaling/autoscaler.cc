#include "controllers/autoscaling/autoscaler.h"

#include <google/protobuf/util/message_differencer.h>

#include <algorithm>
#include <cmath>
#include <optional>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "api/conditions.h"
#include "controllers/autoscaling/replica_calculator.h"

namespace skiff::controllers {
namespace {

// Conditions pass through several values in a decision, which must not count as transitions.
void KeepTransitionTimes(const autoscalingv2::HorizontalPodAutoscalerStatus& before,
                         autoscalingv2::HorizontalPodAutoscalerStatus* now) {
  for (auto& condition : *now->mutable_conditions()) {
    const auto* earlier = api::FindCondition(before.conditions(), condition.type());
    if (earlier == nullptr || earlier->status() != condition.status()) continue;
    *condition.mutable_last_transition_time() = earlier->last_transition_time();
  }
}

// Whether the metric's proposal is a multiple of the current number of pods.
bool IsRelativeToPods(const autoscalingv2::MetricStatus& metric) {
  return !metric.object().current().has_average_value() &&
         !metric.external().current().has_average_value();
}

// Each published value causes a decision, but a metric needs time to follow a change of replicas.
// So a ratio applies to the count at the start of the sync period, and not to its own result.
int32_t WithoutCompounding(int32_t proposed, int32_t current, const ScalingHistory& history,
                           absl::Time now) {
  double start = current;
  for (const ScalingHistory::Entry& change : history.changes) {
    if (change.time > now - kAutoscalerSyncPeriod) start -= change.replicas;
  }
  const double from_start = proposed * start / std::max(current, 1);
  if (start > current && proposed < current) return std::min(current, CeilReplicas(from_start));
  if (start < current && proposed > current) {
    return std::max(current, CeilReplicas(std::floor(from_start)));
  }
  return proposed;
}

class AutoscalerPass {
 public:
  explicit AutoscalerPass(const AutoscalerObserved& observed)
      : observed_(observed),
        autoscaler_(observed.autoscaler->As<autoscalingv2::HorizontalPodAutoscaler>()),
        spec_(autoscaler_.spec()),
        status_(autoscaler_.status()) {
    decision_.history = observed.history;
  }

  AutoscalerDecision Run() && {
    status_.set_observed_generation(autoscaler_.metadata().generation());
    if (observed_.target.ok()) {
      Decide(*observed_.target);
    } else {
      Fail("AbleToScale", "FailedGetScale",
           "the HPA controller was unable to get the target's current scale: ",
           observed_.target.status().message());
    }
    KeepTransitionTimes(autoscaler_.status(), &status_);
    if (!google::protobuf::util::MessageDifferencer::Equivalent(status_, autoscaler_.status())) {
      auto changed = std::make_unique<autoscalingv2::HorizontalPodAutoscaler>(autoscaler_);
      *changed->mutable_status() = std::move(status_);
      decision_.plan.writes.push_back(client::Write::Update(std::move(changed), "status"));
    }
    return std::move(decision_);
  }

 private:
  void Set(absl::string_view type, bool holds, const ConditionNote& note) {
    api::SetCondition(type, holds ? "True" : "False", note.reason, note.message, observed_.now,
                      status_.mutable_conditions());
  }
  void Warn(const std::string& reason, absl::string_view message) {
    decision_.plan.events.push_back(
        {observed_.autoscaler, "Warning", reason, std::string(message)});
  }
  void Fail(absl::string_view type, const std::string& reason, absl::string_view context,
            absl::string_view cause) {
    Set(type, false, {reason, absl::StrCat(context, cause)});
    Warn(reason, cause);
  }

  // Whether this autoscaler removed the last replica. If a user did, scaling is paused.
  bool ScaledToZero() const {
    const auto* condition = api::FindCondition(status_.conditions(), "ScaledToZero");
    return condition != nullptr && condition->status() == "True";
  }

  void Decide(const ScaleTarget& target) {
    const int32_t current = target.spec_replicas;
    Set("AbleToScale", true,
        {"SucceededGetScale", "the HPA controller was able to get the target's current scale"});
    status_.set_current_replicas(current);
    if (current == 0) status_.clear_current_replicas();
    // A new autoscaler, or a new leader, waits for one window before it scales down.
    if (decision_.history.recommendations.empty()) {
      decision_.history.recommendations.push_back({observed_.now, current});
    }
    if (current == 0 && !ScaledToZero()) {
      status_.set_desired_replicas(0);
      status_.clear_current_metrics();
      Set("ScalingActive", false,
          {"ScalingDisabled", "scaling is disabled since the replica count of the target is zero"});
    } else if (current > spec_.max_replicas()) {
      Rescale(target, spec_.max_replicas(), "Current number of replicas above Spec.MaxReplicas");
    } else if (current < spec_.min_replicas()) {
      Rescale(target, spec_.min_replicas(), "Current number of replicas below Spec.MinReplicas");
    } else if (HasUsableSelector(target)) {
      FollowMetrics(target);
    }
  }

  bool HasUsableSelector(const ScaleTarget& target) {
    const auto selector = api::LabelSelector::Parse(target.selector);
    if (target.selector.empty() || !selector.ok()) {
      Fail("ScalingActive", "InvalidSelector", "the HPA target's scale has no valid selector: ",
           selector.ok() ? "selector is required" : selector.status().message());
      return false;
    }
    if (observed_.rivals.empty()) return true;
    Fail("ScalingActive", "AmbiguousSelector", "",
         absl::StrCat("pods by selector ", target.selector, " are controlled by multiple HPAs: ",
                      autoscaler_.metadata().name(), ", ", absl::StrJoin(observed_.rivals, ", ")));
    return false;
  }

  ScaledWorkload WorkloadOf(const ScaleTarget& target) const {
    ScaledWorkload workload{target.spec_replicas, target.status_replicas, observed_.pods};
    const auto read = [](const autoscalingv2::HPAScalingRules& rules, double* tolerance) {
      const auto stated = api::Quantity::FromProto(rules.tolerance());
      if (rules.has_tolerance() && stated.ok()) *tolerance = stated->ToDouble();
    };
    read(spec_.behavior().scale_down(), &workload.tolerance_down);
    read(spec_.behavior().scale_up(), &workload.tolerance_up);
    return workload;
  }

  // Returns the highest proposal. While a metric fails, the others may only scale up.
  std::optional<ReplicaProposal> HighestProposal(const ScaleTarget& target) {
    const ScaledWorkload workload = WorkloadOf(target);
    std::optional<ReplicaProposal> highest;
    std::optional<ConditionNote> failure;
    status_.clear_current_metrics();
    for (int i = 0; i < spec_.metrics_size(); ++i) {
      const autoscalingv2::MetricSpec& metric = spec_.metrics(i);
      const auto& reading = observed_.readings.at(i);
      absl::StatusOr<ReplicaProposal> proposal =
          reading.ok() ? ProposeReplicas(metric, *reading, workload, observed_.now)
                       : reading.status();
      // Entries correspond to spec.metrics by position, so a failed metric has an empty one.
      autoscalingv2::MetricStatus* const entry = status_.add_current_metrics();
      if (proposal.ok()) {
        *entry = proposal->status;
        if (IsRelativeToPods(*entry)) {
          proposal->replicas = WithoutCompounding(proposal->replicas, target.spec_replicas,
                                                  decision_.history, observed_.now);
        }
        if (!highest || proposal->replicas > highest->replicas) highest = *proposal;
        continue;
      }
      entry->set_type("");
      const std::string reason = absl::StrCat("FailedGet", metric.type(), "Metric");
      Warn(reason, proposal.status().message());
      if (failure) continue;
      failure = {reason, absl::StrCat("the HPA was unable to compute the replica count: ",
                                      proposal.status().message())};
    }
    if (failure && (!highest || highest->replicas < target.spec_replicas)) {
      Set("ScalingActive", false, *failure);
      return std::nullopt;
    }
    return highest;
  }

  void FollowMetrics(const ScaleTarget& target) {
    const std::optional<ReplicaProposal> proposal = HighestProposal(target);
    if (!proposal) return;
    Set("ScalingActive", true,
        {"ValidMetricFound", "the HPA was able to successfully calculate a replica count from " +
                                 proposal->description});
    const BoundedReplicas bounded = ApplyBehavior(spec_, target.spec_replicas, proposal->replicas,
                                                  observed_.now, &decision_.history);
    Set("AbleToScale", true, bounded.able_to_scale);
    Set("ScalingLimited", bounded.limited, bounded.scaling_limited);
    Rescale(target, bounded.replicas,
            bounded.replicas > target.spec_replicas ? proposal->description + " above target"
                                                    : "All metrics below target");
  }

  void Rescale(const ScaleTarget& target, int32_t replicas, const std::string& reason) {
    status_.set_desired_replicas(replicas);
    if (replicas == target.spec_replicas) return;
    const std::string summary = absl::StrCat("New size: ", replicas, "; reason: ", reason);
    if (observed_.scale_rejected) {
      constexpr char kCause[] =
          "the API server rejected the update; the server's log has the cause";
      Set("AbleToScale", false, {"FailedUpdateScale", kCause});
      return Warn("FailedRescale", absl::StrCat(summary, "; error: ", kCause));
    }
    const metav1::ObjectMeta& meta = target.object->meta();
    auto scale = std::make_unique<autoscalingv1::Scale>();
    scale->mutable_metadata()->set_name(meta.name());
    scale->mutable_metadata()->set_namespace_(meta.namespace_());
    scale->mutable_spec()->set_replicas(replicas);
    client::Write& write = decision_.plan.writes.emplace_back();
    write.verb = client::Write::Verb::kUpdate;
    write.resource = &target.object->resource();
    write.name_space = meta.namespace_();
    write.name = meta.name();
    write.uid = meta.uid();
    write.subresource = "scale";
    write.object = std::move(scale);
    decision_.replica_change = replicas - target.spec_replicas;
    decision_.plan.events.push_back({observed_.autoscaler, "Normal", "SuccessfulRescale", summary});
    api::SetTime(observed_.now, status_.mutable_last_scale_time());
    if (replicas == 0) {
      Set("ScaledToZero", true, {"ScaledToZero", "the HPA controller scaled the workload to zero"});
    } else {
      Set("ScaledToZero", false,
          {"NotScaledToZero", "the HPA controller did not scale the workload to zero"});
    }
    Set("AbleToScale", true,
        {"SucceededRescale",
         absl::StrCat("the HPA controller was able to update the target scale to ", replicas)});
  }

  const AutoscalerObserved& observed_;
  const autoscalingv2::HorizontalPodAutoscaler& autoscaler_;
  const autoscalingv2::HorizontalPodAutoscalerSpec& spec_;
  autoscalingv2::HorizontalPodAutoscalerStatus status_;
  AutoscalerDecision decision_;
};

}  // namespace

AutoscalerDecision ReconcileAutoscaler(const AutoscalerObserved& observed) {
  return AutoscalerPass(observed).Run();
}

}  // namespace skiff::controllers
