// The control plane of this process, which is one member or a simulated group of several, and the
// clients through which the process reaches it.
//
// Threads: as Component. Between Start and Release, any thread may use the accessors.
#pragma once

#include <functional>
#include <memory>

#include "apiserver/metrics/collector.h"
#include "loops/driven_client.h"
#include "server/components/credentials_component.h"
#include "server/components/loops_component.h"
#include "server/control_plane/control_plane.h"
#include "server/membership/member_group.h"
#include "server/membership/members.h"

namespace skiff::server {

// The components below the control plane. Those above it usually need several of them too.
struct Foundation {
  ServerContext& context;
  const FilesComponent& files;
  const SettingsComponent& settings;
  const LoopsComponent& loops;
  CredentialsComponent& credentials;
};

// What the host program adds to a control plane.
struct PlaneAdditions {
  apiserver::AdmissionPlugins admission;
  scheduler::SchedulerOptions scheduling;
};

class ControlPlaneComponent final : public Component {
 public:
  // Start calls `additions` once.
  ControlPlaneComponent(Foundation base, std::function<absl::StatusOr<PlaneAdditions>()> additions)
      : base_(base), additions_(std::move(additions)) {}

  absl::Status Start() override;
  void Interrupt(const absl::Status& why) override;
  absl::Status Stop(const StopRequest& request) override;
  void Release() override;

  // Exactly one of these two is not null.
  ControlPlane* single() const { return single_.get(); }
  MemberGroup* group() const { return group_.get(); }

  Members* members() const { return members_.get(); }
  WriteFaults* write_faults() { return group_ != nullptr ? &group_->write_faults() : &faults_; }
  apiserver::MetricsCollector* collector() const { return collector_.get(); }
  // Whether several members run in real time, on a thread that they share.
  bool paced() const { return paced_time_ != nullptr; }

  // The client of the nodes and controllers in this process.
  client::Client* client() const;
  // The client of the host's calls, which take their place in virtual time if there is one.
  client::Client* host_client() const;
  // Runs `task` where the requests of host_client() run, with a member that is up, or with null.
  void WithReachableMember(absl::AnyInvocable<void(ControlPlane*) &&> task) const;

  // The authorizer that is asked before RBAC, and the two together.
  const std::shared_ptr<const apiserver::Authorizer>& first_authorizer() const {
    return first_authorizer_;
  }
  std::shared_ptr<const apiserver::Authorizer> Authorizer() const;

 private:
  absl::Status OpenGroup(PlaneAdditions additions);
  absl::Status OpenSingle(PlaneAdditions additions);
  void ChooseStore(ControlPlaneOptions* plane) const;
  controllers::SignForClient ClientSigner() const;

  const Foundation base_;
  const std::function<absl::StatusOr<PlaneAdditions>()> additions_;
  const std::shared_ptr<const apiserver::Authorizer> first_authorizer_ =
      FirstAuthorizer(base_.context.overrides);
  std::unique_ptr<apiserver::MetricsCollector> collector_;
  std::unique_ptr<VirtualTime> paced_time_;
  std::unique_ptr<Loop> members_loop_;  // Of `paced_time_`; carries calls from other threads.
  WriteFaults faults_;                  // Of `single_`.
  std::unique_ptr<ControlPlane> single_;
  std::unique_ptr<MemberGroup> group_;
  std::unique_ptr<Members> members_;
  std::unique_ptr<DrivenClient> driven_;
};

}  // namespace skiff::server
