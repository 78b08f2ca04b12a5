// The held connections and datagrams of one Service on one node. Each passes NetworkPolicy twice:
// before it may wake the workload, and before it goes to an endpoint.
//
// Threads: the loop's.
#pragma once

#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <string>

#include "network/policy/connection_check.h"
#include "network/wake/held_connection.h"
#include "network/wake/service_gate.h"
#include "network/wake/sleeper.h"
#include "network/wake/wake_listener.h"

namespace skiff::network {

// What the queues of a node share. It outlives them.
struct HoldContext {
  const NodeNamespace* node = nullptr;
  UvExecutor* loop = nullptr;
  std::function<PolicyVerdict(const PolicyQuery&)> check_policy;
  // Records the session affinity of a client.
  std::function<void(const Ip& client, const Frontend&, const Backend&)> remember;
  std::map<IpFamily, std::unique_ptr<WakeListener>> listeners = {};
  PipePool pipes = {};
  size_t connections = 0;
  size_t datagram_bytes = 0;
};

class HoldQueue {
 public:
  using Signal = ServiceGate::Signal;

  // `service` outlives this. `signal` must not destroy it.
  HoldQueue(HoldContext* context, const Sleeper* service, std::function<void(Signal)> signal)
      : context_(context), service_(service), signal_(std::move(signal)) {}
  // Resets the connections.
  ~HoldQueue();

  // The arguments after the port are those of WakeListener::Callback.
  void Add(const corev1::ServicePort& port, const FlowTuple& flow, UniqueFd socket,
           std::string datagram);
  // Call it after the Service has changed and the proxy has programmed the change.
  void Advance();
  // Returns whether an allowed client has waited or been relayed since the last call.
  bool TakeActivity();
  // Resets the connections that have no endpoint yet.
  void DropWaiting();
  bool empty() const { return waiting_.empty() && relayed_.empty(); }

 private:
  struct Entry {
    corev1::ServicePort port;
    FlowTuple flow;
    std::unique_ptr<HeldConnection> connection;  // Null for a datagram.
    std::string datagram;
    absl::Duration arrived;
    absl::Duration next_attempt;
    Backend backend;  // Of the last attempt.
    bool allowed = false;
    bool relayed = false;
  };
  using Entries = std::list<Entry>;
  enum class Progress : uint8_t { kWaits, kRetries, kOver };

  absl::Duration Now() const { return context_->loop->clock().Monotonic(); }
  const NodeLayout& LayoutOf(const Entry& entry) const;
  bool IsInternal(const Entry& entry) const;
  PolicyQuery QueryOf(const Entry& entry) const;
  PolicyVerdict MayWake(const Entry& entry) const;
  bool HasRoomFor(const Entry& entry) const;
  void Step(Entries::iterator entry);
  Progress Forward(Entry* entry);
  void OnStage(Entries::iterator entry);
  void PlanRetry(Entry* entry);
  void AdvanceAt(absl::Duration time);
  void Remove(Entries::iterator entry);

  HoldContext* const context_;
  const Sleeper* const service_;
  const std::function<void(Signal)> signal_;
  Entries waiting_;
  Entries relayed_;
  bool used_ = false;
  absl::Duration timer_due_ = absl::InfiniteDuration();
  Executor::TimerId timer_ = 0;
};

}  // namespace skiff::network
