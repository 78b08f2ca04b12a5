// Job::Logs, which has no C form. tests/python/job_calls_test.py covers the other Job calls.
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

}  // namespace
}  // namespace skiff
