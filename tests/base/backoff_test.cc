#include "base/backoff.h"

#include <catch2/catch.hpp>
#include <limits>
#include <vector>

namespace skiff {
namespace {

using absl::Milliseconds;

TEST_CASE("BackoffDoublesUpToItsLongestDelay") {
  struct Row {
    Backoff backoff;
    std::vector<int> delays_ms;
  };
  const Row rows[] = {
      {{Milliseconds(50), Milliseconds(300)}, {50, 100, 200, 300, 300}},
      {{Milliseconds(1), Milliseconds(4)}, {1, 2, 4, 4}},
      {{Milliseconds(7), Milliseconds(7)}, {7, 7}},
      {{Milliseconds(9), Milliseconds(5)}, {5, 5}},
      {{Milliseconds(250)}, {250, 500, 1000, 2000}},
      {{absl::ZeroDuration(), Milliseconds(5)}, {0, 0}},
  };
  for (const Row& row : rows) {
    absl::Duration delay;
    int failures = 0;
    for (const int expected_ms : row.delays_ms) {
      CAPTURE(row.backoff.first, row.backoff.longest, failures);
      delay = row.backoff.Next(delay);
      CHECK(delay == Milliseconds(expected_ms));
      CHECK(row.backoff.Delay(failures++) == Milliseconds(expected_ms));
    }
  }
}

TEST_CASE("BackoffAcceptsAnyCountOfFailures") {
  constexpr Backoff kBackoff{absl::Seconds(10), absl::Minutes(5)};
  CHECK(kBackoff.Delay(-1) == absl::Seconds(10));
  for (const int failures : {31, 32, 63, 64, std::numeric_limits<int>::max()}) {
    CHECK(kBackoff.Delay(failures) == absl::Minutes(5));
  }
  CHECK(kBackoff.Next(absl::InfiniteDuration()) == absl::Minutes(5));
}

TEST_CASE("JitterStaysInTheUpperHalfAndRepeatsFromASeed") {
  Rng rng(7), same(7);
  absl::Duration least = absl::InfiniteDuration(), most;
  for (int i = 0; i < 200; ++i) {
    const absl::Duration delay = WithJitter(absl::Seconds(1), rng);
    REQUIRE(delay == WithJitter(absl::Seconds(1), same));
    least = std::min(least, delay);
    most = std::max(most, delay);
  }
  CHECK(least >= Milliseconds(500));
  CHECK(least < Milliseconds(550));
  CHECK(most > Milliseconds(950));
  CHECK(most <= Milliseconds(1000));
}

}  // namespace
}  // namespace skiff
