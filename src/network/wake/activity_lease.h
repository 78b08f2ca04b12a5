// Keeps the node's activity report in its Lease. It writes only when the report has news.
//
// Threads: the loop's.
#pragma once

#include <memory>
#include <string>

#include "api/service_sleep.h"
#include "base/log.h"
#include "client/informer.h"

namespace skiff::network {

class ActivityLease {
 public:
  // `client` and `loop` outlive this.
  ActivityLease(const std::string& node, client::Client* client, Executor* loop, Logger logger);
  ~ActivityLease();

  void SetBusy(const std::string& id, bool busy);
  // Revision 0 withdraws the confirmation.
  void Confirm(const std::string& id, uint64_t revision);

 private:
  void Schedule(absl::Duration delay);
  void Write();

  const std::string node_;
  client::Client* const client_;
  Executor* const loop_;
  const Logger logger_;
  client::Informer lease_;
  api::ActivityReport report_;
  uint64_t written_revision_ = 0;
  bool writing_ = false;
  int failures_ = 0;
  Executor::TimerId timer_ = 0;
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace skiff::network
