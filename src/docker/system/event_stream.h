// GET /events.
//
// Threads: a handler's.
#pragma once

#include "absl/status/status.h"
#include "docker/core/event_bus.h"
#include "docker/http/exchange.h"

namespace skiff::docker {

bool EventMatches(const Event& event, const Filters& filters);

// Sends the kept events from `since` on, and new ones until `until` or the client's disconnect.
absl::Status StreamEvents(EventBus* events, Exchange& exchange);

}  // namespace skiff::docker
