// A node's part in the sleep of Services: tells the Service proxy when to send connections to the
// wake listener, holds them, and reports activity to the controller. README.md has the protocol.
// Nothing is opened or watched before the first such Service.
//
// Threads: the loop's.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "base/log.h"
#include "client/event_recorder.h"
#include "network/proxy/service_proxy.h"
#include "network/wake/activity_lease.h"
#include "network/wake/activity_meter.h"
#include "network/wake/hold_queue.h"

namespace skiff::network {

class Waker {
 public:
  // Everything given outlives it. `netfilter` is a NETLINK_NETFILTER socket in the node's
  // namespace. This sets the proxy's steering.
  Waker(const NodeNamespace* node, NetlinkSocket* netfilter, ServiceProxy* proxy,
        std::function<PolicyVerdict(const PolicyQuery&)> check_policy, client::Client* client,
        UvExecutor* loop, client::EventRecorder* events, Logger logger);
  ~Waker();

  // Call it after each attempt of the proxy to program the kernel.
  void OnProgrammed();
  // See GateFinder.
  std::shared_ptr<ServiceGate> GateOf(const std::string& key);

 private:
  // Times are monotonic.
  struct Record {
    uint32_t number = 0;  // Balancing::sleeper
    Sleeper service;
    std::unique_ptr<HoldQueue> queue;
    std::weak_ptr<ServiceGate> gate;
    absl::Duration last_active;
    absl::Duration last_check;
    absl::Duration next_check;
    bool busy = false;
    bool was_open = false;  // At the last check.
    uint8_t recent_warnings = 0;
    absl::Duration warnings_end;
  };

  absl::Duration Now() const { return loop_->clock().Monotonic(); }
  ServiceProxy::Steering Steer(const std::string& key, const api::ObjectPtr& service,
                               std::vector<api::ObjectPtr>* slices);
  absl::Status Start();
  Record* Update(const std::string& key, Sleeper service);
  void Retire(const std::string& key);
  void UpdateGate(const Record& record) const;
  Record* RecordAt(const Frontend& frontend);
  void OnArrival(const FlowTuple& flow, UniqueFd socket, std::string datagram);
  void OnSignal(Record* record, ServiceGate::Signal signal);
  void SetBusy(Record* record, bool busy);
  void CheckAt(Record* record, absl::Duration time);
  void ScheduleCheck(absl::Duration time);
  void Check();
  absl::Status ReadKernel(const std::vector<Record*>& due, std::set<const Record*>* active,
                          std::set<const Record*>* open);

  NetlinkSocket* const netfilter_;
  ServiceProxy* const proxy_;
  client::Client* const client_;
  UvExecutor* const loop_;
  client::EventRecorder* const events_;
  const Logger logger_;
  HoldContext context_;
  std::vector<ActivityMeter> meters_;
  std::unique_ptr<ActivityLease> lease_;  // Null until Start.
  std::map<std::string, std::unique_ptr<Record>> records_;
  std::map<uint32_t, Record*> by_number_;
  std::vector<std::unique_ptr<Record>> retired_;  // These still relay connections.
  std::map<std::string, std::weak_ptr<ServiceGate>> gates_;
  std::set<uint32_t> changed_;  // Since the last OnProgrammed.
  std::set<uint32_t> watched_;  // Those that are busy, or not asleep.
  uint32_t last_number_ = 0;
  size_t gates_after_sweep_ = 0;
  absl::Duration check_due_ = absl::InfiniteDuration();
  Executor::TimerId check_timer_ = 0;
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace skiff::network
