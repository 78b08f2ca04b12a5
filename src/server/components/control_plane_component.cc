#include "server/components/control_plane_component.h"

#include "apiserver/auth/role_authorizer.h"
#include "base/status.h"
#include "datadir/store_path.h"
#include "server/credentials/client_ca_rotation.h"

namespace skiff::server {

absl::Status ControlPlaneComponent::Start() {
  VirtualTime* const virtual_time = base_.loops.virtual_time();
  collector_ = std::make_unique<apiserver::MetricsCollector>(
      virtual_time != nullptr ? base_.loops.front() : nullptr);
  SKIFF_ASSIGN_OR_RETURN(PlaneAdditions additions, additions_());
  additions.admission = apiserver::DefaultAdmission(std::move(additions.admission));
  SKIFF_RETURN_IF_ERROR(base_.context.options.members > 1 ? OpenGroup(std::move(additions))
                                                          : OpenSingle(std::move(additions)));
  if (paced()) {
    members_loop_ = paced_time_->New("skiff-members");
    driven_ = std::make_unique<DrivenClient>(group_->client(), members_loop_.get());
  } else {
    driven_ = std::make_unique<DrivenClient>(client(), base_.loops.front(), virtual_time);
  }
  return absl::OkStatus();
}

absl::Status ControlPlaneComponent::OpenGroup(PlaneAdditions additions) {
  ServerContext& context = base_.context;
  VirtualTime* time = base_.loops.virtual_time();
  if (time == nullptr) {
    paced_time_ = std::make_unique<VirtualTime>(Rng::FromSystem().Next(), /*permute=*/false,
                                                /*paced=*/true);
    time = paced_time_.get();
  }
  MemberGroupOptions group;
  group.count = context.options.members;
  group.controllers_off = context.options.controllers_off;
  group.network = base_.settings.network();
  group.scheduling = std::move(additions.scheduling);
  group.metrics_collector = collector_.get();
  group.plugins = std::move(additions.admission);
  group.tokens = base_.credentials.tokens();
  SKIFF_ASSIGN_OR_RETURN(group_,
                         MemberGroup::Open(std::move(group), time, context.sink, &context.metrics));
  members_ = std::make_unique<Members>(group_.get(), time, base_.files.keys());
  return absl::OkStatus();
}

absl::Status ControlPlaneComponent::OpenSingle(PlaneAdditions additions) {
  ServerContext& context = base_.context;
  CredentialsComponent& credentials = base_.credentials;
  ControlPlaneOptions plane;
  ChooseStore(&plane);
  plane.faults = &faults_;
  plane.controllers_off = context.options.controllers_off;
  plane.network = base_.settings.network();
  plane.scheduling = std::move(additions.scheduling);
  plane.metrics_collector = collector_.get();
  plane.scheduler = context.overrides.scheduler;
  plane.furnishes_namespaces = !context.overrides.bare;
  plane.plugins = std::move(additions.admission);
  std::erase_if(plane.plugins, [&](const auto& plugin) {
    return context.overrides.admission_off.contains(plugin.name);
  });
  plane.tokens = credentials.tokens();
  if (credentials.has_authority()) plane.sign_for_client = ClientSigner();
  SKIFF_ASSIGN_OR_RETURN(single_, ControlPlane::Open(std::move(plane), base_.loops.loops(),
                                                     context.sink, &context.metrics));
  if (credentials.has_authority()) {
    SKIFF_RETURN_IF_ERROR(
        AdoptStoredClientCa(*single_->store().snapshot(), credentials.client_ca().get()));
  }
  single_->server().SetAuthorizer(single_->server().WithRoles(first_authorizer_));
  // With the same seed, a reopened cluster must not draw the same UIDs again.
  if (base_.loops.virtual_time() != nullptr && !context.options.data_dir.empty()) {
    single_->Reseed(base_.loops.seed() + single_->store().snapshot()->revision());
  }
  SKIFF_RETURN_IF_ERROR(credentials.RecordStoreCreated());
  members_ = std::make_unique<Members>(credentials.identity(), &single_->store(),
                                       &base_.loops.loops()->clock(), base_.files.keys());
  return absl::OkStatus();
}

void ControlPlaneComponent::ChooseStore(ControlPlaneOptions* plane) const {
  const ClusterOptions& options = base_.context.options;
  plane->keys = base_.files.keys();
  if (base_.settings.datastore() != nullptr) {
    plane->open_store = [base = base_](Loop* loop) {
      return base.settings.datastore()->OpenStore(loop, base.files.keys(),
                                                  base.context.Log("store"), &base.context.metrics);
    };
    return;
  }
  if (!options.data_dir.empty()) plane->store_dir = datadir::StoreOf(base_.files.home().path());
  if (!options.member) return;
  plane->meet = [base = base_](Loop* loop) {
    return MeetMembers(*base.credentials.identity(), base.context.options.member->listen,
                       loop->uv(), base.loops.loops()->pool(), base.context.Log("members"),
                       &base.context.metrics);
  };
}

controllers::SignForClient ControlPlaneComponent::ClientSigner() const {
  const Clock* const ahead =
      base_.context.options.auto_advance ? &base_.loops.loops()->clock() : nullptr;
  return [ca = base_.credentials.client_ca(), ahead](absl::string_view request_pem,
                                                     ClientValidity validity) {
    // TLS checks a certificate by the machine's clock.
    const absl::Duration lead = ahead ? ahead->Now() - SystemClock().Now() : absl::ZeroDuration();
    validity.from -= lead;
    validity.until -= lead;
    return SignClientRequest(ca->current()->authority, request_pem, validity);
  };
}

// Calls may be waiting for a slow disk, for a quorum, for a webhook or for a node's metrics.
void ControlPlaneComponent::Interrupt(const absl::Status& why) {
  if (single_ != nullptr) {
    single_->store().EndDelays(why);
    single_->server().CancelWebhooks();
  }
  if (group_ != nullptr) group_->Run([&] { group_->EndCalls(why); });
  if (collector_ != nullptr) collector_->Stop();
}

absl::Status ControlPlaneComponent::Stop(const StopRequest& /*request*/) {
  if (single_ != nullptr) single_->Stop();
  if (group_ != nullptr) group_->Stop();
  return absl::OkStatus();
}

void ControlPlaneComponent::Release() {
  // Tasks on these two loops refer to the members.
  base_.loops.front()->Stop();
  if (members_loop_ != nullptr) members_loop_->Stop();
  members_.reset();
  single_.reset();
  group_.reset();
  members_loop_.reset();
  paced_time_.reset();
}

client::Client* ControlPlaneComponent::client() const {
  if (paced()) return driven_.get();
  if (group_ != nullptr) return group_->client();
  return &single_->server();
}

client::Client* ControlPlaneComponent::host_client() const {
  return base_.loops.virtual_time() != nullptr ? driven_.get() : client();
}

void ControlPlaneComponent::WithReachableMember(
    absl::AnyInvocable<void(ControlPlane*) &&> task) const {
  Executor::Task run = [this, task = std::move(task)]() mutable {
    std::move(task)(group_ != nullptr ? group_->AnyReachable() : single_.get());
  };
  if (paced()) return members_loop_->Post(std::move(run));
  if (base_.loops.virtual_time() != nullptr) return base_.loops.front()->Post(std::move(run));
  std::move(run)();
}

std::shared_ptr<const apiserver::Authorizer> ControlPlaneComponent::Authorizer() const {
  if (single_ != nullptr) return single_->server().authorizer();
  return std::make_shared<apiserver::RoleAuthorizer>(
      first_authorizer_, [group = group_.get()] { return group->Latest(); });
}

}  // namespace skiff::server
