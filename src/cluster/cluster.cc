#include "skiff/cluster.h"

#include <unistd.h>

#include <atomic>
#include <iterator>
#include <map>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "apiserver/audit/audit_log.h"
#include "api/conditions.h"
#include "apiserver/auth/role_authorizer.h"
#include "apiserver/http/transport.h"
#include "apiserver/metrics/collector.h"
#include "apiserver/rest/server.h"
#include "base/notification.h"
#include "base/status.h"
#include "base/uv_executor.h"
#include "cluster/admin.h"
#include "cluster/api_certificates.h"
#include "cluster/api_listen.h"
#include "cluster/api_overrides.h"
#include "cluster/api_threads.h"
#include "cluster/callback.h"
#include "cluster/control_plane.h"
#include "cluster/custom_admission.h"
#include "cluster/custom_scheduler.h"
#include "cluster/datastore.h"
#include "cluster/driven_client.h"
#include "cluster/extensions.h"
#include "cluster/gate.h"
#include "cluster/harness.h"
#include "cluster/home.h"
#include "cluster/job_result.h"
#include "cluster/kind_name.h"
#include "cluster/local_nodes.h"
#include "cluster/log_sink.h"
#include "cluster/log_stream.h"
#include "cluster/member_group.h"
#include "cluster/members.h"
#include "cluster/network_settings.h"
#include "cluster/object_calls.h"
#include "cluster/objects.h"
#include "cluster/open_streams.h"
#include "cluster/option_checks.h"
#include "cluster/publish_metric.h"
#include "cluster/subscription.h"
#include "cluster/user_client.h"
#include "cluster/virtual_time.h"
#include "cluster/workers/cluster_nodes.h"
#include "cluster/workers/image_fetch.h"
#include "cluster/workers/member_kubelet.h"
#include "cluster/workers/server_leases.h"
#include "cluster/workers/worker_routes.h"
#include "cluster/workloads/workload_calls.h"
#include "http/bind.h"

namespace skiff {
namespace cluster {
namespace {

constexpr int kPoolThreads = 4;
// Of virtual time, until there is a leader and nodes are ready.
constexpr absl::Duration kMembersMeet = absl::Minutes(2);

class LocalCluster final : public ObjectCalls<LocalCluster, WorkloadCalls> {
 public:
  LocalCluster(ClusterOptions options, ApiOverrides overrides)
      : options_(WithServerDefaults(std::move(options))),
        overrides_(std::move(overrides)),
        sink_(SinkFor(options_.verbosity)) {}
  ~LocalCluster() override {
    Close(/*stop_pods=*/home_ != nullptr && home_->temporary()).IgnoreError();
  }

  absl::Status Start() {
    SKIFF_RETURN_IF_ERROR(CheckOptions(options_));
    const auto armed = std::make_shared<std::atomic<bool>>(false);
    SKIFF_ASSIGN_OR_RETURN(apiserver::AdmissionPlugins hooks,
                           HostedAdmission(options_.extensions.admission, armed));
    SKIFF_RETURN_IF_ERROR(OpenFiles());
    SKIFF_RETURN_IF_ERROR(MakeLoops());
    SKIFF_RETURN_IF_ERROR(OpenControlPlane(apiserver::DefaultAdmission(std::move(hooks))));
    MakeDrivenClient();
    objects_ = std::make_unique<Objects>(client(), front_.get());
    SKIFF_RETURN_IF_ERROR(AwaitBootstrap());
    if (overrides_.bare) SKIFF_RETURN_IF_ERROR(RemoveSkiffObjects(*objects_));
    SKIFF_RETURN_IF_ERROR(MakeRuntimeClasses(options_.extensions.runtimes, objects_.get()));
    *armed = true;
    SKIFF_RETURN_IF_ERROR(MakeControllers());
    LocalNodesOptions nodes;
    nodes.count = options_.nodes;
    if (options_.member.has_value()) nodes.prefix = options_.member->name + "-";
    nodes.runtime = options_.runtime;
    nodes.lightweight = options_.lightweight_nodes;
    nodes.home = home_->path();
    nodes.custom_runtimes = options_.extensions.runtimes;
    nodes.api_in_pods = api_in_pods_;
    nodes.registries_file = options_.registries;
    nodes.devices_file = options_.devices;
    nodes.direct_routing = options_.direct_routing;
    nodes.eviction_hard = options_.eviction_hard;
    nodes.process_env = options_.process_env;
    nodes.network = network_;
    nodes.reached_at = ReachedAt();
    if (virtual_time_ != nullptr) {
      nodes.cpu_millis = 4000;
      nodes.memory_bytes = int64_t{8} << 30;
      nodes.disk_bytes = int64_t{100} << 30;
    }
    SKIFF_RETURN_IF_ERROR(StartNodes(std::move(nodes)));
    collector_->SetNodes(AllNodes());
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
    return absl::OkStatus();
  }

