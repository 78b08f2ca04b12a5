#include "network/policy/policy_table.h"

#include <algorithm>
#include <iterator>

#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "network/kernel/nftables.h"

namespace skiff::network {
namespace {

constexpr char kIngressGroupsMap[] = "ingress_groups";
constexpr char kEgressGroupsMap[] = "egress_groups";
constexpr char kSelfSet[] = "hairpin";
constexpr char kBuiltinSet[] = "builtin";
constexpr char kPortsChain[] = "ports";
constexpr uint8_t kNeighbourSolicitation = 135;
constexpr uint8_t kNeighbourAdvertisement = 136;
constexpr int kPortBits = 16;

// Both are named after the prefix length of their blocks.
std::string PeersMap(IpFamily family, int free_bits) {
  return absl::StrCat("peers_", AddressBits(family) - free_bits);
}
std::string PortsSet(int free_bits) { return absl::StrCat("ports_", kPortBits - free_bits); }

uint32_t PortBlockMask(int free_bits) { return static_cast<uint32_t>(~LowBits(free_bits)); }
Ip AddressBlockMask(IpFamily family, int free_bits) { return {family, ~LowBits(free_bits)}; }

std::pair<std::string, NftElement> EncodePolicyElement(const PolicyElement& element,
                                                       IpFamily family) {
  const Ip address(family, element.key);
  const NftTuple value = NftTuple().Mark(element.value);
  const NftTuple port = NftTuple()
                            .Mark(element.owner)
                            .Protocol(static_cast<uint8_t>(element.key >> kPortBits))
                            .Port(static_cast<uint16_t>(element.key));
  switch (element.set) {
    case PolicySet::kIngressGroups:
      return {kIngressGroupsMap, {NftTuple().Address(address), value}};
    case PolicySet::kEgressGroups:
      return {kEgressGroupsMap, {NftTuple().Address(address), value}};
    case PolicySet::kHairpin:
      return {kSelfSet, {NftTuple().Address(address).Address(address)}};
    case PolicySet::kPeers:
      return {PeersMap(family, element.free_bits),
              {NftTuple().Mark(element.owner).Address(address), value}};
    case PolicySet::kPorts:
      return {PortsSet(element.free_bits), {port}};
    case PolicySet::kBuiltin:
      break;
  }
  return {kBuiltinSet, {port}};
}

void AddPolicySets(NftBatch* batch) {
  using enum NftType;
  batch->AddSet({kIngressGroupsMap, {kAddress}, {kMark}});
  batch->AddSet({kEgressGroupsMap, {kAddress}, {kMark}});
  batch->AddSet({kSelfSet, {kAddress, kAddress}});
  batch->AddSet({kBuiltinSet, {kMark, kProtocol, kPort}});
  for (int bits = 0; bits <= AddressBits(batch->family()); bits += kBlockStride) {
    batch->AddSet({PeersMap(batch->family(), bits), {kMark, kAddress}, {kMark}});
    if (bits <= kPortBits) batch->AddSet({PortsSet(bits), {kMark, kProtocol, kPort}});
  }
}

// The packet's mark holds first the group and then the class. The chains return what is allowed.
void AddPortsChain(NftBatch* batch) {
  batch->AddChain(kPortsChain);
  batch->AddRule(kPortsChain, batch->Rule().PacketMark(kAllPortsClass).Return());
  for (int bits = 0; bits <= kPortBits; bits += kBlockStride) {
    batch->AddRule(kPortsChain, batch->Rule()
                                    .Load({NftField::kPacketMark, NftField::kProtocol})
                                    .AppendMasked(NftField::kDestinationPort, PortBlockMask(bits))
                                    .InSet(PortsSet(bits))
                                    .Return());
  }
  batch->AddRule(kPortsChain, batch->Rule().Drop());
}

// Ends `chain` with the lookup of the local pod's group, and continues in the chain `next`.
void AddGroupLookup(const std::string& chain, NftField local, const char* groups,
                    const std::string& next, NftBatch* batch) {
  batch->AddChain(next);
  batch->AddRule(chain, batch->Rule().Load({local}).PacketMarkFrom(groups).Goto(next));
  batch->AddRule(chain, batch->Rule().Drop());
  batch->AddRule(next, batch->Rule().PacketMark(kOpenGroup).Return());
}

void AddPeerLookups(const std::string& chain, NftField peer, NftBatch* batch) {
  for (int bits = 0; bits <= AddressBits(batch->family()); bits += kBlockStride) {
    batch->AddRule(chain, batch->Rule()
                              .Load({NftField::kPacketMark})
                              .AppendMasked(peer, AddressBlockMask(batch->family(), bits))
                              .PacketMarkFrom(PeersMap(batch->family(), bits))
                              .Goto(kPortsChain));
  }
  batch->AddRule(chain, batch->Rule().Drop());
}

void AddIngressChains(const NodeLayout& node, NftBatch* batch) {
  batch->AddChain("ingress");
  // The node is always admitted, for its probes. What comes through an entry port at the router
  // address is not the node's: it is a client of a published port.
  for (const Ip& own : {node.host_address(), node.machine_address()}) {
    if (own.IsUnspecified()) continue;
    batch->AddRule("ingress",
                   batch->Rule()
                       .InputInterface(kUplinkName)
                       .Address(NftField::kSourceAddress, own)
                       .Address(NftField::kOriginalAddress, node.router(), NftMatch::kIsNot)
                       .Return());
  }
  AddGroupLookup("ingress", NftField::kDestinationAddress, kIngressGroupsMap, "ingress_peers",
                 batch);
  AddPeerLookups("ingress_peers", NftField::kSourceAddress, batch);
}

void AddEgressChains(const NodeLayout& node, NftBatch* batch) {
  using enum NftField;
  batch->AddChain("egress");
  AddGroupLookup("egress", kSourceAddress, kEgressGroupsMap, "egress_peers", batch);
  // On a worker, the Service `kubernetes` leads to another machine.
  batch->AddRule("egress_peers", batch->Rule()
                                     .Address(kOriginalAddress, node.api_service_address())
                                     .Load({kPacketMark, kProtocol, kOriginalPort})
                                     .InSet(kBuiltinSet)
                                     .Return());
  AddPeerLookups("egress_peers", kDestinationAddress, batch);

  // Cluster DNS, and on a server the API, listen at the router address.
  batch->AddBaseChain("input", "filter", NftHook::kInput, 0);
  batch->AddRule("input", batch->Rule().EstablishedConnection().Accept());
  batch->AddRule("input", batch->Rule().InputInterface(kAnyPodLink, NftMatch::kIsNot).Accept());
  // The wake listener applies the policies itself (connection_check.h).
  batch->AddRule("input", batch->Rule().WasDnatted().Port(kDestinationPort, kWakePort).Accept());
  // A link-local source has no group, so neighbour discovery is all that passes from one.
  if (node.is_v6()) {
    batch->AddRule(
        "input",
        batch->Rule().Icmpv6Type(kNeighbourSolicitation, kNeighbourAdvertisement).Accept());
  }
  AddGroupLookup("input", kSourceAddress, kEgressGroupsMap, "egress_builtin", batch);
  batch->AddRule(
      "egress_builtin",
      batch->Rule().Load({kPacketMark, kProtocol, kDestinationPort}).InSet(kBuiltinSet).Return());
  batch->AddRule("egress_builtin", batch->Rule().Drop());
}

// The forward hook sees a Service's endpoint as the destination, and the client before SNAT.
void ResetPolicyTable(const NodeLayout& node, NftBatch* batch) {
  batch->ResetTable();
  AddPolicySets(batch);
  AddPortsChain(batch);
  AddIngressChains(node, batch);
  AddEgressChains(node, batch);
  const std::string chain = "forward";
  batch->AddBaseChain(chain, "filter", NftHook::kForward, 0);
  batch->AddRule(chain, batch->Rule().EstablishedConnection().Accept());
  batch->AddRule(chain, batch->Rule()
                            .InputInterface(kAnyPodLink)
                            .Load({NftField::kSourceAddress, NftField::kDestinationAddress})
                            .InSet(kSelfSet)
                            .Accept());
  batch->AddRule(chain, batch->Rule().InputInterface(kAnyPodLink).Jump("egress"));
  batch->AddRule(chain, batch->Rule().OutputInterface(kAnyPodLink).Jump("ingress"));
  // The overlay routes its outer packets on the host by the mark of the inner ones.
  batch->AddRule(chain, batch->Rule().ClearPacketMark());
}

}  // namespace

absl::Status PolicyTable::Apply(std::vector<PolicyElement> elements) {
  NftBatch batch(kPolicyTable, node_->family());
  if (!programmed_) {
    ResetPolicyTable(*node_, &batch);
    programmed_.emplace();
  }
  std::vector<PolicyElement> changed;
  std::set_difference(programmed_->begin(), programmed_->end(), elements.begin(), elements.end(),
                      std::back_inserter(changed));
  for (const PolicyElement& gone : std::exchange(changed, {})) {
    auto [set, element] = EncodePolicyElement(gone, node_->family());
    batch.DeleteElement(set, std::move(element.key));
  }
  std::set_difference(elements.begin(), elements.end(), programmed_->begin(), programmed_->end(),
                      std::back_inserter(changed));
  for (const PolicyElement& added : changed) {
    auto [set, element] = EncodePolicyElement(added, node_->family());
    batch.AddElement(set, std::move(element));
  }
  programmed_ = std::move(elements);
  absl::Status status = batch.Commit(socket_);
  if (!status.ok()) Invalidate();
  return status;
}

bool PolicyTable::Exists() const {
  const NftChainName chain{node_->is_v6() ? "ip6" : "ip", kPolicyTable, "forward"};
  return NftChainMentions(socket_, chain, "ingress").value_or(false);
}

absl::Status PolicyTable::Block(uint32_t number) {
  const PolicyKey address = PolicyScopeOf(*node_).pods.first + number;
  for (const PolicySet set : {PolicySet::kIngressGroups, PolicySet::kEgressGroups}) {
    if (programmed_ && std::erase_if(*programmed_, [&](const PolicyElement& element) {
                         return element.set == set && element.key == address;
                       }) == 0) {
      continue;
    }
    auto [map, element] = EncodePolicyElement({set, 0, 0, address}, node_->family());
    NftBatch batch(kPolicyTable, node_->family());
    batch.DeleteElement(map, std::move(element.key));
    if (absl::Status status = IgnoreMissing(batch.Commit(socket_)); !status.ok()) {
      Invalidate();
      return status;
    }
  }
  return absl::OkStatus();
}

absl::Status PolicyTable::Remove() {
  Invalidate();
  NftBatch batch(kPolicyTable, node_->family());
  batch.DeleteTable();
  return batch.Commit(socket_);
}

}  // namespace skiff::network
