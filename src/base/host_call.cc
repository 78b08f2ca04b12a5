#include "base/host_call.h"

#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <unistd.h>

#include <cerrno>
#include <cstdint>
#include <exception>

#include "base/thread.h"

namespace skiff {

void ReserveStandardDescriptors() {
  pollfd streams[] = {{STDIN_FILENO, 0, 0}, {STDOUT_FILENO, 0, 0}, {STDERR_FILENO, 0, 0}};
  if (poll(streams, 3, 0) <= 0) return;
  for (const pollfd& stream : streams) {
    if ((stream.revents & POLLNVAL) == 0) continue;
    // dup2 could replace a file that another thread has just opened. Like any standard stream, the
    // descriptor stays open across exec.
    const int fd = open("/dev/null", O_RDONLY);
    if (fd > STDERR_FILENO) close(fd);
  }
}

WithoutWriteSignals::WithoutWriteSignals() {
  sigemptyset(&blocked_);
  for (const int number : {SIGPIPE, SIGXFSZ}) sigaddset(&blocked_, number);
  sigset_t before;
  pthread_sigmask(SIG_BLOCK, &blocked_, &before);
  for (const int number : {SIGPIPE, SIGXFSZ}) {
    if (sigismember(&before, number) == 1) sigdelset(&blocked_, number);
  }
}

WithoutWriteSignals::~WithoutWriteSignals() {
  const int error = errno;
  const timespec no_wait{};
  while (TEMP_FAILURE_RETRY(sigtimedwait(&blocked_, nullptr, &no_wait)) > 0) continue;
  pthread_sigmask(SIG_UNBLOCK, &blocked_, nullptr);
  errno = error;
}

bool HasLargeStack() {
  constexpr uintptr_t kNeededBytes = 768 << 10;  // A Java thread, with 1 MiB, has enough.
  thread_local void* bottom = nullptr;
  thread_local size_t size = 0;
  if (size == 0) {
    pthread_attr_t attributes;
    // For the main thread this needs a free descriptor.
    if (pthread_getattr_np(pthread_self(), &attributes) != 0) return true;
    pthread_attr_getstack(&attributes, &bottom, &size);
    pthread_attr_destroy(&attributes);
  }
  const uintptr_t left =
      reinterpret_cast<uintptr_t>(__builtin_frame_address(0)) - reinterpret_cast<uintptr_t>(bottom);
  return left >= kNeededBytes && left <= size;
}

void RunOnNewThread(absl::FunctionRef<void()> call) {
  std::exception_ptr thrown;
  Executor::Task body = [&] {
    try {
      call();
    } catch (...) {
      thrown = std::current_exception();
    }
  };
  if (!TaskThread::Start(&body).ok()) call();
  if (thrown) std::rethrow_exception(thrown);
}

}  // namespace skiff
