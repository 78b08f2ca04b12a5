#include "network/egress/flow_reset.h"

#include <netinet/in.h>
#include <sys/socket.h>

#include <cerrno>
#include <vector>

#include "base/status.h"
#include "network/kernel/conntrack.h"

namespace skiff::network::egress {
namespace {

bool IsForbidden(const Flow& flow, const NodeLayout& node, const FilteredPod& pod,
                 const PublicAddresses& addresses) {
  constexpr uint16_t kClusterDnsPort = 53;
  const bool is_local = flow.outbound && flow.target == node.router();
  if (is_local && flow.target_port == kRelayPort) return false;
  const bool is_open = pod.rules.mode == api::EgressRules::Mode::kAll;
  if (is_local && flow.target_port == kNameServerPort) return is_open;
  if (is_open) return false;
  if (!flow.outbound || (is_local && flow.target_port == kClusterDnsPort)) return true;
  const bool has_port = flow.protocol == IPPROTO_TCP || flow.protocol == IPPROTO_UDP;
  return !addresses.Forwards(pod.rules, flow.peer, has_port ? flow.peer_port : 0);
}

// A socket that only waits for data would never meet the new rules. This sends it a SYN in its
// peer's name. The pod answers with an ACK (RFC 5961, section 4), which the table rejects with a
// reset that has the right sequence number. Call it in the node's namespace.
absl::Status ProvokeAck(const Flow& flow, const Ip& pod) {
  const UniqueFd fd(
      socket(SocketFamily(pod.family()), SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
  if (!fd.valid()) return ErrnoStatus(errno, "open a socket to end a connection");
  const int on = 1;
  setsockopt(fd.get(), SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
  setsockopt(fd.get(), pod.is_v6() ? IPPROTO_IPV6 : IPPROTO_IP,
             pod.is_v6() ? IPV6_TRANSPARENT : IP_TRANSPARENT, &on, sizeof on);
  sockaddr_storage from{};
  sockaddr_storage to{};
  const socklen_t size = flow.peer.ToSocketAddress(flow.peer_port, &from);
  pod.ToSocketAddress(flow.own_port, &to);
  // If either fails, the connection ends with the pod's next packet.
  if (bind(fd.get(), reinterpret_cast<sockaddr*>(&from), size) == 0) {
    static_cast<void>(connect(fd.get(), reinterpret_cast<sockaddr*>(&to), size));
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status ResetForbiddenFlows(const NodeNamespace& node, NetlinkSocket* netfilter,
                                 const FilteredPod& pod, const PublicAddresses& addresses) {
  for (const NodeLayout& layout : node.layouts()) {
    const Ip address = layout.pods.base + pod.number;
    std::vector<Flow> connections;
    SKIFF_RETURN_IF_ERROR(DeleteFlowsOfAddress(netfilter, address, [&](const Flow& flow) {
      if (!IsForbidden(flow, layout, pod, addresses)) return false;
      if (flow.protocol == IPPROTO_TCP) connections.push_back(flow);
      return true;
    }));
    if (connections.empty()) continue;
    // Early demultiplexing, in both families, would match the ACK to the socket that has provoked
    // it, and the kernel forwards no packet that has a socket.
    SKIFF_RETURN_IF_ERROR(node.inside().SetSysctl("ipv4/ip_early_demux", "0"));
    SKIFF_RETURN_IF_ERROR(node.inside().Run([&] {
      absl::Status status;
      for (const Flow& flow : connections) status.Update(ProvokeAck(flow, address));
      return status;
    }));
  }
  return absl::OkStatus();
}

}  // namespace skiff::network::egress
