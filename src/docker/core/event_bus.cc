#include "docker/core/event_bus.h"

#include <algorithm>
#include <utility>

#include "base/clock.h"

namespace skiff::docker {

void EventBus::Publish(Event event) {
  MutexLock lock(&mutex_);
  if (event.time == absl::InfinitePast()) event.time = SystemClock().Now();
  if (events_.size() == kKeptEvents) events_.pop_front();
  events_.push_back(std::move(event));
  ++end_;
  changed_.NotifyAll();
}

uint64_t EventBus::end() const {
  MutexLock lock(&mutex_);
  return end_;
}

std::vector<Event> EventBus::Read(uint64_t* position, absl::Duration timeout,
                                  absl::FunctionRef<bool()> stop) {
  MutexLock lock(&mutex_);
  changed_.AwaitFor(&mutex_, timeout,
                    [&]() ABSL_NO_THREAD_SAFETY_ANALYSIS { return *position < end_ || stop(); });
  const auto count = static_cast<ptrdiff_t>(std::min<uint64_t>(end_ - *position, events_.size()));
  *position = end_;
  return {events_.end() - count, events_.end()};
}

void EventBus::Wake() {
  MutexLock lock(&mutex_);
  changed_.NotifyAll();
}

}  // namespace skiff::docker
