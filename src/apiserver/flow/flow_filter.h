// API Priority and Fairness for the requests of one API thread. The filter classifies a request,
// waits for its seats, and frees them when the response begins.
//
// Threads: the loop's.
#pragma once

#include <functional>
#include <memory>

#include "absl/container/flat_hash_map.h"
#include "absl/status/status.h"
#include "apiserver/flow/fair_scheduler.h"
#include "apiserver/flow/flow_config.h"
#include "apiserver/flow/seat_pool.h"
#include "apiserver/http/transport.h"
#include "apiserver/rest/server.h"
#include "http/message.h"

namespace skiff::apiserver::http {

struct FlowClass;

class FlowFilter {
 public:
  // Receives the exchange on which to respond. The status is OK if the request may execute, and
  // otherwise the 429 to send.
  using Decided = std::function<void(const std::shared_ptr<Exchange>&, const absl::Status&)>;

  // `server`, `loop` and `metrics` outlive it and its exchanges.
  FlowFilter(const Server* server, Executor* loop, Metrics* metrics,
             std::shared_ptr<SeatPool> seats, std::shared_ptr<FairScheduler> scheduler);

  // Calls `decided` once: inline, or later if the request is queued. `timeout` is the request's
  // own, or zero. The response is charged to `client`.
  void Admit(std::shared_ptr<Exchange> exchange, const Attributes& request, absl::Duration timeout,
             FairScheduler::ClientId client, Decided decided);

 private:
  void Refresh();

  const Server* const server_;
  Executor* const loop_;
  Metrics* const metrics_;
  const std::shared_ptr<SeatPool> seats_;
  const std::shared_ptr<FairScheduler> scheduler_;
  std::weak_ptr<const store::Snapshot> checked_;  // The last one that config_ was compared with.
  std::unique_ptr<const FlowConfig> config_;
  absl::flat_hash_map<const FlowConfig::Schema*, std::shared_ptr<const FlowClass>> classes_;
};

}  // namespace skiff::apiserver::http
