// Assembles the control plane and the nodes of a LocalCluster.
#include "api/conditions.h"
#include "apiserver/auth/role_authorizer.h"
#include "base/status.h"
#include "client/remote/worker_protocol.h"
#include "cluster/local_cluster.h"
#include "cluster/option_checks.h"
#include "datadir/data_dir_mount.h"
#include "datadir/store_path.h"
#include "extensions/custom_admission.h"
#include "extensions/custom_scheduler.h"
#include "harness/auto_advance.h"
#include "harness/test_api.h"
#include "http/bind.h"
#include "loops/await.h"
#include "operations/backups/backups.h"
#include "operations/manifests/manifest_directory.h"
#include "operations/recovery/stopped_data_dir.h"
#include "server/credentials/client_ca_rotation.h"
#include "server/membership/network_settings.h"
#include "server/workers/member_images.h"

namespace skiff::cluster {
namespace {

worker::LocalNodesOptions NodeOptionsFrom(const ClusterOptions& options) {
  worker::LocalNodesOptions nodes;
  nodes.count = options.nodes;
  if (options.member.has_value()) nodes.prefix = options.member->name + "-";
  nodes.runtime = options.runtime;
  nodes.lightweight = options.lightweight_nodes;
  nodes.custom_runtimes = options.extensions.runtimes;
  nodes.registries_file = options.registries;
  nodes.devices_file = options.devices;
  nodes.direct_routing = options.direct_routing;
  nodes.ipv6_routed = options.ipv6_routed;
  nodes.pod_max_pids = options.pod_max_pids;
  nodes.eviction_hard = options.eviction_hard;
  nodes.strict = options.strict;
  nodes.process_env = options.process_env;
  return nodes;
}

}  // namespace

absl::Status LocalCluster::Start() {
  SKIFF_RETURN_IF_ERROR(CheckOptions(options_));
  SKIFF_ASSIGN_OR_RETURN(const auto pod_rules,
                         node::PodRules::Load(options_.pod_rules, options_.auto_complete));
  const auto armed = std::make_shared<std::atomic<bool>>(false);
  SKIFF_ASSIGN_OR_RETURN(apiserver::AdmissionPlugins hooks,
                         extensions::HostedAdmission(options_.extensions.admission, armed));
  SKIFF_RETURN_IF_ERROR(OpenFiles());
  SKIFF_RETURN_IF_ERROR(MakeLoops());
  SKIFF_RETURN_IF_ERROR(OpenControlPlane(apiserver::DefaultAdmission(std::move(hooks))));
  MakeDrivenClient();
  objects_ = std::make_unique<sdk::Objects>(client(), front_.get());
  SKIFF_RETURN_IF_ERROR(AwaitBootstrap());
  if (overrides_.bare) SKIFF_RETURN_IF_ERROR(server::RemoveSkiffObjects(*objects_));
  SKIFF_RETURN_IF_ERROR(
      extensions::MakeRuntimeClasses(options_.extensions.runtimes, objects_.get()));
  *armed = true;
  if (options_.test_api) MakeTestApi();
  SKIFF_RETURN_IF_ERROR(MakeControllers());
  SKIFF_RETURN_IF_ERROR(OpenManifestDirectory());
  worker::LocalNodesOptions nodes = NodeOptionsFrom(options_);
  nodes.pod_rules = pod_rules;
  nodes.home = home_->path();
  nodes.api_in_pods = api_in_pods_;
  nodes.limitation_log = &limitations_;
  nodes.network = network_;
  nodes.reached_at = ReachedAt();
  if (virtual_time_ != nullptr) {
    nodes.cpu_millis = 4000;
    nodes.memory_bytes = int64_t{8} << 30;
    nodes.disk_bytes = int64_t{100} << 30;
  }
  SKIFF_RETURN_IF_ERROR(StartNodes(std::move(nodes)));
  collector_->SetNodes(AllNodes());
  images_ = std::make_unique<images::ImageService>(
      images::ImageServiceOptions{nodes_->puller(), AllNodes(), front_.get(), objects_.get(),
                                  options_.runtime == RuntimeKind::kFake});
  MakeHarness();
  SKIFF_RETURN_IF_ERROR(Listen());
  const bool settles = group_ != nullptr && virtual_time_ != nullptr;
  if (settles) {
    StartControllers();  // They settle, too.
    SKIFF_RETURN_IF_ERROR(harness_->Settle(kMembersMeet));
    SKIFF_RETURN_IF_ERROR(AwaitNodes());
  }
  // A member without a quorum stays up, since the other members need it to form one.
  const absl::Status ready = AwaitReadyNodes();
  if (!options_.member.has_value() || !absl::IsUnavailable(ready)) SKIFF_RETURN_IF_ERROR(ready);
  if (!settles) StartControllers();
  if (manifests_) SKIFF_RETURN_IF_ERROR(manifests_->Start(absl::Seconds(ready.ok() ? 30 : 0)));
  if (backups_ != nullptr) {
    SKIFF_RETURN_IF_ERROR(backups_->Start({control_plane_.get(), AllNodes(), nodes_->images(),
                                           front_.get(), &metrics_, keys_, authority_}));
  }
  if (options_.auto_advance) {
    auto_advance_ = std::make_shared<harness::AutoAdvance>(harness::AutoAdvance::Parts{
        virtual_time_, control_plane_.get(), nodes_.get(), &harness_->calls(), pod_rules});
  }
  return absl::OkStatus();
}

absl::Status LocalCluster::WithParts(absl::FunctionRef<absl::Status(const OpenParts&)> call) {
  return Inside([&] {
    return call({options_, *objects_, client(), AllNodes(), front_.get(), streams_, Target()});
  });
}

absl::Status LocalCluster::OpenManifestDirectory() {
  if (options_.manifest_dir.empty()) return absl::OkStatus();
  const auto has_left = [this](const std::string& server) {
    if (datastore_ != nullptr) return false;  // Servers on etcd have no list of members.
    if (!options_.member.has_value()) return true;
    const auto members = members_->List();
    return members.ok() && std::none_of(members->begin(), members->end(),
                                        [&](const MemberInfo& one) { return one.name == server; });
  };
  // The request runs on the same thread as those of client().
  const auto call_server = [this](const operations::manifests::ServerRequest& request) {
    const auto start = [&](client::Callback<bool> done) {
      Executor::Task task = [this, request, done = std::move(done)]() mutable {
        server::ControlPlane* plane =
            group_ != nullptr ? group_->AnyReachable() : control_plane_.get();
        if (plane == nullptr) return std::move(done)(absl::UnavailableError("no member is up"));
        if (virtual_time_ != nullptr) done = virtual_time_->Passing(std::move(done));
        request(plane->server(), front_.get(), std::move(done));
      };
      if (paced_time_ != nullptr) return members_loop_->Post(std::move(task));
      if (virtual_time_ != nullptr) return front_->Post(std::move(task));
      std::move(task)();
    };
    return Await<bool>(front_.get(), start).status();
  };
  SKIFF_ASSIGN_OR_RETURN(
      manifests_,
      operations::manifests::ManifestDirectory::Open(
          {options_.manifest_dir, home_->path(), options_.member ? options_.member->name : "",
           has_left, objects_.get(), call_server, &metrics_, Logger(sink_, "manifests")}));
  return absl::OkStatus();
}

absl::Status LocalCluster::OpenFiles() {
  SKIFF_ASSIGN_OR_RETURN(keys_, store::SecretKeys::Load(options_.encryption_key_file));
  if (const AuditOptions& audit = options_.audit; !audit.log_path.empty()) {
    SKIFF_ASSIGN_OR_RETURN(audit_log_, apiserver::AuditLog::Open(
                                           {audit.policy_file, audit.log_path,
                                            int64_t{audit.max_megabytes} << 20, audit.max_backups},
                                           Logger(sink_, "audit")));
  }
  SKIFF_ASSIGN_OR_RETURN(home_, datadir::Home::Open(options_.data_dir));
  data_dir_ = home_->given_path();
  SKIFF_ASSIGN_OR_RETURN(
      backups_, operations::Backups::Open(options_, home_->path(), Logger(sink_, "backup")));
  if (!home_->temporary()) datadir::RecordDataDirMount(home_->path(), Logger(sink_, "cluster"));
  if (options_.datastore.endpoints.empty()) {
    SKIFF_ASSIGN_OR_RETURN(network_, server::ResolveNetwork(options_, home_->path()));
    return absl::OkStatus();
  }
  SKIFF_ASSIGN_OR_RETURN(datastore_, server::Datastore::Join(options_, home_->path(), keys_));
  network_ = datastore_->network();
  identity_ = datastore_->identity();
  return absl::OkStatus();
}

absl::Status LocalCluster::OpenControlPlane(apiserver::AdmissionPlugins plugins) {
  if (options_.members > 1) {
    VirtualTime* const time = virtual_time_ != nullptr ? virtual_time_ : paced_time_.get();
    server::MemberGroupOptions group;
    group.count = options_.members;
    group.controllers_off = options_.controllers_off;
    group.network = network_;
    SKIFF_ASSIGN_OR_RETURN(group.scheduling, extensions::MakeSchedulerOptions(options_));
    group.metrics_collector = collector_.get();
    group.plugins = std::move(plugins);
    SKIFF_ASSIGN_OR_RETURN(group.tokens, MakeTokens());
    SKIFF_ASSIGN_OR_RETURN(group_,
                           server::MemberGroup::Open(std::move(group), time, sink_, &metrics_));
    members_ = std::make_unique<server::Members>(group_.get(), time, keys_);
    return absl::OkStatus();
  }
  server::ControlPlaneOptions plane;
  plane.keys = keys_;
  if (datastore_ != nullptr) {
    plane.open_store = [this](Loop* loop) {
      return datastore_->OpenStore(loop, keys_, Logger(sink_, "store"), &metrics_);
    };
  } else if (!options_.data_dir.empty()) {
    plane.store_dir = datadir::StoreOf(home_->path());
    SKIFF_RETURN_IF_ERROR(server::CheckDirectory(home_->path(), options_.member.has_value()));
    SKIFF_RETURN_IF_ERROR(operations::CheckStoreNotLost(home_->path(), options_.member));
  }
  plane.faults = &faults_;
  SKIFF_RETURN_IF_ERROR(Meet(&plane));
  plane.controllers_off = options_.controllers_off;
  plane.network = network_;
  SKIFF_ASSIGN_OR_RETURN(plane.scheduling, extensions::MakeSchedulerOptions(options_));
  plane.metrics_collector = collector_.get();
  plane.scheduler = overrides_.scheduler;
  plane.furnishes_namespaces = !overrides_.bare;
  std::erase_if(plugins,
                [&](const auto& one) { return overrides_.admission_off.contains(one.name); });
  plane.plugins = std::move(plugins);
  SKIFF_ASSIGN_OR_RETURN(plane.tokens, MakeTokens());
  if (!authority_.key_pem.empty()) {
    const Clock* const ahead = options_.auto_advance ? &loops_->clock() : nullptr;
    plane.sign_for_client = [ca = client_ca_, ahead](absl::string_view request_pem,
                                                     ClientValidity validity) {
      // TLS checks a certificate by the machine's clock.
      const absl::Duration lead = ahead ? ahead->Now() - SystemClock().Now() : absl::ZeroDuration();
      validity.from -= lead;
      validity.until -= lead;
      return SignClientRequest(ca->current()->authority, request_pem, validity);
    };
  }
  SKIFF_ASSIGN_OR_RETURN(
      control_plane_, server::ControlPlane::Open(std::move(plane), loops_.get(), sink_, &metrics_));
  if (client_ca_ != nullptr) {
    SKIFF_RETURN_IF_ERROR(
        server::AdoptStoredClientCa(*control_plane_->store().snapshot(), client_ca_.get()));
  }
  control_plane_->server().SetAuthorizer(control_plane_->server().WithRoles(authorizer_));
  // With the same seed, what is opened again must not draw the same uids again.
  if (virtual_time_ != nullptr && !options_.data_dir.empty()) {
    control_plane_->Reseed(seed_ + control_plane_->store().snapshot()->revision());
  }
  return Administer();
}

// Where others may come, or come back, their tokens and certificates follow from what is kept.
absl::StatusOr<std::shared_ptr<const apiserver::AccountTokens>> LocalCluster::MakeTokens() {
  const auto timed = [this](std::shared_ptr<apiserver::AccountTokens> tokens) {
    if (options_.auto_advance) tokens->UseMachineClock();
    return std::shared_ptr<const apiserver::AccountTokens>(std::move(tokens));
  };
  if (options_.listen.empty() && options_.data_dir.empty()) {
    return timed(std::make_shared<apiserver::AccountTokens>(network_.TokenIssuer()));
  }
  const bool derived = identity_ && datastore_ == nullptr;
  // A cluster for one test does not wait for the disk to store an authority that nobody reads.
  const bool stored = !options_.test_api || !home_->temporary();
  SKIFF_ASSIGN_OR_RETURN(authority_, derived  ? server::ApiAuthorityOfMembers(identity_->authority)
                                     : stored ? server::ApiAuthority(home_->path())
                                              : MakeAuthority("kubernetes"));
  SKIFF_ASSIGN_OR_RETURN(client_ca_, server::ClientCa::Open(authority_, home_->path()));
  SKIFF_ASSIGN_OR_RETURN(JwtKey key, server::AccountTokenKey(authority_));
  // Plain HTTP requests have administrator rights, so pods must not reach such a listener.
  if (!options_.listen.empty()) {
    SKIFF_ASSIGN_OR_RETURN(const server::ListenAddress where, server::ParseListen(options_.listen));
    api_in_pods_ = !where.in_the_clear;
  }
  return timed(std::make_shared<apiserver::AccountTokens>(
      overrides_.token_key.value_or(std::move(key)), api_in_pods_ ? authority_.certificate_pem : "",
      overrides_.token_issuer.value_or(network_.TokenIssuer())));
}

// On a virtual clock, the host's calls use this client. With several members in real time, it
// carries every call from another thread to the members' thread.
void LocalCluster::MakeDrivenClient() {
  if (paced_time_ == nullptr) {
    driven_ = std::make_unique<harness::DrivenClient>(Served(), front_.get(), virtual_time_);
  } else {
    members_loop_ = paced_time_->New("skiff-members");
    driven_ = std::make_unique<harness::DrivenClient>(group_->client(), members_loop_.get());
  }
}

std::shared_ptr<const apiserver::Authorizer> LocalCluster::RolesAuthorizer() const {
  if (control_plane_ != nullptr) return control_plane_->server().authorizer();
  return std::make_shared<apiserver::RoleAuthorizer>(
      authorizer_, [group = group_.get()] { return group->Latest(); });
}

// What all clients in the process use.
client::Client* LocalCluster::Served() const {
  if (paced_time_ != nullptr) return driven_.get();
  if (group_ != nullptr) return group_->client();
  return &control_plane_->server();
}

// In a new cluster of members, the first leader creates the default namespace after Open has
// begun. A member that is not alone has joined a cluster that has it; virtual time settles later.
absl::Status LocalCluster::AwaitBootstrap() {
  const bool first_member = options_.member.has_value() && control_plane_->store().alone();
  if (!first_member && paced_time_ == nullptr && datastore_ == nullptr) return absl::OkStatus();
  return objects_->Wait({"namespaces", "", "default"}, "create", absl::Seconds(30));
}

// Unlike Objects::Wait, this does not encode the Node as JSON.
bool LocalCluster::IsNodeReady(const std::string& name) {
  if (control_plane_ == nullptr) return false;
  const api::ObjectPtr node = control_plane_->store().snapshot()->Get(
      store::Key(api::ResourceOf<corev1::Node>(), "", name));
  if (node == nullptr) return false;
  const auto* ready = api::FindCondition(node->As<corev1::Node>().status().conditions(), "Ready");
  return ready != nullptr && ready->status() == "True";
}

absl::Status LocalCluster::AwaitReadyNodes() {
  for (const std::string& name : nodes_->names()) {
    if (options_.lightweight_nodes && IsNodeReady(name)) continue;
    for (const char* condition :
         {"create", "condition=Ready", "jsonpath={.status.addresses[0].type}=InternalIP"}) {
      SKIFF_RETURN_IF_ERROR(objects_->Wait({"nodes", "", name}, condition, absl::Seconds(30)));
    }
  }
  return absl::OkStatus();
}

// With several members nodes take virtual time to be ready.
absl::Status LocalCluster::AwaitNodes() {
  for (absl::Duration passed;; passed += absl::Seconds(1)) {
    absl::Status ready;
    for (const std::string& name : nodes_->names()) {
      ready.Update(objects_->Wait({"nodes", "", name}, "condition=Ready", absl::ZeroDuration()));
    }
    if (ready.ok() || passed >= kMembersMeet) return harness_->Seeded(ready);
    SKIFF_RETURN_IF_ERROR(harness_->Advance(absl::Seconds(1)));
  }
}

// One member of several learns who it is, and listens for the others.
absl::Status LocalCluster::Meet(server::ControlPlaneOptions* plane) {
  if (!options_.member || datastore_ != nullptr) return absl::OkStatus();
  SKIFF_ASSIGN_OR_RETURN(
      identity_, server::IdentifyMember(*options_.member, home_->path(), SystemClock().Now(),
                                        Logger(sink_, "members")));
  identity_->network = network_.Encode();
  plane->meet = [this](Loop* loop) {
    return server::MeetMembers(*identity_, options_.member->listen, loop->uv(), loops_->pool(),
                               Logger(sink_, "members"), &metrics_);
  };
  return absl::OkStatus();
}

absl::Status LocalCluster::Administer() {
  if (identity_) SKIFF_RETURN_IF_ERROR(server::BeginLife(&*identity_, home_->path()));
  members_ = std::make_unique<server::Members>(identity_, &control_plane_->store(),
                                               &loops_->clock(), keys_);
  // Besides members, `skiff dev` and other clusters with a listener serve `skiff snapshot save`.
  const bool serves = identity_ || backups_ != nullptr;
  if (!serves && (options_.listen.empty() || overrides_.bare)) return absl::OkStatus();
  admin_loop_ = std::make_unique<UvExecutor>("skiff-admin");
  admin_ = std::make_unique<operations::Admin>(members_.get(), admin_loop_.get(), backups_.get());
  // The user may have chosen a link to keep the path short.
  absl::Status listening = admin_->Listen(data_dir_);
  if (identity_ || listening.ok()) return listening;
  Logger(sink_, "cluster")
      .Warning("`skiff snapshot save` cannot reach this cluster: %s", listening.message());
  return absl::OkStatus();
}

absl::Status LocalCluster::StartNodes(worker::LocalNodesOptions nodes) {
  if (identity_ && nodes.count > 0) {
    SKIFF_ASSIGN_OR_RETURN(
        member_kubelet_, server::MemberKubelet::Bind(options_.member->listen, identity_->address));
    nodes.annotations[client::kKubeletAddressAnnotation] = member_kubelet_->address();
    nodes.cluster_images =
        server::ImagesOfOtherMembers(&control_plane_->server(), identity_->name, authority_);
  }
  if (api_in_pods_ && control_plane_ != nullptr && virtual_time_ == nullptr) {
    SKIFF_ASSIGN_OR_RETURN(const server::ListenAddress api_address,
                           server::ParseListen(options_.listen));
    kubelet_ports_ = std::make_unique<server::KubeletPorts>(member_kubelet_.get(), api_address.host,
                                                            Logger(sink_, "node"));
    nodes.kubelet_port = [this](const auto& node) { return kubelet_ports_->Assign(node); };
  }
  SKIFF_ASSIGN_OR_RETURN(nodes_, worker::LocalNodes::Start(std::move(nodes), Served(), loops_.get(),
                                                           sink_, &metrics_));
  if (control_plane_ != nullptr && !authority_.key_pem.empty()) {
    // A cluster without members has one server, so its origin need not be stored.
    const uint64_t origin = identity_ ? identity_->cluster_id : Rng::FromSystem().Next();
    all_nodes_ = std::make_unique<server::ClusterNodes>(nodes_.get(), &control_plane_->server(),
                                                        authority_, absl::StrCat(origin));
  }
  if (member_kubelet_ == nullptr) return absl::OkStatus();
  return member_kubelet_->Serve(authority_, all_nodes_->origin(), nodes_.get());
}

client::NodeDirectory* LocalCluster::AllNodes() const {
  if (all_nodes_ != nullptr) return all_nodes_.get();
  return nodes_.get();
}

bool LocalCluster::Restorable() const {
  return options_.data_dir.empty() && options_.runtime == RuntimeKind::kFake &&
         options_.extensions.runtimes.empty();
}

// The host's calls take their place in virtual time; in real time they need none.
client::Client* LocalCluster::client() {
  if (virtual_time_ != nullptr) return driven_.get();
  return Served();
}

absl::Status LocalCluster::MakeLoops() {
  SKIFF_RETURN_IF_ERROR(
      CheckDescriptors(options_.clock == ClockKind::kVirtual && !options_.auto_advance));
  if (options_.clock == ClockKind::kVirtual) {
    seed_ = options_.seed.has_value() ? *options_.seed : Rng::FromSystem().Next();
    auto time = std::make_unique<VirtualTime>(seed_, options_.permute_order, /*paced=*/false,
                                              /*starts_now=*/options_.auto_advance);
    virtual_time_ = time.get();
    loops_ = std::move(time);
  } else {
    loops_ = std::make_unique<ThreadLoops>(kPoolThreads);
    if (options_.members > 1) {
      paced_time_ = std::make_unique<VirtualTime>(Rng::FromSystem().Next(), /*permute=*/false,
                                                  /*paced=*/true);
    }
  }
  front_ = loops_->New("skiff-front");
  collector_ = std::make_unique<apiserver::MetricsCollector>(virtual_time_ != nullptr ? front_.get()
                                                                                      : nullptr);
  return absl::OkStatus();
}

absl::Status LocalCluster::MakeControllers() {
  controllers_.reset();
  extensions::ControllerPlace place;
  if (virtual_time_ != nullptr) {
    hosted_loop_ = loops_->New("skiff-custom");
    place = {hosted_loop_.get(), loops_->pool()};
  }
  SKIFF_ASSIGN_OR_RETURN(
      controllers_, extensions::HostedControllers::Make(options_.extensions.controllers, Served(),
                                                        objects_.get(), sink_, &metrics_, place));
  if (test_api_ != nullptr) {
    controllers_->Intercept(
        [this](const std::string& name) { return test_api_->InterceptorOf(name); });
  }
  return absl::OkStatus();
}

// Where they have no loop of their own, the driver is their thread.
void LocalCluster::OnDriver(absl::FunctionRef<void()> task) {
  if (virtual_time_ == nullptr) return task();
  virtual_time_->Run(task);
}

void LocalCluster::StopControllers() {
  if (controllers_ == nullptr) return;
  OnDriver([this] { controllers_->Stop(); });
}

void LocalCluster::MakeTestApi() {
  harness::TestApiParts parts;
  parts.cluster = this;
  parts.control_plane = control_plane_.get();
  parts.client = client();
  parts.front = front_.get();
  parts.hosted = &controllers_;
  parts.virtual_clock = virtual_time_ != nullptr;
  parts.certificates = &certificates_;
  if (client_ca_ != nullptr) parts.authority = client_ca_->current()->authority;
  test_api_ = std::make_shared<harness::TestApi>(std::move(parts));
}

void LocalCluster::MakeHarness() {
  harness::Harness::Parts parts;
  parts.control_plane = control_plane_.get();
  parts.members = group_.get();
  parts.faults = group_ != nullptr ? &group_->write_faults() : &faults_;
  parts.nodes = nodes_.get();
  parts.hosted = &controllers_;
  parts.stop_hosted = [this] { StopControllers(); };
  parts.host_again = [this] {
    SKIFF_RETURN_IF_ERROR(MakeControllers());
    StartControllers();
    return absl::OkStatus();
  };
  parts.virtual_time = virtual_time_;
  parts.front = front_.get();
  parts.seed = seed_;
  parts.restorable = Restorable();
  harness_ = std::make_unique<harness::Harness>(std::move(parts));
}

}  // namespace skiff::cluster
