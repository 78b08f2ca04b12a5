// Exponential back-off: the delays between the attempts of an operation that keeps failing.
//
//   constexpr Backoff kDialBackoff{absl::Milliseconds(50), absl::Seconds(5)};
//   loop->PostAfter(kDialBackoff.Delay(failures_++), ...);  // With a count of failures,
//   delay_ = kDialBackoff.Next(delay_);                     // or with the previous delay.
//
// A Backoff has no state and reads no clock, so a run on a virtual clock repeats from its seed.
//
// Threads: any.
#pragma once

#include <algorithm>

#include "absl/time/time.h"
#include "base/rng.h"

namespace skiff {

// The delays are `first`, twice `first`, and so on, up to `longest`.
struct Backoff {
  absl::Duration first;
  absl::Duration longest = absl::InfiniteDuration();

  // Returns the delay after a failure that follows `earlier_failures` others in a row.
  absl::Duration Delay(int earlier_failures) const {
    // A Duration saturates, so the product cannot overflow.
    return std::min(first * (int64_t{1} << std::clamp(earlier_failures, 0, 62)), longest);
  }

  // Returns the delay that follows `previous`, which is zero before the first failure.
  absl::Duration Next(absl::Duration previous) const {
    return std::min(std::max(2 * previous, first), longest);
  }
};

// Returns a random delay between half of `delay` and all of it, so that clients that failed
// together do not retry together. Draws one number from `rng`.
inline absl::Duration WithJitter(absl::Duration delay, Rng& rng) {
  return delay * (0.5 + rng.Unit() / 2);
}

}  // namespace skiff
