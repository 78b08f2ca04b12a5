// The events of GET /events. The newest are kept in memory, for requests with `since`.
//
// Threads: any. Publish does not block, so an event loop or a watch callback may call it.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/functional/function_ref.h"
#include "absl/time/time.h"
#include "base/mutex.h"

namespace skiff::docker {

struct Event {
  std::string type;    // "container", "image", "network" or "volume".
  std::string action;  // "start", "health_status: healthy"
  std::string id;
  // For a container: its labels, "name" and "image"; also "exitCode" and the like.
  std::map<std::string, std::string> attributes = {};
  absl::Time time = absl::InfinitePast();  // Publish sets it, unless the caller has.
};

class EventBus {
 public:
  static constexpr size_t kKeptEvents = 4096;

  void Publish(Event event);

  // The position of the next event that will be published. Position 0 is the oldest kept one.
  uint64_t end() const;
  // Returns the events from `*position` on, and advances it. If there are none, waits for one, for
  // `timeout`, or until `stop` returns true; call Wake after changing what `stop` returns.
  std::vector<Event> Read(uint64_t* position, absl::Duration timeout,
                          absl::FunctionRef<bool()> stop);
  void Wake();

 private:
  mutable Mutex mutex_;
  CondVar changed_;
  std::deque<Event> events_ ABSL_GUARDED_BY(mutex_);
  uint64_t end_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace skiff::docker
