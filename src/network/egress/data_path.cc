#include "network/egress/data_path.h"

#include <linux/netfilter/nfnetlink.h>

#include <utility>

#include "absl/algorithm/container.h"
#include "base/status.h"
#include "network/dns/cluster_dns.h"
#include "network/egress/flow_reset.h"

namespace skiff::network::egress {
namespace {

constexpr size_t kMostNamedAddresses = 4096;
constexpr size_t kMostNamesPerAddress = 4;

void ForgetForbiddenNames(FilteredPod* pod) {
  std::erase_if(pod->named, [&rules = pod->rules](const auto& entry) {
    return rules.names.empty() || absl::c_none_of(entry.second, [&](const std::string& name) {
             return name.empty() || rules.ListsName(name, std::nullopt);
           });
  });
}

std::vector<FilteredPodPtr> WithoutRules(const std::vector<FilteredPodPtr>& pods) {
  std::vector<FilteredPodPtr> closed;
  for (const FilteredPodPtr& pod : pods) {
    closed.push_back(std::make_shared<FilteredPod>());
    closed.back()->number = pod->number;
  }
  return closed;
}

}  // namespace

absl::Status RemoveEgressTables(const EgressContext& context) {
  for (const NodeLayout& layout : context.node->layouts()) {
    SKIFF_RETURN_IF_ERROR(
        DeleteNftTableIfPresent(context.netfilter, kEgressTable, layout.family()));
  }
  return absl::OkStatus();
}

DataPath::DataPath(const EgressContext& context, FilteredPods* pods, dns::Upstreams upstreams,
                   const std::function<void()>& on_change)
    : node_(*context.node),
      loop_(context.loop),
      netfilter_(context.netfilter),
      addresses_(node_, context.client, loop_, on_change),
      forwarder_(std::move(upstreams), loop_, context.logger),
      name_server_(context.cluster_domain, loop_, pods, &forwarder_),
      relay_(loop_, pods, &forwarder_) {
  for (const NodeLayout& layout : node_.layouts()) tables_.emplace_back(&layout, netfilter_);
}

absl::StatusOr<std::unique_ptr<DataPath>> DataPath::Open(const EgressContext& context,
                                                         FilteredPods* pods,
                                                         std::function<void()> on_change) {
  const NetworkNamespace& inside = context.node->inside();
  SKIFF_ASSIGN_OR_RETURN(NetlinkSocket changes, inside.OpenNetlink(NETLINK_NETFILTER));
  SKIFF_RETURN_IF_ERROR(changes.Subscribe({NFNLGRP_NFTABLES}, context.netfilter->port()));
  SKIFF_ASSIGN_OR_RETURN(dns::Upstreams upstreams,
                         dns::Upstreams::Make(dns::ClusterDnsOptions().resolv_conf, {}));
  std::unique_ptr<DataPath> out(new DataPath(context, pods, std::move(upstreams), on_change));
  for (const NodeLayout& layout : context.node->layouts()) {
    const Ip router = layout.router();
    SKIFF_ASSIGN_OR_RETURN(UniqueFd udp, inside.Bind(SOCK_DGRAM, router, kNameServerPort));
    SKIFF_ASSIGN_OR_RETURN(UniqueFd tcp, inside.Bind(SOCK_STREAM, router, kNameServerPort));
    SKIFF_RETURN_IF_ERROR(out->name_server_.Listen(std::move(udp), std::move(tcp)));
    SKIFF_ASSIGN_OR_RETURN(UniqueFd relayed, inside.Bind(SOCK_STREAM, router, kRelayPort));
    SKIFF_RETURN_IF_ERROR(out->relay_.Listen(std::move(relayed)));
  }
  out->foreign_changes_ = std::make_unique<NetlinkMonitor>(
      context.loop, std::move(changes),
      [](const NetlinkReply& change) { return ChangesNftTable(change, kEgressTable); },
      [self = out.get(), on_change = std::move(on_change)] {
        self->ready_ = false;
        on_change();
      });
  SKIFF_RETURN_IF_ERROR(out->addresses_.Start());
  return out;
}

absl::Status DataPath::CloseUnfiltered(const std::vector<FilteredPodPtr>& pods) {
  absl::Status status;
  for (EgressTable& table : tables_) {
    if (!table.Filters(pods)) status.Update(table.Reset(public_addresses(), WithoutRules(pods)));
  }
  return status;
}

// Without root, all rules together may not fit into one transaction. Then the pods are closed for
// a moment, and one whose rules do not fit stays closed; Enforce reports that.
absl::Status DataPath::ResetTable(EgressTable* table, const std::vector<FilteredPodPtr>& pods) {
  if (table->Reset(public_addresses(), pods).ok()) return absl::OkStatus();
  SKIFF_RETURN_IF_ERROR(table->Reset(public_addresses(), WithoutRules(pods)));
  for (const FilteredPodPtr& pod : pods) {
    if (!table->SetPod(*pod).ok()) pod->enforced = false;
  }
  return absl::OkStatus();
}

// Programs may still use the addresses that an earlier process has given them.
absl::Status DataPath::Rebuild(const std::vector<FilteredPodPtr>& pods) {
  for (const FilteredPodPtr& pod : pods) {
    CollectRefusals(pod.get());
    for (const EgressTable& table : tables_) {
      for (const Ip& address : table.ListNamed(pod->number).value_or(std::vector<Ip>())) {
        pod->named.try_emplace(address, std::set<std::string>{""});
      }
    }
  }
  // A failure in one family must not leave the other open.
  absl::Status status;
  for (EgressTable& table : tables_) status.Update(ResetTable(&table, pods));
  SKIFF_RETURN_IF_ERROR(status);
  name_server_.Start();
  relay_.Start();
  return absl::OkStatus();
}

absl::Status DataPath::Update(const std::vector<FilteredPodPtr>& pods) {
  if (!addresses_.synced()) return absl::OkStatus();
  const std::set<Ip>& addresses = public_addresses().cluster_addresses;
  if (ready_ && addresses == programmed_addresses_) return absl::OkStatus();
  if (!std::exchange(ready_, false)) {
    SKIFF_RETURN_IF_ERROR(Rebuild(pods));
  } else {
    for (EgressTable& table : tables_) SKIFF_RETURN_IF_ERROR(table.SetClusterAddresses(addresses));
    for (const FilteredPodPtr& pod : pods) relay_.Recheck(*pod);
  }
  programmed_addresses_ = addresses;
  ready_ = true;
  return absl::OkStatus();
}

absl::Status DataPath::Enforce(FilteredPod* pod) {
  ForgetForbiddenNames(pod);
  relay_.Recheck(*pod);
  const bool is_open = pod->rules.mode == api::EgressRules::Mode::kAll;
  if (is_open) CollectRefusals(pod);
  absl::Status status;
  for (EgressTable& table : tables_) {
    status.Update(is_open ? table.ClearPod(pod->number) : table.SetPod(*pod));
  }
  if (!status.ok() || !pod->connected) return status;
  return ResetForbiddenFlows(node_, netfilter_, *pod, public_addresses());
}

absl::Status DataPath::Release(FilteredPod* pod) {
  const uint32_t number = std::exchange(pod->number, 0);
  pod->named.clear();
  relay_.Recheck(*pod);
  absl::Status status;
  for (EgressTable& table : tables_) status.Update(table.ClearPod(number));
  if (!status.ok()) ready_ = false;
  return status;
}

absl::Status DataPath::AddNamed(FilteredPod* pod, const std::string& name,
                                const std::vector<Ip>& addresses) {
  if (!absl::c_all_of(addresses, [pod](const Ip& each) { return pod->named.contains(each); })) {
    const bool is_full = pod->named.size() + addresses.size() > kMostNamedAddresses;
    if (is_full) pod->named.clear();
    for (EgressTable& table : tables_) {
      SKIFF_RETURN_IF_ERROR(table.AddNamed(pod->number, addresses, /*replace=*/is_full));
    }
  }
  for (const Ip& address : addresses) {
    std::set<std::string>& names = pod->named[address];
    if (!names.contains("")) names.insert(name);
    if (names.size() > kMostNamesPerAddress) names = {""};
  }
  return absl::OkStatus();
}

bool DataPath::CollectRefusals(FilteredPod* pod) {
  bool any = false;
  for (EgressTable& table : tables_) {
    any |= table.CollectRefusals(pod, loop_->clock().Now()).value_or(false);
  }
  return any;
}

}  // namespace skiff::network::egress
