#include "network/node_network.h"

#include <linux/fib_rules.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/rtnetlink.h>
#include <net/if.h>

#include "base/notification.h"
#include "base/run_on_loop.h"
#include "base/status.h"
#include "network/balancer/balancer_agent.h"
#include "network/host_follower.h"
#include "network/kernel/netlink_monitor.h"
#include "network/policy/policy_enforcer.h"
#include "network/proxy/service_proxy.h"
#include "network/service_range_check.h"
#include "network/vxlan/overlay.h"
#include "network/wake/waker.h"

namespace skiff::network {
namespace {

// A firewall reload or a network restart is many changes in a row; one repair follows them all.
constexpr absl::Duration kRepairDelay = absl::Milliseconds(50);
constexpr absl::Duration kRepairRetry = absl::Seconds(1);
constexpr absl::Duration kFirstSyncPatience = absl::Seconds(2);

bool RemovesSomething(const NetlinkReply& notification) {
  switch (notification.type) {
    case RTM_NEWLINK:
      return (notification.Fixed<ifinfomsg>().ifi_flags & IFF_UP) == 0;
    case RTM_DELNEIGH:
      return (notification.Fixed<ndmsg>().ndm_state & NUD_PERMANENT) != 0;
    default:
      return notification.type == RTM_DELLINK || notification.type == RTM_DELADDR ||
             notification.type == RTM_DELROUTE;
  }
}

}  // namespace

class NodeNetwork::Reconciler {
 public:
  Reconciler(NodeNamespace* node, PodLinks* pods, NetlinkSocket host, NetlinkSocket inside,
             client::Client* client, UvExecutor* loop, const Logger& logger)
      : node_(node),
        loop_(loop),
        logger_(logger),
        host_(std::move(host)),
        inside_(std::move(inside)),
        events_(client, loop, "kubelet", "skiff-network", node->layout().node_name),
        balancers_(node, client, loop, &events_, logger),
        proxy_(node, &host_, &inside_, client, loop, &events_, logger, [this] { OnProgrammed(); }),
        overlay_(node, &host_, client, loop, &events_, logger,
                 [this](const std::set<IpPrefix>& pods) { return proxy_.AdmitDirectPeers(pods); }),
        policy_(node, pods, &inside_, client, loop, logger),
        waker_(node, &inside_, &proxy_, std::bind_front(&PolicyEnforcer::Check, &policy_), client,
               loop, &events_, logger),
        follower_(node, pods, loop, logger,
                  [this](bool mtu_changed) { OnHostRefresh(mtu_changed); }),
        range_check_(node, client, loop, logger),
        patience_timer_(loop->PostAfter(kFirstSyncPatience, [this] { EndWaiting(); })) {
    proxy_.SetExtension(std::bind_front(&BalancerAgent::Update, &balancers_));
  }
  ~Reconciler() {
    loop_->Cancel(repair_timer_);
    loop_->Cancel(patience_timer_);
  }

  absl::Status WatchKernel() {
    SKIFF_RETURN_IF_ERROR(follower_.Start());
    SKIFF_RETURN_IF_ERROR(Watch(node_->host(), NETLINK_NETFILTER, {NFNLGRP_NFTABLES}, host_.port(),
                                [this](const NetlinkReply& change) {
                                  return ChangesNftTable(change, node_->name()) ||
                                         ChangesNftTable(change, node_->overlay_table());
                                }));
    SKIFF_RETURN_IF_ERROR(Watch(node_->inside(), NETLINK_NETFILTER, {NFNLGRP_NFTABLES},
                                inside_.port(), [](const NetlinkReply& change) {
                                  return ChangesNftTable(change, kNodeTable) ||
                                         ChangesNftTable(change, kPolicyTable);
                                }));
    std::vector<int> on_host = {RTNLGRP_LINK, RTNLGRP_IPV4_IFADDR, RTNLGRP_IPV4_ROUTE,
                                RTNLGRP_IPV4_RULE};
    std::vector<int> inside = {RTNLGRP_LINK, RTNLGRP_IPV4_ROUTE, RTNLGRP_NEIGH};
    if (node_->LayoutOf(IpFamily::kIpv6) != nullptr) {
      on_host.insert(on_host.end(), {RTNLGRP_IPV6_IFADDR, RTNLGRP_IPV6_ROUTE, RTNLGRP_IPV6_RULE});
      inside.push_back(RTNLGRP_IPV6_ROUTE);
    }
    SKIFF_RETURN_IF_ERROR(
        Watch(node_->host(), NETLINK_ROUTE, on_host, node_->host_routing().port(),
              [this](const NetlinkReply& change) { return OnHostChange(change); }));
    return Watch(node_->inside(), NETLINK_ROUTE, inside, node_->inside_routing().port(),
                 [this](const NetlinkReply& change) {
                   const int link = LinkOfNotification(change);
                   return RemovesSomething(change) && link != 0 &&
                          (link == node_->uplink() || link == overlay_.device()) &&
                          !IsOwnChange(change);
                 });
  }

