#include "controllers/autoscaling/replica_calculator.h"

#include <algorithm>
#include <cmath>
#include <limits>

#include "absl/strings/str_cat.h"
#include "api/conditions.h"
#include "base/status.h"
#include "controllers/plan.h"

namespace skiff::controllers {
namespace {

constexpr absl::Duration kCpuInitializationPeriod = absl::Minutes(5);
constexpr absl::Duration kInitialReadinessDelay = absl::Seconds(30);

// What a per-pod metric is compared with.
struct PerPodGoal {
  const autoscalingv2::MetricTarget* target = nullptr;
  std::string resource;   // Empty for a Pods metric.
  std::string container;  // Empty: all of the pod.

  bool is_utilization() const { return !resource.empty() && !target->has_average_value(); }
};

// A pod's weight is its request for a utilization target, and 1 for an average value.
struct PodGroup {
  int count = 0;
  double weight = 0;
  double millis = 0;
};

double TargetMillis(const api::QuantityProto& proto) {
  return static_cast<double>(
      api::Quantity::FromProto(proto).value_or(api::Quantity()).MilliValue());
}

api::QuantityProto MillisToProto(double millis) {
  constexpr double kLargestMillis = 9e18;
  return api::Quantity::FromMilli(
             static_cast<int64_t>(std::clamp(millis, -kLargestMillis, kLargestMillis)))
      .ToProto();
}

bool IsWithinTolerance(double ratio, const ScaledWorkload& workload) {
  return 1 - workload.tolerance_down <= ratio && ratio <= 1 + workload.tolerance_up;
}

// Whether the CPU sample may include the pod's start-up.
bool IsWarmingUp(const corev1::Pod& pod, const PodReading& sample, absl::Time now) {
  const auto* ready = api::FindCondition(pod.status().conditions(), "Ready");
  if (ready == nullptr || !pod.status().has_start_time()) return true;
  const absl::Time started = api::ToAbsl(pod.status().start_time());
  const absl::Time changed = api::ToAbsl(ready->last_transition_time());
  const bool unready = ready->status() == "False";
  if (now < started + kCpuInitializationPeriod) {
    return unready || sample.time < changed + sample.window;
  }
  return unready && changed < started + kInitialReadinessDelay;  // It has never been ready.
}

absl::StatusOr<double> RequestedMillis(const corev1::Pod& pod, const PerPodGoal& goal) {
  const auto& of_pod = pod.spec().resources().requests();
  if (goal.container.empty() && of_pod.count(goal.resource) != 0) {
    return TargetMillis(of_pod.at(goal.resource));
  }
  double sum = 0;
  for (const auto* list : {&pod.spec().containers(), &pod.spec().init_containers()}) {
    for (const corev1::Container& container : *list) {
      if (list != &pod.spec().containers() && container.restart_policy() != "Always") continue;
      if (!goal.container.empty() && container.name() != goal.container) continue;
      const auto request = container.resources().requests().find(goal.resource);
      if (request == container.resources().requests().end()) {
        return absl::FailedPreconditionError(absl::StrCat("missing request for ", goal.resource,
                                                          " in container ", container.name(),
                                                          " of Pod ", pod.metadata().name()));
      }
      sum += TargetMillis(request->second);
    }
  }
  return sum;
}

struct PodGroups {
  PodGroup ready;
  PodGroup unready;
  PodGroup missing;
};

absl::StatusOr<PodGroups> GroupPods(const PerPodGoal& goal, const MetricReading& reading,
                                    const ScaledWorkload& workload, absl::Time now) {
  PodGroups out;
  for (const api::ObjectPtr& object : workload.pods) {
    const auto& pod = object->As<corev1::Pod>();
    if (!IsPodActive(pod)) continue;
    const auto sample = reading.pods.find(pod.metadata().name());
    const bool sampled = sample != reading.pods.end();
    PodGroup* group = sampled ? &out.ready : &out.missing;
    if (pod.status().phase() == "Pending" ||
        (sampled && goal.resource == "cpu" && IsWarmingUp(pod, sample->second, now))) {
      group = &out.unready;
    }
    double weight = 1;
    if (goal.is_utilization()) {
      SKIFF_ASSIGN_OR_RETURN(weight, RequestedMillis(pod, goal));
    }
    ++group->count;
    group->weight += weight;
    if (group == &out.ready) group->millis += sample->second.millis;
  }
  if (out.ready.count == 0) {
    return absl::FailedPreconditionError(
        "did not receive metrics for targeted pods (pods might be unready)");
  }
  if (out.ready.weight <= 0) {
    return absl::FailedPreconditionError(absl::StrCat("the pods request no ", goal.resource));
  }
  return out;
}

absl::StatusOr<int32_t> PerPodReplicas(const PerPodGoal& goal, const MetricReading& reading,
                                       const ScaledWorkload& workload, absl::Time now,
                                       autoscalingv2::MetricValueStatus* current) {
  SKIFF_ASSIGN_OR_RETURN(const PodGroups groups, GroupPods(goal, reading, workload, now));
  const double scale = goal.is_utilization() ? 100 : 1;
  const double target = goal.is_utilization() ? goal.target->average_utilization()
                                              : TargetMillis(goal.target->average_value());
  if (target <= 0) return absl::InvalidArgumentError("the metric has no positive target");
  const auto level = [scale](const PodGroup& of) {
    return std::trunc(of.millis * scale / of.weight);
  };
  PodGroup counted = groups.ready;
  *current->mutable_average_value() = MillisToProto(counted.millis / counted.count);
  if (goal.is_utilization()) current->set_average_utilization(CeilReplicas(level(counted)));
  const double ratio = level(counted) / target;
  const auto assume = [&counted](const PodGroup& group, double millis_per_weight) {
    counted.count += group.count;
    counted.weight += group.weight;
    counted.millis += group.weight * millis_per_weight;
  };
  if (ratio > 1) {
    assume(groups.missing, 0);
    assume(groups.unready, 0);
  } else if (ratio < 1) {
    assume(groups.missing, goal.is_utilization() ? std::max(100.0, target) / 100 : target);
  }
  const double damped = level(counted) / target;
  if (IsWithinTolerance(damped, workload) || (ratio < 1) != (damped < 1)) {
    return workload.spec_replicas;
  }
  const int32_t replicas = CeilReplicas(damped * counted.count);
  if (counted.count == groups.ready.count) return replicas;
  // An assumption must not turn the direction of the change.
  return damped < 1 ? std::min(replicas, workload.spec_replicas)
                    : std::max(replicas, workload.spec_replicas);
}

// For Object and External metrics.
absl::StatusOr<int32_t> SingleValueReplicas(const autoscalingv2::MetricTarget& goal, double millis,
                                            const ScaledWorkload& workload,
                                            autoscalingv2::MetricValueStatus* current) {
  const bool average = goal.has_average_value() && (goal.type() != "Value" || !goal.has_value());
  const double target = TargetMillis(average ? goal.average_value() : goal.value());
  if (target <= 0) return absl::InvalidArgumentError("the metric has no positive target");
  if (average) {
    const int32_t replicas = workload.status_replicas;
    *current->mutable_average_value() = MillisToProto(std::ceil(millis / std::max(replicas, 1)));
    // While the workload has not reached its replica count, a tolerated ratio says nothing of it.
    const bool steady = replicas > 0 && replicas == workload.spec_replicas;
    return steady && IsWithinTolerance(millis / (target * replicas), workload)
               ? replicas
               : CeilReplicas(millis / target);
  }
  *current->mutable_value() = MillisToProto(millis);
  if (workload.spec_replicas == 0) return CeilReplicas(millis / target);
  if (IsWithinTolerance(millis / target, workload)) return workload.spec_replicas;
  if (workload.pods.empty()) {
    return absl::FailedPreconditionError("no pods returned by selector while calculating replicas");
  }
  const auto ready = std::count_if(workload.pods.begin(), workload.pods.end(), [](const auto& one) {
    const corev1::Pod& pod = one->template As<corev1::Pod>();
    return IsPodActive(pod) && api::IsPodReady(pod);
  });
  const int32_t replicas = CeilReplicas(millis / target * static_cast<double>(ready));
  return millis > target ? std::max(replicas, workload.spec_replicas) : replicas;
}

}  // namespace

int32_t CeilReplicas(double replicas) {
  return static_cast<int32_t>(
      std::clamp<double>(std::ceil(replicas), 0, std::numeric_limits<int32_t>::max()));
}

absl::StatusOr<ReplicaProposal> ProposeReplicas(const autoscalingv2::MetricSpec& metric,
                                                const MetricReading& reading,
                                                const ScaledWorkload& workload, absl::Time now) {
  ReplicaProposal out;
  out.status.set_type(metric.type());
  absl::StatusOr<int32_t> replicas;
  PerPodGoal goal;
  if (metric.type() == "Resource") {
    auto* status = out.status.mutable_resource();
    status->set_name(metric.resource().name());
    goal = {&metric.resource().target(), status->name(), ""};
    out.description = absl::StrCat(status->name(), " resource");
    replicas = PerPodReplicas(goal, reading, workload, now, status->mutable_current());
  } else if (metric.type() == "ContainerResource") {
    auto* status = out.status.mutable_container_resource();
    status->set_name(metric.container_resource().name());
    status->set_container(metric.container_resource().container());
    goal = {&metric.container_resource().target(), status->name(), status->container()};
    out.description = absl::StrCat(status->name(), " container resource");
    replicas = PerPodReplicas(goal, reading, workload, now, status->mutable_current());
  } else if (metric.type() == "Pods") {
    auto* status = out.status.mutable_pods();
    *status->mutable_metric() = metric.pods().metric();
    goal.target = &metric.pods().target();
    out.description = absl::StrCat("pods metric ", status->metric().name());
    replicas = PerPodReplicas(goal, reading, workload, now, status->mutable_current());
  } else if (metric.type() == "Object") {
    auto* status = out.status.mutable_object();
    *status->mutable_metric() = metric.object().metric();
    *status->mutable_described_object() = metric.object().described_object();
    out.description =
        absl::StrCat(status->described_object().kind(), " metric ", status->metric().name());
    replicas = SingleValueReplicas(metric.object().target(), reading.millis, workload,
                                   status->mutable_current());
  } else {
    auto* status = out.status.mutable_external();
    *status->mutable_metric() = metric.external().metric();
    out.description = absl::StrCat("external metric ", status->metric().name());
    replicas = SingleValueReplicas(metric.external().target(), reading.millis, workload,
                                   status->mutable_current());
  }
  SKIFF_ASSIGN_OR_RETURN(out.replicas, std::move(replicas));
  if (goal.is_utilization()) out.description += " utilization (percentage of request)";
  return out;
}

}  // namespace skiff::controllers
