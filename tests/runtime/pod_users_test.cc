// The host IDs that pods with a user namespace get.
#include "runtime/linux/pod_users.h"

#include <catch2/catch.hpp>

namespace skiff::runtime {
namespace {

TEST_CASE("PodIdsComeFromSubuidOrTheDefault") {
  const auto ranges = [](const char* subuid) {
    const PodIdRanges chosen = ChoosePodIds(subuid, "").value();
    return std::pair<int64_t, int64_t>(chosen.first_id, chosen.count);
  };
  using Ranges = std::pair<int64_t, int64_t>;
  CHECK(ranges("") == Ranges(0x70000000, 4094));
  CHECK(ranges("jane:100000:65536\nnot an entry\n:::\n") == Ranges(0x70000000, 4094));
  CHECK(ranges("jane:100000:65536\nskiff-pods:1000000:200000\n") == Ranges(1000000, 3));
  // The last range would end with 4294967295, which is no ID.
  CHECK(ranges("skiff-pods:4294836224:131072") == Ranges(4294836224, 1));
}

TEST_CASE("UnusablePodIdsAreRejected") {
  for (const char* subuid :
       {"skiff-pods:0:131072", "skiff-pods:100000:65535", "skiff-pods:4294901760:65536",
        "skiff-pods:many", "skiff-pods:100000:-1", "jane:1879048192:1",
        "skiff-pods:100000:65536\njane:165535:1"}) {
    CAPTURE(subuid);
    CHECK(absl::IsFailedPrecondition(ChoosePodIds(subuid, "").status()));
  }
  CHECK(absl::IsFailedPrecondition(ChoosePodIds("", "jane:1879048192:1").status()));
}

}  // namespace
}  // namespace skiff::runtime
