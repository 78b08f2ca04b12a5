// Job::Logs and MapJobs, which have no C form. tests/python/job_calls_test.py covers the others.
#include <catch2/catch.hpp>

#include "skiff/jobs.h"

namespace skiff {
namespace {

TEST_CASE("TheLogOfANamedContainerIsEmptyUntilItStarts") {
  ClusterOptions options;
  options.runtime = RuntimeKind::kFake;
  options.clock = ClockKind::kVirtual;
  const auto cluster = Cluster::Open(std::move(options));
  REQUIRE(cluster.ok());
  const auto pending = (*cluster)->Run({.image = "x", .cpu = "4096"});
  const auto done =
      (*cluster)->Run({.image = "x", .annotations = {{"fake.skiff.dev/output", "a"}}});
  REQUIRE(pending.ok());
  REQUIRE(done.ok());
  REQUIRE(done->Wait(absl::Minutes(1)).ok());
  CHECK(done->Logs("main").value_or("error") == "a\n");
  CHECK(absl::IsNotFound(done->Logs("other").status()));
  CHECK(pending->Logs("main").value_or("error").empty());
  CHECK(absl::IsNotFound(pending->Logs("other").status()));
  REQUIRE(pending->Cancel(absl::Minutes(1)).ok());  // This deletes the pod.
  CHECK(pending->Logs("main").value_or("error").empty());
}

TEST_CASE("MapJobsReadsLazilyAndReportsEachItem") {
  ClusterOptions options;
  options.runtime = RuntimeKind::kFake;
  options.clock = ClockKind::kVirtual;
  const auto cluster = Cluster::Open(std::move(options));
  REQUIRE(cluster.ok());
  const std::vector<RunOptions> items = {
      {.image = "x", .annotations = {{"fake.skiff.dev/output", "a"}}},
      {.image = "x", .user = "root"},
      {.image = "x", .annotations = {{"fake.skiff.dev/exit-code", "3"}}, .stdin_data = "in"}};
  size_t taken = 0;
  std::vector<std::string> seen;
  MapJobs(
      cluster->get(),
      [&]() -> std::optional<RunOptions> {
        CHECK(taken < seen.size() + 2);
        return taken < items.size() ? std::optional(items[taken++]) : std::nullopt;
      },
      [&](const absl::StatusOr<JobOutput>& done) {
        seen.push_back(done.ok() ? done->out + done->cause : "error");
      },
      2);
  CHECK(seen == std::vector<std::string>{"a\n", "error", "ExitCode"});
  CHECK((*cluster)->List({"jobs"}).value_or("").find("run-") == std::string::npos);
}

}  // namespace
}  // namespace skiff