  absl::Status Close(bool stop_pods) override {
    if (InCallback()) {
      return absl::FailedPreconditionError("a callback of the cluster must not close it");
    }
    if (!gate_->Shut()) return absl::OkStatus();
    const absl::Status closed = Closed();
    if (objects_ != nullptr) objects_->EndWaits(closed);
    if (harness_ != nullptr) harness_->EndWaits();
    EndCalls(closed);
    if (control_plane_ != nullptr) control_plane_->server().CancelWebhooks();
    if (collector_ != nullptr) collector_->Stop();
    if (all_nodes_ != nullptr) all_nodes_->Stop();
    gate_->AwaitEmpty();
    streams_.EndAll(closed);
    admin_.reset();
    if (api_threads_ != nullptr) api_threads_->Close();
    if (member_kubelet_ != nullptr) member_kubelet_->Close();
    StopControllers();
    absl::Status result;
    if (nodes_ != nullptr) result = nodes_->Stop(stop_pods);
    if (control_plane_ != nullptr) control_plane_->Stop();
    if (group_ != nullptr) group_->Stop();
    if (api_threads_ != nullptr) api_threads_->Stop();
    harness_.reset();
    worker_routes_.reset();
    member_kubelet_.reset();
    nodes_.reset();
    if (hosted_loop_ != nullptr) hosted_loop_->Stop();
    if (front_ != nullptr) front_->Stop();
    if (members_loop_ != nullptr) members_loop_->Stop();
    if (admin_loop_ != nullptr) admin_loop_->Stop();
    members_.reset();
    control_plane_.reset();
    group_.reset();
    members_loop_.reset();
    paced_time_.reset();
    controllers_.reset();
    hosted_loop_.reset();
    front_.reset();
    loops_.reset();
    datastore_.reset();
    home_.reset();
    // It is closed all the same.
    return absl::IsFailedPrecondition(result) ? absl::InternalError(result.message()) : result;
  }

  std::string url() const override { return url_; }

  std::string kubeconfig() const override {
    return Kubeconfig(url_, certificates_ ? &*certificates_ : nullptr);
  }
  std::string data_dir() const override { return data_dir_; }

  absl::StatusOr<std::vector<std::string>> LoadImage(const std::string& path) override {
    return Inside([&]() -> absl::StatusOr<std::vector<std::string>> {
      SKIFF_ASSIGN_OR_RETURN(const std::vector<runtime::Image> loaded,
                             nodes_->images()->Load(path));
      std::vector<std::string> out;
      for (const runtime::Image& image : loaded) {
        out.insert(out.end(), image.references.begin(), image.references.end());
      }
      return out;
    });
  }

  absl::StatusOr<std::unique_ptr<ObjectClient>> As(const User& user) override;

  absl::Status Wait(const ObjectRef& object, const std::string& condition,
                    absl::Duration timeout) override {
    return Inside([&] {
      return Told(Explained(objects_->Wait(object, condition, timeout), object, timeout));
    });
  }
  absl::StatusOr<std::unique_ptr<Subscription>> Watch(
      const ListQuery& query, std::function<void(WatchEvent)> on_event,
      std::function<void(absl::Status)> on_end) override {
    return Inside([&]() -> absl::StatusOr<std::unique_ptr<Subscription>> {
      if (on_event == nullptr) return absl::InvalidArgumentError("on_event: want a function");
      SKIFF_ASSIGN_OR_RETURN(const api::ResourceInfo* resource, objects_->Resolve(query.kind));
      SKIFF_RETURN_IF_ERROR(CheckSelectors(query, *resource));
      client::ListOptions options;
      if (resource->namespaced) options.name_space = query.name_space;
      options.label_selector = query.label_selector;
      options.field_selector = query.field_selector;
      return streams_.Open(std::move(on_end), [&](OpenStreams::OnEnd end) {
        return absl::StatusOr<std::unique_ptr<Subscription>>(
            Subscribe(client(), front_.get(), *resource, std::move(options), std::move(on_event),
                      std::move(end)));
      });
    });
  }
  absl::StatusOr<std::unique_ptr<Subscription>> FollowLogs(
      const LogQuery& query, std::function<void(std::string)> on_data,
      std::function<void(absl::Status)> on_end) override;
  absl::StatusOr<std::string> Logs(const LogQuery& query) override;
  absl::StatusOr<JobResult> WaitJob(const ObjectRef& job, absl::Duration timeout) override;

