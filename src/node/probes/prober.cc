#include "node/probes/prober.h"

#include <algorithm>

namespace skiff::node {
namespace {

constexpr absl::Duration kFirstPause = absl::Milliseconds(100);
constexpr int kMostEarly = 10;
constexpr absl::Duration kShortestEagerPause = absl::Milliseconds(2);
constexpr absl::Duration kLongestEagerPause = absl::Milliseconds(500);

absl::Duration PeriodOf(const corev1::Probe& probe) {
  return absl::Seconds(std::max(probe.period_seconds(), 1));
}

}  // namespace

Prober::Prober(Executor* loop, WorkPool* pool, ProbeKind kind, corev1::Probe probe,
               absl::Duration age, std::function<absl::Status()> ask, Listener listener)
    : loop_(loop),
      pool_(pool),
      kind_(kind),
      probe_(std::move(probe)),
      ask_(std::move(ask)),
      listener_(std::move(listener)),
      healthy_(kind == ProbeKind::kLiveness) {
  // A clock that was set makes no delay longer.
  const absl::Duration delay =
      std::max(absl::Seconds(probe_.initial_delay_seconds()) - std::max(age, absl::ZeroDuration()),
               absl::ZeroDuration());
  due_ = loop_->clock().Monotonic() + delay;
  Schedule(delay);
}

Prober::~Prober() {
  *alive_ = false;
  if (timer_ != 0) loop_->Cancel(timer_);
}

void Prober::Schedule(absl::Duration delay) {
  timer_ = loop_->PostAfter(delay, [this] {
    timer_ = 0;
    Ask();
  });
}

void Prober::Ask() {
  const absl::Duration now = loop_->clock().Monotonic();
  counts_ = now >= due_;
  if (counts_) {
    due_ = now + PeriodOf(probe_);
    early_ = 0;
  }
  pool_->Run([this, loop = loop_, ask = ask_, alive = alive_] {
    absl::Status answer = ask();
    loop->Post([this, alive, answer = std::move(answer)] {
      if (*alive) OnAnswer(answer);
    });
  });
}

void Prober::OnAnswer(const absl::Status& answer) {
  const std::string why(answer.message());
  if (listener_.counted && (answer.ok() || counts_)) {
    const char* const failure = absl::IsFailedPrecondition(answer) ? "unknown" : "failed";
    listener_.counted(answer.ok() ? "successful" : failure);
  }
  if (absl::IsFailedPrecondition(answer)) {
    Schedule(std::max(due_ - loop_->clock().Monotonic(), absl::ZeroDuration()));
    if (counts_ && listener_.errored) listener_.errored(why);
    return;
  }
  const bool before = healthy_;
  bool tell = false;
  if (answer.ok()) {
    failures_ = 0;
    ++successes_;
    if (!healthy_ && successes_ >= std::max(probe_.success_threshold(), 1)) {
      healthy_ = tell = true;
      done_ = kind_ == ProbeKind::kStartup;
    }
  } else {
    successes_ = 0;
    if (counts_) {
      ++failures_;
      if (failures_ == std::max(probe_.failure_threshold(), 1)) {
        healthy_ = false;
        tell = true;
      }
    }
  }
  if (!done_) {
    absl::Duration pause = std::max(due_ - loop_->clock().Monotonic(), absl::ZeroDuration());
    const bool hurries = kind_ != ProbeKind::kLiveness && !before && !healthy_ && !answer.ok();
    if (hurries && early_ < kMostEarly) pause = std::min(pause, kFirstPause * ++early_);
    if (healthy_) eager_since_.reset();
    if (eager_since_) {
      const absl::Duration waited = loop_->clock().Monotonic() - *eager_since_;
      pause = std::min(pause, std::clamp(waited / 8, kShortestEagerPause, kLongestEagerPause));
    }
    Schedule(pause);
  }
  // Last, for the listener may end this prober.
  const Listener listener = listener_;
  const bool healthy = healthy_;
  const bool failed = !answer.ok() && counts_;
  const std::shared_ptr<bool> alive = alive_;
  if (failed && listener.failed) listener.failed(why);
  if (tell && *alive) listener.opinion(healthy, why);
}

}  // namespace skiff::node
