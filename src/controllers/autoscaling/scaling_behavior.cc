#include "controllers/autoscaling/scaling_behavior.h"

#include <algorithm>
#include <cmath>
#include <optional>

#include "controllers/autoscaling/replica_calculator.h"

namespace skiff::controllers {
namespace {

constexpr absl::Duration kDefaultScaleDownWindow = absl::Minutes(5);
constexpr absl::Duration kLongestPolicyPeriod = absl::Minutes(30);

// Returns the least change that every recommendation in the windows agrees on.
int32_t StabilizeReplicas(const autoscalingv2::HorizontalPodAutoscalerBehavior& behavior,
                          int32_t current, int32_t recommended, absl::Time now,
                          std::vector<ScalingHistory::Entry>* earlier) {
  const absl::Duration up = absl::Seconds(behavior.scale_up().stabilization_window_seconds());
  const absl::Duration down =
      behavior.scale_down().has_stabilization_window_seconds()
          ? absl::Seconds(behavior.scale_down().stabilization_window_seconds())
          : kDefaultScaleDownWindow;
  std::erase_if(*earlier,
                [&](const auto& entry) { return entry.time <= now - std::max(up, down); });
  int32_t lowest = recommended;
  int32_t highest = recommended;
  for (const ScalingHistory::Entry& entry : *earlier) {
    if (entry.time > now - up) lowest = std::min(lowest, entry.replicas);
    if (entry.time > now - down) highest = std::max(highest, entry.replicas);
  }
  // Only the latest time of each count matters, which bounds the list at any rate of decisions.
  std::erase_if(*earlier, [&](const auto& entry) { return entry.replicas == recommended; });
  earlier->push_back({now, recommended});
  return std::clamp(current, lowest, highest);
}

double ReplicasAtPeriodStart(int32_t current, absl::Time start, const ScalingHistory& history) {
  double replicas = current;
  for (const ScalingHistory::Entry& change : history.changes) {
    if (change.time > start) replicas -= change.replicas;
  }
  return replicas;
}

// Returns the farthest count that the policies of one direction allow.
int32_t PolicyLimit(const autoscalingv2::HPAScalingRules& rules, bool up, int32_t current,
                    absl::Time now, const ScalingHistory& history) {
  if (rules.select_policy() == "Disabled") return current;
  const bool prefer_higher = up != (rules.select_policy() == "Min");
  std::optional<double> chosen;
  for (const autoscalingv2::HPAScalingPolicy& policy : rules.policies()) {
    const double start =
        ReplicasAtPeriodStart(current, now - absl::Seconds(policy.period_seconds()), history);
    const double step =
        policy.type() == "Pods" ? policy.value() : std::ceil(start * policy.value() / 100);
    const double limit = up ? start + step : start - step;
    if (!chosen || prefer_higher == (limit > *chosen)) chosen = limit;
  }
  const int32_t limit = CeilReplicas(chosen.value_or(current));
  return up ? std::max(limit, current) : std::min(limit, current);
}

// Without `behavior`, a workload may double, or grow to 4, in a sync period. A published value can
// cause several decisions in one period, so the limit counts from the period's start.
int32_t DefaultScaleUpLimit(int32_t current, absl::Time now, const ScalingHistory& history) {
  const double start = ReplicasAtPeriodStart(current, now - kAutoscalerSyncPeriod, history);
  return std::max({CeilReplicas(2 * start), 4, current});
}

}  // namespace

BoundedReplicas ApplyBehavior(const autoscalingv2::HorizontalPodAutoscalerSpec& spec,
                              int32_t current, int32_t recommended, absl::Time now,
                              ScalingHistory* history) {
  std::erase_if(history->changes,
                [now](const auto& change) { return change.time <= now - kLongestPolicyPeriod; });
  BoundedReplicas out;
  out.replicas =
      StabilizeReplicas(spec.behavior(), current, recommended, now, &history->recommendations);
  out.able_to_scale = {"ReadyForNewScale", "recommended size matches current size"};
  if (out.replicas > recommended) {
    out.able_to_scale = {"ScaleDownStabilized",
                         "recent recommendations were higher than current one, applying the "
                         "highest recent recommendation"};
  } else if (out.replicas < recommended) {
    out.able_to_scale = {"ScaleUpStabilized",
                         "recent recommendations were lower than current one, applying the lowest "
                         "recent recommendation"};
  }
  int32_t most = DefaultScaleUpLimit(current, now, *history);
  int32_t least = 0;
  if (spec.has_behavior()) {
    most = PolicyLimit(spec.behavior().scale_up(), /*up=*/true, current, now, *history);
    least = PolicyLimit(spec.behavior().scale_down(), /*up=*/false, current, now, *history);
  }
  const int32_t wanted = out.replicas;
  out.replicas =
      std::clamp(wanted, std::max(least, spec.min_replicas()), std::min(most, spec.max_replicas()));
  out.limited = out.replicas != wanted;
  if (!out.limited) {
    out.scaling_limited = {"DesiredWithinRange",
                           "the desired count is within the acceptable range"};
  } else if (wanted > out.replicas && out.replicas == spec.max_replicas()) {
    out.scaling_limited = {"TooManyReplicas",
                           "the desired replica count is more than the maximum replica count"};
  } else if (wanted > out.replicas) {
    out.scaling_limited = {
        "ScaleUpLimit",
        "the desired replica count is increasing faster than the maximum scale rate"};
  } else if (out.replicas == spec.min_replicas()) {
    out.scaling_limited = {"TooFewReplicas",
                           "the desired replica count is less than the minimum replica count"};
  } else {
    out.scaling_limited = {
        "ScaleDownLimit",
        "the desired replica count is decreasing faster than the maximum scale rate"};
  }
  return out;
}

}  // namespace skiff::controllers
