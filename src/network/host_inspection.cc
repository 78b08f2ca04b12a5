#include "network/host_inspection.h"

#include <sched.h>

#include <cerrno>
#include <fstream>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/status.h"
#include "network/kernel/nftables.h"
#include "network/node_layout.h"

namespace skiff::network {
namespace {

// VPN clients override the default route with two routes of length 1.
constexpr int kShortestSpecificRoute = 8;
constexpr int kJumboMtu = 9000;
constexpr int kSmallestIpv4Mtu = 68;

// Version 0.1 named its bridges "s", five hex digits, "n" and the node's number.
bool IsSkiffLink(const std::string& name) {
  return absl::StartsWith(name, kHostLinkPrefix) ||
         (name.size() > 7 && name[0] == 's' && name.find_first_not_of("0123456789abcdef", 1) == 6 &&
          name[6] == 'n');
}

std::string AcceptCommand(const NftChainName& chain, const std::string& direction) {
  // iptables names its table and chains so, and manages them in its own way.
  if (chain.family != "inet" && chain.table == "filter" &&
      (chain.chain == "FORWARD" || chain.chain == "INPUT")) {
    return absl::StrCat(chain.family, "tables -I ", chain.chain, " -", direction,
                        " skiff+ -j ACCEPT");
  }
  return absl::StrCat("nft insert rule ", chain.family, " ", chain.table, " ", chain.chain, " ",
                      direction, "ifname '\"skiff*\"' accept");
}

NetworkFinding CheckHook(NetlinkSocket* netfilter, IpFamily family, NftHook hook,
                         const std::string& name, const std::string& loss) {
  const auto chains = ListDroppingChains(netfilter, hook, family);
  if (!chains.ok()) return {name, false, std::string(chains.status().message()), "run as root"};
  std::vector<std::string> names;
  std::vector<std::string> commands;
  for (const NftChainName& chain : *chains) {
    // A rule about Skiff's links means that the operator has decided.
    if (NftChainMentions(netfilter, chain, kHostLinkPrefix).value_or(false)) continue;
    names.push_back(absl::StrCat(chain.family, " ", chain.table, " ", chain.chain));
    commands.push_back(AcceptCommand(chain, "i"));
    if (hook == NftHook::kForward) commands.push_back(AcceptCommand(chain, "o"));
  }
  if (names.empty()) return {name, true, "no chain drops the traffic of pods by default", ""};
  return {name, false,
          absl::StrCat("the policy of chain ", absl::StrJoin(names, ", "), " is drop: ", loss),
          absl::StrJoin(commands, "; ")};
}

// Runs `attempt` in a new network namespace that ends afterwards.
NetworkFinding TryInScratchNamespace(
    const std::string& name, const std::string& remedy,
    absl::FunctionRef<absl::Status(const NetworkNamespace&)> attempt) {
  const auto own = NetworkNamespace::Current();
  const absl::Status status = !own.ok() ? own.status() : own->Run([&]() -> absl::Status {
    if (unshare(CLONE_NEWNET) != 0) return ErrnoStatus(errno, "create a network namespace");
    SKIFF_ASSIGN_OR_RETURN(const NetworkNamespace scratch, NetworkNamespace::Current());
    return attempt(scratch);
  });
  if (status.ok()) return {name, true, "tried in a scratch namespace", ""};
  return {name, false, std::string(status.message()),
          absl::IsPermissionDenied(status) ? "run as root, and check again" : remedy};
}

absl::Status TryNat(const NetworkNamespace& scratch) {
  SKIFF_ASSIGN_OR_RETURN(NetlinkSocket netfilter, scratch.OpenNetlink(NETLINK_NETFILTER));
  NftBatch batch("check");
  batch.ResetTable();
  batch.AddBaseChain("prerouting", "nat", NftHook::kPrerouting, 0);
  batch.AddRule("prerouting",
                NftRule().DestinationIsLocal().Load({}).AppendRandom(2).Dnat(Ip::V4(1)));
  batch.AddRule("prerouting", NftRule().RejectWithPortUnreachable());
  batch.AddBaseChain("postrouting", "nat", NftHook::kPostrouting, 0);
  batch.AddRule("postrouting", NftRule().WasDnatted().Masquerade());
  return batch.Commit(&netfilter);
}

absl::Status TryVxlan(const NetworkNamespace& scratch) {
  SKIFF_ASSIGN_OR_RETURN(Rtnetlink routing, Rtnetlink::Open(scratch));
  return routing.AddVxlan({kVxlanName, MacFor(Ip::V4(1)), 1, kVxlanPort, Ip(), 1450}, scratch);
}

}  // namespace

absl::StatusOr<HostNetwork> HostNetwork::Read(Rtnetlink* routing, bool with_ipv6) {
  HostNetwork out;
  SKIFF_ASSIGN_OR_RETURN(out.links_, routing->Links());
  for (const IpFamily family : {IpFamily::kIpv4, IpFamily::kIpv6}) {
    if (family == IpFamily::kIpv6 && !with_ipv6) break;
    SKIFF_ASSIGN_OR_RETURN(const std::vector<LinkAddress> addresses, routing->Addresses(family));
    SKIFF_ASSIGN_OR_RETURN(const std::vector<Route> routes, routing->Routes(family));
    out.addresses_.insert(out.addresses_.end(), addresses.begin(), addresses.end());
    out.routes_.insert(out.routes_.end(), routes.begin(), routes.end());
  }
  return out;
}

absl::StatusOr<HostNetwork> HostNetwork::Read(bool with_ipv6) {
  SKIFF_ASSIGN_OR_RETURN(Rtnetlink routing, Rtnetlink::Open());
  return Read(&routing, with_ipv6);
}

std::string HostNetwork::NameOf(int link) const {
  for (const Link& known : links_) {
    if (known.index == link) return known.name;
  }
  return "";
}

absl::StatusOr<Link> HostNetwork::LinkWith(const Ip& address) const {
  for (const LinkAddress& assigned : addresses_) {
    for (const Link& link : links_) {
      if (assigned.address == address && assigned.link == link.index) return link;
    }
  }
  return absl::InvalidArgumentError(
      absl::StrCat("node address ", address.ToString(),
                   ": no link of this machine has it; choose one that `ip address` lists"));
}

bool HostNetwork::HasAddressIn(const IpPrefix& range) const {
  return std::any_of(addresses_.begin(), addresses_.end(),
                     [&](const LinkAddress& one) { return range.Contains(one.address); });
}

std::string HostNetwork::ForeignUseOf(const IpPrefix& range) const {
  for (const Route& route : routes_) {
    const std::string link = NameOf(route.link);
    if (route.destination.length >= kShortestSpecificRoute && route.destination.Overlaps(range) &&
        route.link != 0 && !IsSkiffLink(link)) {
      return absl::StrCat("the host's route to ", route.destination.ToString(), " on ", link);
    }
  }
  std::ifstream resolvers("/etc/resolv.conf");
  for (std::string word, previous; resolvers >> word; previous = word) {
    if (previous == "nameserver" && range.Contains(Ip::Parse(word).value_or(Ip()))) {
      return absl::StrCat("the host's name server ", word);
    }
  }
  return "";
}

std::set<Ip> HostNetwork::OtherNodesRouting(const IpPrefix& range,
                                            const std::string& own_link) const {
  std::set<Ip> found;
  for (const Route& route : routes_) {
    const std::string link = NameOf(route.link);
    if (!route.destination.Overlaps(range) || !IsSkiffLink(link) || link == own_link) continue;
    for (const LinkAddress& assigned : addresses_) {
      if (assigned.link == route.link && assigned.stable &&
          assigned.address.family() == range.family()) {
        found.insert(assigned.address);
      }
    }
  }
  return found;
}

std::optional<Link> HostNetwork::DefaultLink(IpFamily family) const {
  const Route* best = nullptr;
  for (const Route& route : routes_) {
    if (route.destination != IpPrefix::All(family) || route.link == 0) continue;
    if (best == nullptr || route.metric < best->metric) best = &route;
  }
  for (const Link& link : links_) {
    if (best != nullptr && link.index == best->link) return link;
  }
  return std::nullopt;
}

std::optional<int> HostNetwork::PodMtu(const Ip& underlay, IpFamily family) const {
  if (underlay.IsUnspecified()) {
    const std::optional<Link> link = DefaultLink(family);
    return link ? std::optional(std::min(link->mtu, kEthernetMtu)) : std::nullopt;
  }
  const absl::StatusOr<Link> link = LinkWith(underlay);
  if (!link.ok()) return std::nullopt;
  const int overhead = underlay.is_v6() ? kVxlanOverIpv6Overhead : kVxlanOverhead;
  return std::max(std::min(link->mtu, kJumboMtu) - overhead, kSmallestIpv4Mtu);
}

Ip HostNetwork::MainAddress(IpFamily family, const Ip& beside) const {
  const int preferred_link = LinkWith(beside).value_or(Link()).index;
  Ip best = Ip::Any(family);
  // Another link's address, such as that of a Docker bridge, may be the same on every machine.
  int best_rank = beside.IsUnspecified() ? 0 : 1;
  for (const LinkAddress& assigned : addresses_) {
    if (assigned.address.family() != family || !assigned.stable || assigned.address.IsLoopback() ||
        IsSkiffLink(NameOf(assigned.link))) {
      continue;
    }
    const bool has_default = std::any_of(routes_.begin(), routes_.end(), [&](const Route& route) {
      return route.destination == IpPrefix::All(family) && route.link == assigned.link;
    });
    const int rank = assigned.link == preferred_link ? 3 : has_default ? 2 : 1;
    if (rank <= best_rank) continue;
    best = assigned.address;
    best_rank = rank;
  }
  return best;
}

std::vector<NetworkFinding> CheckFirewall(IpFamily family) {
  auto netfilter = NetlinkSocket::Open(NETLINK_NETFILTER);
  if (!netfilter.ok()) {
    return {{"firewall", false, std::string(netfilter.status().message()),
             "use a kernel with nftables"}};
  }
  return {CheckHook(&*netfilter, family, NftHook::kForward, "firewall FORWARD",
                    "pods, Services and DNS work, but pods reach nothing beyond this machine and "
                    "other machines do not reach node ports"),
          CheckHook(&*netfilter, family, NftHook::kInput, "firewall INPUT",
                    absl::StrCat("pods do not reach the host or hostNetwork pods, and the overlay "
                                 "needs UDP port ",
                                 kVxlanPort, " open to the other nodes"))};
}

std::vector<NetworkFinding> CheckHostNetwork() {
  std::vector<NetworkFinding> out = {
      TryInScratchNamespace("nftables",
                            "use Linux 5.14 or later with nft_nat, nft_masq, nft_ct, nft_numgen, "
                            "nft_fib_ipv4 and nft_reject_ipv4",
                            TryNat),
      TryInScratchNamespace("vxlan", "load it (modprobe vxlan): several nodes need it", TryVxlan)};
  for (NetworkFinding& finding : CheckFirewall()) out.push_back(std::move(finding));
  return out;
}

}  // namespace skiff::network
