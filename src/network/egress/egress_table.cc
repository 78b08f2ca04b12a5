#include "network/egress/egress_table.h"

#include <netinet/in.h>

#include <array>
#include <string>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "base/status.h"

namespace skiff::network::egress {
namespace {

// Before the Service proxy and NetworkPolicy.
constexpr int kSteeringPriority = -110;
constexpr int kFilterPriority = -10;
constexpr uint16_t kDnsPort = 53;
constexpr uint32_t kMostCountedLinks = 65536;
constexpr uint8_t kNeighbourSolicitation = 135;
constexpr uint8_t kNeighbourAdvertisement = 136;
constexpr std::array<uint8_t, 2> kPortProtocols = {IPPROTO_TCP, IPPROTO_UDP};

// Maps from a pod's link to a chain.
constexpr char kSteeringMap[] = "steering";
constexpr char kOutboundMap[] = "outbound";
constexpr char kInboundMap[] = "inbound";
constexpr char kClusterSet[] = "cluster_addresses";
constexpr char kUnlistedSet[] = "unlisted";  // Counts by link what a full set could not.
constexpr char kAcceptPublicChain[] = "accept_public";
constexpr char kDnsChain[] = "to_name_server";
constexpr char kRepliesChain[] = "only_replies";
constexpr char kRefuseChain[] = "refuse";

std::string SteeringChain(uint32_t number) { return absl::StrCat("steer_", number); }
std::string FilterChain(uint32_t number) { return absl::StrCat("filter_", number); }
std::string NamedSet(uint32_t number) { return absl::StrCat("named_", number); }
std::string RefusedSet(uint32_t number) { return absl::StrCat("refused_", number); }
NftTuple LinkKey(uint32_t number) { return NftTuple().Interface(PodLinkName(number)); }

// Accepts the packets for the ranges: by their destination, or with `dnatted` by the Service
// address that they were sent to.
void AcceptRanges(const api::EgressRules& rules, const std::string& chain, bool dnatted,
                  NftBatch* batch) {
  using enum NftField;
  for (const auto& [prefix, port] : rules.ranges) {
    if (prefix.family() != batch->family()) continue;
    for (const uint8_t protocol : kPortProtocols) {
      NftRule rule = batch->Rule();
      rule.WasDnatted(dnatted ? NftMatch::kIs : NftMatch::kIsNot)
          .Address(dnatted ? kOriginalAddress : kDestinationAddress, prefix);
      if (port != 0) rule.Protocol(protocol).Port(dnatted ? kOriginalPort : kDestinationPort, port);
      batch->AddRule(chain, rule.Accept());
      if (port == 0) break;
    }
  }
}

void AddAddress(const std::string& set, const Ip& address, NftBatch* batch) {
  if (address.family() == batch->family()) batch->AddElement(set, {NftTuple().Address(address)});
}

void FlushPod(uint32_t number, NftBatch* batch) {
  batch->FlushChain(SteeringChain(number));
  batch->FlushChain(FilterChain(number));
  batch->FlushSet(NamedSet(number));
}

void LogRefusedPacket(const NftElement& element, IpFamily family, absl::Time now, RefusalLog* log) {
  const size_t words = AddressBits(family) / 32;
  const Ip address = element.key.IpAt(0, family);
  const uint8_t protocol = element.key.ProtocolAt(words);
  const auto count = static_cast<int64_t>(element.packets);
  if (protocol == IPPROTO_TCP || protocol == IPPROTO_UDP) {
    log->Add(protocol == IPPROTO_TCP ? "tcp" : "udp",
             address.WithPort(element.key.PortAt(words + 1)), count, now);
  } else {
    log->Add(protocol == IPPROTO_ICMP || protocol == IPPROTO_ICMPV6 ? "icmp" : "ip",
             address.ToString(), count, now);
  }
}

}  // namespace

void EgressTable::AddSharedChains(const PublicAddresses& addresses, NftBatch* batch) const {
  constexpr NftField kDestination = NftField::kDestinationAddress;
  batch->AddChain(kRefuseChain);
  batch->AddRule(kRefuseChain, batch->Rule().Protocol(IPPROTO_TCP).RejectWithTcpReset());
  batch->AddRule(kRefuseChain, batch->Rule().RejectWithPortUnreachable());

  batch->AddChain(kRepliesChain);
  batch->AddRule(kRepliesChain, batch->Rule().EstablishedConnection().IsReply().Accept());
  batch->AddRule(kRepliesChain, batch->Rule().Goto(kRefuseChain));

  batch->AddChain(kDnsChain);
  for (const uint8_t protocol : kPortProtocols) {
    batch->AddRule(
        kDnsChain,
        batch->Rule().DestinationPort(protocol, kDnsPort).Dnat(node_->router(), kNameServerPort));
  }

  batch->AddChain(kAcceptPublicChain);
  batch->AddRule(kAcceptPublicChain, batch->Rule().WasDnatted().Return());
  for (const auto& ranges : {NonPublicRanges(node_->family()), addresses.cluster_ranges}) {
    for (const IpPrefix& range : ranges) {
      if (range.family() != node_->family()) continue;
      batch->AddRule(kAcceptPublicChain, batch->Rule().Address(kDestination, range).Return());
    }
  }
  batch->AddRule(kAcceptPublicChain,
                 batch->Rule().Load({kDestination}).InSet(kClusterSet, NftMatch::kIsNot).Accept());
}

// The filters see packets after DNAT, so a connection tracking entry that an earlier pod or earlier
// rules have left cannot take one past the relay or the name server.
void EgressTable::AddBaseChains(NftBatch* batch) const {
  const auto by_link = [batch](const char* chain, NftField link, const char* map) {
    batch->AddRule(chain, batch->Rule().Load({link}).VerdictFrom(map));
  };
  batch->AddBaseChain("prerouting", "nat", NftHook::kPrerouting, kSteeringPriority);
  by_link("prerouting", NftField::kInputInterface, kSteeringMap);
  batch->AddBaseChain("forward_from", "filter", NftHook::kForward, kFilterPriority);
  by_link("forward_from", NftField::kInputInterface, kOutboundMap);
  batch->AddBaseChain("forward_to", "filter", NftHook::kForward, kFilterPriority + 1);
  by_link("forward_to", NftField::kOutputInterface, kInboundMap);

  batch->AddBaseChain("input", "filter", NftHook::kInput, kFilterPriority);
  if (node_->is_v6()) {
    batch->AddRule(
        "input",
        batch->Rule().Icmpv6Type(kNeighbourSolicitation, kNeighbourAdvertisement).Accept());
  }
  for (const auto& [protocol, port] : {std::pair<uint8_t, uint16_t>{IPPROTO_TCP, kRelayPort},
                                       {IPPROTO_TCP, kNameServerPort},
                                       {IPPROTO_UDP, kNameServerPort}}) {
    batch->AddRule("input", batch->Rule()
                                .DestinationPort(protocol, port)
                                .InputInterface(kAnyPodLink)
                                .WasDnatted()
                                .Accept());
    batch->AddRule("input", batch->Rule().DestinationPort(protocol, port).Goto(kRefuseChain));
  }
  by_link("input", NftField::kInputInterface, kOutboundMap);
}

// Cluster DNS would resolve any name, so no range opens it.
void EgressTable::AddSteering(const FilteredPod& pod, NftBatch* batch) const {
  constexpr NftField kDestination = NftField::kDestinationAddress;
  const std::string chain = SteeringChain(pod.number);
  batch->AddRule(chain, batch->Rule().Address(kDestination, node_->services).Jump(kDnsChain));
  batch->AddRule(chain, batch->Rule().Address(kDestination, node_->router()).Jump(kDnsChain));
  if (pod.rules.mode == api::EgressRules::Mode::kPublic) {
    batch->AddRule(chain, batch->Rule().Jump(kAcceptPublicChain));
  }
  AcceptRanges(pod.rules, chain, /*dnatted=*/false, batch);
  batch->AddRule(chain, batch->Rule().Jump(kDnsChain));
  std::set<uint16_t> ports;
  for (const api::EgressRules::Name& name : pod.rules.names) ports.insert(name.port);
  for (const uint16_t port : ports) {
    NftRule rule = batch->Rule();
    rule.Protocol(IPPROTO_TCP);
    if (port != 0) rule.Port(NftField::kDestinationPort, port);
    rule.Load({kDestination}).InSet(NamedSet(pod.number)).Dnat(node_->router(), kRelayPort);
    batch->AddRule(chain, rule);
    if (port == 0) break;
  }
}

void EgressTable::AddFilter(const FilteredPod& pod, NftBatch* batch) const {
  using enum NftField;
  const std::string chain = FilterChain(pod.number);
  if (pod.rules.mode == api::EgressRules::Mode::kPublic) {
    batch->AddRule(chain, batch->Rule().Jump(kAcceptPublicChain));
  }
  if (!pod.rules.ranges.empty()) {
    batch->AddRule(chain, batch->Rule()
                              .Address(kDestinationAddress, node_->router())
                              .Port(kDestinationPort, kDnsPort)
                              .Goto(kRefuseChain));
    for (const bool dnatted : {false, true}) AcceptRanges(pod.rules, chain, dnatted, batch);
  }
  // A rule whose set is full does not match.
  batch->AddRule(chain, batch->Rule()
                            .NewConnection()
                            .Load({kOriginalAddress, kProtocol, kOriginalPort})
                            .CountIn(RefusedSet(pod.number))
                            .Goto(kRefuseChain));
  batch->AddRule(chain,
                 batch->Rule().NewConnection().Load({kInputInterface}).CountIn(kUnlistedSet));
  batch->AddRule(chain, batch->Rule().Goto(kRefuseChain));
}

void EgressTable::AddPod(const FilteredPod& pod, NftBatch* batch) const {
  using enum NftType;
  const uint32_t number = pod.number;
  batch->AddSet({NamedSet(number), {kAddress}});
  batch->AddSet({.name = RefusedSet(number),
                 .key = {kAddress, kProtocol, kPort},
                 .dynamic_size = RefusalLog::kMaxEntries});
  batch->AddChain(SteeringChain(number));
  batch->AddChain(FilterChain(number));
  AddSteering(pod, batch);
  AddFilter(pod, batch);
  for (const auto& [address, names] : pod.named) AddAddress(NamedSet(number), address, batch);
  batch->AddElement(kSteeringMap, {.key = LinkKey(number), .chain = SteeringChain(number)});
  batch->AddElement(kOutboundMap, {.key = LinkKey(number), .chain = FilterChain(number)});
  batch->AddElement(kInboundMap, {.key = LinkKey(number), .chain = kRepliesChain});
}

bool EgressTable::Filters(const std::vector<FilteredPodPtr>& pods) const {
  const auto links = ListNftElements(socket_, kEgressTable, kOutboundMap, node_->family());
  return links.ok() && absl::c_all_of(pods, [&links](const FilteredPodPtr& pod) {
           return absl::c_any_of(*links, [key = LinkKey(pod->number)](const NftElement& link) {
             return link.key.bytes() == key.bytes();
           });
         });
}

absl::Status EgressTable::Reset(const PublicAddresses& addresses,
                                const std::vector<FilteredPodPtr>& pods) {
  NftBatch batch = NewBatch();
  batch.ResetTable();
  for (const char* map : {kSteeringMap, kOutboundMap, kInboundMap}) {
    batch.AddSet({.name = map, .key = {NftType::kInterface}, .verdicts = true});
  }
  batch.AddSet({kClusterSet, {NftType::kAddress}});
  batch.AddSet(
      {.name = kUnlistedSet, .key = {NftType::kInterface}, .dynamic_size = kMostCountedLinks});
  for (const Ip& address : addresses.cluster_addresses) AddAddress(kClusterSet, address, &batch);
  AddSharedChains(addresses, &batch);
  AddBaseChains(&batch);
  std::set<uint32_t> filtered;
  for (const FilteredPodPtr& pod : pods) {
    AddPod(*pod, &batch);
    filtered.insert(pod->number);
  }
  SKIFF_RETURN_IF_ERROR(batch.Commit(socket_));
  filtered_ = std::move(filtered);
  return absl::OkStatus();
}

absl::Status EgressTable::SetClusterAddresses(const std::set<Ip>& addresses) {
  NftBatch batch = NewBatch();
  batch.FlushSet(kClusterSet);
  for (const Ip& address : addresses) AddAddress(kClusterSet, address, &batch);
  return batch.Commit(socket_);
}

absl::Status EgressTable::SetPod(const FilteredPod& pod) {
  NftBatch batch = NewBatch();
  if (filtered_.contains(pod.number)) FlushPod(pod.number, &batch);
  AddPod(pod, &batch);
  SKIFF_RETURN_IF_ERROR(batch.Commit(socket_));
  filtered_.insert(pod.number);
  return absl::OkStatus();
}

absl::Status EgressTable::ClearPod(uint32_t number) {
  if (!filtered_.contains(number)) return absl::OkStatus();
  NftBatch batch = NewBatch();
  FlushPod(number, &batch);
  batch.FlushSet(RefusedSet(number));
  for (const char* map : {kSteeringMap, kOutboundMap, kInboundMap}) {
    batch.DeleteElement(map, LinkKey(number));
  }
  SKIFF_RETURN_IF_ERROR(batch.Commit(socket_));
  filtered_.erase(number);
  return absl::OkStatus();
}

absl::Status EgressTable::AddNamed(uint32_t number, const std::vector<Ip>& addresses,
                                   bool replace) {
  NftBatch batch = NewBatch();
  if (replace) batch.FlushSet(NamedSet(number));
  for (const Ip& address : addresses) AddAddress(NamedSet(number), address, &batch);
  return batch.Commit(socket_);
}

absl::StatusOr<std::vector<Ip>> EgressTable::ListNamed(uint32_t number) const {
  SKIFF_ASSIGN_OR_RETURN(const std::vector<NftElement> elements,
                         ListNftElements(socket_, kEgressTable, NamedSet(number), node_->family()));
  std::vector<Ip> out;
  out.reserve(elements.size());
  for (const NftElement& element : elements) out.push_back(element.key.IpAt(0, node_->family()));
  return out;
}

absl::StatusOr<bool> EgressTable::CollectRefusals(FilteredPod* pod, absl::Time now) {
  const IpFamily family = node_->family();
  const std::string set = RefusedSet(pod->number);
  SKIFF_ASSIGN_OR_RETURN(const std::vector<NftElement> refused,
                         ListNftElements(socket_, kEgressTable, set, family));
  if (refused.empty()) return false;
  SKIFF_ASSIGN_OR_RETURN(const std::vector<NftElement> overflow,
                         ListNftElements(socket_, kEgressTable, kUnlistedSet, family));
  NftBatch batch = NewBatch();
  for (const NftElement& element : refused) batch.DeleteElement(set, element.key);
  int64_t unlisted = 0;
  for (const NftElement& element : overflow) {
    if (element.key.bytes() != LinkKey(pod->number).bytes()) continue;
    unlisted = static_cast<int64_t>(element.packets);
    batch.DeleteElement(kUnlistedSet, element.key);
  }
  SKIFF_RETURN_IF_ERROR(batch.Commit(socket_));
  for (const NftElement& element : refused) LogRefusedPacket(element, family, now, &pod->refusals);
  pod->refusals.AddUnlisted(unlisted);
  return true;
}

}  // namespace skiff::network::egress
