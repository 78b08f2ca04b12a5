// Warns if another cluster on this machine uses the node's Service range. A route to that range may
// also lead to a node of the same cluster, which only the list of Nodes reveals.
//
// Threads: the loop's.
#pragma once

#include "base/log.h"
#include "client/informer.h"
#include "network/node_namespace.h"

namespace skiff::network {

class ServiceRangeCheck {
 public:
  // Everything given outlives it. It lists the Nodes once, and only if there is such a route.
  ServiceRangeCheck(const NodeNamespace* node, client::Client* client, Executor* loop,
                    Logger logger);
  ~ServiceRangeCheck() { loop_->Cancel(timer_); }

 private:
  void Check();

  const NodeNamespace* const node_;
  Executor* const loop_;
  const Logger logger_;
  client::Informer nodes_;
  Executor::TimerId timer_ = 0;
};

}  // namespace skiff::network
