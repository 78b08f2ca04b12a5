#include "node/volumes/nfs_mount.h"

#include <sys/mount.h>
#include <unistd.h>

#include <catch2/catch.hpp>
#include <cerrno>

#include "node/volumes/timed_syscall.h"

namespace skiff::node {
namespace {

TEST_CASE("NfsTriesEachVersionFromTheNewest") {
  const auto calls = NfsMountCalls({"files", "/export", false, {}}, "10.96.0.7");
  REQUIRE(calls.size() == 4);
  CHECK(calls.front().source == "10.96.0.7:/export");
  CHECK(calls.front().flags == 0);
  CHECK(calls.front().data == "addr=10.96.0.7,vers=4.2");
  CHECK(calls.back().data == "addr=10.96.0.7,vers=3");
}

TEST_CASE("NfsMountOptionsBecomeFlagsAndData") {
  const auto calls =
      NfsMountCalls({"files", "/a", true, {"hard,noatime", "nfsvers=4.1"}}, "fd00::1");
  REQUIRE(calls.size() == 1);
  CHECK(calls[0].source == "[fd00::1]:/a");
  CHECK(calls[0].flags == (MS_RDONLY | MS_NOATIME));
  CHECK(calls[0].data == "addr=fd00::1,hard,nfsvers=4.1");
}

TEST_CASE("AHelperProcessReturnsItsResultOrIsKilled") {
  const auto result = RunInHelperProcess([] { return ENODEV; }, absl::Minutes(1));
  REQUIRE(result.ok());
  CHECK(*result == ENODEV);
  CHECK(absl::IsDeadlineExceeded(
      RunInHelperProcess([] { return pause(); }, absl::Milliseconds(10)).status()));
}

}  // namespace
}  // namespace skiff::node
