#include "http/curl_multi.h"

#include <fcntl.h>
#include <linux/sockios.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <cstdint>
#include <filesystem>
#include <string>

#include "base/close_on_fork.h"
#include "base/unique_fd.h"

namespace skiff::http {
namespace {

// Returns -1 if the descriptor is not open, or has no such queue.
int QueuedBytes(int fd, unsigned long request) {
  int bytes = 0;
  return ioctl(fd, request, &bytes) == 0 ? bytes : -1;
}

std::array<int, 2> LowestFreeDescriptors() {
  const UniqueFd first(open("/", O_PATH | O_CLOEXEC));
  const UniqueFd second(fcntl(first.get(), F_DUPFD_CLOEXEC, 0));
  return {first.get(), second.get()};
}

// Whether a wakeup of `multi` travels from `writer` to `reader`.
bool IsWakeupPair(CURLM* multi, int reader, int writer) {
  if (QueuedBytes(reader, SIOCINQ) != 0 || QueuedBytes(writer, SIOCOUTQ) != 0) return false;
  char byte = 0;
  return curl_multi_wakeup(multi) == CURLM_OK && QueuedBytes(reader, SIOCINQ) == 1 &&
         QueuedBytes(writer, SIOCOUTQ) > 0 && recv(reader, &byte, 1, MSG_DONTWAIT) == 1;
}

// Since 8.11, curl uses one eventfd instead.
bool IsWakeupEventFd(CURLM* multi, int fd) {
  std::error_code error;
  const auto kind = std::filesystem::read_symlink("/proc/self/fd/" + std::to_string(fd), error);
  pollfd readable{.fd = fd, .events = POLLIN, .revents = 0};
  uint64_t count = 0;
  return kind == "anon_inode:[eventfd]" && poll(&readable, 1, 0) == 0 &&
         curl_multi_wakeup(multi) == CURLM_OK && poll(&readable, 1, 0) == 1 &&
         read(fd, &count, sizeof count) > 0;
}

}  // namespace

// curl does not report its wakeup sockets. They get the lowest free numbers, unless another thread
// opens or closes a file at the same moment.
CURLM* NewPrivateMulti() {
  constexpr int kAttempts = 8;
  for (int attempt = 1;; ++attempt) {
    const std::array<int, 2> pair = LowestFreeDescriptors();
    CURLM* const multi = curl_multi_init();
    if (multi != nullptr && IsWakeupPair(multi, pair[0], pair[1])) {
      for (const int fd : pair) {
        fcntl(fd, F_SETFD, FD_CLOEXEC);
        MarkForFork(fd);
      }
      return multi;
    }
    if (multi != nullptr && IsWakeupEventFd(multi, pair[0])) {
      MarkForFork(pair[0]);
      return multi;
    }
    if (multi == nullptr || attempt == kAttempts) return multi;
    curl_multi_cleanup(multi);
  }
}

}  // namespace skiff::http
