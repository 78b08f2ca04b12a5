#include "network/proxy/proxy_tables.h"

#include <netinet/in.h>

#include <algorithm>

#include "base/fnv1a.h"
#include "base/status.h"
#include "network/egress/ports.h"
#include "network/kernel/conntrack.h"

namespace skiff::network {
namespace {

// Entry ports lie above the ports of the servers at the router address, and above VXLAN's.
constexpr uint32_t kFirstEntryPort = 5000;
constexpr uint32_t kEntryPortCount = 65536 - kFirstEntryPort;
// The chains of actions that are no longer used stay until the next rebuild.
constexpr size_t kSpareActions = 1024;

NftTuple KeyOf(const Frontend& frontend) {
  NftTuple key;
  if (!frontend.address.IsUnspecified()) key.Address(frontend.address);
  return key.Protocol(frontend.protocol).Port(frontend.port);
}

NftTuple ValueOf(const Backend& backend) {
  return NftTuple().Address(backend.address).Port(backend.port);
}

ProxyAction ActionOf(const Balancing& balancing) {
  const auto count = static_cast<uint32_t>(balancing.backends.size());
  // The clients of a single backend are remembered too, and stay with it when others are added.
  return {count, count > 0 ? balancing.affinity_seconds : 0, balancing.drop, balancing.sources,
          balancing.sleeper != 0 && !balancing.held && count > 0};
}

}  // namespace

struct ProxyTables::Changes {
  NftBatch inside;
  NftBatch host;
  bool udp = false;
  bool host_udp = false;
  bool affinity = false;
};

ProxyTables::ProxyTables(const NodeNamespace* node, const NodeLayout* layout, NetlinkSocket* host,
                         NetlinkSocket* inside)
    : node_(node), layout_(layout), host_(host), inside_(inside) {}

void ProxyTables::Set(const std::string& owner, std::vector<PortRoute> routes) {
  std::ranges::stable_sort(routes, {}, &PortRoute::frontend);
  if (const auto old = routes_.find(owner); old != routes_.end() && old->second == routes) return;
  if (const auto old = routes_.extract(owner)) {
    for (const PortRoute& route : old.mapped()) {
      dirty_.insert(route.frontend);
      owners_[route.frontend].erase(owner);
      if (owners_[route.frontend].empty()) owners_.erase(route.frontend);
    }
  }
  for (const PortRoute& route : routes) {
    dirty_.insert(route.frontend);
    owners_[route.frontend].insert(owner);
  }
  if (!routes.empty()) routes_[owner] = std::move(routes);
}

std::pair<const Balancing*, const Balancing*> ProxyTables::Winners(const Frontend& frontend) const {
  const Balancing* internal = nullptr;
  const Balancing* external = nullptr;
  const auto owners = owners_.find(frontend);
  if (owners == owners_.end()) return {nullptr, nullptr};
  for (const std::string& owner : owners->second) {
    for (const PortRoute& route :
         std::ranges::equal_range(routes_.at(owner), frontend, {}, &PortRoute::frontend)) {
      if (route.is_cluster_ip && route.internal) return {&*route.internal, nullptr};
      if (internal == nullptr && route.internal) internal = &*route.internal;
      if (external == nullptr && route.external) external = &*route.external;
    }
  }
  return {internal, external};
}

uint32_t ProxyTables::ActionNumber(const Balancing& balancing, Changes* changes) {
  if (balancing.sleeper != 0 && !std::exchange(has_sleep_rules_, true)) {
    AddSleepRules(*layout_, &changes->inside);
  }
  ProxyAction wanted = ActionOf(balancing);
  const uint32_t number = (actions_.size() + 1) | (wanted.counted ? kCountedMark : 0);
  const auto [action, added] = actions_.emplace(std::move(wanted), number);
  if (added) AddProxyAction(action->first, action->second, &changes->inside);
  return action->second;
}

void ProxyTables::Program(const Frontend& frontend, const Balancing* wanted, Changes* changes) {
  const auto found = programmed_.find(frontend);
  const Balancing* current = found == programmed_.end() ? nullptr : &found->second;
  if (current == wanted || (current != nullptr && wanted != nullptr && *current == *wanted)) return;
  NftBatch& batch = changes->inside;
  if (current == nullptr || wanted == nullptr || ActionOf(*current) != ActionOf(*wanted)) {
    if (current != nullptr) batch.DeleteElement(kServicesMap, KeyOf(frontend));
    if (wanted != nullptr) {
      batch.AddElement(kServicesMap,
                       {KeyOf(frontend), NftTuple().Mark(ActionNumber(*wanted, changes))});
    }
  }
  const size_t had = current == nullptr ? 0 : current->backends.size();
  const size_t has = wanted == nullptr ? 0 : wanted->backends.size();
  for (size_t i = 0; i < std::max(had, has); ++i) {
    if (i < had && i < has && current->backends[i] == wanted->backends[i]) continue;
    if (i < had) batch.DeleteElement(kEndpointsMap, KeyOf(frontend).Mark(i));
    if (i < has) {
      batch.AddElement(kEndpointsMap, {KeyOf(frontend).Mark(i), ValueOf(wanted->backends[i])});
    }
  }
  changes->udp |= frontend.protocol == IPPROTO_UDP;
  changes->affinity |= current != nullptr && ActionOf(*current).affinity_seconds != 0;
  if (wanted == nullptr) {
    programmed_.erase(found);
  } else {
    programmed_[frontend] = *wanted;
  }
}

// The search starts at a hash, so that a frontend usually gets the same port after a restart.
uint16_t ProxyTables::FreeEntryPort(const Frontend& frontend) const {
  const uint64_t hash = Fnv1a(KeyOf(frontend).bytes()) >> 1;
  for (uint32_t i = 0; i < kEntryPortCount; ++i) {
    const auto port = static_cast<uint16_t>(kFirstEntryPort + (hash + i) % kEntryPortCount);
    if (!programmed_.contains({layout_->router(), frontend.protocol, port})) return port;
  }
  return 0;
}

void ProxyTables::Publish(const Frontend& frontend, const Balancing* wanted, Changes* changes) {
  const Ip router = layout_->router();
  const bool everywhere = frontend.address.IsUnspecified();
  const bool refused_on_loopback = everywhere && layout_->is_v6();
  const char* const map = everywhere ? kMachinePortsMap : kAddressPortsMap;
  auto entry = entry_ports_.find(frontend);
  const bool published = entry != entry_ports_.end();
  if (!published) {
    if (wanted != nullptr && entry_port_counts_[frontend.protocol] == kEntryPortCount) {
      if (!starved_.insert(frontend).second) return;
      starved_owners_.insert(owners_.at(frontend).begin(), owners_.at(frontend).end());
      return;
    }
    starved_.erase(frontend);
    if (wanted == nullptr) return;
    const uint16_t port = FreeEntryPort(frontend);
    ++entry_port_counts_[frontend.protocol];
    entry = entry_ports_.emplace(frontend, port).first;
    changes->host.AddElement(map, {KeyOf(frontend), ValueOf({router, port})});
    if (refused_on_loopback) changes->host.AddElement(kLoopbackPortsSet, {KeyOf(frontend)});
  }
  Program({router, frontend.protocol, entry->second}, wanted, changes);
  if (wanted == nullptr) {
    changes->host.DeleteElement(map, KeyOf(frontend));
    if (refused_on_loopback) changes->host.DeleteElement(kLoopbackPortsSet, KeyOf(frontend));
    entry_ports_.erase(entry);
    --entry_port_counts_[frontend.protocol];
  }
  changes->host_udp |= frontend.protocol == IPPROTO_UDP && (!published || wanted == nullptr);
}

bool ProxyTables::SetDirectPeers(const std::set<IpPrefix>& pods) {
  std::set<Ip> bases;
  for (const IpPrefix& subnet : pods) bases.insert(subnet.base);
  return std::exchange(direct_peers_, bases) != bases;
}

absl::Status ProxyTables::ProgramDirectPeers(bool rebuild, Changes* changes) {
  if (!layout_->direct_subnet) return absl::OkStatus();
  if (!direct_peers_) {
    SKIFF_ASSIGN_OR_RETURN(const auto kept, ListNftElements(host_, node_->name(), kDirectPeersSet));
    direct_peers_.emplace();
    for (const NftElement& element : kept)
      direct_peers_->insert(element.key.IpAt(0, IpFamily::kIpv4));
  }
  if (rebuild) programmed_peers_.clear();
  if (*direct_peers_ == programmed_peers_) return absl::OkStatus();
  for (const Ip& base : programmed_peers_) {
    if (direct_peers_->contains(base)) continue;
    changes->host.DeleteElement(kDirectPeersSet, NftTuple().Address(base));
  }
  for (const Ip& base : *direct_peers_) {
    if (programmed_peers_.contains(base)) continue;
    changes->host.AddElement(kDirectPeersSet, {NftTuple().Address(base)});
  }
  programmed_peers_ = *direct_peers_;
  return absl::OkStatus();
}

absl::Status ProxyTables::Flush() {
  const IpFamily family = layout_->family();
  Changes changes{NftBatch(kNodeTable, family), NftBatch(node_->name(), family)};
  const bool rebuild = rebuild_ || actions_.size() > programmed_.size() + kSpareActions;
  std::vector<NftElement> affinities;
  if (rebuild) {
    SKIFF_ASSIGN_OR_RETURN(affinities, ListNftElements(inside_, kNodeTable, kAffinityMap, family));
    ResetNodeTable(*layout_, &changes.inside);
    ResetHostTable(*layout_, node_->name(), &changes.host);
    programmed_.clear();
    entry_ports_.clear();
    entry_port_counts_.clear();
    actions_.clear();
    has_sleep_rules_ = false;
    for (const auto& [frontend, owners] : owners_) dirty_.insert(frontend);
    changes.udp = changes.host_udp = flushed_ || !node_->created();
  }
  SKIFF_RETURN_IF_ERROR(ProgramDirectPeers(rebuild, &changes));
  for (const Frontend& frontend : std::exchange(dirty_, {})) {
    // The router address is reserved for entry ports.
    if (frontend.address == layout_->router()) continue;
    const auto [internal, external] = Winners(frontend);
    Program(frontend, internal, &changes);
    Publish(frontend, external, &changes);
  }
  for (const Frontend& frontend : std::set<Frontend>(starved_)) {
    Publish(frontend, Winners(frontend).second, &changes);
  }
  for (NftElement& element : affinities) {
    if (element.timeout_ms != 0 && AffinityHolds(element)) {
      changes.inside.AddElement(kAffinityMap, std::move(element));
    }
  }
  if (!std::exchange(flushed_, true) && node_->created()) changes.udp = false;  // It has no flows.
  absl::Status status = Commit(&changes);
  rebuild_ = !status.ok();
  return status;
}

absl::Status ProxyTables::Commit(Changes* changes) {
  SKIFF_RETURN_IF_ERROR(changes->inside.Commit(inside_));
  SKIFF_RETURN_IF_ERROR(changes->host.Commit(host_));
  if (changes->affinity) SKIFF_RETURN_IF_ERROR(DeleteStaleAffinity());
  if (changes->udp) SKIFF_RETURN_IF_ERROR(DeleteStaleFlows());
  if (changes->host_udp) SKIFF_RETURN_IF_ERROR(DeleteStaleHostFlows());
  return absl::OkStatus();
}

const Balancing* ProxyTables::Programmed(const Frontend& frontend) const {
  const auto found = programmed_.find(frontend);
  return found == programmed_.end() ? nullptr : &found->second;
}

void ProxyTables::RememberAffinity(const Ip& client, const Frontend& frontend,
                                   const Backend& backend) {
  const Balancing* const balancing = Programmed(frontend);
  if (balancing == nullptr || balancing->affinity_seconds == 0 || !balancing->Has(backend)) return;
  NftBatch batch(kNodeTable, layout_->family());
  batch.AddElement(kAffinityMap,
                   {.key = NftTuple(NftTuple().Address(client).bytes() + KeyOf(frontend).bytes()),
                    .value = ValueOf(backend),
                    .timeout_ms = uint64_t{balancing->affinity_seconds} * 1000});
  batch.Commit(inside_).IgnoreError();  // It fails if the client has another backend.
}

bool ProxyTables::AffinityHolds(const NftElement& element) const {
  const IpFamily family = layout_->family();
  const size_t words = AddressBits(family) / 32;
  const NftTuple& key = element.key;
  const auto found = programmed_.find(
      {key.IpAt(words, family), key.ProtocolAt(2 * words), key.PortAt(2 * words + 1)});
  return found != programmed_.end() && ActionOf(found->second).affinity_seconds != 0 &&
         found->second.Has({element.value.IpAt(0, family), element.value.PortAt(words)});
}

// An element that expires in between fails the batch, and the rebuild that follows drops the rest.
absl::Status ProxyTables::DeleteStaleAffinity() {
  SKIFF_ASSIGN_OR_RETURN(const auto elements,
                         ListNftElements(inside_, kNodeTable, kAffinityMap, layout_->family()));
  NftBatch batch(kNodeTable, layout_->family());
  for (const NftElement& element : elements) {
    if (!AffinityHolds(element)) batch.DeleteElement(kAffinityMap, element.key);
  }
  return batch.Commit(inside_);
}

absl::Status ProxyTables::DeleteStaleFlows() {
  return DeleteUdpFlows(inside_, layout_->family(), [&](const UdpFlow& flow) {
    if (flow.target_address == layout_->router() && flow.target_port == egress::kNameServerPort) {
      return false;
    }
    const auto found = programmed_.find({flow.address, IPPROTO_UDP, flow.port});
    if (found == programmed_.end()) return flow.translated() && flow.port != kVxlanPort;
    return !found->second.Has({flow.target_address, flow.target_port});
  });
}

absl::Status ProxyTables::DeleteStaleHostFlows() {
  SKIFF_ASSIGN_OR_RETURN(Rtnetlink routing, Rtnetlink::Open(node_->host()));
  SKIFF_ASSIGN_OR_RETURN(const std::vector<LinkAddress> addresses,
                         routing.Addresses(layout_->family()));
  const auto is_local = [&](const Ip& address) {
    return address.IsLoopback() ||
           std::any_of(addresses.begin(), addresses.end(),
                       [&](const LinkAddress& local) { return local.address == address; });
  };
  return DeleteUdpFlows(host_, layout_->family(), [&](const UdpFlow& flow) {
    auto entry = entry_ports_.find({flow.address, IPPROTO_UDP, flow.port});
    if (entry == entry_ports_.end() && is_local(flow.address)) {
      entry = entry_ports_.find({Ip::Any(layout_->family()), IPPROTO_UDP, flow.port});
    }
    if (!flow.translated()) return entry != entry_ports_.end();
    return flow.target_address == layout_->router() &&
           (entry == entry_ports_.end() || entry->second != flow.target_port);
  });
}

}  // namespace skiff::network
