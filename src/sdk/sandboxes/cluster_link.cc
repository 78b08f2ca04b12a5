#include "sdk/sandboxes/cluster_link.h"

#include <optional>
#include <utility>

#include "apiserver/http/pod_host.h"
#include "base/fork_safety.h"
#include "base/status.h"
#include "sdk/sandboxes/plain_session.h"

namespace skiff::sdk {
namespace {

constexpr absl::Duration kLongestSandboxDeletion = absl::Minutes(1);

class ClusterLink final : public SandboxLink {
 public:
  ClusterLink(SandboxHost host, api::ObjectPtr pod)
      : host_(std::move(host)),
        pod_(std::move(pod)),
        ref_{"pods", pod_->meta().namespace_(), pod_->meta().name()} {}

  absl::StatusOr<UniqueFd> OpenSession() override {
    return WhileOpen([&]() -> absl::StatusOr<UniqueFd> {
      const auto& pod = pod_->As<corev1::Pod>();
      if (IsPlain()) SKIFF_RETURN_IF_ERROR(CheckStillRunning());
      SKIFF_ASSIGN_OR_RETURN(client::NodeApi * node, apiserver::http::HostOf(pod, host_.nodes));
      return host_.sessions->Open(node, pod, kSandboxContainer, IsPlain());
    });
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
      const auto is_another = [uid = pod_->meta().uid()](const api::Object& pod) {
        return pod.meta().uid() != uid;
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

  bool IsPlain() const override {
    return host_.connected && IsPlainSandbox(pod_->As<corev1::Pod>());
  }

 private:
  // Plain exec addresses a pod by its name alone, which may be another pod's by now.
  absl::Status CheckStillRunning() const {
    SKIFF_ASSIGN_OR_RETURN(const api::ObjectPtr now, host_.objects->Get(ref_));
    if (now->meta().uid() == pod_->meta().uid() &&
        now->As<corev1::Pod>().status().phase() == "Running") {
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
  const api::ObjectPtr pod_;
  const ObjectRef ref_;
};

}  // namespace

std::shared_ptr<SandboxLink> LinkToSandbox(SandboxHost host, api::ObjectPtr pod) {
  return std::make_shared<ClusterLink>(std::move(host), std::move(pod));
}

absl::StatusOr<std::unique_ptr<Sandbox>> OpenSandbox(SandboxHost host, const ObjectRef& pod,
                                                     absl::Duration timeout) {
  SKIFF_ASSIGN_OR_RETURN(const api::ObjectPtr running, AwaitSandbox(*host.objects, pod, timeout));
  return MakePodSandbox(running->As<corev1::Pod>(), LinkToSandbox(std::move(host), running));
}

}  // namespace skiff::sdk
