#include "sdk/sandboxes/cluster_link.h"

#include <optional>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "apiserver/http/pod_host.h"
#include "base/fork_safety.h"
#include "base/mutex.h"
#include "base/sandbox_changes.h"
#include "base/status.h"
#include "sdk/sandboxes/plain_session.h"

namespace skiff::sdk {
namespace {

constexpr absl::Duration kLongestSandboxDeletion = absl::Minutes(1);

class ClusterLink final : public SandboxLink {
 public:
  ClusterLink(SandboxHost host, const api::ObjectPtr& pod)
      : host_(std::move(host)),
        ref_{"pods", pod->meta().namespace_(), pod->meta().name()},
        id_(SandboxIdOf(pod->meta())),
        is_plain_(host_.connected && IsPlainSandbox(pod->As<corev1::Pod>())),
        pod_(pod, &pod->As<corev1::Pod>()) {}

  absl::StatusOr<UniqueFd> OpenSession() override { return Open(kSandboxSessionWord); }
  absl::StatusOr<UniqueFd> OpenChanges() override { return Open(kSandboxChangesWord); }

  absl::Status WithCluster(absl::FunctionRef<absl::Status(Cluster&)> call) override {
    return WhileOpen([&] { return call(*host_.cluster); });
  }

  bool Follow(const corev1::Pod& pod) override {
    const MutexLock lock(&mutex_);
    if (pod_->metadata().uid() == pod.metadata().uid() &&
        pod_->spec().node_name() == pod.spec().node_name()) {
      return false;
    }
    pod_ = std::make_shared<const corev1::Pod>(pod);
    return true;
  }

  absl::StatusOr<corev1::Pod> GetPod() override {
    return WhileOpen([&]() -> absl::StatusOr<corev1::Pod> {
      SKIFF_ASSIGN_OR_RETURN(const api::ObjectPtr pod, host_.objects->Get(ref_));
      return pod->As<corev1::Pod>();
    });
  }

  absl::StatusOr<std::string> SaveImage(const std::string& name) override {
    return WhileOpen([&] {
      return host_.cluster->SaveContainerImage(
          {ref_.name_space, ref_.name, kSandboxContainer, name});
    });
  }

  absl::Status DeletePod() override {
    return WhileOpen([&]() -> absl::Status {
      Objects& objects = *host_.objects;
      const auto is_another = [id = id_](const api::Object& pod) {
        return SandboxIdOf(pod.meta()) != id;
      };
      const absl::StatusOr<api::ObjectPtr> now = objects.Get(ref_);
      absl::Status status = now.status();
      if (status.ok() && is_another(**now)) return status;
      if (status.ok()) status = objects.Delete(ref_, std::nullopt);
      if (status.ok()) {
        status = objects.WaitUntil(ref_, is_another, "delete", kLongestSandboxDeletion);
      }
      return absl::IsNotFound(status) ? absl::OkStatus() : status;
    });
  }

  bool IsPlain() const override { return is_plain_; }

 private:
  absl::StatusOr<UniqueFd> Open(const char* word) {
    return WhileOpen([&]() -> absl::StatusOr<UniqueFd> {
      std::shared_ptr<const corev1::Pod> pod;
      {
        const MutexLock lock(&mutex_);
        pod = pod_;
      }
      if (is_plain_) SKIFF_RETURN_IF_ERROR(CheckStillRunning());
      SKIFF_ASSIGN_OR_RETURN(client::NodeApi * node, apiserver::http::HostOf(*pod, host_.nodes));
      return host_.sessions->Open(node, *pod, kSandboxContainer, is_plain_, word);
    });
  }

  // Plain exec addresses a pod by its name alone, which may be another pod's by now.
  absl::Status CheckStillRunning() const {
    SKIFF_ASSIGN_OR_RETURN(const api::ObjectPtr now, host_.objects->Get(ref_));
    if (now->meta().uid() == id_ && now->As<corev1::Pod>().status().phase() == "Running") {
      return absl::OkStatus();
    }
    return absl::UnavailableError("its pod is not running");
  }

  template <typename Call>
  std::invoke_result_t<Call> WhileOpen(Call call) {
    if (generation_ != ForkGeneration()) return InheritedHandleError();
    const Gate::Pass pass(host_.gate.get());
    if (!pass.entered()) return absl::UnavailableError("the cluster is closed");
    std::optional<std::invoke_result_t<Call>> result;
    absl::Status entered = host_.enter([&] {
      result.emplace(call());
      return absl::OkStatus();
    });
    if (!result.has_value()) return entered;
    return *std::move(result);
  }

  const int generation_ = ForkGeneration();
  const SandboxHost host_;
  const ObjectRef ref_;
  const std::string id_;
  const bool is_plain_;
  Mutex mutex_;  // A forked child returns from WhileOpen before it could wait for this.
  std::shared_ptr<const corev1::Pod> pod_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace

std::shared_ptr<SandboxLink> LinkToSandbox(SandboxHost host, const api::ObjectPtr& pod) {
  return std::make_shared<ClusterLink>(std::move(host), pod);
}

absl::StatusOr<std::unique_ptr<Sandbox>> OpenSandbox(SandboxHost host, const ObjectRef& pod,
                                                     absl::Duration timeout) {
  SKIFF_ASSIGN_OR_RETURN(const api::ObjectPtr running,
                         AwaitSandbox(*host.cluster, *host.objects, pod, timeout));
  return MakePodSandbox(running->As<corev1::Pod>(), LinkToSandbox(std::move(host), running));
}

}  // namespace skiff::sdk
