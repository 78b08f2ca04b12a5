#include "runtime/linux/waiting_attaches.h"

#include <poll.h>

#include "absl/time/time.h"
#include "runtime/linux/head_process.h"

namespace skiff::runtime {
namespace {

constexpr absl::Duration kLongestHandOver = absl::Seconds(10);

bool ClientHasLeft(const WaitingAttaches::Ends& ends) {
  pollfd channel{ends.channel.get(), 0, 0};
  return poll(&channel, 1, 0) > 0;
}

}  // namespace

bool WaitingAttaches::AddUnlessRunning(const std::string& pod_dir, const std::string& container,
                                       Ends ends, absl::FunctionRef<bool()> is_running) {
  const Key key(pod_dir, container);
  const MutexLock lock(&mutex_);
  started_.Await(&mutex_,
                 [&]() ABSL_NO_THREAD_SAFETY_ANALYSIS { return !starting_.contains(key); });
  std::erase_if(waiting_, [](const auto& entry) { return ClientHasLeft(entry.second); });
  if (is_running()) return false;
  waiting_.emplace(key, std::move(ends));
  return true;
}

std::shared_ptr<void> WaitingAttaches::HandOver(const std::string& pod_dir,
                                                const std::string& container) {
  const Key key(pod_dir, container);
  std::vector<Ends> clients;
  {
    const MutexLock lock(&mutex_);
    starting_.insert(key);
    while (auto client = waiting_.extract(key)) clients.push_back(std::move(client.mapped()));
  }
  // If the shim does not take a client, its stream ends without an exit code of the container.
  for (const Ends& ends : clients) {
    OrderHead(pod_dir, {"attach-next", ends.terminal_size}, kLongestHandOver,
              {ends.out.get(), ends.err.get(), ends.channel.get()})
        .IgnoreError();
  }
  return std::shared_ptr<void>(nullptr, [this, key](void*) {
    const MutexLock lock(&mutex_);
    starting_.erase(key);
    started_.NotifyAll();
  });
}

void WaitingAttaches::Drop(const std::string& pod_dir, const std::string& container) {
  const MutexLock lock(&mutex_);
  std::erase_if(waiting_, [&](const auto& entry) {
    return entry.first.first == pod_dir && (container.empty() || entry.first.second == container);
  });
}

}  // namespace skiff::runtime