  absl::Time Now() const override {
    const Gate::Pass pass(gate_.get());
    const bool is_virtual = virtual_time_ != nullptr && pass.entered();
    return is_virtual ? virtual_time_->clock().Now() : SystemClock().Now();
  }
  uint64_t seed() const override { return seed_; }
  absl::Status Advance(absl::Duration duration) override {
    return Inside([&] { return harness_->Advance(duration); });
  }
  absl::Status Settle(absl::Duration timeout) override {
    return Inside([&] { return harness_->Settle(timeout); });
  }
  absl::Status AssertIdle(absl::Duration span) override {
    return Inside([&] { return harness_->AssertIdle(span); });
  }
  absl::Status InjectFault(const Fault& fault) override {
    return Inside([&] { return harness_->InjectFault(fault); });
  }
  absl::StatusOr<std::shared_ptr<const SavedCluster>> Save() override {
    return Outside([&] { return harness_->Save(); });
  }
  absl::Status Restore(const std::shared_ptr<const SavedCluster>& saved) override {
    return Outside([&]() -> absl::Status { return harness_->Restore(saved); });
  }
  absl::StatusOr<std::vector<MemberInfo>> Members() override {
    return Inside([&] { return members_->List(); });
  }
  absl::StatusOr<std::string> AddMember(const std::string& name,
                                        const std::string& address) override {
    return ChangeMembers([&] { return members_->Add(name, address); });
  }
  absl::Status PromoteMember(const std::string& name) override {
    return ChangeMembers([&] { return members_->Promote(name); });
  }
  absl::Status RemoveMember(const std::string& name) override {
    return ChangeMembers([&] { return members_->Remove(name); });
  }
  absl::Status LeadMember(const std::string& name) override {
    return Inside([&] { return members_->Lead(name); });
  }
  absl::StatusOr<SnapshotInfo> SaveSnapshot(const std::string& path) override {
    return Inside([&] { return members_->SaveSnapshot(path); });
  }
  absl::StatusOr<std::string> Inspect() override {
    return Inside([&]() -> absl::StatusOr<std::string> { return harness_->Inspect(); });
  }
  absl::Status PublishMetric(const PublishedMetric& metric) override {
    return Inside([&] { return StoreMetric(metric, objects_.get(), client(), front_.get()); });
  }

 private:
  class Acting;
  friend ObjectCalls;

  template <typename Call>
  auto WithObjects(Call call) -> decltype(call(std::declval<Objects&>())) {
    return Inside([&] { return call(*objects_); });
  }

  absl::Status WithParts(absl::FunctionRef<absl::Status(const OpenParts&)> call) override {
    return Inside([&] {
      return call({options_, *objects_, client(), AllNodes(), front_.get(), streams_});
    });
  }

  // Those that wait for a slow disk, or for members of whom no majority answers.
  void EndCalls(const absl::Status& why) {
    if (control_plane_ != nullptr) control_plane_->store().EndDelays(why);
    if (group_ != nullptr) group_->Run([&] { group_->EndCalls(why); });
  }
  static absl::Status Closed() { return absl::UnavailableError("the cluster is closed"); }

  // Where closing would wait for itself.
  bool InCallback() const {
    return (front_ != nullptr && front_->InLoop()) || CallbackScope::InOne() ||
           CustomController::Calling(objects_.get());
  }

  // Every call of the host goes through here: one that comes once Close has begun is turned away,
  // and Close waits for those that came before.
  template <typename Call>
  auto Inside(Call call) -> decltype(call()) {
    const Gate::Pass pass(gate_.get());
    if (!pass.entered()) return Closed();
    if (front_->InLoop() || CallbackScope::InOne()) {  // Where it would wait for itself.
      return absl::InvalidArgumentError("a callback of the cluster must not call it");
    }
    return call();
  }

  // The same for what stops the cluster for a moment, controllers that call it too.
  template <typename Call>
  auto Outside(Call call) -> decltype(call()) {
    return Inside([&]() -> decltype(call()) {
      if (CustomController::Calling(objects_.get())) {
        return absl::InvalidArgumentError(
            "a controller of the cluster must not save or restore it");
      }
      return call();
    });
  }

