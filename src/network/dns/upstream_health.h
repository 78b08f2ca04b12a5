// Decides in which order a lookup asks the upstream resolvers.
//
// The order is that of the configuration, because an earlier resolver may know names that a later
// one denies. Only a resolver that answers nothing at all moves to the end. A timeout may be caused
// by one name, so it only starts a probe: a query that a working resolver answers without
// recursion. A resolver is down from an unanswered probe until its next reply, and is probed
// meanwhile.
//
// Threads: the loop's. Destroy it before the loop stops.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/log.h"
#include "base/uv_executor.h"
#include "network/dns/message.h"
#include "network/dns/upstreams.h"

namespace skiff::network::dns {

class UpstreamHealth {
 public:
  // `on_recovery` is called when a resolver that was down answers again.
  UpstreamHealth(UvExecutor* loop, Logger logger, std::function<void()> on_recovery);
  ~UpstreamHealth();

  // Returns the order for a lookup of `question`, and forgets resolvers that are not `configured`.
  std::vector<Upstream> Order(std::vector<Upstream> configured, const Question& question);
  void OnTimeout(const Upstream& upstream);
  // Any reply counts, whatever its response code.
  void OnReply(const Upstream& upstream);

 private:
  class Probe;

  UvExecutor* const loop_;
  const Logger logger_;
  const std::function<void()> on_recovery_;
  std::map<std::string, std::unique_ptr<Probe>> probes_;  // By Upstream::text.
};

}  // namespace skiff::network::dns