  void SetUnderlay(const std::vector<NodeLayout>& moved) {
    node_->SetUnderlay(moved);
    policy_.Rebuild();
    proxy_.Resync();
    overlay_.Rebuild();
    follower_.ScheduleRefresh();
  }

  NetlinkSocket& inside() { return inside_; }
  ServiceProxy& proxy() { return proxy_; }
  PolicyEnforcer& policy() { return policy_; }
  Waker& waker() { return waker_; }
  Notification& first_sync() { return first_sync_; }

 private:
  absl::Status Watch(const NetworkNamespace& space, int family, const std::vector<int>& groups,
                     uint32_t own_port, std::function<bool(const NetlinkReply&)> matters) {
    SKIFF_ASSIGN_OR_RETURN(NetlinkSocket socket, space.OpenNetlink(family));
    SKIFF_RETURN_IF_ERROR(socket.Subscribe(groups, own_port));
    monitors_.push_back(std::make_unique<NetlinkMonitor>(
        loop_, std::move(socket), std::move(matters), [this, family] {
          rules_changed_ |= family == NETLINK_NETFILTER;
          ScheduleRepair(kRepairDelay);
        }));
    return absl::OkStatus();
  }

  // The kernel does not name the sender of link notifications. A link that is still down after this
  // process has created it is up by the time the notification is read.
  bool IsOwnChange(const NetlinkReply& change) {
    if (change.type != RTM_NEWLINK) return false;
    const std::string name = change.After<ifinfomsg>().String(IFLA_IFNAME);
    return node_->inside_routing().GetLink(name).value_or(Link()).up;
  }

  bool OnHostChange(const NetlinkReply& change) {
    // systemd-networkd deletes the rules of other programs when it starts.
    if (change.type == RTM_DELRULE) {
      return change.After<fib_rule_hdr>().U32(FRA_FWMARK) == node_->mark();
    }
    if (change.type == RTM_NEWADDR || change.type == RTM_DELADDR) {
      overlay_.ScheduleSync();
      proxy_.ResyncPods();
    }
    // A link that comes up gets the route to its subnet back, but not the direct routes.
    if (change.type == RTM_NEWROUTE && node_->link_layout().direct_subnet &&
        change.Fixed<rtmsg>().rtm_scope == RT_SCOPE_LINK) {
      overlay_.ScheduleSync();
    }
    const int link = LinkOfNotification(change);
    return RemovesSomething(change) && link != 0 &&
           (link == node_->host_link() || link == overlay_.direct_link());
  }

  void OnHostRefresh(bool mtu_changed) {
    balancers_.OnHostChange();
    if (mtu_changed) Repair();  // It gives the uplink and the VXLAN device the new MTU.
  }

  void ScheduleRepair(absl::Duration delay) {
    if (repair_timer_ != 0) return;
    repair_timer_ = loop_->PostAfter(delay, [this] {
      repair_timer_ = 0;
      Repair();
    });
  }

  void Repair() {
    if (std::exchange(rules_changed_, false)) {
      logger_.Info("another program has changed the nftables rules; restoring them");
      policy_.Rebuild();
      proxy_.Rebuild();
    }
    if (const absl::Status status = node_->Reconcile(); !status.ok()) {
      logger_.Error("cannot repair the node's network: %s", status.message());
      ScheduleRepair(kRepairRetry);
    }
    overlay_.Rebuild();
  }

  void OnProgrammed() {
    overlay_.Resume();
    waker_.OnProgrammed();
    if (patience_timer_ == 0) return;
    // The setting exists once a rule has loaded conntrack. Without it, a packet outside the TCP
    // window skips reverse NAT and resets its connection.
    node_->inside().SetSysctl("netfilter/nf_conntrack_tcp_be_liberal", "1").IgnoreError();
    loop_->Cancel(std::exchange(patience_timer_, 0));
    EndWaiting();
  }

  void EndWaiting() {
    if (!std::exchange(waited_, true)) first_sync_.Notify();
  }

