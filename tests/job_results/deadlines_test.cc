// How the Job controller judges a deadline, and which deadline the kubelet gives to a shim.
#include <catch2/catch.hpp>

#include "api/codec.h"
#include "api/time.h"
#include "client/run_protocol.h"
#include "controllers/job.h"
#include "node/termination/shim_limits.h"

namespace skiff {
namespace {

absl::Time At(int seconds) { return absl::FromUnixSeconds(1'800'000'000 + seconds); }

std::unique_ptr<corev1::Pod> PodOfJob() {
  auto pod = std::make_unique<corev1::Pod>();
  REQUIRE(api::DecodeJson(R"({"metadata": {"name": "p", "uid": "p", "labels": {"a": "b"},
      "finalizers": ["batch.kubernetes.io/job-tracking"], "ownerReferences": [
        {"apiVersion": "batch/v1", "kind": "Job", "name": "j", "uid": "j", "controller": true}]},
      "spec": {"nodeName": "n", "terminationGracePeriodSeconds": 30,
               "containers": [{"name": "main"}]}})",
                          pod.get())
              .ok());
  *pod->mutable_metadata()->mutable_creation_timestamp() = api::MakeTime(At(0));
  return pod;
}

TEST_CASE("AJobIsJudgedByWhenItsPodEnded") {
  struct Row {
    const char* phase;
    int ended;
    int retries;
    int listed;  // When the controller started.
    int now;
    std::string reason;
  };
  const Row rows[] = {{"Succeeded", 9, 0, 100, 100, "CompletionsReached"},
                      {"Succeeded", 10, 0, 100, 100, "DeadlineExceeded"},
                      {"Failed", 9, 0, 100, 100, "BackoffLimitExceeded"},
                      {"Failed", 9, 1, 100, 100, "DeadlineExceeded"},
                      {"Failed", 15, 0, 100, 100, "DeadlineExceeded"},
                      {"Succeeded", 5000, 0, -100, 8, "CompletionsReached"},  // A wrong clock.
                      {"Running", 0, 0, 100, 101, ""},
                      {"Pending", 0, 0, 100, 101, ""},
                      {"Running", 0, 0, 100, 120, "DeadlineExceeded"},
                      {"Running", 0, 0, -100, 10, "DeadlineExceeded"}};
  for (const Row& row : rows) {
    CAPTURE(row.phase, row.ended, row.retries, row.now);
    auto job = std::make_unique<batchv1::Job>();
    REQUIRE(api::DecodeJson(R"({"metadata": {"name": "j", "uid": "j"}, "spec": {"completions": 1,
        "parallelism": 1, "activeDeadlineSeconds": 10, "selector": {"matchLabels": {"a": "b"}}}})",
                            job.get())
                .ok());
    job->mutable_spec()->set_backoff_limit(row.retries);
    *job->mutable_status()->mutable_start_time() = api::MakeTime(At(0));
    auto pod = PodOfJob();
    pod->mutable_status()->set_phase(row.phase);
    if (row.ended > 0) {
      auto* state = pod->mutable_status()->add_container_statuses()->mutable_state();
      *state->mutable_terminated()->mutable_finished_at() = api::MakeTime(At(row.ended));
    }
    const controllers::Plan plan =
        controllers::ReconcileJob({.job = api::Object::Make(std::move(job)),
                                   .pods = {api::Object::Make(std::move(pod))},
                                   .now = At(row.now),
                                   .listed_at = At(row.listed)});
    REQUIRE(!plan.writes.empty());
    const auto& conditions =
        dynamic_cast<const batchv1::Job&>(*plan.writes.back().object).status().conditions();
    CHECK((conditions.empty() ? "" : conditions[0].reason()) == row.reason);
  }
}

TEST_CASE("TheShimGetsTheEarlierDeadline") {
  const auto pod = PodOfJob();
  auto& annotations = *pod->mutable_metadata()->mutable_annotations();
  CHECK(node::ShimDeadlineOf(*pod, At(1)) == absl::InfiniteFuture());
  annotations[client::kJobDeadlineAnnotation] = api::FormatTime(At(60));
  CHECK(node::ShimDeadlineOf(*pod, At(1)) == At(62));
  annotations[client::kRunAnnotation] = "true";
  CHECK(node::ShimDeadlineOf(*pod, At(1)) == At(60));
  CHECK(node::ShimDeadlineOf(*pod, At(3600)) == At(3660));  // The node's clock is ahead.
  pod->mutable_spec()->set_active_deadline_seconds(100);
  CHECK(node::ShimDeadlineOf(*pod, At(1)) == At(60));
  pod->mutable_metadata()->clear_owner_references();
  CHECK(node::ShimDeadlineOf(*pod, At(1)) == At(101));
  pod->mutable_spec()->mutable_containers(0)->mutable_lifecycle()->mutable_pre_stop();
  CHECK(node::ShimDeadlineOf(*pod, At(1)) == At(133));
}

}  // namespace
}  // namespace skiff
