// Connects the Ingress proxy with the node's state of one Service that may sleep. The proxy counts
// its requests here, so that its idle connections are not activity, and waits here for endpoints.
//
// Threads: any.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/time/time.h"
#include "api/service_sleep.h"
#include "base/mutex.h"
#include "network/proxy/port_routes.h"

namespace skiff::network {

class ServiceGate {
 public:
  struct State {
    bool holds = false;  // As api::HoldsConnections.
    api::SleepSettings settings;
    std::map<std::string, std::vector<Backend>> backends;  // By port name. No list is empty.
  };
  enum class Signal : uint8_t { kHeld, kFull, kTimedOut };
  enum class Outcome : uint8_t { kPlainService, kOpen, kHeld, kFull };
  struct Passage {
    Outcome outcome;
    std::vector<Backend> backends = {};  // If open.
    absl::Duration timeout = {};         // If held.
  };

  // Both kinds of callback run under the gate's lock, and must only post a task.
  explicit ServiceGate(std::function<void(Signal)> signal) : signal_(std::move(signal)) {}

  // A request is activity from Enter to Leave. `request` identifies it.
  void Enter();
  void Leave(const void* request, bool timed_out);
  // If the request is held, `changed` is called whenever it should try again.
  Passage Pass(const void* request, const std::string& port_name, std::function<void()> changed);

  // The rest is for the node.
  void Set(State state);
  // Returns whether a request was under way at any time since the last call.
  bool TakeActivity();
  // Ends the signals.
  void Detach();

 private:
  Mutex mutex_;
  std::function<void(Signal)> signal_ ABSL_GUARDED_BY(mutex_);
  State state_ ABSL_GUARDED_BY(mutex_);
  std::map<const void*, std::function<void()>> held_ ABSL_GUARDED_BY(mutex_);
  int64_t requests_ ABSL_GUARDED_BY(mutex_) = 0;
  bool used_ ABSL_GUARDED_BY(mutex_) = false;
};

// Returns the gate of the Service "NAMESPACE/NAME". Call it on the network's loop.
using GateFinder = std::function<std::shared_ptr<ServiceGate>(const std::string& service)>;

}  // namespace skiff::network
