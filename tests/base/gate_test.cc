#include "base/gate.h"

#include <catch2/catch.hpp>
#include <optional>

namespace skiff {
namespace {

TEST_CASE("AShutGateAdmitsOnlyTheStepsOfACallThatIsInside") {
  Gate gate;
  std::optional<Gate::Pass> call(std::in_place, &gate);
  REQUIRE(gate.Shut());
  CHECK_FALSE(Gate::Pass(&gate).entered());
  const Gate::Reentry reentry;
  CHECK(Gate::Pass(&gate).entered());
  call.reset();
  CHECK_FALSE(Gate::Pass(&gate).entered());
}

}  // namespace
}  // namespace skiff
