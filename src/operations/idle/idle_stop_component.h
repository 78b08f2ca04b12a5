// On the leader, stops the sandboxes whose idle action is "stop" once their kubelet has frozen
// them. It does not run on a virtual clock, whose simulated pods cannot be sandboxes.
//
// Threads: as Component. The informer is on the front loop, and each stop has a thread.
#pragma once

#include <memory>
#include <set>
#include <string>

#include "base/elastic_pool.h"
#include "client/event_recorder.h"
#include "client/informer.h"
#include "server/components/control_plane_component.h"
#include "skiff/cluster.h"

namespace skiff::operations {

class IdleStopComponent final : public Component {
 public:
  IdleStopComponent(server::Foundation base, const server::ControlPlaneComponent& plane,
                    Cluster* cluster)
      : base_(base), plane_(plane), cluster_(cluster) {}

  absl::Status Start() override;
  absl::Status Stop(const StopRequest& request) override;

 private:
  void Consider(const api::ObjectPtr& pod);
  void OnStopEnded(const api::ObjectPtr& pod, const absl::Status& status);
  void ConsiderAllLater();

  const server::Foundation base_;
  const server::ControlPlaneComponent& plane_;
  Cluster* const cluster_;
  Executor* loop_ = nullptr;
  std::unique_ptr<ElasticPool> pool_;
  // The rest belongs to the loop. The first two are null once it has stopped.
  std::unique_ptr<client::Informer> pods_;
  std::unique_ptr<client::EventRecorder> events_;
  std::set<std::string> stopping_;  // Pod UIDs.
  std::set<std::string> failed_;    // The same, until the next retry.
  Executor::TimerId retry_ = 0;
};

}  // namespace skiff::operations
