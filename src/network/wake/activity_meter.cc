#include "network/wake/activity_meter.h"

#include <netinet/in.h>

#include <utility>

#include "base/status.h"
#include "network/kernel/tracked_flows.h"
#include "network/proxy/ruleset.h"

namespace skiff::network {
namespace {

// Each datagram renews its flow's timeout, which the kernel reports in whole seconds.
constexpr absl::Duration kUdpExpiryPrecision = absl::Milliseconds(1100);
constexpr absl::Duration kUdpOpenAfterRenewal = absl::Milliseconds(2500);

}  // namespace

absl::StatusOr<std::vector<ActivityMeter::Recent>> ActivityMeter::RecentFrontends() const {
  SKIFF_ASSIGN_OR_RETURN(const auto elements,
                         ListNftElements(socket_, kNodeTable, kRecentFrontendsSet, family_));
  const size_t words = AddressBits(family_) / 32;
  std::vector<Recent> recent;
  for (const NftElement& element : elements) {
    const NftTuple& key = element.key;
    recent.push_back({{key.IpAt(0, family_), key.ProtocolAt(words), key.PortAt(words + 1)},
                      absl::Seconds(kRecentSeconds) - absl::Milliseconds(element.timeout_ms)});
  }
  return recent;
}

absl::StatusOr<std::vector<ActivityMeter::Open>> ActivityMeter::OpenConnections(absl::Duration now,
                                                                                bool unmarked_too) {
  SKIFF_ASSIGN_OR_RETURN(const auto flows,
                         ListMarkedFlows(socket_, family_, unmarked_too ? 0 : kCountedMark));
  const std::map<uint32_t, UdpUse> before = std::exchange(udp_, {});
  std::vector<Open> open;
  for (const TrackedFlow& flow : flows) {
    const FlowTuple& original = flow.original;
    bool is_open = flow.tcp_open;
    if (original.protocol == IPPROTO_UDP) {
      UdpUse use{now + absl::Seconds(flow.timeout_seconds), now};
      const auto known = before.find(flow.id);
      if (known != before.end() &&
          absl::AbsDuration(use.expiry - known->second.expiry) < kUdpExpiryPrecision) {
        use = known->second;
      }
      udp_[flow.id] = use;
      is_open = now - use.renewed < kUdpOpenAfterRenewal;
    }
    if (!is_open) continue;
    open.push_back(
        {{original.destination, original.protocol, original.destination_port}, flow.reply.source});
  }
  return open;
}

}  // namespace skiff::network
