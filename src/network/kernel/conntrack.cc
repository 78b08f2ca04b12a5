#include "network/kernel/conntrack.h"

#include <linux/netfilter/nfnetlink.h>
#include <linux/netfilter/nfnetlink_conntrack.h>
#include <netinet/in.h>

#include <string>
#include <vector>

#include "base/status.h"
#include "network/kernel/nftables.h"

namespace skiff::network {
namespace {

Ip TupleSource(const NetlinkAttributes& tuple, IpFamily family) {
  return Ip::FromBytes(
      tuple.Nested(CTA_TUPLE_IP).Get(family == IpFamily::kIpv4 ? CTA_IP_V4_SRC : CTA_IP_V6_SRC));
}

Ip TupleDestination(const NetlinkAttributes& tuple, IpFamily family) {
  return Ip::FromBytes(
      tuple.Nested(CTA_TUPLE_IP).Get(family == IpFamily::kIpv4 ? CTA_IP_V4_DST : CTA_IP_V6_DST));
}

// `stale` gets the tuples of the original direction and of the replies.
absl::Status DeleteFlows(
    NetlinkSocket* socket, IpFamily family,
    absl::FunctionRef<bool(const NetlinkAttributes&, const NetlinkAttributes&)> stale) {
  std::vector<std::string> tuples;
  SKIFF_RETURN_IF_ERROR(
      socket->Request(NetfilterMessage(NFNL_SUBSYS_CTNETLINK, IPCTNL_MSG_CT_GET, NLM_F_DUMP,
                                       NetfilterFamily(family)),
                      "list conntrack entries", [&](const NetlinkReply& reply) {
                        const NetlinkAttributes entry = reply.After<nfgenmsg>();
                        if (stale(entry.Nested(CTA_TUPLE_ORIG), entry.Nested(CTA_TUPLE_REPLY))) {
                          tuples.emplace_back(entry.Get(CTA_TUPLE_ORIG));
                        }
                      }));
  for (const std::string& tuple : tuples) {
    SKIFF_RETURN_IF_ERROR(IgnoreMissing(socket->Request(
        NetfilterMessage(NFNL_SUBSYS_CTNETLINK, IPCTNL_MSG_CT_DELETE, 0, NetfilterFamily(family))
            .Put(CTA_TUPLE_ORIG | NLA_F_NESTED, tuple),
        "delete a conntrack entry")));
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status DeleteUdpFlows(NetlinkSocket* socket, IpFamily family,
                            absl::FunctionRef<bool(const UdpFlow&)> stale) {
  return DeleteFlows(
      socket, family, [&](const NetlinkAttributes& original, const NetlinkAttributes& answer) {
        if (original.Nested(CTA_TUPLE_PROTO).BigEndian(CTA_PROTO_NUM) != IPPROTO_UDP) return false;
        UdpFlow flow;
        flow.address = TupleDestination(original, family);
        flow.port = original.Nested(CTA_TUPLE_PROTO).BigEndian(CTA_PROTO_DST_PORT);
        flow.target_address = TupleSource(answer, family);
        flow.target_port = answer.Nested(CTA_TUPLE_PROTO).BigEndian(CTA_PROTO_SRC_PORT);
        return stale(flow);
      });
}

absl::Status DeleteFlowsOfAddress(NetlinkSocket* socket, const Ip& address) {
  return DeleteFlowsOfAddresses(socket, address.family(),
                                [&address](const Ip& each) { return each == address; });
}

absl::Status DeleteFlowsOfAddresses(NetlinkSocket* socket, IpFamily family,
                                    absl::FunctionRef<bool(const Ip&)> chosen) {
  return DeleteFlows(
      socket, family, [&](const NetlinkAttributes& original, const NetlinkAttributes& answer) {
        return chosen(TupleSource(original, family)) || chosen(TupleSource(answer, family));
      });
}

absl::Status DeleteFlowsOfAddress(NetlinkSocket* socket, const Ip& address,
                                  absl::FunctionRef<bool(const Flow&)> stale) {
  const IpFamily family = address.family();
  return DeleteFlows(
      socket, family, [&](const NetlinkAttributes& original, const NetlinkAttributes& answer) {
        Flow flow;
        flow.outbound = TupleSource(original, family) == address;
        if (!flow.outbound && TupleSource(answer, family) != address) return false;
        const NetlinkAttributes& sent = flow.outbound ? original : answer;
        const NetlinkAttributes ports = sent.Nested(CTA_TUPLE_PROTO);
        flow.protocol = ports.BigEndian(CTA_PROTO_NUM);
        flow.own_port = ports.BigEndian(CTA_PROTO_SRC_PORT);
        flow.peer = TupleDestination(sent, family);
        flow.peer_port = ports.BigEndian(CTA_PROTO_DST_PORT);
        flow.target = TupleSource(answer, family);
        flow.target_port = answer.Nested(CTA_TUPLE_PROTO).BigEndian(CTA_PROTO_SRC_PORT);
        return stale(flow);
      });
}

}  // namespace skiff::network
