#include "controllers/sleep/sleep_plan.h"

#include <catch2/catch.hpp>

#include "absl/strings/str_cat.h"
#include "api/storage.h"
#include "k8s.io/api/discovery/v1/generated.pb.h"
#include "tests/api/from_json.h"

namespace skiff::controllers {
namespace {

using api::SleepPhase;
using SleepState = SleepMemory::State;

api::ObjectPtr IdleService(SleepPhase phase) {
  return api::ObjectFromJson<corev1::Service>(absl::StrCat(
      R"({"metadata":{"name":"web","annotations":{"skiff.dev/idle-after":"10m"}},
          "spec":{"clusterIP":"10.96.0.5","selector":{"app":"web"},
                  "ports":[{"port":80,"protocol":"TCP","targetPort":"http"}]},
          "status":{"conditions":[{"type":"skiff.dev/Asleep","reason":")",
      api::SleepPhaseName(phase), R"("}]}})"));
}

struct SleepCase {
  const char* name;
  SleepPhase before;
  int replicas = 2;
  int ready = 2;  // The pods that the workload and the slices show.
  const char* remembered = "";
  SleepState state = SleepState::kRunning;
  int seconds_in_state = 600;
  bool busy = false;
  bool confirmed = false;
  const char* node_problem = "";
  SleepPhase phase;
  int replicas_after = 2;
};

SleepObserved ObservedOf(const SleepCase& one) {
  auto deployment = std::make_unique<appsv1::Deployment>();
  (*deployment->mutable_spec()->mutable_template_()->mutable_metadata()->mutable_labels())["app"] =
      "web";
  if (*one.remembered != '\0') {
    (*deployment->mutable_metadata()->mutable_annotations())[api::kAsleepReplicasAnnotation] =
        one.remembered;
  }
  deployment->mutable_spec()->set_replicas(one.replicas);
  deployment->mutable_status()->set_replicas(one.ready);
  deployment->mutable_status()->set_ready_replicas(one.ready);
  deployment->mutable_status()->set_updated_replicas(one.ready);
  auto slice = std::make_unique<discoveryv1::EndpointSlice>();
  for (int i = 0; i < one.ready; ++i) slice->add_endpoints();
  return {.services = {{IdleService(one.before),
                        {api::Object::Make(std::move(slice))},
                        one.busy,
                        one.confirmed}},
          .workloads = {api::Object::Make(std::move(deployment))},
          .slices_revision = 77,
          .node_problem = one.node_problem,
          .now = absl::FromUnixSeconds(1'000'000)};
}

template <typename T>
const T& PlannedObject(const Plan& plan, size_t index) {
  REQUIRE(plan.writes.size() > index);
  REQUIRE(plan.writes[index].object->GetDescriptor() == T::descriptor());
  return static_cast<const T&>(*plan.writes[index].object);
}

TEST_CASE("the phase of a sleeping Service and the replicas of its workload") {
  using enum SleepPhase;
  const SleepCase one = GENERATE(values<SleepCase>({
      {.name = "not yet idle", .before = kAwake, .seconds_in_state = 599, .phase = kAwake},
      {.name = "idle", .before = kAwake, .phase = kIdle},
      {.name = "a new leader waits", .before = kAwake, .state = {}, .phase = kAwake},
      {.name = "busy", .before = kAwake, .busy = true, .phase = kAwake},
      {.name = "a node does not report", .before = kAwake, .node_problem = "x", .phase = kAwake},
      {.name = "not confirmed", .before = kIdle, .phase = kIdle},
      {.name = "a connection in time", .before = kIdle, .busy = true, .phase = kAwake},
      {.name = "confirmed",
       .before = kIdle,
       .confirmed = true,
       .phase = kAsleep,
       .replicas_after = 0},
      {.name = "a rollout",
       .before = kAwake,
       .ready = 1,
       .state = SleepState::kStarting,
       .phase = kAwake},
      {.name = "never ready",
       .before = kWaking,
       .ready = 0,
       .state = SleepState::kStarting,
       .seconds_in_state = 720,
       .phase = kIdle},
      {.name = "asleep",
       .before = kAsleep,
       .replicas = 0,
       .ready = 0,
       .remembered = "2",
       .phase = kAsleep,
       .replicas_after = 0},
      {.name = "a connection",
       .before = kAsleep,
       .replicas = 0,
       .ready = 0,
       .remembered = "2",
       .busy = true,
       .phase = kWaking},
      {.name = "the old pods are still there",
       .before = kAsleep,
       .replicas = 0,
       .remembered = "2",
       .busy = true,
       .phase = kAsleep,
       .replicas_after = 0},
      {.name = "the old pods stay",
       .before = kAsleep,
       .replicas = 0,
       .remembered = "2",
       .state = SleepState::kAsleep,
       .busy = true,
       .phase = kWaking},
      {.name = "scaled up",
       .before = kAsleep,
       .replicas = 1,
       .ready = 0,
       .remembered = "2",
       .phase = kWaking,
       .replicas_after = 1},
      {.name = "ready", .before = kWaking, .ready = 1, .busy = true, .phase = kAwake},
      {.name = "scaled to zero",
       .before = kAsleep,
       .replicas = 0,
       .ready = 0,
       .busy = true,
       .phase = kScaledToZero,
       .replicas_after = 0},
  }));
  INFO(one.name);
  const SleepObserved observed = ObservedOf(one);
  SleepMemory memory{one.state, observed.now - absl::Seconds(one.seconds_in_state)};
  const Plan plan = PlanSleep(observed, &memory);
  const auto& workload = PlannedObject<appsv1::Deployment>(plan, 0);
  const auto& service = PlannedObject<corev1::Service>(plan, 1);
  CHECK(api::SleepPhaseOf(service) == one.phase);
  CHECK(workload.spec().replicas() == one.replicas_after);
  CHECK(api::AsleepReplicasOf(workload) == (one.phase == kAsleep ? 2 : 0));
  CHECK(api::AnnotationValue(workload.metadata(), api::kWakePortsAnnotation) == "http/TCP");
  CHECK(api::SleepState::Of(service.metadata()).stale_slices_revision ==
        (one.phase == kWaking && one.ready == 0 ? 77 : 0));
}

TEST_CASE("a StatefulSet that deletes its claims when it is scaled down does not sleep") {
  SleepObserved observed = ObservedOf({.name = "", .before = SleepPhase::kIdle, .confirmed = true});
  observed.workloads = {api::ObjectFromJson<appsv1::StatefulSet>(
      R"({"spec":{"replicas":1,"volumeClaimTemplates":[{}],
                  "persistentVolumeClaimRetentionPolicy":{"whenScaled":"Delete"}},
          "status":{"replicas":1,"readyReplicas":1,"updatedReplicas":1}})")};
  SleepMemory memory{SleepState::kRunning, absl::UnixEpoch()};
  const Plan plan = PlanSleep(observed, &memory);
  CHECK(api::SleepPhaseOf(PlannedObject<corev1::Service>(plan, 0)) == SleepPhase::kUnsupported);
  CHECK(plan.writes.size() == 1);
}

TEST_CASE("a cluster without a pod network puts nothing to sleep") {
  SleepObserved observed = ObservedOf({.name = "", .before = SleepPhase::kIdle, .confirmed = true});
  observed.has_pod_network = false;
  SleepMemory memory{SleepState::kRunning, absl::UnixEpoch()};
  const Plan plan = PlanSleep(observed, &memory);
  CHECK(api::SleepPhaseOf(PlannedObject<corev1::Service>(plan, 0)) == SleepPhase::kUnsupported);
}

}  // namespace
}  // namespace skiff::controllers
