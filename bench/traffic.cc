#include "bench/traffic.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sched.h>
#include <sys/socket.h>

#include <cerrno>
#include <cstdlib>

#include "absl/strings/str_cat.h"
#include "base/status.h"

namespace skiff::bench {

using network::NetworkNamespace;

absl::Status IsolateNetwork() {
  if (unshare(CLONE_NEWNET) != 0) return ErrnoStatus(errno, "create a network namespace");
  SKIFF_ASSIGN_OR_RETURN(const NetworkNamespace space, NetworkNamespace::Current());
  return RunIn(space, "ip link set lo up");
}

absl::StatusOr<NetworkNamespace> NewNamespace() {
  SKIFF_ASSIGN_OR_RETURN(const NetworkNamespace own, NetworkNamespace::Current());
  absl::StatusOr<NetworkNamespace> made;
  SKIFF_RETURN_IF_ERROR(own.Run([&] {
    SKIFF_RETURN_IF_ERROR(IsolateNetwork());
    made = NetworkNamespace::Current();
    return absl::OkStatus();
  }));
  return made;
}

std::string PathOf(const NetworkNamespace& space) {
  return absl::StrCat("/proc/", getpid(), "/fd/", space.fd());
}

absl::Status RunIn(const NetworkNamespace& space, const std::string& script) {
  return space.Run([&] {
    if (std::system(("set -e; " + script).c_str()) == 0) return absl::OkStatus();
    return absl::UnavailableError(absl::StrCat("this command failed: ", script));
  });
}

absl::StatusOr<UniqueFd> ListenIn(const NetworkNamespace& space, IpFamily family, uint16_t port) {
  SKIFF_ASSIGN_OR_RETURN(UniqueFd listener, space.Bind(SOCK_STREAM, Ip::Any(family), port));
  if (listen(listener.get(), SOMAXCONN) != 0) return ErrnoStatus(errno, "listen");
  return listener;
}

absl::StatusOr<UniqueFd> ConnectTo(const Ip& address, uint16_t port) {
  UniqueFd client(socket(SocketFamily(address.family()), SOCK_STREAM | SOCK_CLOEXEC, 0));
  const linger reset{1, 0};
  const timeval patience{5, 0};
  const int on = 1;
  setsockopt(client.get(), SOL_SOCKET, SO_LINGER, &reset, sizeof reset);
  setsockopt(client.get(), SOL_SOCKET, SO_SNDTIMEO, &patience, sizeof patience);
  setsockopt(client.get(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  sockaddr_storage target{};
  const socklen_t size = address.ToSocketAddress(port, &target);
  if (connect(client.get(), reinterpret_cast<const sockaddr*>(&target), size) != 0) {
    return ErrnoStatus(errno, absl::StrCat("connect to ", address.WithPort(port)));
  }
  return client;
}

UniqueFd AcceptWaiting(const UniqueFd& listener) {
  return UniqueFd(accept4(listener.get(), nullptr, nullptr, SOCK_CLOEXEC));
}

}  // namespace skiff::bench
