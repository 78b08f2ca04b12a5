// The sandboxes of an embedded cluster.
#include "absl/strings/str_cat.h"
#include "api/codec.h"
#include "apiserver/http/pod_host.h"
#include "base/status.h"
#include "cluster/local_cluster.h"
#include "sdk/sandboxes/pod_sandbox.h"

namespace skiff::cluster {
namespace {

constexpr absl::Duration kLongestSandboxDeletion = absl::Minutes(1);

}  // namespace

class LocalCluster::EmbeddedLink final : public sdk::SandboxLink {
 public:
  EmbeddedLink(LocalCluster* cluster, api::ObjectPtr pod)
      : cluster_(cluster),
        gate_(cluster->gate_),
        pod_(std::move(pod)),
        ref_{"pods", pod_->meta().namespace_(), pod_->meta().name()} {}

  absl::StatusOr<UniqueFd> OpenSession() override {
    return WhileOpen([&]() -> absl::StatusOr<UniqueFd> {
      const auto& pod = pod_->As<corev1::Pod>();
      SKIFF_ASSIGN_OR_RETURN(client::NodeApi * node,
                             apiserver::http::HostOf(pod, cluster_->AllNodes()));
      return cluster_->sessions_.Open(node, pod, sdk::kSandboxContainer);
    });
  }

  absl::StatusOr<corev1::Pod> GetPod() override {
    return WhileOpen([&]() -> absl::StatusOr<corev1::Pod> {
      SKIFF_ASSIGN_OR_RETURN(const api::ObjectPtr pod, cluster_->objects_->Get(ref_));
      return pod->As<corev1::Pod>();
    });
  }

  absl::StatusOr<std::string> SaveImage(const std::string& name) override {
    return WhileOpen([&] {
      return cluster_->SaveContainerImage(
          {ref_.name_space, ref_.name, sdk::kSandboxContainer, name});
    });
  }

  absl::Status DeletePod() override {
    return WhileOpen([&]() -> absl::Status {
      sdk::Objects& objects = *cluster_->objects_;
      const auto is_another = [uid = pod_->meta().uid()](const api::Object& pod) {
        return pod.meta().uid() != uid;
      };
      const absl::StatusOr<api::ObjectPtr> now = objects.Get(ref_);
      absl::Status status = now.status();
      if (status.ok() && is_another(**now)) return status;
      if (status.ok()) status = objects.Delete(ref_, std::nullopt);
      if (status.ok())
        status = objects.WaitUntil(ref_, is_another, "delete", kLongestSandboxDeletion);
      return absl::IsNotFound(status) ? absl::OkStatus() : status;
    });
  }

 private:
  // The gate outlives the cluster.
  template <typename Call>
  std::invoke_result_t<Call> WhileOpen(Call call) {
    const Gate::Pass pass(gate_.get());
    if (!pass.entered()) return Closed();
    return cluster_->Inside(call);
  }

  LocalCluster* const cluster_;
  const std::shared_ptr<Gate> gate_;
  const api::ObjectPtr pod_;
  const ObjectRef ref_;
};

absl::StatusOr<std::unique_ptr<Sandbox>> LocalCluster::CreateSandbox(
    const SandboxOptions& options) {
  return Inside([&] { return sdk::StartSandbox(this, *objects_, options); });
}

absl::StatusOr<std::unique_ptr<Sandbox>> LocalCluster::FindSandbox(const std::string& name,
                                                                   const std::string& name_space,
                                                                   absl::Duration timeout) {
  return Inside([&]() -> absl::StatusOr<std::unique_ptr<Sandbox>> {
    SKIFF_ASSIGN_OR_RETURN(const api::ObjectPtr pod,
                           sdk::AwaitSandbox(*objects_, {"pods", name_space, name}, timeout));
    return sdk::MakePodSandbox(pod->As<corev1::Pod>(), LinkToSandbox(pod));
  });
}

std::shared_ptr<sdk::SandboxLink> LocalCluster::LinkToSandbox(api::ObjectPtr pod) {
  return std::make_shared<EmbeddedLink>(this, std::move(pod));
}

}  // namespace skiff::cluster