  NodeNamespace* const node_;
  UvExecutor* const loop_;
  const Logger logger_;
  NetlinkSocket host_;
  NetlinkSocket inside_;
  client::EventRecorder events_;
  BalancerAgent balancers_;
  ServiceProxy proxy_;
  Overlay overlay_;
  PolicyEnforcer policy_;
  Waker waker_;
  HostFollower follower_;
  ServiceRangeCheck range_check_;
  std::vector<std::unique_ptr<NetlinkMonitor>> monitors_;
  Notification first_sync_;
  Executor::TimerId patience_timer_;
  Executor::TimerId repair_timer_ = 0;
  bool rules_changed_ = false;
  bool waited_ = false;
};

NodeNetwork::NodeNetwork(UvExecutor* loop) : loop_(loop) {}

NodeNetwork::~NodeNetwork() { Stop(/*remove=*/false).IgnoreError(); }

absl::StatusOr<std::unique_ptr<NodeNetwork>> NodeNetwork::Open(NodeLayout layout,
                                                               client::Client* client,
                                                               UvExecutor* loop, Logger logger) {
  return Open(std::vector<NodeLayout>{std::move(layout)}, client, loop, std::move(logger));
}

absl::StatusOr<std::unique_ptr<NodeNetwork>> NodeNetwork::Open(std::vector<NodeLayout> layouts,
                                                               client::Client* client,
                                                               UvExecutor* loop, Logger logger) {
  std::unique_ptr<NodeNetwork> out(new NodeNetwork(loop));
  SKIFF_ASSIGN_OR_RETURN(out->node_, NodeNamespace::Open(std::move(layouts)));
  NodeNamespace* const node = out->node_.get();
  for (const std::string& warning : node->warnings()) logger.Warning("%s", warning);
  const auto start = [&]() -> absl::Status {
    SKIFF_ASSIGN_OR_RETURN(out->pods_, PodLinks::Open(node));
    SKIFF_ASSIGN_OR_RETURN(NetlinkSocket host, node->host().OpenNetlink(NETLINK_NETFILTER));
    SKIFF_ASSIGN_OR_RETURN(NetlinkSocket inside, node->inside().OpenNetlink(NETLINK_NETFILTER));
    out->reconciler_ = std::make_unique<Reconciler>(node, out->pods_.get(), std::move(host),
                                                    std::move(inside), client, loop, logger);
    out->pods_->SetGate(std::bind_front(&NodeNetwork::AwaitPolicies, out.get()));
    return out->reconciler_->WatchKernel();
  };
  absl::Status status = absl::UnavailableError("the network's event loop has stopped");
  RunOnLoop(loop, [&] { status = start(); });
  if (status.ok()) return out;
  out->Stop(/*remove=*/false).IgnoreError();
  if (node->created()) node->Remove().IgnoreError();
  return status;
}

void NodeNetwork::AwaitServices() { reconciler_->first_sync().WaitForNotification(); }

absl::Status NodeNetwork::AwaitPolicies(const std::string& pod_uid, uint32_t number) {
  absl::Status result = absl::UnavailableError("the node's network has stopped");
  Notification done;
  // The wait ends when the callback is destroyed, whether it has run or not.
  std::shared_ptr<void> signal(nullptr, [&done](void*) { done.Notify(); });
  loop_->Post([&, signal = std::move(signal)] {
    if (reconciler_ == nullptr) return;
    reconciler_->policy().Admit(
        pod_uid, number, [&result, signal](absl::Status status) { result = std::move(status); });
  });
  done.WaitForNotification();
  return result;
}

NetlinkSocket* NodeNetwork::netfilter() { return &reconciler_->inside(); }

std::shared_ptr<ServiceGate> NodeNetwork::GateOfService(const std::string& service) {
  return reconciler_ == nullptr ? nullptr : reconciler_->waker().GateOf(service);
}

void NodeNetwork::AddGate(PodLinks::Gate gate) {
  pods_->SetGate([this, gate = std::move(gate)](const std::string& pod_uid, uint32_t number) {
    SKIFF_RETURN_IF_ERROR(AwaitPolicies(pod_uid, number));
    return gate(pod_uid, number);
  });
}

absl::Status NodeNetwork::Stop(bool remove) {
  if (reconciler_ != nullptr) RunOnLoop(loop_, [this] { reconciler_.reset(); });
  if (!remove) return absl::OkStatus();
  absl::Status result = pods_->Remove();
  result.Update(node_->Remove());
  return result;
}

absl::StatusOr<UniqueFd> NodeNetwork::BindForService(const std::string& service, IpFamily family,
                                                     int type, uint16_t port) {
  const Ip router = node_->LayoutOf(family)->router();
  SKIFF_ASSIGN_OR_RETURN(UniqueFd socket, node_->inside().Bind(type, router, port));
  RouteService(service, {router, port});
  return socket;
}

void NodeNetwork::SetUnderlay(const std::vector<NodeLayout>& moved) {
  RunOnLoop(loop_, [&] {
    if (reconciler_ != nullptr) reconciler_->SetUnderlay(moved);
  });
}

void NodeNetwork::RouteService(const std::string& service, Backend backend) {
  RunOnLoop(loop_, [&] {
    if (reconciler_ != nullptr) reconciler_->proxy().SetBuiltinBackend(service, backend);
  });
}

}  // namespace skiff::network
