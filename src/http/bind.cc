#include "http/bind.h"

#include <netdb.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <cerrno>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "base/status.h"

namespace skiff::http {
namespace {

struct HostPort {
  std::string host;
  std::string port;
};

absl::StatusOr<HostPort> Split(const std::string& address) {
  const size_t colon = address.rfind(':');
  uint32_t port = 0;
  if (colon == std::string::npos || !absl::SimpleAtoi(address.substr(colon + 1), &port) ||
      port > 65535) {
    return absl::InvalidArgumentError(
        absl::StrCat("listen address \"", address, "\": want HOST:PORT, such as 127.0.0.1:6443"));
  }
  HostPort out{address.substr(0, colon), absl::StrCat(port)};
  if (out.host.size() > 2 && out.host.front() == '[' && out.host.back() == ']') {
    out.host = out.host.substr(1, out.host.size() - 2);
  }
  if (out.host.empty()) out.host = "0.0.0.0";
  if (out.host == "localhost") out.host = "127.0.0.1";
  return out;
}

absl::Status BindError(const std::string& address) {
  if (errno == EADDRINUSE) {
    return absl::AlreadyExistsError(
        absl::StrCat("listen address ", address, " is in use by another process"));
  }
  return ErrnoStatus(errno, absl::StrCat("listen address ", address));
}

int PortOf(const UniqueFd& socket) {
  sockaddr_in6 name{};  // Of either family the port is in one place.
  socklen_t size = sizeof name;
  SKIFF_CHECK(getsockname(socket.get(), reinterpret_cast<sockaddr*>(&name), &size) == 0);
  return ntohs(name.sin6_port);
}

absl::StatusOr<Bound> BindTcp(const std::string& address) {
  SKIFF_ASSIGN_OR_RETURN(const HostPort where, Split(address));
  addrinfo hints{};
  hints.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV;
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  if (getaddrinfo(where.host.c_str(), where.port.c_str(), &hints, &found) != 0) {
    return absl::InvalidArgumentError(
        absl::StrCat("listen address \"", address, "\": the host must be an IP address"));
  }
  const std::unique_ptr<addrinfo, void (*)(addrinfo*)> name(found, freeaddrinfo);
  const int on = 1;
  UniqueFd fd(socket(name->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  // [::] serves both families, whatever net.ipv6.bindv6only says.
  const int off = 0;
  if (fd.valid() && name->ai_family == AF_INET6 &&
      setsockopt(fd.get(), IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof off) != 0) {
    return BindError(address);
  }
  if (!fd.valid() || setsockopt(fd.get(), SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) != 0 ||
      bind(fd.get(), name->ai_addr, name->ai_addrlen) != 0) {
    return BindError(address);
  }
  const std::string host = where.host == "0.0.0.0" || where.host == "::" ? "127.0.0.1"
                           : name->ai_family == AF_INET6 ? absl::StrCat("[", where.host, "]")
                                                         : where.host;
  const int port = PortOf(fd);
  return Bound{std::move(fd), absl::StrCat(host, ":", port)};
}

absl::StatusOr<Bound> BindLocal(const std::string& path) {
  if (path.size() >= sizeof sockaddr_un{}.sun_path) {
    return absl::InvalidArgumentError(
        absl::StrCat("the socket ", path, " has too long a path: choose a shorter directory"));
  }
  UniqueFd fd(socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  sockaddr_un name{};
  name.sun_family = AF_UNIX;
  path.copy(name.sun_path, path.size());
  unlink(path.c_str());
  // Before it has a name: so nobody else can ever open it (unix(7): the file takes the mode).
  if (!fd.valid() || fchmod(fd.get(), 0600) != 0 ||
      bind(fd.get(), reinterpret_cast<sockaddr*>(&name), sizeof name) != 0) {
    return ErrnoStatus(errno, path);
  }
  return Bound{std::move(fd), absl::StrCat("unix:", path)};
}

}  // namespace

absl::StatusOr<Bound> Bind(const std::string& address) {
  absl::string_view path = address;
  return absl::ConsumePrefix(&path, "unix:") ? BindLocal(std::string(path)) : BindTcp(address);
}

}  // namespace skiff::http
