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

class HostNetwork;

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
  // The same with one layout for each family, the primary family first.
  static absl::StatusOr<std::unique_ptr<NodeNamespace>> Open(std::vector<NodeLayout> layouts);

  // Creates whatever is missing of the uplink, its addresses and its routes.
  absl::Status Reconcile();
  // Removes the namespace and everything that the node has added to the host. Idempotent.
  absl::Status Remove();

  // Takes `underlay`, `other_address` and `direct_subnet` from `moved`, which has the same
  // families. Only the caller's thread may read these members of the layouts.
  void SetUnderlay(const std::vector<NodeLayout>& moved);
  // Sets the MTU of the links that are configured from now on.
  void SetMtu(int mtu) { mtu_ = mtu; }

  // The layout of the primary family, and those of all. They stay at their addresses.
  const NodeLayout& layout() const { return layouts_.front(); }
  const std::vector<NodeLayout>& layouts() const { return layouts_; }
  // Null if the node does not have that family.
  const NodeLayout* LayoutOf(IpFamily family) const;
  // The layout from which hardware addresses and the VNI are derived: that of IPv4, if there is
  // one.
  const NodeLayout& link_layout() const;
  // Returns the MTU that pods should have on that host, or nothing while its link is missing.
  std::optional<int> PodMtuOn(const HostNetwork& host) const;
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
  // The settings that the node needs on the host, in the order in which to write them.
  std::vector<Sysctl> HostSysctls() const;
  // Whether Open has created the namespace.
  bool created() const { return created_; }
  // What Open found that keeps the host from reaching some of the cluster's addresses.
  const std::vector<std::string>& warnings() const { return warnings_; }
  // The host addresses of other nodes on this machine that Open found to use the Service range.
  // Empty unless this node is the primary one.
  const std::set<Ip>& service_range_sharers() const { return service_range_sharers_; }

  Rtnetlink& host_routing() { return host_routing_; }
  Rtnetlink& inside_routing() { return inside_routing_; }
  int host_link() const { return host_link_; }
  int uplink() const { return uplink_; }

 private:
  NodeNamespace(std::vector<NodeLayout> layouts, NetworkNamespace host, NetworkNamespace inside,
                Rtnetlink host_routing, Rtnetlink inside_routing);
  absl::Status SetSysctls();
  absl::Status InspectHost();
  absl::Status EnsureUplink();
  absl::Status ConfigureInside(const NodeLayout& layout);
  absl::Status ConfigureHost(const NodeLayout& layout);

  std::vector<NodeLayout> layouts_;
  const std::string name_;
  const NetworkNamespace host_;
  const NetworkNamespace inside_;
  Rtnetlink host_routing_;
  Rtnetlink inside_routing_;
  UniqueFd owner_lock_;
  std::vector<std::string> warnings_;
  std::set<Ip> service_range_sharers_;
  std::atomic<int> mtu_ = kEthernetMtu;
  int host_link_ = 0;
  int uplink_ = 0;
  bool created_ = false;
  std::set<IpFamily> unrouted_services_;  // The host gets no route to these Service ranges.
};

}  // namespace skiff::network
