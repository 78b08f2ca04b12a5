#include "docker/ports/host_ports.h"

#include <netinet/in.h>
#include <sys/socket.h>

#include <cerrno>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "base/unique_fd.h"

namespace skiff::docker {
namespace {

// The kernel may offer a port that a container has, but that the node has not reserved yet.
constexpr int kMostEphemeralAttempts = 32;

// Binds a socket for a moment, and stores its port. Returns 0 or an errno.
int TryBind(PortBinding* binding) {
  const Ip ip = binding->host_ip.value_or(Ip());
  const bool tcp = binding->port.protocol == "tcp";
  const UniqueFd probe(
      socket(SocketFamily(ip.family()), (tcp ? SOCK_STREAM : SOCK_DGRAM) | SOCK_CLOEXEC, 0));
  if (!probe.valid()) return errno;
  const int on = 1;
  // Connections in TIME_WAIT do not count as a use.
  if (tcp) setsockopt(probe.get(), SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
  if (ip.is_v6()) setsockopt(probe.get(), IPPROTO_IPV6, IPV6_V6ONLY, &on, sizeof on);
  sockaddr_storage address{};
  socklen_t size = ip.ToSocketAddress(binding->host_port, &address);
  auto* const generic = reinterpret_cast<sockaddr*>(&address);
  if (bind(probe.get(), generic, size) != 0 || getsockname(probe.get(), generic, &size) != 0) {
    return errno;
  }
  binding->host_port = ntohs(reinterpret_cast<sockaddr_in*>(generic)->sin_port);
  return 0;
}

bool AddressesOverlap(const std::optional<Ip>& a, const std::optional<Ip>& b) {
  return !a || !b ||
         (a->family() == b->family() && (a == b || a->IsUnspecified() || b->IsUnspecified()));
}

}  // namespace

bool IsHostPortInUse(const PortBinding& binding) {
  PortBinding copy = binding;
  return TryBind(&copy) == EADDRINUSE;
}

bool HostPorts::IsAllocated(const PortBinding& binding) const {
  for (const auto& [id, bindings] : by_container_) {
    for (const PortBinding& other : bindings) {
      if (other.host_port == binding.host_port && other.port.protocol == binding.port.protocol &&
          AddressesOverlap(other.host_ip, binding.host_ip)) {
        return true;
      }
    }
  }
  return false;
}

absl::Status HostPorts::Choose(PortBinding* binding) const {
  const int first = binding->host_port;
  const int attempts = first == 0 ? kMostEphemeralAttempts : binding->last_host_port - first + 1;
  std::string problem;
  for (int attempt = 0; attempt < attempts; ++attempt) {
    binding->host_port = static_cast<uint16_t>(first == 0 ? 0 : first + attempt);
    const int error = TryBind(binding);
    const std::string what = absl::StrCat(
        "Bind for ", binding->host_ip.value_or(Ip()).WithPort(binding->host_port), " failed");
    if (IsAllocated(*binding)) {
      problem = what + ": port is already allocated";
    } else if (error == EADDRINUSE) {
      problem = what + ": address already in use";
    } else if (error != 0) {
      return absl::InternalError(ErrnoStatus(error, what).message());
    } else {
      binding->last_host_port = binding->host_port;
      return absl::OkStatus();
    }
  }
  return absl::InternalError(problem);
}

absl::StatusOr<std::vector<PortBinding>> HostPorts::Allocate(const std::string& id,
                                                             std::vector<PortBinding> bindings) {
  const MutexLock lock(&mutex_);
  by_container_.erase(id);
  for (PortBinding& binding : bindings) {
    if (const absl::Status chosen = Choose(&binding); !chosen.ok()) {
      by_container_.erase(id);
      return chosen;
    }
    by_container_[id].push_back(binding);
  }
  return bindings;
}

void HostPorts::Restore(const std::string& id, std::vector<PortBinding> bindings) {
  const MutexLock lock(&mutex_);
  by_container_[id] = std::move(bindings);
}

void HostPorts::Release(const std::string& id) {
  const MutexLock lock(&mutex_);
  by_container_.erase(id);
}

std::vector<PortBinding> HostPorts::Of(const std::string& id) const {
  const MutexLock lock(&mutex_);
  const auto found = by_container_.find(id);
  return found == by_container_.end() ? std::vector<PortBinding>() : found->second;
}

}  // namespace skiff::docker
