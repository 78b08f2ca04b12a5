// Follows the addresses that belong to the cluster although they look public: those of this
// machine, of Nodes, of API servers, and the external ones of Services.
//
// Threads: the loop's.
#pragma once

#include <functional>
#include <memory>
#include <set>
#include <string>

#include "absl/status/statusor.h"
#include "base/uv_executor.h"
#include "client/informer.h"
#include "network/egress/public_addresses.h"
#include "network/kernel/netlink_monitor.h"
#include "network/node_namespace.h"

namespace skiff::network::egress {

// Returns the addresses of the calling thread's network namespace that look public.
absl::StatusOr<std::set<Ip>> PublicAddressesOfMachine();

class AddressInformer {
 public:
  // `changed` is called when synced() becomes true, and after each later change.
  AddressInformer(const NodeNamespace& node, client::Client* client, UvExecutor* loop,
                  std::function<void()> changed);
  ~AddressInformer() { loop_->Cancel(timer_); }

  absl::Status Start();
  bool synced() const { return synced_; }
  const PublicAddresses& addresses() const { return addresses_; }

 private:
  void ScheduleUpdate(absl::Duration delay);
  void Update();

  UvExecutor* const loop_;
  const std::function<void()> changed_;
  client::Informer nodes_;
  client::Informer services_;
  // All of them, because a worker without its server has only the watch of the Service proxy.
  client::Informer slices_;
  std::unique_ptr<NetlinkMonitor> machine_;
  PublicAddresses addresses_;
  bool synced_ = false;
  Executor::TimerId timer_ = 0;
};

}  // namespace skiff::network::egress
