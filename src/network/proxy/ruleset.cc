#include "network/proxy/ruleset.h"

#include <netinet/in.h>

#include "absl/strings/str_cat.h"

namespace skiff::network {
namespace {

constexpr int kDnatPriority = -100;
constexpr int kSnatPriority = 100;
constexpr uint32_t kMaxAffinityEntries = 262144;
constexpr char kActionsMap[] = "actions";
constexpr char kRememberMap[] = "remember";
constexpr char kHairpinSet[] = "hairpin";
constexpr char kPodSourcesSet[] = "pod_sources";

constexpr NftField kSource = NftField::kSourceAddress;
constexpr NftField kDestination = NftField::kDestinationAddress;
constexpr NftField kProtocolField = NftField::kProtocol;
constexpr NftField kPortField = NftField::kDestinationPort;
constexpr NftMatch kNot = NftMatch::kIsNot;

void AddNodeSets(const NodeLayout& node, NftBatch* batch) {
  using enum NftType;
  batch->AddSet({kServicesMap, {kAddress, kProtocol, kPort}, {kMark}});
  batch->AddSet({kEndpointsMap, {kAddress, kProtocol, kPort, kMark}, {kAddress, kPort}});
  batch->AddSet({.name = kAffinityMap,
                 .key = {kAddress, kAddress, kProtocol, kPort},
                 .value = {kAddress, kPort},
                 .dynamic_size = kMaxAffinityEntries});
  batch->AddSet({.name = kActionsMap, .key = {kMark}, .verdicts = true});
  batch->AddSet({.name = kRememberMap, .key = {kMark}, .verdicts = true});
  // nftables cannot compare two fields, so this set holds every pod address paired with itself.
  batch->AddSet({kHairpinSet, {kAddress, kAddress}});
  for (Ip pod = node.host_address() + 1; pod < node.returning_address(); pod = pod + 1) {
    batch->AddElement(kHairpinSet, {NftTuple().Address(pod).Address(pod)});
  }
}

void AddRefuseChain(NftBatch* batch) {
  batch->AddChain("refuse");
  batch->AddRule("refuse", batch->Rule().Protocol(IPPROTO_TCP).RejectWithTcpReset());
  batch->AddRule("refuse", batch->Rule().RejectWithPortUnreachable());
}

// IPv6 has no rp_filter. Without this rule a pod could use a source that a policy admits. The set
// pairs each pod link with its address, which spares nearly all packets the slower route lookup.
void AddSourceCheck(const NodeLayout& node, NftBatch* batch) {
  constexpr int kBeforeConntrack = -300;
  batch->AddSet({kPodSourcesSet, {NftType::kInterface, NftType::kAddress}});
  for (uint32_t number = kFirstPodNumber; node.pods.base + number < node.returning_address();
       ++number) {
    batch->AddElement(kPodSourcesSet,
                      {NftTuple().Interface(PodLinkName(number)).Address(node.pods.base + number)});
  }
  batch->AddBaseChain("source_check", "filter", NftHook::kPrerouting, kBeforeConntrack);
  batch->AddRule("source_check", batch->Rule()
                                     .InputInterface(kAnyPodLink)
                                     .Load({NftField::kInputInterface, kSource})
                                     .InSet(kPodSourcesSet, kNot)
                                     .FailsReversePath()
                                     .Drop());
}

// Refuses the connections to ::1 that would otherwise wait at the socket that reserves the port,
// so that a client of "localhost" goes on to 127.0.0.1.
void AddLoopbackRefusal(const std::string& chain, NftBatch* batch) {
  const IpPrefix loopback = IpPrefix::Loopback(IpFamily::kIpv6);
  batch->AddSet({kLoopbackPortsSet, {NftType::kProtocol, NftType::kPort}});
  AddRefuseChain(batch);
  batch->AddRule(chain, batch->Rule()
                            .Address(kDestination, loopback)
                            .Load({kProtocolField, kPortField})
                            .InSet(kLoopbackPortsSet)
                            .Goto("refuse"));
}

void AddHostSourceNat(const NodeLayout& node, const std::string& host_link, NftBatch* batch) {
  const std::string out = "postrouting";
  batch->AddBaseChain(out, "nat", NftHook::kPostrouting, kSnatPriority);
  if (node.direct_subnet) {
    batch->AddRule(out, batch->Rule()
                            .InputInterface(host_link)
                            .LoadMasked(kDestination, node.pods.mask())
                            .InSet(kDirectPeersSet)
                            .Accept());
  }
  if (node.is_v6() && node.ipv6_routed) {
    // The reply to a pod on another machine would take the overlay, and miss the host's DNAT.
    batch->AddRule(out, batch->Rule()
                            .OutputInterface(host_link)
                            .WasDnatted()
                            .Address(kSource, node.cluster_pods)
                            .Address(kSource, node.host_address(), kNot)
                            .Snat(node.returning_address()));
  } else {
    batch->AddRule(
        out,
        batch->Rule().InputInterface(host_link).OutputInterface(kAnyHostLink, kNot).Masquerade());
  }
  // Replies to these two kinds of client would not pass the host's DNAT otherwise.
  batch->AddRule(out, batch->Rule()
                          .OutputInterface(host_link)
                          .Address(kSource, IpPrefix::Loopback(node.family()))
                          .Masquerade());
  batch->AddRule(out, batch->Rule()
                          .OutputInterface(host_link)
                          .InputInterface(kAnyHostLink)
                          .WasDnatted()
                          .Snat(node.returning_address()));
}

}  // namespace

void ResetNodeTable(const NodeLayout& node, NftBatch* batch) {
  batch->ResetTable();
  AddNodeSets(node, batch);
  if (node.is_v6()) AddSourceCheck(node, batch);
  AddRefuseChain(batch);

  const std::string in = "prerouting";
  batch->AddBaseChain(in, "nat", NftHook::kPrerouting, kDnatPriority);
  // VXLAN packets from a node on the same machine come to the router address and go back to the
  // host's socket (vxlan/overlay.h says why). Any that are meant for another router would loop.
  batch->AddRule(in, batch->Rule()
                         .DestinationPort(IPPROTO_UDP, kVxlanPort)
                         .InputInterface(kUplinkName)
                         .Address(kDestination, node.router())
                         .Dnat(node.host_address()));
  batch->AddRule(in, batch->Rule()
                         .DestinationPort(IPPROTO_UDP, kVxlanPort)
                         .MaskedAddress(kDestination, Ip(node.family(), ~node.pods.mask().value()),
                                        Ip::Any(node.family()), NftMatch::kIs)
                         .Drop());
  batch->AddRule(in, batch->Rule()
                         .Load({kDestination, kProtocolField, kPortField})
                         .ConnectionMarkFrom(kServicesMap));
  batch->AddRule(in, batch->Rule().Load({NftField::kConnectionMark}).VerdictFrom(kActionsMap));
  batch->AddRule(in, batch->Rule().Address(kDestination, node.services).Goto("refuse"));

  // The client's address is kept unless the reply would not come back through this namespace.
  const std::string out = "postrouting";
  batch->AddBaseChain(out, "nat", NftHook::kPostrouting, kSnatPriority);
  batch->AddRule(out, batch->Rule().Load({NftField::kConnectionMark}).VerdictFrom(kRememberMap));
  batch->AddRule(
      out, batch->Rule().Load({kSource, kDestination}).InSet(kHairpinSet).Snat(node.router()));
  batch->AddRule(out, batch->Rule()
                          .WasDnatted()
                          .InputInterface(kAnyPodLink, kNot)
                          .OutputInterface(kAnyPodLink, kNot)
                          .Snat(node.router()));
}

void AddSleepRules(const NodeLayout& node, NftBatch* batch) {
  using enum NftType;
  constexpr int kBeforeConntrack = -300;
  constexpr uint32_t kMaxRecentFrontends = 262144;
  batch->AddSet({.name = kRecentFrontendsSet,
                 .key = {kAddress, kProtocol, kPort},
                 .dynamic_size = kMaxRecentFrontends});
  // While Skiff restarts, clients repeat their first packet instead of being refused.
  batch->AddBaseChain("await_listener", "filter", NftHook::kOutput, kBeforeConntrack);
  batch->AddRule("await_listener",
                 batch->Rule().Address(kSource, node.router()).IsRefusalFrom(kWakePort).Drop());
}

void AddProxyAction(const ProxyAction& action, uint32_t number, NftBatch* batch) {
  std::string chain = action.drop ? "drop_traffic" : absl::StrCat("pick_", action.backends);
  if (action.affinity_seconds != 0) absl::StrAppend(&chain, "_for_", action.affinity_seconds, "s");
  if (action.sources) absl::StrAppend(&chain, "_restricted_", number);
  if (action.counted) absl::StrAppend(&chain, "_counted");
  batch->AddChain(chain);
  batch->AddElement(kActionsMap, {.key = NftTuple().Mark(number), .chain = chain});
  if (action.sources) {
    const std::string filter = absl::StrCat("sources_", number);
    batch->AddChain(filter);
    for (const IpPrefix& range : *action.sources) {
      batch->AddRule(filter, batch->Rule().Address(kSource, range).Return());
    }
    batch->AddRule(filter, batch->Rule().Drop());
    batch->AddRule(chain, batch->Rule().Jump(filter));
  }
  if (action.backends == 0) {
    batch->AddRule(chain, action.drop ? batch->Rule().Drop() : batch->Rule().Goto("refuse"));
    return;
  }
  // That chain runs in postrouting, so a connection that a policy has dropped does not count.
  const std::string remember = "remember_" + chain;
  if (action.affinity_seconds != 0 || action.counted) {
    batch->AddChain(remember);
    batch->AddElement(kRememberMap, {.key = NftTuple().Mark(number), .chain = remember});
  }
  if (action.counted) {
    batch->AddRule(remember,
                   batch->Rule()
                       .Load({NftField::kOriginalAddress, kProtocolField, NftField::kOriginalPort})
                       .Renew(kRecentFrontendsSet, kRecentSeconds));
  }
  if (action.affinity_seconds != 0) {
    batch->AddRule(chain, batch->Rule()
                              .Load({kSource, kDestination, kProtocolField, kPortField})
                              .DnatFrom(kAffinityMap));
    batch->AddRule(remember, batch->Rule()
                                 .Load({kSource, NftField::kOriginalAddress, kProtocolField,
                                        NftField::kOriginalPort})
                                 .RememberDestination(kAffinityMap, action.affinity_seconds));
  }
  batch->AddRule(chain, batch->Rule()
                            .Load({kDestination, kProtocolField, kPortField})
                            .AppendRandom(action.backends)
                            .DnatFrom(kEndpointsMap));
}

void ResetHostTable(const NodeLayout& node, const std::string& host_link, NftBatch* batch) {
  using enum NftType;
  batch->ResetTable();
  batch->AddSet({kAddressPortsMap, {kAddress, kProtocol, kPort}, {kAddress, kPort}});
  batch->AddSet({kMachinePortsMap, {kProtocol, kPort}, {kAddress, kPort}});
  if (node.direct_subnet) batch->AddSet({kDirectPeersSet, {kAddress}});
  // A port on one address, in any node's table, takes precedence over a port on all addresses.
  for (const NftHook hook : {NftHook::kPrerouting, NftHook::kOutput}) {
    const std::string name = hook == NftHook::kOutput ? "output" : "prerouting";
    const std::string exact = name + "_address";
    const std::string any = name + "_machine";
    batch->AddBaseChain(exact, "nat", hook, kDnatPriority - 2);
    batch->AddBaseChain(any, "nat", hook, kDnatPriority - 1);
    if (hook == NftHook::kPrerouting) {
      batch->AddRule(
          exact, batch->Rule().Address(kDestination, IpPrefix::Loopback(node.family())).Accept());
    } else if (node.is_v6()) {
      AddLoopbackRefusal(any, batch);
    }
    batch->AddRule(
        exact,
        batch->Rule().Load({kDestination, kProtocolField, kPortField}).DnatFrom(kAddressPortsMap));
    batch->AddRule(any, batch->Rule()
                            .DestinationIsLocal()
                            .Load({kProtocolField, kPortField})
                            .DnatFrom(kMachinePortsMap));
  }

  AddHostSourceNat(node, host_link, batch);

  batch->AddBaseChain("forward", "filter", NftHook::kForward, 0);
  // A route may have a smaller MTU than pods, as that of a VPN does. With the route's MSS in the
  // handshake, TCP does not depend on ICMP errors, which many networks drop.
  batch->AddRule("forward", batch->Rule().InputInterface(host_link).ClampTcpMss());
  batch->AddRule("forward", batch->Rule().OutputInterface(host_link).ClampTcpMss());
  // Forwarding is on, but other machines reach only what is published. No pod may send VXLAN.
  batch->AddRule("forward", batch->Rule()
                                .DestinationPort(IPPROTO_UDP, kVxlanPort)
                                .Address(kDestination, node.router())
                                .Drop());
  if (node.direct_subnet) {
    batch->AddRule(
        "forward",
        batch->Rule().LoadMasked(kSource, node.pods.mask()).InSet(kDirectPeersSet).Accept());
  }
  batch->AddRule("forward", batch->Rule()
                                .NewConnection()
                                .OutputInterface(host_link)
                                .InputInterface(kAnyHostLink, kNot)
                                .WasDnatted(kNot)
                                .Drop());
}

}  // namespace skiff::network
