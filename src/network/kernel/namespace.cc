#include "network/kernel/namespace.h"

#include <fcntl.h>
#include <linux/magic.h>
#include <netinet/in.h>
#include <sched.h>
#include <sys/mount.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/vfs.h>

#include <cerrno>
#include <optional>

#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "base/user_namespace.h"

namespace skiff::network {
namespace {

constexpr char kOwnNamespacePath[] = "/proc/thread-self/ns/net";

}  // namespace

absl::StatusOr<NetworkNamespace> NetworkNamespace::OpenPath(const std::string& path) {
  UniqueFd fd(open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (!fd.valid()) return ErrnoStatus(errno, path);
  return NetworkNamespace(std::move(fd));
}

absl::StatusOr<NetworkNamespace> NetworkNamespace::Current() { return OpenPath(kOwnNamespacePath); }

absl::StatusOr<NetworkNamespace> NetworkNamespace::OfProcess(int64_t pid) {
  return OpenPath(absl::StrCat("/proc/", pid, "/ns/net"));
}

absl::StatusOr<NetworkNamespace> NetworkNamespace::OpenPinned(const std::string& path,
                                                              bool* created) {
  struct statfs kind {};
  *created = statfs(path.c_str(), &kind) != 0 || kind.f_type != NSFS_MAGIC;
  if (!*created) return OpenPath(path);
  // A plain file is what remains of a mount made in another mount namespace. Unlinking it also
  // detaches that mount, so that the old network namespace can end.
  unlink(path.c_str());
  if (!UniqueFd(open(path.c_str(), O_RDONLY | O_CREAT | O_CLOEXEC, 0600)).valid()) {
    return ErrnoStatus(errno, absl::StrCat("create ", path));
  }
  SKIFF_ASSIGN_OR_RETURN(const NetworkNamespace own, Current());
  if (unshare(CLONE_NEWNET) != 0) return ErrnoStatus(errno, "create a network namespace");
  const int error =
      mount(kOwnNamespacePath, path.c_str(), nullptr, MS_BIND, nullptr) == 0 ? 0 : errno;
  SKIFF_CHECK(setns(own.fd(), CLONE_NEWNET) == 0);
  if (error != 0) return ErrnoStatus(error, absl::StrCat("mount a network namespace at ", path));
  return OpenPath(path);
}

absl::Status NetworkNamespace::Unpin(const std::string& path) {
  umount2(path.c_str(), MNT_DETACH);
  if (unlink(path.c_str()) != 0 && errno != ENOENT) return ErrnoStatus(errno, path);
  return absl::OkStatus();
}

uint64_t NetworkNamespace::id() const {
  struct stat file {};
  return fstat(fd(), &file) == 0 ? file.st_ino : 0;
}

absl::Status NetworkNamespace::Run(absl::FunctionRef<absl::Status()> work) const {
  if (Rootless() && !InUserNamespace()) return RunInOwnedNetwork(fd(), work);
  SKIFF_ASSIGN_OR_RETURN(const NetworkNamespace own, Current());
  if (setns(fd(), CLONE_NEWNET) != 0) return ErrnoStatus(errno, "enter a network namespace");
  absl::Status result = work();
  // A thread that stayed in the other namespace would open every later socket there.
  SKIFF_CHECK(setns(own.fd(), CLONE_NEWNET) == 0);
  return result;
}

absl::StatusOr<NetlinkSocket> NetworkNamespace::OpenNetlink(int family) const {
  absl::StatusOr<NetlinkSocket> socket;
  SKIFF_RETURN_IF_ERROR(Run([&] {
    socket = NetlinkSocket::Open(family);
    return absl::OkStatus();
  }));
  return socket;
}

absl::Status NetworkNamespace::SetSysctl(const std::string& name, const std::string& value,
                                         bool* changed) const {
  return Run([&] {
    const std::string path = "/proc/sys/net/" + name;
    char current[32];
    const ssize_t size =
        read(UniqueFd(open(path.c_str(), O_RDONLY | O_CLOEXEC)).get(), current, sizeof current);
    if (size > 0 && absl::string_view(current, size - 1) == value) return absl::OkStatus();
    const UniqueFd file(open(path.c_str(), O_WRONLY | O_CLOEXEC));
    if (!file.valid() || write(file.get(), value.data(), value.size()) < 0) {
      return ErrnoStatus(errno, absl::StrCat("write ", path));
    }
    if (changed != nullptr) *changed = true;
    return absl::OkStatus();
  });
}

absl::StatusOr<UniqueFd> NetworkNamespace::Bind(int type, const Ip& address, uint16_t port) const {
  UniqueFd socket_fd;
  SKIFF_RETURN_IF_ERROR(Run([&] {
    socket_fd.Reset(socket(SocketFamily(address.family()), type | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
    return socket_fd.valid() ? absl::OkStatus() : ErrnoStatus(errno, "open a socket");
  }));
  // For UDP this option would let two sockets share the port.
  const int reuse = type == SOCK_STREAM ? 1 : 0;
  setsockopt(socket_fd.get(), SOL_SOCKET, SO_REUSEADDR, &reuse, sizeof reuse);
  const int only = 1;
  if (address.is_v6()) setsockopt(socket_fd.get(), IPPROTO_IPV6, IPV6_V6ONLY, &only, sizeof only);
  sockaddr_storage name{};
  const socklen_t size = address.ToSocketAddress(port, &name);
  if (bind(socket_fd.get(), reinterpret_cast<sockaddr*>(&name), size) != 0) {
    const int error = errno;
    return ErrnoStatus(error, absl::StrCat("bind to ", address.WithPort(port)));
  }
  return socket_fd;
}

}  // namespace skiff::network
