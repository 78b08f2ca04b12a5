// The implementation of skiff::Cluster. cluster.cc has its calls, cluster_start.cc assembles it,
// and cluster_listen.cc opens its API.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "apiserver/audit/audit_log.h"
#include "apiserver/http/transport.h"
#include "apiserver/metrics/collector.h"
#include "base/callback.h"
#include "base/fork_safety.h"
#include "base/gate.h"
#include "base/host_call.h"
#include "base/uv_executor.h"
#include "datadir/home.h"
#include "extensions/extensions.h"
#include "harness/auto_advance.h"
#include "harness/driven_client.h"
#include "harness/harness.h"
#include "harness/test_api.h"
#include "images/image_routes.h"
#include "loops/virtual_time.h"
#include "node/status/limitation_log.h"
#include "operations/admin/admin.h"
#include "operations/backups/backups.h"
#include "operations/manifests/manifest_directory.h"
#include "sdk/log_sink.h"
#include "sdk/objects/object_calls.h"
#include "sdk/objects/objects.h"
#include "sdk/objects/open_streams.h"
#include "sdk/objects/publish_metric.h"
#include "sdk/sandboxes/cluster_link.h"
#include "sdk/workload_calls.h"
#include "server/control_plane/api_listen.h"
#include "server/control_plane/control_plane.h"
#include "server/credentials/api_certificates.h"
#include "server/credentials/client_ca_rotation.h"
#include "server/membership/datastore.h"
#include "server/membership/member_group.h"
#include "server/membership/members.h"
#include "server/serving/api_overrides.h"
#include "server/serving/api_threads.h"
#include "server/serving/kubelet_ports.h"
#include "server/workers/cluster_nodes.h"
#include "server/workers/member_kubelet.h"
#include "server/workers/worker_routes.h"
#include "skiff/cluster.h"
#include "worker/nodes/local_nodes.h"

