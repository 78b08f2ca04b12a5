#include "node/volumes/timed_syscall.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>

#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "base/unique_fd.h"

namespace skiff::node {
namespace {

// Returns whether the pipe has data or was closed before the timeout.
bool AwaitHelperPipe(int pipe, absl::Duration timeout) {
  pollfd wanted{pipe, POLLIN, 0};
  int ready = 0;
  do {
    ready = poll(&wanted, 1, static_cast<int>(absl::ToInt64Milliseconds(timeout)));
  } while (ready < 0 && errno == EINTR);
  return ready > 0;
}

}  // namespace

absl::StatusOr<int> RunInHelperProcess(absl::FunctionRef<int()> call, absl::Duration timeout) {
  int ends[2];
  if (pipe2(ends, O_CLOEXEC) != 0) return ErrnoStatus(errno, "create a pipe for a helper process");
  const UniqueFd reader(ends[0]);
  UniqueFd writer(ends[1]);
  const pid_t pid = _Fork();  // The fork handlers would close the pipe.
  if (pid < 0) return ErrnoStatus(errno, "start a helper process");
  if (pid == 0) {
    // A helper that hangs must not keep the data directory locked or a port open.
    if (dup2(writer.get(), 0) < 0) _exit(1);
    syscall(SYS_close_range, 1U, ~0U, 0U);
    const int result = call();
    _exit(write(0, &result, sizeof result) < 0 ? 1 : 0);
  }
  writer.Reset();
  const bool answered = AwaitHelperPipe(reader.get(), timeout);
  if (!answered) kill(pid, SIGKILL);
  // A process in an uninterruptible wait survives SIGKILL; do not wait for it.
  const bool exits = answered || AwaitHelperPipe(reader.get(), absl::Seconds(1));
  while (waitpid(pid, nullptr, exits ? 0 : WNOHANG) < 0 && errno == EINTR) {
  }
  if (!answered) {
    return absl::DeadlineExceededError(
        absl::StrCat("no response within ", absl::FormatDuration(timeout)));
  }
  int result = 0;
  if (read(reader.get(), &result, sizeof result) != static_cast<ssize_t>(sizeof result)) {
    return absl::InternalError("the helper process ended without a result");
  }
  return result;
}

}  // namespace skiff::node
