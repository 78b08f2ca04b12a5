#include "network/kernel/rtnetlink.h"

#include <linux/fib_rules.h>
#include <linux/rtnetlink.h>
#include <linux/veth.h>
#include <net/if.h>
#include <sys/socket.h>

#include "absl/strings/str_cat.h"
#include "base/fnv1a.h"
#include "base/status.h"

namespace skiff::network {
namespace {

constexpr uint16_t kCreateOrReplace = NLM_F_CREATE | NLM_F_REPLACE;
constexpr uint16_t kCreateNew = NLM_F_CREATE | NLM_F_EXCL;
// Before the main table's rule (32766), and after those that administrators usually add.
constexpr uint32_t kMarkRulePriority = 32000;

Link ParseLink(const NetlinkReply& reply) {
  const NetlinkAttributes attributes = reply.After<ifinfomsg>();
  const NetlinkAttributes info = attributes.Nested(IFLA_LINKINFO);
  Link link{reply.Fixed<ifinfomsg>().ifi_index, attributes.String(IFLA_IFNAME),
            info.String(IFLA_INFO_KIND), static_cast<int>(attributes.U32(IFLA_MTU))};
  link.up = (reply.Fixed<ifinfomsg>().ifi_flags & IFF_UP) != 0;
  if (link.kind == "vxlan") {
    const NetlinkAttributes data = info.Nested(IFLA_INFO_DATA);
    const absl::string_view ipv6 = data.Get(IFLA_VXLAN_LOCAL6);
    link.vxlan_source = Ip::FromBytes(ipv6.empty() ? data.Get(IFLA_VXLAN_LOCAL) : ipv6);
  }
  return link;
}

NetlinkMessage LinkMessage(uint16_t type, uint16_t flags) {
  const ifinfomsg header{};
  return {type, flags, BytesOf(header)};
}

NetlinkMessage RouteMessage(uint16_t type, uint16_t flags, const Route& route) {
  rtmsg header{};
  const bool has_gateway = !route.gateway.IsUnspecified();
  header.rtm_family = SocketFamily(route.destination.family());
  header.rtm_dst_len = route.destination.length;
  header.rtm_protocol = RTPROT_STATIC;
  header.rtm_type = route.link == 0 ? RTN_UNREACHABLE : RTN_UNICAST;
  header.rtm_scope = route.link != 0 && !has_gateway ? RT_SCOPE_LINK : RT_SCOPE_UNIVERSE;
  // IPv6 gateways are link-local, and so need no such flag.
  if (has_gateway && !route.gateway.is_v6()) header.rtm_flags = RTNH_F_ONLINK;
  NetlinkMessage message(type, flags, BytesOf(header));
  message.PutU32(RTA_TABLE, route.table == 0 ? uint32_t{RT_TABLE_MAIN} : route.table);
  message.Put(RTA_DST, route.destination.base.Bytes()).PutU32(RTA_PRIORITY, route.metric);
  if (route.link != 0) message.PutU32(RTA_OIF, route.link);
  if (has_gateway) message.Put(RTA_GATEWAY, route.gateway.Bytes());
  if (!route.source.IsUnspecified()) message.Put(RTA_PREFSRC, route.source.Bytes());
  return message;
}

Route ParseRoute(const NetlinkReply& reply, IpFamily family) {
  const rtmsg header = reply.Fixed<rtmsg>();
  const NetlinkAttributes attributes = reply.After<rtmsg>();
  // The kernel reports an unreachable IPv6 route with the loopback link.
  return {.destination = header.rtm_dst_len == 0
                             ? IpPrefix::All(family)
                             : IpPrefix(Ip::FromBytes(attributes.Get(RTA_DST)), header.rtm_dst_len),
          .link = header.rtm_type == RTN_UNICAST ? static_cast<int>(attributes.U32(RTA_OIF)) : 0,
          .gateway = Ip::FromBytes(attributes.Get(RTA_GATEWAY)),
          .source = Ip::FromBytes(attributes.Get(RTA_PREFSRC)),
          .metric = attributes.U32(RTA_PRIORITY)};
}

LinkAddress ParseLinkAddress(const NetlinkReply& reply) {
  const ifaddrmsg header = reply.Fixed<ifaddrmsg>();
  const NetlinkAttributes attributes = reply.After<ifaddrmsg>();
  // IPv6 has IFA_LOCAL only if the address has a peer.
  const absl::string_view local = attributes.Get(IFA_LOCAL);
  const Ip address = Ip::FromBytes(local.empty() ? attributes.Get(IFA_ADDRESS) : local);
  const bool unstable =
      header.ifa_scope != RT_SCOPE_UNIVERSE ||
      (header.ifa_flags & (IFA_F_TEMPORARY | IFA_F_DEPRECATED | IFA_F_DADFAILED)) != 0;
  return {static_cast<int>(header.ifa_index), address, !address.is_v6() || !unstable};
}

NetlinkMessage MarkRuleMessage(uint16_t type, uint16_t flags, uint32_t mark, IpFamily family) {
  fib_rule_hdr header{};
  header.family = SocketFamily(family);
  header.action = FR_ACT_TO_TBL;
  NetlinkMessage message(type, flags, BytesOf(header));
  message.PutU32(FRA_PRIORITY, kMarkRulePriority).PutU32(FRA_FWMARK, mark).PutU32(FRA_TABLE, mark);
  return message;
}

NetlinkMessage NeighbourMessage(uint16_t type, uint8_t family, int link) {
  ndmsg header{};
  header.ndm_family = family;
  header.ndm_ifindex = link;
  header.ndm_state = NUD_PERMANENT;
  if (family == AF_BRIDGE) header.ndm_flags = NTF_SELF;
  return {type, type == RTM_NEWNEIGH ? kCreateOrReplace : uint16_t{0}, BytesOf(header)};
}

}  // namespace

MacAddress MacFor(const Ip& address) {
  const uint64_t id =
      address.is_v6() ? Fnv1a(address.Bytes()) >> 8 : uint64_t{0x58} << 32 | address.v4();
  MacAddress mac{static_cast<uint8_t>(address.is_v6() ? 0x0e : 0x0a)};
  for (size_t i = 1; i < mac.size(); ++i) mac[i] = static_cast<uint8_t>(id >> (40 - 8 * i));
  return mac;
}

absl::StatusOr<Rtnetlink> Rtnetlink::Open() {
  SKIFF_ASSIGN_OR_RETURN(NetlinkSocket socket, NetlinkSocket::Open(NETLINK_ROUTE));
  return Rtnetlink(std::move(socket));
}

absl::StatusOr<Rtnetlink> Rtnetlink::Open(const NetworkNamespace& space) {
  SKIFF_ASSIGN_OR_RETURN(NetlinkSocket socket, space.OpenNetlink(NETLINK_ROUTE));
  return Rtnetlink(std::move(socket));
}

absl::StatusOr<Link> Rtnetlink::GetLink(const std::string& name) {
  Link link;
  SKIFF_RETURN_IF_ERROR(socket_.Request(
      LinkMessage(RTM_GETLINK, 0).PutString(IFLA_IFNAME, name), absl::StrCat("link ", name),
      [&](const NetlinkReply& reply) { link = ParseLink(reply); }));
  return link;
}

absl::StatusOr<std::vector<Link>> Rtnetlink::Links() {
  std::vector<Link> links;
  SKIFF_RETURN_IF_ERROR(
      socket_.Request(LinkMessage(RTM_GETLINK, NLM_F_DUMP), "list links",
                      [&](const NetlinkReply& reply) { links.push_back(ParseLink(reply)); }));
  return links;
}

absl::Status Rtnetlink::AddVeth(const VethEnd& here, const VethEnd& peer,
                                const NetworkNamespace& peer_space, int mtu) {
  NetlinkMessage message = LinkMessage(RTM_NEWLINK, kCreateNew);
  const auto describe = [&](const VethEnd& end) {
    message.PutString(IFLA_IFNAME, end.name).Put(IFLA_ADDRESS, BytesOf(end.mac));
    // By default each end gets a queue per CPU, which is slow to create and not used here.
    message.PutU32(IFLA_MTU, mtu).PutU32(IFLA_NUM_TX_QUEUES, 1).PutU32(IFLA_NUM_RX_QUEUES, 1);
  };
  describe(here);
  message.Nest(IFLA_LINKINFO, [&] {
    message.PutString(IFLA_INFO_KIND, "veth").Nest(IFLA_INFO_DATA, [&] {
      message.Nest(VETH_INFO_PEER, [&] {
        const ifinfomsg header{};
        message.Append(BytesOf(header)).PutU32(IFLA_NET_NS_FD, peer_space.fd());
        describe(peer);
      });
    });
  });
  return socket_.Request(message, absl::StrCat("create the veth pair ", here.name));
}

absl::Status Rtnetlink::AddVxlan(const VxlanSpec& spec, const NetworkNamespace& target) {
  NetlinkMessage message = LinkMessage(RTM_NEWLINK, kCreateNew);
  message.PutString(IFLA_IFNAME, spec.name).Put(IFLA_ADDRESS, BytesOf(spec.mac));
  message.PutU32(IFLA_MTU, spec.mtu).PutU32(IFLA_NET_NS_FD, target.fd());
  message.Nest(IFLA_LINKINFO, [&] {
    message.PutString(IFLA_INFO_KIND, "vxlan").Nest(IFLA_INFO_DATA, [&] {
      message.PutU32(IFLA_VXLAN_ID, spec.vni).PutBe16(IFLA_VXLAN_PORT, spec.port);
      // With an outer checksum, network cards can offload and coalesce the inner packets.
      message.PutU8(IFLA_VXLAN_LEARNING, 0).PutU8(IFLA_VXLAN_UDP_CSUM, 1);
      if (spec.source.is_v6()) {
        message.Put(IFLA_VXLAN_LOCAL6, spec.source.Bytes());  // Even "::" selects the family.
      } else if (!spec.source.IsUnspecified()) {
        message.Put(IFLA_VXLAN_LOCAL, spec.source.Bytes());
      }
    });
  });
  return socket_.Request(message, absl::StrCat("create the VXLAN device with VNI ", spec.vni));
}

absl::Status Rtnetlink::SetUp(int link, int mtu) {
  ifinfomsg header{};
  header.ifi_index = link;
  header.ifi_flags = header.ifi_change = IFF_UP;
  NetlinkMessage message(RTM_SETLINK, 0, BytesOf(header));
  if (mtu != 0) message.PutU32(IFLA_MTU, mtu);
  return socket_.Request(message, absl::StrCat("bring up link ", link));
}

absl::Status Rtnetlink::DeleteLink(const std::string& name) {
  return IgnoreMissing(socket_.Request(LinkMessage(RTM_DELLINK, 0).PutString(IFLA_IFNAME, name),
                                       absl::StrCat("delete link ", name)));
}

absl::Status Rtnetlink::SetAddress(int link, const Ip& address) {
  ifaddrmsg header{};
  const bool link_local = address.is_v6() && address.value() >> 112 == 0xfe80;
  header.ifa_family = SocketFamily(address.family());
  header.ifa_prefixlen = link_local ? 64 : AddressBits(address.family());
  header.ifa_index = link;
  NetlinkMessage message(RTM_NEWADDR, kCreateNew, BytesOf(header));
  message.Put(IFA_LOCAL, address.Bytes()).Put(IFA_ADDRESS, address.Bytes());
  if (address.is_v6())
    message.PutU32(IFA_FLAGS, IFA_F_NODAD | (link_local ? 0 : IFA_F_NOPREFIXROUTE));
  return IgnoreExisting(socket_.Request(message, absl::StrCat("add address ", address.ToString())));
}

absl::StatusOr<std::vector<LinkAddress>> Rtnetlink::Addresses(IpFamily family) {
  ifaddrmsg header{};
  header.ifa_family = SocketFamily(family);
  std::vector<LinkAddress> addresses;
  SKIFF_RETURN_IF_ERROR(socket_.Request(NetlinkMessage(RTM_GETADDR, NLM_F_DUMP, BytesOf(header)),
                                        "list addresses", [&](const NetlinkReply& reply) {
                                          // A kernel without IPv6 answers with all the families
                                          // that it has.
                                          if (reply.Fixed<ifaddrmsg>().ifa_family !=
                                              header.ifa_family)
                                            return;
                                          addresses.push_back(ParseLinkAddress(reply));
                                        }));
  return addresses;
}

absl::Status Rtnetlink::SetRoute(const Route& route) {
  return socket_.Request(RouteMessage(RTM_NEWROUTE, kCreateOrReplace, route),
                         absl::StrCat("add the route to ", route.destination.ToString()));
}

absl::Status Rtnetlink::DeleteRoute(const Route& route) {
  return IgnoreMissing(
      socket_.Request(RouteMessage(RTM_DELROUTE, 0, route),
                      absl::StrCat("delete the route to ", route.destination.ToString())));
}

absl::StatusOr<std::vector<Route>> Rtnetlink::Routes(IpFamily family) {
  rtmsg header{};
  header.rtm_family = SocketFamily(family);
  std::vector<Route> routes;
  const auto collect = [&](const NetlinkReply& reply) {
    const rtmsg found = reply.Fixed<rtmsg>();
    if (found.rtm_family == header.rtm_family && (found.rtm_flags & RTM_F_CLONED) == 0 &&
        reply.After<rtmsg>().U32(RTA_TABLE) == RT_TABLE_MAIN) {
      routes.push_back(ParseRoute(reply, family));
    }
  };
  SKIFF_RETURN_IF_ERROR(socket_.Request(NetlinkMessage(RTM_GETROUTE, NLM_F_DUMP, BytesOf(header)),
                                        "list routes", collect));
  return routes;
}

absl::Status Rtnetlink::SetMarkRule(uint32_t mark, IpFamily family) {
  return IgnoreExisting(socket_.Request(MarkRuleMessage(RTM_NEWRULE, kCreateNew, mark, family),
                                        "add a routing rule"));
}

absl::Status Rtnetlink::DeleteMarkRule(uint32_t mark, IpFamily family) {
  return IgnoreMissing(
      socket_.Request(MarkRuleMessage(RTM_DELRULE, 0, mark, family), "delete a routing rule"));
}

absl::Status Rtnetlink::SetNeighbour(int link, const Ip& address, const MacAddress& mac) {
  return socket_.Request(NeighbourMessage(RTM_NEWNEIGH, SocketFamily(address.family()), link)
                             .Put(NDA_DST, address.Bytes())
                             .Put(NDA_LLADDR, BytesOf(mac)),
                         absl::StrCat("add neighbour ", address.ToString()));
}

absl::Status Rtnetlink::DeleteNeighbour(int link, const Ip& address) {
  return IgnoreMissing(
      socket_.Request(NeighbourMessage(RTM_DELNEIGH, SocketFamily(address.family()), link)
                          .Put(NDA_DST, address.Bytes()),
                      absl::StrCat("delete neighbour ", address.ToString())));
}

absl::Status Rtnetlink::SetVxlanPeer(int link, const VxlanPeer& peer) {
  return socket_.Request(NeighbourMessage(RTM_NEWNEIGH, AF_BRIDGE, link)
                             .Put(NDA_LLADDR, BytesOf(peer.mac))
                             .Put(NDA_DST, peer.address.Bytes())
                             .PutU32(NDA_VNI, peer.vni),
                         absl::StrCat("add VXLAN peer ", peer.address.ToString()));
}

absl::Status Rtnetlink::DeleteVxlanPeer(int link, const MacAddress& mac) {
  return IgnoreMissing(
      socket_.Request(NeighbourMessage(RTM_DELNEIGH, AF_BRIDGE, link).Put(NDA_LLADDR, BytesOf(mac)),
                      "delete a VXLAN peer"));
}

int LinkOfNotification(const NetlinkReply& notification) {
  switch (notification.type) {
    case RTM_NEWLINK:
    case RTM_DELLINK:
      return notification.Fixed<ifinfomsg>().ifi_index;
    case RTM_NEWADDR:
    case RTM_DELADDR:
      return static_cast<int>(notification.Fixed<ifaddrmsg>().ifa_index);
    case RTM_NEWROUTE:
    case RTM_DELROUTE:
      return static_cast<int>(notification.After<rtmsg>().U32(RTA_OIF));
    case RTM_NEWNEIGH:
    case RTM_DELNEIGH:
      return notification.Fixed<ndmsg>().ndm_ifindex;
    default:
      return 0;
  }
}

}  // namespace skiff::network
