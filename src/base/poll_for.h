// poll(2) for a thread of the host program, where signal handlers may interrupt it.
#pragma once

#include <poll.h>

#include <algorithm>
#include <cerrno>
#include <chrono>

namespace skiff {

// Never fails with EINTR, and a signal does not extend the timeout, which must not be negative.
inline int PollFor(pollfd* fds, nfds_t count, int timeout_ms) {
  using std::chrono::milliseconds, std::chrono::steady_clock;
  const auto deadline = steady_clock::now() + milliseconds(timeout_ms);
  while (true) {
    const int ready = poll(fds, count, timeout_ms);
    if (ready >= 0 || errno != EINTR) return ready;
    const auto left = std::chrono::ceil<milliseconds>(deadline - steady_clock::now());
    timeout_ms = std::max(static_cast<int>(left.count()), 0);
  }
}

}  // namespace skiff
