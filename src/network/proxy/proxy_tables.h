// Keeps the Service proxy's nftables maps of one family equal to a set of routes. A flush sends
// only the elements that have changed.
//
// Threads: one at a time. Flush blocks on the kernel.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "network/node_namespace.h"
#include "network/proxy/port_routes.h"
#include "network/proxy/ruleset.h"

namespace skiff::network {

class ProxyTables {
 public:
  // `layout` is one of `node`, which outlives this. The sockets are of the family
  // NETLINK_NETFILTER.
  ProxyTables(const NodeNamespace* node, const NodeLayout* layout, NetlinkSocket* host,
              NetlinkSocket* inside);

  // Replaces the routes of one object. If several owners have a route with one frontend, a
  // ClusterIP wins, and then the owner whose name sorts first.
  void Set(const std::string& owner, std::vector<PortRoute> routes);
  // Replaces the pod subnets whose traffic the host forwards without NAT, and returns whether they
  // have changed. Only for a node with direct routing. Until the first call, the kernel's are kept.
  bool SetDirectPeers(const std::set<IpPrefix>& pods);
  // Returns whether the kernel has those subnets.
  bool DirectPeersProgrammed() const { return !rebuild_ && direct_peers_ == programmed_peers_; }
  // The next flush replaces both tables, each in one transaction. So does the first flush, and the
  // one after an error. Session affinity is carried over.
  void Invalidate() { rebuild_ = true; }
  // Programs the kernel, and then deletes the UDP flows and affinities that have become stale.
  absl::Status Flush();
  // Returns the owners that have had a route left out since the last call, because all entry ports
  // were in use. A later flush publishes the route once one is free.
  std::set<std::string> TakeOwnersWithoutEntryPort() { return std::exchange(starved_owners_, {}); }
  // Returns what the node's table does with a frontend, or null.
  const Balancing* Programmed(const Frontend& frontend) const;
  // Whether the last flush has succeeded, and the tables have not been changed by others since.
  bool InForce() const { return !rebuild_; }
  // Binds a client to a backend, unless it has one or the frontend has no session affinity.
  void RememberAffinity(const Ip& client, const Frontend& frontend, const Backend& backend);

 private:
  struct Changes;
  // The routes with that frontend that are in force; null where there is none.
  std::pair<const Balancing*, const Balancing*> Winners(const Frontend& frontend) const;
  void Program(const Frontend& frontend, const Balancing* wanted, Changes* changes);
  void Publish(const Frontend& frontend, const Balancing* wanted, Changes* changes);
  uint32_t ActionNumber(const Balancing& balancing, Changes* changes);
  uint16_t FreeEntryPort(const Frontend& frontend) const;
  bool AffinityHolds(const NftElement& element) const;
  absl::Status ProgramDirectPeers(bool rebuild, Changes* changes);
  absl::Status Commit(Changes* changes);
  absl::Status DeleteStaleAffinity();
  absl::Status DeleteStaleFlows();
  absl::Status DeleteStaleHostFlows();

  const NodeNamespace* const node_;
  const NodeLayout* const layout_;
  NetlinkSocket* const host_;
  NetlinkSocket* const inside_;

  // The desired state.
  std::map<std::string, std::vector<PortRoute>> routes_;  // Each is sorted by frontend.
  std::map<Frontend, std::set<std::string>> owners_;
  std::set<Frontend> dirty_;
  std::optional<std::set<Ip>> direct_peers_;
  bool rebuild_ = true;
  bool flushed_ = false;

  // What the kernel has.
  std::map<Frontend, Balancing> programmed_;
  std::map<Frontend, uint16_t> entry_ports_;
  std::map<uint8_t, uint32_t> entry_port_counts_;  // By protocol.
  std::set<Frontend> starved_;                     // These wait for an entry port.
  std::set<std::string> starved_owners_;
  std::map<ProxyAction, uint32_t> actions_;
  bool has_sleep_rules_ = false;
  std::set<Ip> programmed_peers_;
};

}  // namespace skiff::network
