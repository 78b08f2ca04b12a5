// The nftables table that enforces egress rules in one IP family of a node's namespace. Each pod
// with rules has two chains and two sets, which are named after its number and outlive it. Every
// packet is judged, so new rules also hold for established connections.
//
// Threads: the socket's. After an error the kernel is unchanged.
#pragma once

#include <cstdint>
#include <set>
#include <vector>

#include "absl/status/statusor.h"
#include "network/egress/filtered_pod.h"
#include "network/kernel/nftables.h"
#include "network/node_layout.h"

namespace skiff::network::egress {

inline constexpr char kEgressTable[] = "skiff-egress";

class EgressTable {
 public:
  // Both outlive it. `socket` is of the family NETLINK_NETFILTER.
  EgressTable(const NodeLayout* node, NetlinkSocket* socket) : node_(node), socket_(socket) {}

  // Whether the kernel has a table, from this process or an earlier one, that filters these pods.
  bool Filters(const std::vector<FilteredPodPtr>& pods) const;
  // Replaces it with one for these pods' `rules`. The methods that change it need this first.
  absl::Status Reset(const PublicAddresses& addresses, const std::vector<FilteredPodPtr>& pods);
  absl::Status SetClusterAddresses(const std::set<Ip>& addresses);
  // Programs the pod's `rules` and `named`.
  absl::Status SetPod(const FilteredPod& pod);
  // Stops filtering that link.
  absl::Status ClearPod(uint32_t number);
  // With `replace`, drops the pod's other named addresses.
  absl::Status AddNamed(uint32_t number, const std::vector<Ip>& addresses, bool replace);

  absl::StatusOr<std::vector<Ip>> ListNamed(uint32_t number) const;
  // Moves the counts of rejected packets to the pod's log. Returns whether there were any.
  absl::StatusOr<bool> CollectRefusals(FilteredPod* pod, absl::Time now);

 private:
  NftBatch NewBatch() const { return NftBatch(kEgressTable, node_->family()); }
  void AddSharedChains(const PublicAddresses& addresses, NftBatch* batch) const;
  void AddBaseChains(NftBatch* batch) const;
  void AddPod(const FilteredPod& pod, NftBatch* batch) const;
  void AddSteering(const FilteredPod& pod, NftBatch* batch) const;
  void AddFilter(const FilteredPod& pod, NftBatch* batch) const;

  const NodeLayout* const node_;
  NetlinkSocket* const socket_;
  std::set<uint32_t> filtered_;  // The numbers whose links lead to their chains.
};

}  // namespace skiff::network::egress
