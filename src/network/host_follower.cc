#include "network/host_follower.h"

#include <linux/rtnetlink.h>

#include <utility>

#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "base/user_namespace.h"
#include "network/host_inspection.h"

namespace skiff::network {
namespace {

// A network restart is many changes in a row; one refresh follows them all.
constexpr absl::Duration kHostRefreshDelay = absl::Milliseconds(100);
// The kernel announces no change of route_localnet.
constexpr absl::Duration kSysctlCheckPeriod = absl::Seconds(10);

bool ConcernsOutwardLinks(const NetlinkReply& change) {
  const bool is_route = change.type == RTM_NEWROUTE || change.type == RTM_DELROUTE;
  return !is_route || change.Fixed<rtmsg>().rtm_dst_len == 0;
}

}  // namespace

HostFollower::HostFollower(NodeNamespace* node, PodLinks* pods, UvExecutor* loop, Logger logger,
                           std::function<void(bool mtu_changed)> on_refresh)
    : node_(node),
      pods_(pods),
      loop_(loop),
      logger_(std::move(logger)),
      on_refresh_(std::move(on_refresh)),
      pods_mtu_(node->mtu()) {}

HostFollower::~HostFollower() {
  loop_->Cancel(refresh_timer_);
  loop_->Cancel(sysctl_timer_);
}

absl::Status HostFollower::Start() {
  // Without root, the "host" is a private namespace that no other program changes.
  if (Rootless()) return absl::OkStatus();
  SKIFF_ASSIGN_OR_RETURN(NetlinkSocket socket, node_->host().OpenNetlink(NETLINK_ROUTE));
  SKIFF_RETURN_IF_ERROR(socket.Subscribe(
      {RTNLGRP_LINK, RTNLGRP_IPV4_IFADDR, RTNLGRP_IPV4_ROUTE, RTNLGRP_IPV4_NETCONF},
      node_->host_routing().port()));
  if (node_->LayoutOf(IpFamily::kIpv6) != nullptr) {
    SKIFF_RETURN_IF_ERROR(
        socket.Subscribe({RTNLGRP_IPV6_IFADDR, RTNLGRP_IPV6_ROUTE, RTNLGRP_IPV6_NETCONF},
                         node_->host_routing().port()));
  }
  monitor_ = std::make_unique<NetlinkMonitor>(loop_, std::move(socket), ConcernsOutwardLinks,
                                              [this] { ScheduleRefresh(); });
  ScheduleRefresh();
  ScheduleSysctlCheck();
  return absl::OkStatus();
}

void HostFollower::ScheduleRefresh() {
  if (refresh_timer_ != 0) return;
  refresh_timer_ = loop_->PostAfter(kHostRefreshDelay, [this] {
    refresh_timer_ = 0;
    Report(Refresh());
  });
}

void HostFollower::ScheduleSysctlCheck() {
  sysctl_timer_ = loop_->PostAfter(kSysctlCheckPeriod, [this] {
    Report(reported_.ok() ? RestoreSysctls() : Refresh());
    ScheduleSysctlCheck();
  });
}

void HostFollower::Report(const absl::Status& status) {
  if (std::exchange(reported_, status) == status || status.ok()) return;
  logger_.Error("cannot follow a change to the host's network: %s", status.message());
}

absl::Status HostFollower::Refresh() {
  const bool ipv6 = node_->LayoutOf(IpFamily::kIpv6) != nullptr;
  SKIFF_ASSIGN_OR_RETURN(const HostNetwork host, HostNetwork::Read(&node_->host_routing(), ipv6));
  const Ip underlay = node_->layout().underlay;
  outward_links_.clear();
  if (const auto link = host.LinkWith(underlay); link.ok()) outward_links_.push_back(link->name);
  if (const auto link = host.DefaultLink()) outward_links_.push_back(link->name);
  absl::Status result = RestoreSysctls();

  // While the link is gone, as during a network restart, pods keep their MTU.
  const int before = node_->mtu();
  const int mtu = node_->PodMtuOn(host).value_or(before);
  if (mtu != before) {
    logger_.Info("the host's link has changed, so the MTU of pods is now %d instead of %d", mtu,
                 before);
    node_->SetMtu(mtu);
  }
  on_refresh_(mtu != before);
  if (mtu != pods_mtu_) {
    const absl::Status updated = pods_->UpdateMtu();
    pods_mtu_ = updated.ok() ? mtu : 0;
    result.Update(updated);
  }
  return result;
}

absl::Status HostFollower::RestoreSysctls() {
  std::vector<NodeNamespace::Sysctl> wanted = node_->HostSysctls();
  for (const std::string& link : outward_links_) {
    if (node_->LayoutOf(IpFamily::kIpv4) == nullptr) break;  // IPv6 has one setting for all links.
    wanted.push_back({absl::StrCat("ipv4/conf/", link, "/forwarding"), "1"});
  }
  absl::Status result;
  for (const auto& [name, value] : wanted) {
    bool changed = false;
    // The setting of a link disappears with the link.
    result.Update(IgnoreMissing(node_->host().SetSysctl(name, value, &changed)));
    if (!changed) continue;
    logger_.Warning(
        "another program has changed /proc/sys/net/%s; it is %s again, because the traffic of pods "
        "needs that. To avoid the interruption, set that value in /etc/sysctl.d",
        name, value);
  }
  return result;
}

}  // namespace skiff::network
