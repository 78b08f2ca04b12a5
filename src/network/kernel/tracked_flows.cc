#include "network/kernel/tracked_flows.h"

#include <linux/netfilter/nf_conntrack_tcp.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netfilter/nfnetlink_conntrack.h>

#include "base/status.h"
#include "network/kernel/nftables.h"

namespace skiff::network {
namespace {

constexpr uint32_t kNewFlowSeconds = 30;  // Until the first packet sets the protocol's timeout.

NetlinkMessage FlowRequest(int type, uint16_t flags, IpFamily family) {
  return NetfilterMessage(NFNL_SUBSYS_CTNETLINK, type, flags, NetfilterFamily(family));
}

void PutFlowTuple(int type, const FlowTuple& tuple, NetlinkMessage* message) {
  const bool v6 = tuple.source.is_v6();
  message->Nest(type, [&] {
    message->Nest(CTA_TUPLE_IP, [&] {
      message->Put(v6 ? CTA_IP_V6_SRC : CTA_IP_V4_SRC, tuple.source.Bytes());
      message->Put(v6 ? CTA_IP_V6_DST : CTA_IP_V4_DST, tuple.destination.Bytes());
    });
    message->Nest(CTA_TUPLE_PROTO, [&] {
      message->PutU8(CTA_PROTO_NUM, tuple.protocol);
      message->PutBe16(CTA_PROTO_SRC_PORT, tuple.source_port);
      message->PutBe16(CTA_PROTO_DST_PORT, tuple.destination_port);
    });
  });
}

// Port 0 leaves the choice to the kernel.
void PutFlowNat(int type, const Ip& address, uint16_t port, NetlinkMessage* message) {
  message->Nest(type, [&] {
    message->Put(address.is_v6() ? CTA_NAT_V6_MINIP : CTA_NAT_V4_MINIP, address.Bytes());
    if (port == 0) return;
    message->Nest(CTA_NAT_PROTO, [&] {
      message->PutBe16(CTA_PROTONAT_PORT_MIN, port).PutBe16(CTA_PROTONAT_PORT_MAX, port);
    });
  });
}

FlowTuple ReadFlowTuple(const NetlinkAttributes& tuple, IpFamily family) {
  const bool v6 = family == IpFamily::kIpv6;
  const NetlinkAttributes addresses = tuple.Nested(CTA_TUPLE_IP);
  const NetlinkAttributes ports = tuple.Nested(CTA_TUPLE_PROTO);
  return {static_cast<uint8_t>(ports.BigEndian(CTA_PROTO_NUM)),
          Ip::FromBytes(addresses.Get(v6 ? CTA_IP_V6_SRC : CTA_IP_V4_SRC)),
          static_cast<uint16_t>(ports.BigEndian(CTA_PROTO_SRC_PORT)),
          Ip::FromBytes(addresses.Get(v6 ? CTA_IP_V6_DST : CTA_IP_V4_DST)),
          static_cast<uint16_t>(ports.BigEndian(CTA_PROTO_DST_PORT))};
}

TrackedFlow ReadTrackedFlow(const NetlinkReply& reply, IpFamily family) {
  const NetlinkAttributes entry = reply.After<nfgenmsg>();
  const uint64_t state =
      entry.Nested(CTA_PROTOINFO).Nested(CTA_PROTOINFO_TCP).BigEndian(CTA_PROTOINFO_TCP_STATE);
  return {ReadFlowTuple(entry.Nested(CTA_TUPLE_ORIG), family),
          ReadFlowTuple(entry.Nested(CTA_TUPLE_REPLY), family),
          static_cast<uint32_t>(entry.BigEndian(CTA_ID)),
          static_cast<uint32_t>(entry.BigEndian(CTA_TIMEOUT)),
          state >= TCP_CONNTRACK_SYN_RECV && state <= TCP_CONNTRACK_CLOSE_WAIT};
}

}  // namespace

absl::StatusOr<TrackedFlow> FindFlow(NetlinkSocket* socket, const FlowTuple& tuple) {
  const IpFamily family = tuple.source.family();
  NetlinkMessage request = FlowRequest(IPCTNL_MSG_CT_GET, 0, family);
  PutFlowTuple(CTA_TUPLE_ORIG, tuple, &request);
  TrackedFlow flow;
  SKIFF_RETURN_IF_ERROR(
      socket->Request(request, "find a conntrack entry",
                      [&](const NetlinkReply& reply) { flow = ReadTrackedFlow(reply, family); }));
  return flow;
}

absl::Status DeleteFlow(NetlinkSocket* socket, const FlowTuple& tuple) {
  NetlinkMessage request = FlowRequest(IPCTNL_MSG_CT_DELETE, 0, tuple.source.family());
  PutFlowTuple(CTA_TUPLE_ORIG, tuple, &request);
  return IgnoreMissing(socket->Request(request, "delete a conntrack entry"));
}

absl::StatusOr<std::vector<TrackedFlow>> ListMarkedFlows(NetlinkSocket* socket, IpFamily family,
                                                         uint32_t mark) {
  NetlinkMessage request = FlowRequest(IPCTNL_MSG_CT_GET, NLM_F_DUMP, family);
  request.PutBe32(CTA_MARK, mark).PutBe32(CTA_MARK_MASK, mark);
  std::vector<TrackedFlow> flows;
  SKIFF_RETURN_IF_ERROR(socket->Request(
      request, "list conntrack entries",
      [&](const NetlinkReply& reply) { flows.push_back(ReadTrackedFlow(reply, family)); }));
  return flows;
}

absl::Status CreateTranslatedFlow(NetlinkSocket* socket, const FlowTuple& original,
                                  const FlowTuple& translated, uint32_t mark) {
  NetlinkMessage request =
      FlowRequest(IPCTNL_MSG_CT_NEW, NLM_F_CREATE | NLM_F_EXCL, original.source.family());
  PutFlowTuple(CTA_TUPLE_ORIG, original, &request);
  PutFlowTuple(CTA_TUPLE_REPLY,
               {original.protocol, original.destination, original.destination_port, original.source,
                original.source_port},
               &request);
  request.PutBe32(CTA_TIMEOUT, kNewFlowSeconds).PutBe32(CTA_MARK, mark);
  PutFlowNat(CTA_NAT_SRC, translated.source, 0, &request);
  PutFlowNat(CTA_NAT_DST, translated.destination, translated.destination_port, &request);
  return socket->Request(request, "create a conntrack entry");
}

}  // namespace skiff::network
