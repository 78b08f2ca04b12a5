// TCP connections to whoever a probe or hook asks, with one deadline for all that is waited for.
//
//   const Deadline deadline(clock, absl::Seconds(1));
//   SKIFF_ASSIGN_OR_RETURN(const UniqueFd fd, Dial("10.1.0.7", 8080, deadline));
//   SKIFF_RETURN_IF_ERROR(Send(fd.get(), "ping", deadline));
//
// Threads: any; calls block, at most until the deadline.
#pragma once

#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "base/clock.h"
#include "base/unique_fd.h"

namespace skiff::node {

class Deadline {
 public:
  // `clock` outlives it.
  Deadline(const Clock* clock, absl::Duration time)
      : clock_(clock), end_(clock->Monotonic() + time) {}
  // Waits for poll(2)'s `events`. Whether they happened in time.
  bool Await(int fd, short events) const;
  absl::Duration Remaining() const { return end_ - clock_->Monotonic(); }

 private:
  const Clock* const clock_;
  const absl::Duration end_;
};

// `host`: an IP address, or "localhost". kDeadlineExceeded: no answer; kInvalidArgument: it is no
// address; else why there is no connection.
absl::StatusOr<UniqueFd> Dial(const std::string& host, int port, const Deadline& deadline);

absl::Status Send(int fd, absl::string_view data, const Deadline& deadline);

}  // namespace skiff::node
