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

// `stale` gets the tuples of the original direction and of the replies.
absl::Status DeleteFlows(
    NetlinkSocket* socket,
    absl::FunctionRef<bool(const NetlinkAttributes&, const NetlinkAttributes&)> stale) {
  std::vector<std::string> tuples;
  SKIFF_RETURN_IF_ERROR(socket->Request(
      NetfilterMessage(NFNL_SUBSYS_CTNETLINK, IPCTNL_MSG_CT_GET, NLM_F_DUMP, AF_INET),
      "list conntrack entries", [&](const NetlinkReply& reply) {
        const NetlinkAttributes entry = reply.After<nfgenmsg>();
        if (stale(entry.Nested(CTA_TUPLE_ORIG), entry.Nested(CTA_TUPLE_REPLY))) {
          tuples.emplace_back(entry.Get(CTA_TUPLE_ORIG));
        }
      }));
  for (const std::string& tuple : tuples) {
    SKIFF_RETURN_IF_ERROR(IgnoreMissing(
        socket->Request(NetfilterMessage(NFNL_SUBSYS_CTNETLINK, IPCTNL_MSG_CT_DELETE, 0, AF_INET)
                            .Put(CTA_TUPLE_ORIG | NLA_F_NESTED, tuple),
                        "delete a conntrack entry")));
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status DeleteUdpFlows(NetlinkSocket* socket, absl::FunctionRef<bool(const UdpFlow&)> stale) {
  return DeleteFlows(
      socket, [&](const NetlinkAttributes& original, const NetlinkAttributes& answer) {
        if (original.Nested(CTA_TUPLE_PROTO).BigEndian(CTA_PROTO_NUM) != IPPROTO_UDP) return false;
        UdpFlow flow;
        flow.address = original.Nested(CTA_TUPLE_IP).BigEndian(CTA_IP_V4_DST);
        flow.port = original.Nested(CTA_TUPLE_PROTO).BigEndian(CTA_PROTO_DST_PORT);
        flow.target_address = answer.Nested(CTA_TUPLE_IP).BigEndian(CTA_IP_V4_SRC);
        flow.target_port = answer.Nested(CTA_TUPLE_PROTO).BigEndian(CTA_PROTO_SRC_PORT);
        return stale(flow);
      });
}

absl::Status DeleteFlowsOfAddress(NetlinkSocket* socket, uint32_t address) {
  return DeleteFlows(socket,
                     [&](const NetlinkAttributes& original, const NetlinkAttributes& answer) {
                       return original.Nested(CTA_TUPLE_IP).BigEndian(CTA_IP_V4_SRC) == address ||
                              answer.Nested(CTA_TUPLE_IP).BigEndian(CTA_IP_V4_SRC) == address;
                     });
}

}  // namespace skiff::network
