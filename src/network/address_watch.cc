#include "network/address_watch.h"

#include <linux/rtnetlink.h>

#include "base/run_on_loop.h"
#include "base/status.h"
#include "network/host_inspection.h"

namespace skiff::network {
namespace {

// Also the delay after a change, so that an address that returns at once does not count as lost.
constexpr absl::Duration kAddressCheckPeriod = absl::Seconds(1);

}  // namespace

absl::StatusOr<std::unique_ptr<AddressWatch>> AddressWatch::Start(IpFamily family,
                                                                  std::function<bool()> check) {
  SKIFF_ASSIGN_OR_RETURN(NetlinkSocket socket, NetlinkSocket::Open(NETLINK_ROUTE));
  const auto group = family == IpFamily::kIpv4 ? RTNLGRP_IPV4_IFADDR : RTNLGRP_IPV6_IFADDR;
  SKIFF_RETURN_IF_ERROR(socket.Subscribe({group}, socket.port()));
  std::unique_ptr<AddressWatch> out(new AddressWatch(std::move(check)));
  AddressWatch* const self = out.get();
  RunOnLoop(&self->loop_, [&] {
    self->monitor_ = std::make_unique<NetlinkMonitor>(
        &self->loop_, std::move(socket), [](const NetlinkReply&) { return true; },
        [self] { self->Schedule(); });
    self->Schedule();
  });
  return out;
}

AddressWatch::~AddressWatch() {
  RunOnLoop(&loop_, [this] {
    monitor_.reset();
    loop_.Cancel(timer_);
  });
  loop_.Stop();
}

void AddressWatch::Schedule() {
  if (timer_ != 0) return;
  timer_ = loop_.PostAfter(kAddressCheckPeriod, [this] {
    timer_ = 0;
    if (!check_()) Schedule();
  });
}

bool MachineHasAddress(const Ip& address) {
  if (address.IsLoopback()) return true;
  const absl::StatusOr<HostNetwork> host = HostNetwork::Read(address.is_v6());
  return !host.ok() || host->LinkWith(address).ok();
}

}  // namespace skiff::network
