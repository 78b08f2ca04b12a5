// A node's part of LoadBalancer Services beyond their routes: health check servers, and the
// announcer of pool addresses. Neither exists before a Service needs it.
//
// Threads: the loop's.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/log.h"
#include "network/balancer/announcer.h"
#include "network/balancer/health_check.h"
#include "network/proxy/port_routes.h"

namespace skiff::network {

class BalancerAgent {
 public:
  // Everything given outlives it.
  BalancerAgent(NodeNamespace* node, client::Client* client, UvExecutor* loop,
                client::EventRecorder* events, Logger logger)
      : node_(node), client_(client), loop_(loop), events_(events), logger_(std::move(logger)) {}

  // Takes the state of one Service, which is null if it is gone. Returns the routes of its
  // healthCheckNodePort in the family of `layout`.
  std::vector<PortRoute> Update(const std::string& key, const api::ObjectPtr& service,
                                const std::vector<api::ObjectPtr>& slices,
                                const NodeLayout& layout);
  // Call it after the host's addresses may have changed.
  void OnHostChange() {
    if (announcer_ != nullptr) announcer_->CheckLinkAddress();
  }

 private:
  void UpdateAnnouncer(const std::string& key, const api::ObjectPtr& object,
                       const corev1::Service& service, const std::vector<api::ObjectPtr>& slices);

  NodeNamespace* const node_;
  client::Client* const client_;
  UvExecutor* const loop_;
  client::EventRecorder* const events_;
  const Logger logger_;
  std::unique_ptr<Announcer> announcer_;
  std::map<std::pair<std::string, IpFamily>, std::unique_ptr<HealthCheckServer>> health_checks_;
};

}  // namespace skiff::network
