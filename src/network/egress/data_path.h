// All that carries the traffic of a node's pods with egress rules: the tables, the name server and
// the relay. It exists from the node's first such pod on.
//
// Threads: the loop's. Destroy it before the loop stops; the tables stay.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/log.h"
#include "network/egress/address_informer.h"
#include "network/egress/egress_table.h"
#include "network/egress/name_server.h"
#include "network/egress/relay.h"

namespace skiff::network::egress {

// The pointers outlive whatever gets them.
struct EgressContext {
  const NodeNamespace* node;
  NetlinkSocket* netfilter;  // NodeNetwork's.
  client::Client* client;
  UvExecutor* loop;
  Logger logger;
  std::string cluster_domain;
};

// Deletes the tables that an earlier process has left.
absl::Status RemoveEgressTables(const EgressContext& context);

class DataPath {
 public:
  // `on_change` is called when the addresses or the tables need attention, which Update gives.
  static absl::StatusOr<std::unique_ptr<DataPath>> Open(const EgressContext& context,
                                                        FilteredPods* pods,
                                                        std::function<void()> on_change);

  // Replaces a table of an earlier process that is missing, or lacks one of these pods, with one
  // that allows them nothing.
  absl::Status CloseUnfiltered(const std::vector<FilteredPodPtr>& pods);
  // Brings the tables up to date for `pods`, which are all that have an address and are filtered.
  // It does nothing until the cluster's addresses are known.
  absl::Status Update(const std::vector<FilteredPodPtr>& pods);
  // Whether Update has programmed the tables. Enforce and AddNamed need that.
  bool ready() const { return ready_; }

  // Programs the pod's `rules`, and ends the connections that they do not allow.
  absl::Status Enforce(FilteredPod* pod);
  // Sets the pod's `number` to 0, and stops filtering that link. After an error, ready() is false.
  absl::Status Release(FilteredPod* pod);
  // As FilteredPods::AddNamed.
  absl::Status AddNamed(FilteredPod* pod, const std::string& name,
                        const std::vector<Ip>& addresses);
  // Moves the kernel's counts to the pod's log. Returns whether there were any.
  bool CollectRefusals(FilteredPod* pod);
  const PublicAddresses& public_addresses() const { return addresses_.addresses(); }

 private:
  DataPath(const EgressContext& context, FilteredPods* pods, dns::Upstreams upstreams,
           const std::function<void()>& on_change);
  absl::Status ResetTable(EgressTable* table, const std::vector<FilteredPodPtr>& pods);
  absl::Status Rebuild(const std::vector<FilteredPodPtr>& pods);

  const NodeNamespace& node_;
  UvExecutor* const loop_;
  NetlinkSocket* const netfilter_;
  std::vector<EgressTable> tables_;  // One for each IP family.
  std::unique_ptr<NetlinkMonitor> foreign_changes_;
  AddressInformer addresses_;
  std::set<Ip> programmed_addresses_;
  dns::Forwarder forwarder_;
  NameServer name_server_;
  Relay relay_;
  bool ready_ = false;
};

}  // namespace skiff::network::egress
