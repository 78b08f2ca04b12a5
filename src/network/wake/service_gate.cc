#include "network/wake/service_gate.h"

#include <utility>

namespace skiff::network {

void ServiceGate::Enter() {
  MutexLock lock(&mutex_);
  ++requests_;
}

void ServiceGate::Leave(const void* request, bool timed_out) {
  MutexLock lock(&mutex_);
  --requests_;
  used_ = true;
  held_.erase(request);
  if (timed_out && signal_) signal_(Signal::kTimedOut);
}

ServiceGate::Passage ServiceGate::Pass(const void* request, const std::string& port_name,
                                       std::function<void()> changed) {
  MutexLock lock(&mutex_);
  const bool was_held = held_.erase(request) != 0;
  if (!state_.holds) return {Outcome::kPlainService};
  if (const auto found = state_.backends.find(port_name); found != state_.backends.end()) {
    return {Outcome::kOpen, found->second};
  }
  const bool full = !was_held && held_.size() >= state_.settings.max_held;
  if (!was_held && signal_) signal_(full ? Signal::kFull : Signal::kHeld);
  if (full) return {Outcome::kFull};
  held_[request] = std::move(changed);
  return {.outcome = Outcome::kHeld, .timeout = state_.settings.wake_timeout};
}

void ServiceGate::Set(State state) {
  MutexLock lock(&mutex_);
  state_ = std::move(state);
  if (state_.holds && state_.backends.empty()) return;
  for (const auto& [request, changed] : held_) changed();
}

bool ServiceGate::TakeActivity() {
  MutexLock lock(&mutex_);
  return std::exchange(used_, false) || requests_ > 0;
}

void ServiceGate::Detach() {
  MutexLock lock(&mutex_);
  signal_ = nullptr;
}

}  // namespace skiff::network
