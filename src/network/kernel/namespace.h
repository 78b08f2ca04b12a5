// A handle to a network namespace (network_namespaces(7)).
//
// Threads: any. Run moves only the calling thread.
#pragma once

#include <cstdint>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "base/ip_address.h"
#include "base/unique_fd.h"
#include "network/kernel/netlink_socket.h"

namespace skiff::network {

class NetworkNamespace {
 public:
  // The calling thread's.
  static absl::StatusOr<NetworkNamespace> Current();
  // kNotFound: there is no such process.
  static absl::StatusOr<NetworkNamespace> OfProcess(int64_t pid);
  // The namespace that is bind-mounted at `path`. If there is none, creates one and mounts it
  // there, so that it outlives this process; `created` tells which.
  static absl::StatusOr<NetworkNamespace> OpenPinned(const std::string& path, bool* created);
  // Removes such a mount. OK if there is none.
  static absl::Status Unpin(const std::string& path);

  // Runs `work` with the calling thread inside the namespace.
  absl::Status Run(absl::FunctionRef<absl::Status()> work) const;
  absl::StatusOr<NetlinkSocket> OpenNetlink(int family) const;
  // Writes a file below /proc/sys/net/, such as "ipv4/ip_forward", unless it has that value.
  // Sets `*changed`, if given, after a write.
  absl::Status SetSysctl(const std::string& name, const std::string& value,
                         bool* changed = nullptr) const;
  // A non-blocking socket of `type` (SOCK_STREAM or SOCK_DGRAM) that is bound but not listening.
  // An IPv6 socket does not take the IPv4 port.
  absl::StatusOr<UniqueFd> Bind(int type, const Ip& address, uint16_t port) const;

  // The inode number, which no other namespace has while this one exists.
  uint64_t id() const;
  int fd() const { return fd_.get(); }

 private:
  explicit NetworkNamespace(UniqueFd fd) : fd_(std::move(fd)) {}
  static absl::StatusOr<NetworkNamespace> OpenPath(const std::string& path);

  UniqueFd fd_;
};

}  // namespace skiff::network
