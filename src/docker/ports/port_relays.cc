#include "docker/ports/port_relays.h"

#include <utility>

#include "base/status.h"
#include "k8s.io/api/core/v1/generated.pb.h"
#include "sdk/ports/loopback_forward.h"

namespace skiff::docker {

absl::StatusOr<UniqueFd> PortRelays::Connect(const std::string& id, uint16_t port,
                                             client::PortSide side) {
  SKIFF_ASSIGN_OR_RETURN(const ContainerPtr container, containers_->Find(id));
  client::NodeApi* node = context_.nodes->Find(container->pod().spec().node_name());
  if (node == nullptr) return absl::UnavailableError("the container's node cannot be reached");
  return streams_.OpenPort(node, container->pod(), port, side);
}

absl::Status PortRelays::Open(const std::string& id, const std::vector<PortBinding>& bindings,
                              bool shares_host_network) {
  const auto side = shares_host_network ? client::PortSide::kLocalhost : client::PortSide::kAddress;
  const MutexLock lock(&mutex_);
  if (stopped_) return absl::UnavailableError("the daemon is stopping");
  for (const PortBinding& binding : bindings) {
    const uint16_t port = binding.port.number;
    if (shares_host_network && binding.host_port == port) continue;
    SKIFF_ASSIGN_OR_RETURN(
        std::unique_ptr<PortForward> listener,
        sdk::ForwardFromAddress(binding.host_ip.value_or(Ip()), binding.host_port,
                                [this, id, port, side] { return Connect(id, port, side); }));
    by_container_[id].push_back(std::move(listener));
  }
  return absl::OkStatus();
}

void PortRelays::Close(const std::string& id) {
  const MutexLock lock(&mutex_);
  by_container_.erase(id);
}

void PortRelays::Stop() {
  const MutexLock lock(&mutex_);
  stopped_ = true;
  by_container_.clear();
  streams_.Stop();
}

}  // namespace skiff::docker
