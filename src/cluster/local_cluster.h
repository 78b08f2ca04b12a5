// The implementation of skiff::Cluster: it admits the host's calls and passes each to a component.
//
// Threads: as Cluster.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "base/callback.h"
#include "base/fork_safety.h"
#include "base/gate.h"
#include "base/host_call.h"
#include "cluster/components.h"
#include "sdk/objects/object_calls.h"
#include "sdk/objects/publish_metric.h"
#include "sdk/sandboxes/cluster_link.h"
#include "sdk/workload_calls.h"
#include "skiff/cluster.h"

namespace skiff::cluster {

class LocalCluster final : public ProcessBound,
                           public sdk::ObjectCalls<LocalCluster, sdk::WorkloadCalls> {
 public:
  LocalCluster(ClusterOptions options, server::ApiOverrides overrides)
      : parts_(std::move(options), std::move(overrides), this) {}
  ~LocalCluster() override {
    Close(/*stop_pods=*/IsTemporary()).IgnoreError();
    sleepers_->AwaitEmpty();
  }

  // After a failure, whatever had started has stopped.
  absl::Status Start();

  absl::Status Close(bool stop_pods) override;
  absl::Status StopPods(absl::Duration timeout) override {
    return Inside([&] { return parts_.nodes.local()->StopPods(timeout); });
  }

  std::string url() const override { return parts_.api.url(); }

  std::string kubeconfig() const override;
  std::string data_dir() const override { return parts_.files.given_path(); }

  absl::StatusOr<std::vector<std::string>> LoadImage(const std::string& path) override;
  absl::StatusOr<std::vector<ImageInfo>> ListImages() override;
  absl::Status RemoveImage(const std::string& reference) override {
    return Inside([&] { return parts_.nodes.local()->images()->Remove(reference); });
  }
  absl::StatusOr<std::string> SaveContainerImage(const ContainerImageQuery& query) override {
    return Inside([&] { return images().SaveContainerImage(query); });
  }
  absl::StatusOr<std::string> BuildImage(const ImageDefinition& definition,
                                         const ImageBuildOptions& options,
                                         absl::Duration timeout) override {
    return Inside([&] { return images().BuildImage(definition, options, timeout); });
  }
  absl::StatusOr<std::unique_ptr<Subscription>> StartImageBuild(
      const ImageDefinition& definition, const ImageBuildOptions& options,
      std::function<void(absl::StatusOr<std::string>)> on_end) override {
    return Inside([&] { return images().StartImageBuild(definition, options, std::move(on_end)); });
  }

  absl::StatusOr<std::unique_ptr<ObjectClient>> As(const User& user) override;

  absl::StatusOr<std::unique_ptr<Sandbox>> CreateSandbox(const SandboxOptions& options) override {
    return Inside([&] { return sdk::StartSandbox(this, objects(), options); });
  }
  absl::StatusOr<std::unique_ptr<Sandbox>> FindSandbox(const std::string& name,
                                                       const std::string& name_space,
                                                       absl::Duration timeout) override {
    return Inside([&] {
      return sdk::OpenSandbox(SandboxParts(), {"pods", name_space, name}, timeout);
    });
  }

  absl::Time Now() const override;
  uint64_t seed() const override { return parts_.loops.seed(); }
  absl::Status Advance(absl::Duration duration) override {
    return Inside([&] { return harness().Advance(duration); });
  }
  absl::Status Settle(absl::Duration timeout) override {
    return Inside([&] { return harness().Settle(timeout); });
  }
  absl::Status AssertIdle(absl::Duration span) override {
    return Inside([&] { return harness().AssertIdle(span); });
  }
  absl::Status InjectFault(const Fault& fault) override {
    return Inside([&] { return harness().InjectFault(fault); });
  }
  absl::StatusOr<std::shared_ptr<const SavedCluster>> Save() override {
    return Outside([&] { return harness().Save(); });
  }
  absl::Status Restore(const std::shared_ptr<const SavedCluster>& saved) override {
    return Outside([&]() -> absl::Status { return harness().Restore(saved); });
  }
  absl::StatusOr<std::vector<MemberInfo>> Members() override {
    return Inside([&] { return members().List(); });
  }
  absl::StatusOr<std::string> AddMember(const std::string& name,
                                        const std::string& address) override {
    return ChangeMembers([&] { return members().Add(name, address); });
  }
  absl::Status PromoteMember(const std::string& name) override {
    return ChangeMembers([&] { return members().Promote(name); });
  }
  absl::Status RemoveMember(const std::string& name) override {
    return ChangeMembers([&] { return members().Remove(name); });
  }
  absl::Status LeadMember(const std::string& name) override {
    return Inside([&] { return members().Lead(name); });
  }
  absl::StatusOr<SnapshotInfo> SaveSnapshot(const std::string& path) override {
    return Inside([&] { return members().SaveSnapshot(path); });
  }
  absl::StatusOr<BackupInfo> CreateBackup() override;
  absl::StatusOr<std::string> Inspect() override {
    return Inside([&]() -> absl::StatusOr<std::string> { return harness().Inspect(); });
  }
  absl::StatusOr<std::string> TestRequest(const std::string& method, const std::string& path,
                                          const std::string& body) override;
  absl::StatusOr<ApiResponse> Request(const ApiRequest& request) override {
    return Inside([&] { return parts_.api.Request(request, nullptr); });
  }
  absl::Status PublishMetric(const PublishedMetric& metric) override {
    return Inside([&] { return sdk::StoreMetric(metric, &objects(), client(), front()); });
  }
  std::vector<HostLimitation> HostLimitations() const override;
  absl::StatusOr<std::shared_ptr<blobs::BlobStore>> Blobs() override;

  // Valid until Close. `skiff image build` runs the commands of its own builds through it.
  images::ImageService& images() const { return *parts_.images.service(); }

 private:
  class Acting;
  friend ObjectCalls;

  template <typename Call>
  auto WithObjects(Call call) -> decltype(call(std::declval<sdk::Objects&>())) {
    // These calls are frequent and use no files, so they omit GuardHostCall's system calls.
    return ThroughGate([&] { return OnLargeStack([&] { return call(objects()); }); });
  }

  absl::Status WithParts(absl::FunctionRef<absl::Status(const OpenParts&)> call) override;

  std::shared_ptr<Gate> Sleepers() override { return inherited() ? nullptr : sleepers_; }

  sdk::SandboxHost SandboxParts() {
    const auto enter = [this](absl::FunctionRef<absl::Status()> call) { return Inside(call); };
    return {gate(), enter, this, &objects(), AllNodes(), &parts_.host_calls.sessions()};
  }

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
    const Gate::Pass pass(gate().get());
    if (!pass.entered()) return ClosedError();
    if (front()->InLoop() || CallbackScope::InOne()) {  // Where it would wait for itself.
      return absl::InvalidArgumentError("a callback of the cluster must not call it");
    }
    return call();
  }