namespace skiff::cluster {

inline constexpr int kPoolThreads = 4;
// Of virtual time, until there is a leader and nodes are ready.
inline constexpr absl::Duration kMembersMeet = absl::Minutes(2);

class LocalCluster final : public ProcessBound,
                           public sdk::ObjectCalls<LocalCluster, sdk::WorkloadCalls> {
 public:
  LocalCluster(ClusterOptions options, server::ApiOverrides overrides)
      : options_(server::WithServerDefaults(std::move(options))),
        overrides_(std::move(overrides)),
        sink_(sdk::SinkFor(options_.verbosity)) {}
  ~LocalCluster() override {
    Close(/*stop_pods=*/home_ != nullptr && home_->temporary()).IgnoreError();
  }

  absl::Status Start();

  absl::Status Close(bool stop_pods) override;
  absl::Status StopPods(absl::Duration timeout) override {
    return Inside([&] { return nodes_->StopPods(timeout); });
  }

  std::string url() const override { return url_; }

  std::string kubeconfig() const override;
  std::string data_dir() const override { return data_dir_; }

  absl::StatusOr<std::vector<std::string>> LoadImage(const std::string& path) override;
  absl::StatusOr<std::string> SaveContainerImage(const ContainerImageQuery& query) override {
    return Inside([&] { return images_->SaveContainerImage(query); });
  }
  absl::StatusOr<std::string> BuildImage(const ImageDefinition& definition,
                                         const ImageBuildOptions& options,
                                         absl::Duration timeout) override {
    return Inside([&] { return images_->BuildImage(definition, options, timeout); });
  }
  absl::StatusOr<std::unique_ptr<Subscription>> StartImageBuild(
      const ImageDefinition& definition, const ImageBuildOptions& options,
      std::function<void(absl::StatusOr<std::string>)> on_end) override {
    return Inside([&] { return images_->StartImageBuild(definition, options, std::move(on_end)); });
  }

  absl::StatusOr<std::unique_ptr<ObjectClient>> As(const User& user) override;

  absl::StatusOr<std::unique_ptr<Sandbox>> CreateSandbox(const SandboxOptions& options) override {
    return Inside([&] { return sdk::StartSandbox(this, *objects_, options); });
  }
  absl::StatusOr<std::unique_ptr<Sandbox>> FindSandbox(const std::string& name,
                                                       const std::string& name_space,
                                                       absl::Duration timeout) override {
    return Inside([&] {
      return sdk::OpenSandbox(SandboxParts(), {"pods", name_space, name}, timeout);
    });
  }

  absl::Time Now() const override;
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
  absl::StatusOr<std::string> TestRequest(const std::string& method, const std::string& path,
                                          const std::string& body) override;
  absl::Status PublishMetric(const PublishedMetric& metric) override {
    return Inside([&] { return sdk::StoreMetric(metric, objects_.get(), client(), front_.get()); });
  }
  std::vector<HostLimitation> HostLimitations() const override;

 private:
  class Acting;
  friend ObjectCalls;

  template <typename Call>
  auto WithObjects(Call call) -> decltype(call(std::declval<sdk::Objects&>())) {
    // These calls are frequent and use no files, so they omit GuardHostCall's system calls.
    return ThroughGate([&] { return OnLargeStack([&] { return call(*objects_); }); });
  }

  absl::Status WithParts(absl::FunctionRef<absl::Status(const OpenParts&)> call) override;

  sdk::SandboxHost SandboxParts() {
    const auto enter = [this](absl::FunctionRef<absl::Status()> call) { return Inside(call); };
    return {gate_, enter, this, objects_.get(), AllNodes(), &sessions_};
  }

  absl::Status CloseParts(bool stop_pods);
  void EndCalls(const absl::Status& why);
  static absl::Status Closed() { return absl::UnavailableError("the cluster is closed"); }

  bool InCallback() const;

  template <typename Call>
  auto Inside(Call call) -> decltype(call()) {
    return ThroughGate([&] { return GuardHostCall(std::move(call)); });
  }

  // Every call of the host goes through here: one that comes once Close has begun is turned away,
  // and Close waits for those that came before.
  template <typename Call>
  auto ThroughGate(Call call) -> decltype(call()) {
    if (inherited()) return InheritedHandleError();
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
      if (extensions::CustomController::Calling(objects_.get())) {
        return absl::InvalidArgumentError(
            "a controller of the cluster must not save or restore it");
      }
      return call();
    });
  }

  absl::Status OpenFiles();

  absl::Status OpenControlPlane(apiserver::AdmissionPlugins plugins);
  absl::StatusOr<std::shared_ptr<const apiserver::AccountTokens>> MakeTokens();
  void MakeDrivenClient();
  std::shared_ptr<const apiserver::Authorizer> RolesAuthorizer() const;
  client::Client* Served() const;
  absl::Status AwaitBootstrap();
  bool IsNodeReady(const std::string& name);
  absl::Status AwaitReadyNodes();
  absl::Status AwaitNodes();

  template <typename Call>
  auto ChangeMembers(Call call) -> decltype(call()) {
    return Inside([&]() -> decltype(call()) {
      if (group_ == nullptr) return call();
      return absl::FailedPreconditionError(
          "the members of this control plane are simulated: they stay who they are; open a cluster "
          "with another number of members");
    });
  }

  absl::Status Meet(server::ControlPlaneOptions* plane);
  absl::Status Administer();

  std::string ReachedAt() const;

  absl::Status StartNodes(worker::LocalNodesOptions nodes);
  client::NodeDirectory* AllNodes() const;
  void AcceptWorkers(const server::ListenAddress& where, const std::string& bound);

  bool Restorable() const;

  sdk::RunTarget Target() const {
    return options_.runtime == RuntimeKind::kFake ? sdk::RunTarget::kSimulated
                                                  : sdk::RunTarget::kSkiff;
  }

  client::Client* client();

  absl::Status Told(absl::Status status) const override {
    return absl::IsDeadlineExceeded(status) ? harness_->Seeded(std::move(status)) : status;
  }

  absl::Status MakeLoops();

  absl::Status MakeControllers();
  void OnDriver(absl::FunctionRef<void()> task);
  void StartControllers() {
    OnDriver([this] { controllers_->Start(); });
  }
  void StopControllers();

  absl::Status OpenManifestDirectory();

  void MakeHarness();
  void MakeTestApi();

  absl::Status Listen();
  void ServeBy(int member, const std::string& address, server::ControlPlane* plane);
  absl::StatusOr<std::optional<TlsContext>> ApiTls(const server::ListenAddress& where);
  absl::StatusOr<std::shared_ptr<const apiserver::http::Access>> ApiAccess();

  const ClusterOptions options_;
  const server::ApiOverrides overrides_;
  const std::shared_ptr<LogSink> sink_;
  Metrics metrics_;
  node::LimitationLog limitations_;
  std::unique_ptr<apiserver::MetricsCollector> collector_;
  std::unique_ptr<datadir::Home> home_;
  std::string data_dir_;  // The given path of `home_`, which Close() resets.
  api::ClusterNetwork network_;
  store::SecretKeys keys_;
  std::shared_ptr<apiserver::AuditLog> audit_log_;
  std::unique_ptr<server::Datastore> datastore_;  // Null with the embedded store.
  std::unique_ptr<Loops> loops_;
  VirtualTime* virtual_time_ = nullptr;  // The same; null in real time.
  // Of several members in real time, which share a thread.
  std::unique_ptr<VirtualTime> paced_time_;
  std::unique_ptr<Loop> members_loop_;  // From which they are called.
  uint64_t seed_ = 0;
  std::unique_ptr<Loop> front_;  // Answers to the host's calls, its watches and streams.
  server::WriteFaults faults_;   // Of the only member here.
  std::optional<server::MemberIdentity> identity_;  // Of one member of several.
  TlsIdentity authority_;                           // Of the API, if it is served or kept on disk.
  std::shared_ptr<server::ClientCa> client_ca_;     // Null without `authority_`.
  std::shared_ptr<server::ClientCaRotation> client_ca_rotation_;  // Null unless it can be rotated.
  bool api_in_pods_ = false;                                      // Whether pods can reach it.
  std::unique_ptr<server::ControlPlane> control_plane_;
  std::unique_ptr<server::MemberGroup> group_;  // Instead of that, if there are several here.
  std::unique_ptr<server::Members> members_;
  std::unique_ptr<UvExecutor> admin_loop_;
  std::unique_ptr<operations::Admin> admin_;
  std::unique_ptr<harness::DrivenClient> driven_;
  std::unique_ptr<sdk::Objects> objects_;
  std::shared_ptr<harness::TestApi> test_api_;  // Null without the option.
  std::unique_ptr<Loop> hosted_loop_;           // In virtual time.
  std::unique_ptr<extensions::HostedControllers> controllers_;
  std::unique_ptr<worker::LocalNodes> nodes_;
  std::unique_ptr<server::MemberKubelet> member_kubelet_;
  std::unique_ptr<server::KubeletPorts> kubelet_ports_;  // Null unless the API is served with TLS.
  std::unique_ptr<server::ClusterNodes> all_nodes_;      // Null if no other process can have nodes.
  std::unique_ptr<server::WorkerRoutes> worker_routes_;
  std::unique_ptr<images::ImageService> images_;
  std::unique_ptr<images::ImageRoutes> image_routes_;
  std::shared_ptr<operations::manifests::ManifestDirectory> manifests_;  // Null without the option.
  std::shared_ptr<operations::Backups> backups_;                         // Null without the option.
  std::unique_ptr<harness::Harness> harness_;
  std::shared_ptr<harness::AutoAdvance> auto_advance_;  // Null without the option.
  std::unique_ptr<server::ApiThreads> api_threads_;
  std::optional<server::ApiCertificates> certificates_;  // If it serves with TLS.
  std::shared_ptr<const apiserver::http::Access> access_;
  const std::shared_ptr<const apiserver::Authorizer> authorizer_ =
      server::FirstAuthorizer(overrides_);
  std::string url_;
  sdk::OpenStreams streams_;
  sdk::SessionRelay sessions_;
  const std::shared_ptr<Gate> gate_ = std::make_shared<Gate>();
};

}  // namespace skiff::cluster
