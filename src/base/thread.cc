#include "base/thread.h"

#include <fcntl.h>
#include <poll.h>
#include <pthread.h>

#include <algorithm>
#include <cstdio>
#include <system_error>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/backoff.h"
#include "base/notification.h"
#include "base/signal_mask.h"
#include "base/status.h"
#include "base/unique_fd.h"

namespace skiff {
namespace {

// std::thread takes the process's default stack size, which follows `ulimit -s`. The default is
// not lowered again, since that would race with the start of other threads.
void RaiseDefaultStackSize() {
  constexpr size_t kLeastStackBytes = 2 << 20;  // glibc's default when there is no limit.
  pthread_attr_t attributes;
  if (pthread_getattr_default_np(&attributes) != 0) return;
  size_t size = 0;
  if (pthread_attr_getstacksize(&attributes, &size) == 0 && size < kLeastStackBytes) {
    pthread_attr_setstacksize(&attributes, kLeastStackBytes);
    pthread_setattr_default_np(&attributes);
  }
  pthread_attr_destroy(&attributes);
}

}  // namespace

absl::StatusOr<std::thread> TryStartThread(const std::string& name, Executor::Task* body) {
  // Shared, because std::thread destroys its function when it fails.
  const auto task = std::make_shared<Executor::Task>(std::move(*body));
  const WithoutSignals none;
  RaiseDefaultStackSize();
  try {
    return std::thread([name = name.substr(0, 15), task] {
      pthread_setname_np(pthread_self(), name.c_str());
      Executor::Task own = std::exchange(*task, nullptr);
      std::move(own)();
    });
  } catch (const std::system_error& error) {
    *body = std::move(*task);
    return absl::ResourceExhaustedError(
        absl::StrCat("cannot start a thread: ", error.code().message(),
                     "; the host or this process has run out of PIDs or memory"));
  }
}

void WaitForResource(absl::FunctionRef<absl::Status()> attempt) {
  constexpr Backoff kBackoff{absl::Milliseconds(1), absl::Milliseconds(200)};
  for (absl::Duration pause = kBackoff.first;; pause = kBackoff.Next(pause)) {
    const absl::Status status = attempt();
    if (status.ok()) return;
    if (pause == kBackoff.first) {
      std::fprintf(stderr, "skiff: %s; waiting\n", std::string(status.message()).c_str());
    }
    poll(nullptr, 0, static_cast<int>(absl::ToInt64Milliseconds(pause)));
  }
}

absl::Status CheckSpareResources(int threads, int descriptors) {
  std::vector<UniqueFd> files;
  while (static_cast<int>(files.size()) < descriptors) {
    if (files.emplace_back(open("/", O_PATH | O_CLOEXEC)).valid()) continue;
    return absl::ResourceExhaustedError(
        "this process has run out of file descriptors; raise its limit (ulimit -n)");
  }
  Notification checked;
  std::vector<std::unique_ptr<TaskThread>> started;
  absl::Status result;
  while (result.ok() && static_cast<int>(started.size()) < threads) {
    Executor::Task wait = [&checked] { checked.WaitForNotification(); };
    auto thread = TaskThread::Start(&wait);
    result = thread.status();
    if (thread.ok()) started.push_back(*std::move(thread));
  }
  checked.Notify();
  return result;
}

absl::Status CheckEventLoopCanStart() {
  constexpr int kLoopDescriptors = 5;  // epoll, an eventfd, the signal pipe and an io_uring.
  return CheckSpareResources(/*threads=*/1, kLoopDescriptors);
}

absl::StatusOr<std::unique_ptr<TaskThread>> TaskThread::Start(Executor::Task* body) {
  SKIFF_ASSIGN_OR_RETURN(std::thread thread, TryStartThread("skiff-work", body));
  return std::make_unique<TaskThread>(std::move(thread));
}

}  // namespace skiff
