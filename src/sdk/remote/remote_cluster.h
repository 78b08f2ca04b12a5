// The Cluster that Cluster::Connect returns: the SDK's calls over HTTPS.
//
// Threads: as Cluster. A forked child may call too; it gets sockets and threads of its own.
#pragma once

#include <atomic>
#include <memory>
#include <string>
#include <vector>

#include "base/callback.h"
#include "base/host_call.h"
#include "client/remote/kubeconfig.h"
#include "sdk/objects/object_calls.h"
#include "sdk/remote/embedded_only.h"
#include "sdk/remote/remote_session.h"

namespace skiff::sdk {

class RemoteCluster final : public ObjectCalls<RemoteCluster, WithoutEmbeddedCalls> {
 public:
  // Checks that the server answers and accepts the credentials. Errors are as for Cluster::Connect.
  static absl::StatusOr<std::unique_ptr<RemoteCluster>> Open(client::RestConfig config,
                                                             ApiConnectionOptions options = {});
  ~RemoteCluster() override { delete session_.load(); }

  absl::Status Close(bool stop_pods) override;
  std::string url() const override { return config_.server; }
  std::string default_namespace() const override { return config_.name_space; }

  absl::StatusOr<ApiResponse> Request(const ApiRequest& request) override;
  absl::StatusOr<std::unique_ptr<ObjectClient>> As(const User& user) override;

  absl::StatusOr<std::string> Patch(const ObjectRef& object, const std::string& patch,
                                    PatchType type) override;
  absl::Status Scale(const ObjectRef& object, int32_t replicas) override;
  absl::Status PublishMetric(const PublishedMetric& metric) override;

  absl::StatusOr<std::string> SaveContainerImage(const ContainerImageQuery& query) override;
  absl::StatusOr<std::string> BuildImage(const ImageDefinition& definition,
                                         const ImageBuildOptions& options,
                                         absl::Duration timeout) override;
  absl::StatusOr<std::unique_ptr<Subscription>> StartImageBuild(
      const ImageDefinition& definition, const ImageBuildOptions& options,
      std::function<void(absl::StatusOr<std::string>)> on_end) override;

  absl::StatusOr<std::unique_ptr<Sandbox>> CreateSandbox(const SandboxOptions& options) override;
  absl::StatusOr<std::unique_ptr<Sandbox>> FindSandbox(const std::string& name,
                                                       const std::string& name_space,
                                                       absl::Duration timeout) override;

  // A user of the API needs only the right to patch.
  absl::Status PatchByUpdate(const ObjectRef& object, const std::string& patch) override {
    return Patch(object, patch, PatchType::kMerge).status();
  }
  absl::StatusOr<api::JsonValue> QueueReport(const std::string& name_space,
                                             const std::string& queue,
                                             const std::string& job) override;
  absl::Status CheckHasQueues(const std::string& name_space) override;
  absl::StatusOr<std::shared_ptr<blobs::BlobStore>> Blobs() override;

 private:
  friend ObjectCalls;

  RemoteCluster(client::RestConfig config, ApiConnectionOptions options)
      : config_(std::move(config)), options_(std::move(options)) {}

  absl::Status Identify(RemoteSession& session);
  // Returns the session of this process, and opens it if there is none.
  absl::StatusOr<RemoteSession*> Session();

  template <typename Call>
  std::invoke_result_t<Call, RemoteSession&> Enter(Call call) {
    const absl::StatusOr<RemoteSession*> session = Session();
    if (!session.ok()) return session.status();
    const Gate::Pass pass((*session)->gate.get());
    if (!pass.entered()) return ConnectionClosedError();
    if ((*session)->loop.InLoop()) {
      return absl::InvalidArgumentError("a callback of the cluster must not call it");
    }
    return GuardHostCall([&] { return call(**session); });
  }

  template <typename Call>
  auto WithObjects(Call call) -> decltype(call(std::declval<Objects&>())) {
    return Enter([&](RemoteSession& session) { return call(session.objects); });
  }
  absl::Status WithParts(absl::FunctionRef<absl::Status(const OpenParts&)> call) override;
  std::shared_ptr<Gate> Sleepers() override {
    const absl::StatusOr<RemoteSession*> session = Session();
    return session.ok() ? (*session)->sleepers : nullptr;
  }

  const client::RestConfig config_;
  const ApiConnectionOptions options_;
  const ClusterOptions assumed_;  // A real clock and real pods.
  RunTarget target_ = RunTarget::kKubernetes;
  bool knows_blobs_ = false;
  // No lock guards these, because a forked child could find it held.
  std::atomic<RemoteSession*> session_ = nullptr;
  std::atomic<bool> closed_ = false;
};

}  // namespace skiff::sdk
