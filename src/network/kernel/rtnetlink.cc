#include "network/kernel/rtnetlink.h"

#include <linux/fib_rules.h>
#include <linux/rtnetlink.h>
#include <linux/veth.h>
#include <net/if.h>
#include <sys/socket.h>

#include "absl/strings/str_cat.h"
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
    link.vxlan_source = info.Nested(IFLA_INFO_DATA).BigEndian(IFLA_VXLAN_LOCAL);
  }
  return link;
}

NetlinkMessage LinkMessage(uint16_t type, uint16_t flags) {
  const ifinfomsg header{};
  return {type, flags, BytesOf(header)};
}

NetlinkMessage RouteMessage(uint16_t type, uint16_t flags, const Route& route) {
  rtmsg header{};
  header.rtm_family = AF_INET;
  header.rtm_dst_len = route.destination.length;
  header.rtm_protocol = RTPROT_STATIC;
  header.rtm_type = route.link == 0 ? RTN_UNREACHABLE : RTN_UNICAST;
  header.rtm_scope = route.link != 0 && route.gateway == 0 ? RT_SCOPE_LINK : RT_SCOPE_UNIVERSE;
  if (route.gateway != 0) header.rtm_flags = RTNH_F_ONLINK;
  NetlinkMessage message(type, flags, BytesOf(header));
  message.PutU32(RTA_TABLE, route.table == 0 ? uint32_t{RT_TABLE_MAIN} : route.table);
  message.PutBe32(RTA_DST, route.destination.base).PutU32(RTA_PRIORITY, route.metric);
  if (route.link != 0) message.PutU32(RTA_OIF, route.link);
  if (route.gateway != 0) message.PutBe32(RTA_GATEWAY, route.gateway);
  if (route.source != 0) message.PutBe32(RTA_PREFSRC, route.source);
  return message;
}

NetlinkMessage MarkRuleMessage(uint16_t type, uint16_t flags, uint32_t mark) {
  fib_rule_hdr header{};
  header.family = AF_INET;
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

MacAddress MacFor(uint32_t address) {
  return {0x0a,
          0x58,
          static_cast<uint8_t>(address >> 24),
          static_cast<uint8_t>(address >> 16),
          static_cast<uint8_t>(address >> 8),
          static_cast<uint8_t>(address)};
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
      if (spec.source != 0) message.PutBe32(IFLA_VXLAN_LOCAL, spec.source);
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

absl::Status Rtnetlink::SetAddress(int link, uint32_t address) {
  ifaddrmsg header{};
  header.ifa_family = AF_INET;
  header.ifa_prefixlen = 32;
  header.ifa_index = link;
  NetlinkMessage message(RTM_NEWADDR, kCreateNew, BytesOf(header));
  message.PutBe32(IFA_LOCAL, address).PutBe32(IFA_ADDRESS, address);
  return IgnoreExisting(
      socket_.Request(message, absl::StrCat("add address ", FormatIpv4(address))));
}

absl::StatusOr<std::vector<LinkAddress>> Rtnetlink::Addresses() {
  ifaddrmsg header{};
  header.ifa_family = AF_INET;
  std::vector<LinkAddress> addresses;
  SKIFF_RETURN_IF_ERROR(socket_.Request(
      NetlinkMessage(RTM_GETADDR, NLM_F_DUMP, BytesOf(header)), "list addresses",
      [&](const NetlinkReply& reply) {
        addresses.push_back({static_cast<int>(reply.Fixed<ifaddrmsg>().ifa_index),
                             static_cast<uint32_t>(reply.After<ifaddrmsg>().BigEndian(IFA_LOCAL))});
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

absl::StatusOr<std::vector<Route>> Rtnetlink::Routes() {
  rtmsg header{};
  header.rtm_family = AF_INET;
  std::vector<Route> routes;
  SKIFF_RETURN_IF_ERROR(socket_.Request(NetlinkMessage(RTM_GETROUTE, NLM_F_DUMP, BytesOf(header)),
                                        "list routes", [&](const NetlinkReply& reply) {
                                          const NetlinkAttributes attributes = reply.After<rtmsg>();
                                          if (attributes.U32(RTA_TABLE) != RT_TABLE_MAIN) return;
                                          Route& route = routes.emplace_back();
                                          route.destination = {
                                              static_cast<uint32_t>(attributes.BigEndian(RTA_DST)),
                                              reply.Fixed<rtmsg>().rtm_dst_len};
                                          route.link = static_cast<int>(attributes.U32(RTA_OIF));
                                          route.gateway = attributes.BigEndian(RTA_GATEWAY);
                                          route.source = attributes.BigEndian(RTA_PREFSRC);
                                          route.metric = attributes.U32(RTA_PRIORITY);
                                        }));
  return routes;
}

absl::Status Rtnetlink::SetMarkRule(uint32_t mark) {
  return IgnoreExisting(
      socket_.Request(MarkRuleMessage(RTM_NEWRULE, kCreateNew, mark), "add a routing rule"));
}

absl::Status Rtnetlink::DeleteMarkRule(uint32_t mark) {
  return IgnoreMissing(
      socket_.Request(MarkRuleMessage(RTM_DELRULE, 0, mark), "delete a routing rule"));
}

absl::Status Rtnetlink::SetNeighbour(int link, uint32_t address, const MacAddress& mac) {
  return socket_.Request(NeighbourMessage(RTM_NEWNEIGH, AF_INET, link)
                             .PutBe32(NDA_DST, address)
                             .Put(NDA_LLADDR, BytesOf(mac)),
                         absl::StrCat("add neighbour ", FormatIpv4(address)));
}

absl::Status Rtnetlink::DeleteNeighbour(int link, uint32_t address) {
  return IgnoreMissing(
      socket_.Request(NeighbourMessage(RTM_DELNEIGH, AF_INET, link).PutBe32(NDA_DST, address),
                      absl::StrCat("delete neighbour ", FormatIpv4(address))));
}

absl::Status Rtnetlink::SetVxlanPeer(int link, const VxlanPeer& peer) {
  return socket_.Request(NeighbourMessage(RTM_NEWNEIGH, AF_BRIDGE, link)
                             .Put(NDA_LLADDR, BytesOf(peer.mac))
                             .PutBe32(NDA_DST, peer.address)
                             .PutU32(NDA_VNI, peer.vni),
                         absl::StrCat("add VXLAN peer ", FormatIpv4(peer.address)));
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
