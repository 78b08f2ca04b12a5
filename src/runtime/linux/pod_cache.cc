#include "runtime/linux/pod_cache.h"

#include <poll.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <utility>

#include "base/poll_for.h"

namespace skiff::runtime {

PodCache::PodCache(int64_t shim_pid, absl::Time started_at)
    : shim_pid_(shim_pid), started_at_(started_at) {
  if (shim_pid == 0) return;
  UniqueFd pidfd(static_cast<int>(syscall(SYS_pidfd_open, static_cast<pid_t>(shim_pid), 0)));
  if (pidfd.valid()) shim_pidfd_ = std::make_shared<const UniqueFd>(std::move(pidfd));
}

std::shared_ptr<const UniqueFd> PodCache::shim_pidfd() const {
  const MutexLock lock(&mutex_);
  return shim_pidfd_;
}

std::optional<int64_t> PodCache::LivingShim() const {
  const std::shared_ptr<const UniqueFd> pidfd = shim_pidfd();
  if (pidfd == nullptr) return stopped() ? std::optional<int64_t>(0) : std::nullopt;
  pollfd exited{pidfd->get(), POLLIN, 0};
  const int ready = PollFor(&exited, 1, 0);
  if (ready < 0) return std::nullopt;
  return ready == 0 ? shim_pid_ : 0;
}

void PodCache::MarkStopped() {
  const MutexLock lock(&mutex_);
  stopped_ = true;
  shim_pidfd_.reset();
}

bool PodCache::stopped() const {
  const MutexLock lock(&mutex_);
  return stopped_;
}

std::optional<ContainerState> PodCache::FindExit(const std::string& container, int attempt) const {
  const MutexLock lock(&mutex_);
  const auto it = exits_.find(container);
  if (it == exits_.end() || it->second.attempt != attempt) return std::nullopt;
  return it->second;
}

void PodCache::AddExit(const ContainerState& state) {
  const MutexLock lock(&mutex_);
  exits_[state.name] = state;
}

}  // namespace skiff::runtime
