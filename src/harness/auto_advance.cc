#include "harness/auto_advance.h"

#include <algorithm>
#include <set>
#include <string>
#include <utility>

namespace skiff::harness {
namespace {

// In real time.
constexpr absl::Duration kAdvanceTick = absl::Milliseconds(25);
constexpr absl::Duration kClientPause = absl::Milliseconds(100);
// A client that writes all the time delays a jump by no more than this.
constexpr absl::Duration kLongestClientPause = absl::Seconds(1);
// Requests wait during a step, so a long jump takes many, with gaps between them.
constexpr absl::Duration kLongestAdvanceStep = absl::Milliseconds(10);
constexpr absl::Duration kBetweenAdvanceSteps = absl::Milliseconds(1);
// In virtual time.
constexpr absl::Duration kLongestJump = absl::Minutes(1);

}  // namespace

AutoAdvance::AutoAdvance(Parts parts) : parts_(std::move(parts)) {
  paced_until_ = stage_began_ = paused_until_ = machine_.Monotonic();
  loop_.PostAfter(kAdvanceTick, [this] { Tick(); });
}

void AutoAdvance::Tick() {
  bool more = false;
  {
    MutexLock lock(parts_.harness_calls);
    parts_.time->Run([&] {
      more = Step();
      revision_ = Revision();
    });
  }
  loop_.PostAfter(more ? kBetweenAdvanceSteps : kAdvanceTick, [this] { Tick(); });
}

bool AutoAdvance::Step() {
  const absl::Duration began = machine_.Monotonic();
  if (Revision() != revision_) {
    paused_until_ = std::min(began + kClientPause, stage_began_ + kLongestClientPause);
  }
  if (!parts_.time->Advance(began - std::exchange(paced_until_, began))) return false;
  if (began < paused_until_) return false;
  UpdateNodes();
  do {
    const absl::Time now = parts_.time->clock().Now();
    const AwaitedWork work =
        FindAwaitedWork(*parts_.control_plane->store().snapshot(), nodes_, parts_.rules.get(), now);
    const bool new_stage = std::exchange(signature_, work.signature) != work.signature;
    if (new_stage || work.next == absl::InfiniteFuture()) {
      Pause();
      return false;
    }
    Jump(std::min(work.next - now, kLongestJump));
  } while (machine_.Monotonic() - began < kLongestAdvanceStep && !parts_.time->stuck());
  return true;
}

void AutoAdvance::Pause() {
  stage_began_ = machine_.Monotonic();
  paused_until_ = stage_began_ + kClientPause;
}

void AutoAdvance::UpdateNodes() {
  const absl::Time now = parts_.time->clock().Now();
  const auto live = parts_.nodes->Heartbeats();
  SimulatedNodes next;
  for (const std::string& name : parts_.nodes->names()) {
    const auto known = nodes_.lost.find(name);
    if (live.contains(name)) {
      next.live.insert(name);
    } else {  // Restoring the cluster may have set the clock back.
      next.lost[name] = known == nodes_.lost.end() ? now : std::min(known->second, now);
    }
  }
  nodes_ = std::move(next);
}

// Other nodes renew their Leases in real time, so a jump does not count as their silence.
void AutoAdvance::Jump(absl::Duration time) {
  std::set<std::string> others;
  parts_.control_plane->store().snapshot()->Scan(
      store::Prefix(api::ResourceOf<corev1::Node>()), "",
      [&](absl::string_view, const api::ObjectPtr& node) {
        const std::string& name = node->meta().name();
        if (!nodes_.live.contains(name) && !nodes_.lost.contains(name)) others.insert(name);
        return true;
      });
  parts_.control_plane->controllers().SkipSilence(others, time);
  parts_.time->Advance(time);
}

}  // namespace skiff::harness