  // The same for what stops the cluster for a moment, controllers that call it too.
  template <typename Call>
  auto Outside(Call call) -> decltype(call()) {
    return Inside([&]() -> decltype(call()) {
      if (extensions::CustomController::Calling(&objects())) {
        return absl::InvalidArgumentError(
            "a controller of the cluster must not save or restore it");
      }
      return call();
    });
  }

  template <typename Call>
  auto ChangeMembers(Call call) -> decltype(call()) {
    return Inside([&]() -> decltype(call()) {
      if (parts_.plane.group() == nullptr) return call();
      return absl::FailedPreconditionError(
          "the members of this control plane are simulated: they stay who they are; open a cluster "
          "with another number of members");
    });
  }

  sdk::RunTarget Target() const {
    return options().runtime == RuntimeKind::kFake ? sdk::RunTarget::kSimulated
                                                   : sdk::RunTarget::kSkiff;
  }

  absl::Status Told(absl::Status status) const override {
    return absl::IsDeadlineExceeded(status) ? harness().Seeded(std::move(status)) : status;
  }

  bool IsTemporary() const { return options().data_dir.empty(); }
  const ClusterOptions& options() const { return parts_.context.options; }
  const std::shared_ptr<Gate>& gate() const { return parts_.host_calls.gate(); }

  // These are valid while the caller is inside the gate.
  sdk::Objects& objects() const { return *parts_.objects.get(); }
  client::Client* client() const { return parts_.plane.host_client(); }
  Loop* front() const { return parts_.loops.front(); }
  client::NodeDirectory* AllNodes() const { return parts_.nodes.all(); }
  server::Members& members() const { return *parts_.plane.members(); }
  harness::Harness& harness() const { return *parts_.harness.get(); }

  const std::shared_ptr<Gate> sleepers_ = std::make_shared<Gate>();
  Components parts_;
};

}  // namespace skiff::cluster
