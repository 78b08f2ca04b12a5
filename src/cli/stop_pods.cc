#include "cli/stop_pods.h"

#include <csignal>
#include <iostream>

#include "base/clock.h"

namespace skiff::cli {
namespace {

bool TakePendingStopSignal() {
  sigset_t signals;
  sigemptyset(&signals);
  for (const int number : {SIGTERM, SIGINT}) sigaddset(&signals, number);
  const timespec no_wait{};
  return sigtimedwait(&signals, nullptr, &no_wait) > 0;
}

}  // namespace

void StopPodsUntilSignal(absl::FunctionRef<absl::Status(absl::Duration)> stop_pods) {
  // timeout(1) and other wrappers send one request twice: to the process and to its group.
  TakePendingStopSignal();
  // Ctrl-C also ends the other commands of a pipeline, and the pods must still be removed.
  signal(SIGPIPE, SIG_IGN);
  const SystemClock clock;
  absl::Duration report_at = clock.Monotonic() + absl::Seconds(1);
  while (true) {
    const absl::Status status = stop_pods(absl::Milliseconds(50));
    if (!absl::IsDeadlineExceeded(status)) return;
    if (TakePendingStopSignal()) {
      std::cerr << "skiff: killing the remaining pods" << std::endl;
      return;
    }
    if (clock.Monotonic() < report_at) continue;
    report_at = clock.Monotonic() + absl::Seconds(10);
    std::cerr << "skiff: " << status.message()
              << "; press Ctrl-C or send SIGTERM again to kill them" << std::endl;
  }
}

}  // namespace skiff::cli
