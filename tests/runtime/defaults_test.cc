// The pure rules behind a container's defaults. tests/python/container_*_test.py check the results.
#include <signal.h>

#include <catch2/catch.hpp>

#include "runtime/linux/cgroup.h"
#include "runtime/linux/mounts.h"
#include "runtime/signals.h"

namespace skiff::runtime {
namespace {

TEST_CASE("CpuSharesBecomeTheWeightsOfRunc") {
  const std::pair<int64_t, int64_t> rows[] = {{1, 1},      {2, 1},          {3, 2},
                                              {102, 17},   {256, 35},       {1024, 100},
                                              {2048, 174}, {262144, 10000}, {1'000'000, 10000}};
  for (const auto& [shares, weight] : rows) CHECK(CpuWeight(shares) == weight);
}

TEST_CASE("SignalsAreParsedInEverySpelling") {
  for (const char* text : {"SIGQUIT", "QUIT", "sigquit", "3"}) CHECK(ParseSignal(text) == SIGQUIT);
  CHECK(ParseSignal("SIGWINCH") == SIGWINCH);
  CHECK(ParseSignal("SIGIO") == SIGIO);
  CHECK(ParseSignal("SIGRTMIN+3") == 37);
  CHECK(ParseSignal("RTMAX-1") == 63);
  for (const char* text : {"", "0", "-1", "65", "SIG", "SIGNOTHING", "RTMAX+1", "RTMINx"}) {
    CHECK_FALSE(ParseSignal(text).has_value());
  }
}

TEST_CASE("ParentsAreMountedFirstAndEqualsKeepTheirOrder") {
  std::vector<Mount> mounts = {{"1", "/a/b/c"}, {"2", "/z/"}, {"3", "a/b"}, {"4", "//a/./x/.."}};
  SortMounts(&mounts);
  std::string order;
  for (const Mount& mount : mounts) order += mount.source + CleanMountPath(mount.target) + " ";
  CHECK(order == "2/z 4/a 3/a/b 1/a/b/c ");
}

}  // namespace
}  // namespace skiff::runtime
