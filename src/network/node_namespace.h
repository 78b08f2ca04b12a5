// A node's network namespace and its uplink, the veth pair that joins it to the host. The namespace
// is pinned by a mount in /run, so that traffic flows while Skiff is not running.
//
// Threads: the const methods from any; the others from one at a time. Calls block on the kernel.
#pragma once

#include <atomic>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "network/kernel/rtnetlink.h"
#include "network/node_layout.h"

namespace skiff::network {

// Returns the state directories of the nodes that have a namespace on this host.
std::vector<std::string> StateDirsOfPinnedNamespaces();
// Whether a process has the namespace of that node open.
bool IsNamespaceInUse(const std::string& state_dir);
// As NodeNamespace::Remove, for a node that no process runs.
absl::Status RemoveNamespaceOf(const std::string& state_dir);

class NodeNamespace {
 public:
  struct Sysctl {
    std::string name;  // Below /proc/sys/net/.
    std::string value;
  };

  // Finds or creates the namespace. The calling thread's namespace is "the host". Also removes the
  // namespaces of nodes whose process and state directory are both gone.
  static absl::StatusOr<std::unique_ptr<NodeNamespace>> Open(NodeLayout layout);

  // Creates whatever is missing of the uplink, its addresses and its routes.
  absl::Status Reconcile();
  // Removes the namespace and everything that the node has added to the host. Idempotent.
  absl::Status Remove();

  // Changes these two members of the layout, which only the caller's thread may read.
  void SetUnderlay(uint32_t underlay, std::optional<Subnet> direct_subnet);
  // Sets the MTU of the links that are configured from now on.
  void SetMtu(int mtu) { mtu_ = mtu; }

  const NodeLayout& layout() const { return layout_; }
  const NetworkNamespace& host() const { return host_; }
  const NetworkNamespace& inside() const { return inside_; }
  // The name of the host's end of the uplink, and of the node's nftables table on the host.
  const std::string& name() const { return name_; }
  std::string overlay_table() const;
  // Sockets on the host with this mark reach this node's Services, whichever cluster the host's
  // main routing table sends the Service range to.
  uint32_t mark() const;
  // The MTU of pods.
  int mtu() const { return mtu_; }
  // The settings that the node needs on the host.
  std::vector<Sysctl> HostSysctls() const;
  // Whether Open has created the namespace.
  bool created() const { return created_; }
  // What Open found that keeps the host from reaching some of the cluster's addresses.
  const std::vector<std::string>& warnings() const { return warnings_; }
  // The host addresses of other nodes on this machine that Open found to use the Service range.
  // Empty unless this node is the primary one.
  const std::set<uint32_t>& service_range_sharers() const { return service_range_sharers_; }

  Rtnetlink& host_routing() { return host_routing_; }
  Rtnetlink& inside_routing() { return inside_routing_; }
  int host_link() const { return host_link_; }
  int uplink() const { return uplink_; }

 private:
  NodeNamespace(NodeLayout layout, NetworkNamespace host, NetworkNamespace inside,
                Rtnetlink host_routing, Rtnetlink inside_routing);
  absl::Status SetSysctls();
  absl::Status InspectHost();
  absl::Status EnsureUplink();
  absl::Status ConfigureInside();
  absl::Status ConfigureHost();

  NodeLayout layout_;
  const std::string name_;
  const NetworkNamespace host_;
  const NetworkNamespace inside_;
  Rtnetlink host_routing_;
  Rtnetlink inside_routing_;
  UniqueFd owner_lock_;
  std::vector<std::string> warnings_;
  std::set<uint32_t> service_range_sharers_;
  std::atomic<int> mtu_ = kEthernetMtu;
  int host_link_ = 0;
  int uplink_ = 0;
  bool created_ = false;
  bool route_services_ = true;
};

}  // namespace skiff::network
