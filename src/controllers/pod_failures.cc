#include "controllers/pod_failures.h"

#include "base/backoff.h"

namespace skiff::controllers {
namespace {

constexpr absl::Duration kFirstPause = absl::Seconds(1);
constexpr absl::Duration kLongestPause = absl::Minutes(15);

}  // namespace

void NoteFailure(absl::Time now, PodFailures* failures) {
  // What has long gone well begins anew.
  if (now - failures->last > 2 * kLongestPause) failures->count = 0;
  ++failures->count;
  failures->last = now;
}

absl::Time PauseEnd(const PodFailures& failures, absl::Time now) {
  // One that lies ahead was noted by a clock that was set since.
  if (failures.count == 0 || failures.last > now) return absl::InfinitePast();
  return failures.last + Backoff{kFirstPause, kLongestPause}.Delay(failures.count - 1);
}

}  // namespace skiff::controllers
