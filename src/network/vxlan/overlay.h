// The VXLAN overlay (RFC 7348) between nodes. A node has one VXLAN device, in its own namespace,
// whose UDP socket is on the host. The device exists only while the node has peers. For each peer:
//
//   route      POD-SUBNET via ROUTER dev vxlan0 onlink      also on the host, through the uplink
//   neighbour  ROUTER is at MAC                             the MAC is derived from ROUTER
//   FDB        MAC is behind ENDPOINT, with the peer's VNI
//
// An IPv6 subnet has its own route and neighbour, with a link-local gateway that is derived from
// the subnet. Either family of pods can be carried over either family of underlay.
//
// There is no learning and no multicast. The host accepts the node's VNI from its peers only.
//
// The endpoint of a peer on the same machine is the peer's router address, from where the packets
// are sent back to the host. With an address of the host itself the kernel would skip encapsulation
// and hand the packet to the other namespace with this one's conntrack state attached.
//
// A direct peer (direct_routes.h) has none of the three entries, but its VXLAN packets are still
// accepted: the two nodes do not switch at the same instant.
//
// Threads: the loop's.
#pragma once

#include <functional>
#include <map>
#include <set>

#include "base/log.h"
#include "client/event_recorder.h"
#include "client/informer.h"
#include "network/node_namespace.h"
#include "network/vxlan/peers.h"

namespace skiff::network {

class Overlay {
 public:
  // Returns whether the host forwards these pod subnets without NAT. If not, Resume is called
  // later.
  using AdmitDirect = std::function<bool(const std::set<IpPrefix>&)>;

  // Everything given outlives it. `netfilter` is a NETLINK_NETFILTER socket on the host.
  Overlay(NodeNamespace* node, NetlinkSocket* netfilter, client::Client* client, Executor* loop,
          client::EventRecorder* events, Logger logger, AdmitDirect admit_direct);
  ~Overlay();

  // Looks at the host's addresses again, which tell which peers are on this machine.
  void ScheduleSync();
  // Programs everything again, after somebody else has changed it.
  void Rebuild();
  // Continues a sync that has waited for AdmitDirect.
  void Resume();
  // The index of the host's link that has the direct routes, or 0.
  int direct_link() const { return direct_link_; }
  // The index of the VXLAN device, or 0.
  int device() const { return device_; }

 private:
  void OnNode(const api::ObjectPtr& before, const api::ObjectPtr& now);
  absl::Status Sync();
  absl::Status Apply(const std::map<IpPrefix, OverlayPeer>& peers);
  bool DirectPeersAdmitted(const std::map<IpPrefix, OverlayPeer>& peers);
  absl::Status RemoveLeftovers(const std::map<IpPrefix, OverlayPeer>& peers);
  absl::Status EnsureDevice();
  absl::Status ProgramFilter(const std::map<IpPrefix, OverlayPeer>& peers);
  absl::Status AddPeer(const IpPrefix& pods, const OverlayPeer& peer);
  absl::Status AddSubnet(const IpPrefix& pods, const MacAddress& mac);
  absl::Status RemoveSubnet(const IpPrefix& pods);
  Route HostRoute(const IpPrefix& pods) const;
  void ScheduleProbe();
  void Probe();
  void Warn(const std::string& reason, const std::string& message);

  NodeNamespace* const node_;
  NetlinkSocket* const netfilter_;
  Executor* const loop_;
  client::EventRecorder* const events_;
  const Logger logger_;
  const AdmitDirect admit_direct_;
  client::Informer nodes_;

  bool rebuild_ = true;
  bool waiting_ = false;
  int device_ = 0;
  int direct_link_ = 0;
  std::map<IpPrefix, OverlayPeer> applied_;
  std::set<Ip> accepted_;
  std::set<std::string> problems_;
  // Peers on other machines that have not answered through the overlay yet.
  struct Unverified {
    UniqueFd attempt;
    int failures = 0;
  };
  std::map<IpPrefix, Unverified> unverified_;
  Executor::TimerId sync_timer_ = 0;
  Executor::TimerId probe_timer_ = 0;
};

}  // namespace skiff::network
