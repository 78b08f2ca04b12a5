#include "node/probes/dial.h"

#include <arpa/inet.h>
#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>

#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "node/pods/pod_addresses.h"

namespace skiff::node {

bool Deadline::Await(int fd, short events) const {
  pollfd wait{fd, events, 0};
  const int64_t left = absl::ToInt64Milliseconds(end_ - clock_->Monotonic());
  return left > 0 && poll(&wait, 1, static_cast<int>(std::min<int64_t>(left, 1 << 30))) == 1;
}

absl::StatusOr<UniqueFd> Dial(const std::string& host, int port, const Deadline& deadline) {
  sockaddr_storage address{};
  socklen_t size = sizeof(sockaddr_in);
  auto* v4 = reinterpret_cast<sockaddr_in*>(&address);
  auto* v6 = reinterpret_cast<sockaddr_in6*>(&address);
  if (inet_pton(AF_INET, host == "localhost" ? "127.0.0.1" : host.c_str(), &v4->sin_addr) == 1) {
    v4->sin_family = AF_INET;
    v4->sin_port = htons(static_cast<uint16_t>(port));
  } else if (inet_pton(AF_INET6, host.c_str(), &v6->sin6_addr) == 1) {
    v6->sin6_family = AF_INET6;
    v6->sin6_port = htons(static_cast<uint16_t>(port));
    size = sizeof(sockaddr_in6);
  } else {
    return absl::InvalidArgumentError(
        absl::StrCat("host \"", host, "\" is no address: give an IP address or leave it out"));
  }
  UniqueFd fd(socket(address.ss_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  // The kubelet's own failure: as kFailedPrecondition it does not count against the container.
  if (!fd.valid()) return absl::FailedPreconditionError(ErrnoStatus(errno, "socket").message());
  const std::string where = absl::StrCat("dial tcp ", AddressWithPort(host, port));
  if (connect(fd.get(), reinterpret_cast<sockaddr*>(&address), size) == 0) return fd;
  int error = errno;
  if (error == EINPROGRESS) {
    if (!deadline.Await(fd.get(), POLLOUT)) {
      return absl::DeadlineExceededError(where + ": i/o timeout");
    }
    socklen_t error_size = sizeof error;
    getsockopt(fd.get(), SOL_SOCKET, SO_ERROR, &error, &error_size);
  }
  if (error != 0) return ErrnoStatus(error, where);
  return fd;
}

absl::Status Send(int fd, absl::string_view data, const Deadline& deadline) {
  while (!data.empty()) {
    const ssize_t n = send(fd, data.data(), data.size(), MSG_NOSIGNAL);
    if (n > 0) {
      data.remove_prefix(static_cast<size_t>(n));
    } else if (errno != EAGAIN) {
      return ErrnoStatus(errno, "send");
    } else if (!deadline.Await(fd, POLLOUT)) {
      return absl::DeadlineExceededError("send: i/o timeout");
    }
  }
  return absl::OkStatus();
}

}  // namespace skiff::node