  absl::Status OpenFiles() {
    SKIFF_ASSIGN_OR_RETURN(keys_, store::SecretKeys::Load(options_.encryption_key_file));
    if (const AuditOptions& audit = options_.audit; !audit.log_path.empty()) {
      SKIFF_ASSIGN_OR_RETURN(
          audit_log_,
          apiserver::AuditLog::Open({audit.policy_file, audit.log_path,
                                     int64_t{audit.max_megabytes} << 20, audit.max_backups},
                                    Logger(sink_, "audit")));
    }
    SKIFF_ASSIGN_OR_RETURN(home_, Home::Open(options_.data_dir));
    data_dir_ = home_->path();
    if (options_.datastore.endpoints.empty()) {
      SKIFF_ASSIGN_OR_RETURN(network_, ResolveNetwork(options_, home_->path()));
      return absl::OkStatus();
    }
    SKIFF_ASSIGN_OR_RETURN(datastore_, Datastore::Join(options_, home_->path(), keys_));
    network_ = datastore_->network();
    identity_ = datastore_->identity();
    return absl::OkStatus();
  }

  absl::Status OpenControlPlane(apiserver::AdmissionPlugins plugins) {
    if (options_.members > 1) {
      VirtualTime* const time = virtual_time_ != nullptr ? virtual_time_ : paced_time_.get();
      MemberGroupOptions group;
      group.count = options_.members;
      group.controllers_off = options_.controllers_off;
      group.network = network_;
      SKIFF_ASSIGN_OR_RETURN(group.scheduling, MakeSchedulerOptions(options_));
      group.metrics_collector = collector_.get();
      group.plugins = std::move(plugins);
      SKIFF_ASSIGN_OR_RETURN(group.tokens, MakeTokens());
      SKIFF_ASSIGN_OR_RETURN(group_, MemberGroup::Open(std::move(group), time, sink_, &metrics_));
      members_ = std::make_unique<cluster::Members>(group_.get(), time, keys_);
      return absl::OkStatus();
    }
    ControlPlaneOptions plane;
    plane.keys = keys_;
    if (datastore_ != nullptr) {
      plane.open_store = [this](Loop* loop) {
        return datastore_->OpenStore(loop, keys_, Logger(sink_, "store"), &metrics_);
      };
    } else if (!options_.data_dir.empty()) {
      plane.store_dir = StoreOf(home_->path());
      SKIFF_RETURN_IF_ERROR(CheckDirectory(home_->path(), options_.member.has_value()));
    }
    plane.faults = &faults_;
    SKIFF_RETURN_IF_ERROR(Meet(&plane));
    plane.controllers_off = options_.controllers_off;
    plane.network = network_;
    SKIFF_ASSIGN_OR_RETURN(plane.scheduling, MakeSchedulerOptions(options_));
    plane.metrics_collector = collector_.get();
    plane.scheduler = overrides_.scheduler;
    plane.furnishes_namespaces = !overrides_.bare;
    std::erase_if(plugins,
                  [&](const auto& one) { return overrides_.admission_off.contains(one.name); });
    plane.plugins = std::move(plugins);
    SKIFF_ASSIGN_OR_RETURN(plane.tokens, MakeTokens());
    if (!authority_.key_pem.empty()) {
      plane.sign_for_client = [authority = authority_](absl::string_view request_pem,
                                                       const ClientValidity& validity) {
        return SignClientRequest(authority, request_pem, validity);
      };
    }
    SKIFF_ASSIGN_OR_RETURN(control_plane_,
                           ControlPlane::Open(std::move(plane), loops_.get(), sink_, &metrics_));
    control_plane_->server().SetAuthorizer(control_plane_->server().WithRoles(authorizer_));
    // With the same seed, what is opened again must not draw the same uids again.
    if (virtual_time_ != nullptr && !options_.data_dir.empty()) {
      control_plane_->Reseed(seed_ + control_plane_->store().snapshot()->revision());
    }
    return Administer();
  }
  // Where others may come, or come back, their tokens and certificates follow from what is kept.
  absl::StatusOr<std::shared_ptr<const apiserver::AccountTokens>> MakeTokens() {
    if (options_.listen.empty() && options_.data_dir.empty()) {
      return std::make_shared<const apiserver::AccountTokens>(network_.TokenIssuer());
    }
    const bool derived = identity_ && datastore_ == nullptr;
    SKIFF_ASSIGN_OR_RETURN(authority_, derived ? ApiAuthorityOfMembers(identity_->authority)
                                               : ApiAuthority(home_->path()));
    SKIFF_ASSIGN_OR_RETURN(JwtKey key, AccountTokenKey(authority_));
    // Whoever speaks to it in the clear is the admin: that is for this machine alone.
    if (!options_.listen.empty()) {
      SKIFF_ASSIGN_OR_RETURN(const ListenAddress where, ParseListen(options_.listen));
      api_in_pods_ = !where.in_the_clear;
    }
    return std::make_shared<const apiserver::AccountTokens>(
        overrides_.token_key.value_or(std::move(key)),
        api_in_pods_ ? authority_.certificate_pem : "",
        overrides_.token_issuer.value_or(network_.TokenIssuer()));
  }
  // What the host's calls go through on a virtual clock; and all that is not of the members' thread
  // where they have one in real time.
  void MakeDrivenClient() {
    if (paced_time_ == nullptr) {
      driven_ = std::make_unique<DrivenClient>(Served(), front_.get(), virtual_time_);
    } else {
      members_loop_ = paced_time_->New("skiff-members");
      driven_ = std::make_unique<DrivenClient>(group_->client(), members_loop_.get());
    }
  }
  std::shared_ptr<const apiserver::Authorizer> RolesAuthorizer() const {
    if (control_plane_ != nullptr) return control_plane_->server().authorizer();
    return std::make_shared<apiserver::RoleAuthorizer>(
        authorizer_, [group = group_.get()] { return group->Latest(); });
  }
  // What all clients in the process use.
  client::Client* Served() const {
    if (paced_time_ != nullptr) return driven_.get();
    if (group_ != nullptr) return group_->client();
    return &control_plane_->server();
  }
  // In a new cluster of members, the first leader creates the default namespace after Open has
  // begun. A member that is not alone has joined a cluster that has it; virtual time settles later.
  absl::Status AwaitBootstrap() {
    const bool first_member = options_.member.has_value() && control_plane_->store().alone();
    if (!first_member && paced_time_ == nullptr && datastore_ == nullptr) return absl::OkStatus();
    return objects_->Wait({"namespaces", "", "default"}, "create", absl::Seconds(30));
  }
  // Unlike Objects::Wait, this does not encode the Node as JSON.
  bool IsNodeReady(const std::string& name) {
    if (control_plane_ == nullptr) return false;
    const api::ObjectPtr node = control_plane_->store().snapshot()->Get(
        store::Key(api::ResourceOf<corev1::Node>(), "", name));
    if (node == nullptr) return false;
    const auto* ready = api::FindCondition(node->As<corev1::Node>().status().conditions(), "Ready");
    return ready != nullptr && ready->status() == "True";
  }
  absl::Status AwaitReadyNodes() {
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
  absl::Status AwaitNodes() {
    for (absl::Duration passed;; passed += absl::Seconds(1)) {
      absl::Status ready;
      for (const std::string& name : nodes_->names()) {
        ready.Update(objects_->Wait({"nodes", "", name}, "condition=Ready", absl::ZeroDuration()));
      }
      if (ready.ok() || passed >= kMembersMeet) return harness_->Seeded(ready);
      SKIFF_RETURN_IF_ERROR(harness_->Advance(absl::Seconds(1)));
    }
  }

  template <typename Call>
  auto ChangeMembers(Call call) -> decltype(call()) {
    return Inside([&]() -> decltype(call()) {
      if (group_ == nullptr) return call();
      return absl::FailedPreconditionError(
          "the members of this control plane are simulated: they stay who they are; open a cluster "
          "with another number of members");
    });
  }

  // One member of several learns who it is, and listens for the others.
  absl::Status Meet(ControlPlaneOptions* plane) {
    if (!options_.member || datastore_ != nullptr) return absl::OkStatus();
    SKIFF_ASSIGN_OR_RETURN(identity_,
                           IdentifyMember(*options_.member, home_->path(), SystemClock().Now(),
                                          Logger(sink_, "members")));
    identity_->network = network_.Encode();
    plane->meet = [this](Loop* loop) {
      return MeetMembers(*identity_, options_.member->listen, loop->uv(), loops_->pool(),
                         Logger(sink_, "members"), &metrics_);
    };
    return absl::OkStatus();
  }
  absl::Status Administer() {
    if (identity_) SKIFF_RETURN_IF_ERROR(BeginLife(&*identity_, home_->path()));
    members_ = std::make_unique<cluster::Members>(identity_, &control_plane_->store(),
                                                  &loops_->clock(), keys_);
    if (!identity_) return absl::OkStatus();
    admin_loop_ = std::make_unique<UvExecutor>("skiff-admin");
    admin_ = std::make_unique<Admin>(members_.get(), admin_loop_.get());
    return admin_->Listen(home_->path());
  }

  // The host at which other members, or else clients, reach this process.
  std::string ReachedAt() const {
    if (!identity_ && options_.listen.empty()) return "";
    const auto address = ParseListen(identity_ ? identity_->address : options_.listen);
    return address.ok() ? address->host : "";
  }

  absl::Status StartNodes(LocalNodesOptions nodes) {
    if (identity_ && nodes.count > 0) {
      SKIFF_ASSIGN_OR_RETURN(member_kubelet_,
                             MemberKubelet::Bind(options_.member->listen, identity_->address));
      nodes.annotations[kKubeletAddressAnnotation] = member_kubelet_->address();
      nodes.cluster_images =
          ImagesOfOtherMembers(&control_plane_->server(), identity_->name, authority_);
    }
    SKIFF_ASSIGN_OR_RETURN(
        nodes_, LocalNodes::Start(std::move(nodes), Served(), loops_.get(), sink_, &metrics_));
    if (control_plane_ != nullptr && !authority_.key_pem.empty()) {
      all_nodes_ =
          std::make_unique<ClusterNodes>(nodes_.get(), &control_plane_->server(), authority_);
    }
    if (member_kubelet_ == nullptr) return absl::OkStatus();
    return member_kubelet_->Serve(authority_, nodes_.get());
  }
  client::NodeDirectory* AllNodes() const {
    if (all_nodes_ != nullptr) return all_nodes_.get();
    return nodes_.get();
  }
  // `bound` is the "HOST:PORT" that http::Bind has returned for `where`.
  void AcceptWorkers(const ListenAddress& where, const std::string& bound) {
    if (where.in_the_clear || control_plane_ == nullptr) return;
    worker_routes_ = std::make_unique<WorkerRoutes>(
        WorkerRoutesOptions{authority_,
                            {{client::kNetworkSetting, network_.Encode()}},
                            control_plane_.get(),
                            nodes_->images()});
    api_threads_->SetWorkerRoutes(worker_routes_.get());
    if (!identity_) return;
    const bool everywhere = where.host == "0.0.0.0" || where.host == "::";
    const std::string& host = everywhere ? identity_->address : bound;
    PublishServerAddress(Served(), front_.get(), identity_->name,
                         host.substr(0, host.rfind(':')) + bound.substr(bound.rfind(':')));
  }

  bool Restorable() const {
    return options_.data_dir.empty() && options_.runtime == RuntimeKind::kFake &&
           options_.extensions.runtimes.empty();
  }

  // The host's calls take their place in virtual time; in real time they need none.
  client::Client* client() {
    if (virtual_time_ != nullptr) return driven_.get();
    return Served();
  }

  absl::Status Told(absl::Status status) const {
    return absl::IsDeadlineExceeded(status) ? harness_->Seeded(std::move(status)) : status;
  }

  absl::Status MakeLoops() {
    SKIFF_RETURN_IF_ERROR(CheckDescriptors(options_.clock == ClockKind::kVirtual));
    if (options_.clock == ClockKind::kVirtual) {
      seed_ = options_.seed.has_value() ? *options_.seed : Rng::FromSystem().Next();
      auto time = std::make_unique<VirtualTime>(seed_, options_.permute_order);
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
    collector_ = std::make_unique<apiserver::MetricsCollector>(
        virtual_time_ != nullptr ? front_.get() : nullptr);
    return absl::OkStatus();
  }

  absl::Status MakeControllers() {
    controllers_.reset();
    ControllerPlace place;
    if (virtual_time_ != nullptr) {
      hosted_loop_ = loops_->New("skiff-custom");
      place = {hosted_loop_.get(), loops_->pool()};
    }
    SKIFF_ASSIGN_OR_RETURN(controllers_,
                           HostedControllers::Make(options_.extensions.controllers, Served(),
                                                   objects_.get(), sink_, &metrics_, place));
    return absl::OkStatus();
  }
  // Where they have no loop of their own, the driver is their thread.
  void OnDriver(absl::FunctionRef<void()> task) {
    if (virtual_time_ == nullptr) return task();
    virtual_time_->Run(task);
  }
  void StartControllers() {
    OnDriver([this] { controllers_->Start(); });
  }
  void StopControllers() {
    if (controllers_ == nullptr) return;
    OnDriver([this] { controllers_->Stop(); });
  }

  void MakeHarness() {
    Harness::Parts parts;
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
    harness_ = std::make_unique<Harness>(std::move(parts));
  }

  absl::Status Listen() {
    if (options_.listen.empty()) return absl::OkStatus();
    SKIFF_ASSIGN_OR_RETURN(const ListenAddress where, ParseListen(options_.listen));
    SKIFF_ASSIGN_OR_RETURN(const std::optional<TlsContext> tls, ApiTls(where));
    SKIFF_ASSIGN_OR_RETURN(access_, ApiAccess());
    auto bound = apiserver::http::Bind(where.address);
    if (absl::IsAlreadyExists(bound.status())) {  // As bind(2) has it: no object is meant.
      return absl::FailedPreconditionError(bound.status().message());
    }
    SKIFF_RETURN_IF_ERROR(bound.status());
    url_ = absl::StrCat(tls ? "https://" : "http://", bound->address);
    SKIFF_ASSIGN_OR_RETURN(apiserver::FrontProxy front_proxy,
                           MakeFrontProxy(authority_, SystemClock().Now()));
    collector_->SetFrontProxy(std::make_shared<const apiserver::FrontProxy>(front_proxy));
    api_threads_ = std::make_unique<ApiThreads>(
        tls, access_, std::make_shared<const apiserver::FrontProxy>(std::move(front_proxy)),
        AllNodes(), &metrics_);
    AcceptWorkers(where, bound->address);
    SKIFF_RETURN_IF_ERROR(api_threads_->ListenOn(std::move(bound->socket)));
    SKIFF_ASSIGN_OR_RETURN(std::vector<UniqueFd> in_pods, nodes_->BindApi());
    for (UniqueFd& inside : in_pods) {
      SKIFF_RETURN_IF_ERROR(api_threads_->ListenOn(std::move(inside)));
    }
    if (group_ == nullptr) {
      ServeBy(0, bound->address, control_plane_.get());
    } else {
      group_->Run([&] {
        group_->OnReach([this, address = bound->address](int member, apiserver::Server* server) {
          ServeBy(member, address, server == nullptr ? nullptr : group_->plane(member));
        });
      });
    }
    return absl::OkStatus();
  }
  void ServeBy(int member, const std::string& address, ControlPlane* plane) {
    api_threads_->Serve(member, address, plane == nullptr ? nullptr : &plane->server(),
                        [plane] { return plane->leads(); });
  }
  // None: it speaks in the clear.
  absl::StatusOr<std::optional<TlsContext>> ApiTls(const ListenAddress& where) {
    if (where.in_the_clear) return std::nullopt;
    SKIFF_ASSIGN_OR_RETURN(
        certificates_, MakeApiCertificates(authority_, where.host, SystemClock().Now(), network_));
    TlsOptions options;
    options.identity = overrides_.serving.value_or(certificates_->server);
    options.authorities_pem = certificates_->authority_pem + overrides_.client_ca_pem;
    options.peer = TlsOptions::Peer::kOptional;
    options.allow_1_2 = true;
    options.protocols = {apiserver::http::kHttp2, apiserver::http::kHttp1};
    return TlsContext::Make(options);
  }
  absl::StatusOr<std::shared_ptr<const apiserver::http::Access>> ApiAccess() {
    auto access = std::make_shared<apiserver::http::Access>();
    access->authorizer = authorizer_;
    access->audit_log = audit_log_;
    if (!options_.token_auth_file.empty()) {
      SKIFF_ASSIGN_OR_RETURN(access->authenticator, ReadTokens(options_.token_auth_file));
    }
    return access;
  }

  const ClusterOptions options_;
  const ApiOverrides overrides_;
  const std::shared_ptr<LogSink> sink_;
  Metrics metrics_;
  std::unique_ptr<apiserver::MetricsCollector> collector_;
  std::unique_ptr<Home> home_;
  std::string data_dir_;  // The path of `home_`, which Close() resets.
  api::ClusterNetwork network_;
  store::SecretKeys keys_;
  std::shared_ptr<apiserver::AuditLog> audit_log_;
  std::unique_ptr<Datastore> datastore_;  // Null with the embedded store.
  std::unique_ptr<Loops> loops_;
  VirtualTime* virtual_time_ = nullptr;  // The same; null in real time.
  // Of several members in real time, which share a thread.
  std::unique_ptr<VirtualTime> paced_time_;
  std::unique_ptr<Loop> members_loop_;  // From which they are called.
  uint64_t seed_ = 0;
  std::unique_ptr<Loop> front_;             // Answers to the host's calls, its watches and streams.
  WriteFaults faults_;                      // Of the only member here.
  std::optional<MemberIdentity> identity_;  // Of one member of several.
  TlsIdentity authority_;                   // Of the API, if it is served or kept on disk.
  bool api_in_pods_ = false;                // Whether pods can reach it.
  std::unique_ptr<ControlPlane> control_plane_;
  std::unique_ptr<MemberGroup> group_;  // Instead of that, if there are several here.
  std::unique_ptr<cluster::Members> members_;
  std::unique_ptr<UvExecutor> admin_loop_;
  std::unique_ptr<Admin> admin_;
  std::unique_ptr<DrivenClient> driven_;
  std::unique_ptr<Objects> objects_;
  std::unique_ptr<Loop> hosted_loop_;  // In virtual time.
  std::unique_ptr<HostedControllers> controllers_;
  std::unique_ptr<LocalNodes> nodes_;
  std::unique_ptr<MemberKubelet> member_kubelet_;
  std::unique_ptr<ClusterNodes> all_nodes_;  // Null if no other process can have nodes.
  std::unique_ptr<WorkerRoutes> worker_routes_;
  std::unique_ptr<Harness> harness_;
  std::unique_ptr<ApiThreads> api_threads_;
  std::optional<ApiCertificates> certificates_;  // If it serves with TLS.
  std::shared_ptr<const apiserver::http::Access> access_;
  const std::shared_ptr<const apiserver::Authorizer> authorizer_ = FirstAuthorizer(overrides_);
  std::string url_;
  OpenStreams streams_;
  const std::shared_ptr<Gate> gate_ = std::make_shared<Gate>();
};

// What a user reaches of it. The cluster is there while a call is inside its gate; what the call
// needs is, though somebody frees this meanwhile.
class LocalCluster::Acting final : public ObjectCalls<LocalCluster::Acting> {
 public:
  Acting(LocalCluster* cluster, apiserver::UserPtr user)
      : state_(std::make_shared<State>(cluster, std::move(user))) {}

 private:
  friend ObjectCalls;
  struct State {
    State(LocalCluster* cluster, apiserver::UserPtr user)
        : cluster(cluster),
          gate(cluster->gate_),
          client(cluster->client(), cluster->RolesAuthorizer(), std::move(user)),
          objects(&client, cluster->front_.get(), cluster->client()) {}

    LocalCluster* const cluster;
    const std::shared_ptr<Gate> gate;
    UserClient client;
    Objects objects;
  };

  template <typename Call>
  auto WithObjects(Call call) -> decltype(call(std::declval<Objects&>())) {
    const std::shared_ptr<State> state = state_;
    const Gate::Pass pass(state->gate.get());
    if (!pass.entered()) return Closed();
    return state->cluster->Inside([&] { return call(state->objects); });
  }

  const std::shared_ptr<State> state_;
};

absl::StatusOr<std::unique_ptr<ObjectClient>> LocalCluster::As(const User& user) {
  return Inside([&]() -> absl::StatusOr<std::unique_ptr<ObjectClient>> {
    if (user.name.empty()) return absl::InvalidArgumentError("the user has no name");
    auto known = std::make_shared<apiserver::User>();
    known->name = user.name;
    known->groups = user.groups;
    apiserver::AddUsualGroups(known.get());
    return std::make_unique<Acting>(this, std::move(known));
  });
}

absl::StatusOr<std::unique_ptr<Subscription>> LocalCluster::FollowLogs(
    const LogQuery& query, std::function<void(std::string)> on_data,
    std::function<void(absl::Status)> on_end) {
  return Inside([&] {
    return streams_.Open(std::move(on_end), [&](OpenStreams::OnEnd end) {
      return StartLogs(*objects_, AllNodes(), front_.get(), query, std::move(on_data),
                       std::move(end));
    });
  });
}

absl::StatusOr<std::string> LocalCluster::Logs(const LogQuery& query) {
  LogQuery once = query;
  once.follow = false;
  struct State {
    Notification ended;
    std::string data;
    absl::Status status;
  } state;
  return Inside([&]() -> absl::StatusOr<std::string> {
    SKIFF_ASSIGN_OR_RETURN(const auto stream, StartLogs(
                                                  *objects_, AllNodes(), front_.get(), once,
                                                  [&](std::string data) { state.data += data; },
                                                  [&](absl::Status status) {
                                                    state.status = std::move(status);
                                                    state.ended.Notify();
                                                  }));
    state.ended.WaitForNotification();
    SKIFF_RETURN_IF_ERROR(state.status);
    return std::move(state.data);
  });
}

absl::StatusOr<JobResult> LocalCluster::WaitJob(const ObjectRef& job, absl::Duration timeout) {
  return Inside([&]() -> absl::StatusOr<JobResult> {
    auto result = WaitForJob(*objects_, job, timeout);
    if (!result.ok()) return Told(Explained(result.status(), job, timeout));
    return result;
  });
}

}  // namespace

absl::StatusOr<std::unique_ptr<Cluster>> OpenWithOverrides(ClusterOptions options,
                                                           ApiOverrides overrides) {
  auto opened = std::make_unique<LocalCluster>(std::move(options), std::move(overrides));
  SKIFF_RETURN_IF_ERROR(opened->Start());
  return opened;
}

}  // namespace cluster

absl::StatusOr<std::unique_ptr<Cluster>> Cluster::Open(ClusterOptions options) {
  return cluster::OpenWithOverrides(std::move(options), {});
}

}  // namespace skiff
