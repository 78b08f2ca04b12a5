#include "sdk/sandboxes/pool_member.h"

#include "absl/strings/str_cat.h"
#include "base/poll_for.h"
#include "base/status.h"
#include "sdk/sandboxes/pod_sandbox.h"
#include "sdk/sandboxes/pool_pod.h"

namespace skiff::sdk {
namespace {

// A node that has gone silent must not hold up a caller while other sandboxes are ready.
constexpr int kPoolAnswerMillis = 10'000;

}  // namespace

PoolMember::PoolMember(ClusterAccess* cluster, const corev1::Pod& pod,
                       std::unique_ptr<Sandbox> sandbox, UniqueFd session, absl::Duration max_idle)
    : cluster_(cluster),
      ref_{"pods", pod.metadata().namespace_(), pod.metadata().name()},
      uid_(pod.metadata().uid()),
      expiry_(max_idle),
      sandbox_(std::move(sandbox)),
      session_(std::move(session)) {}

absl::StatusOr<std::unique_ptr<PoolMember>> PoolMember::Reserve(ClusterAccess* cluster,
                                                                const corev1::Pod& pod,
                                                                absl::Duration max_idle) {
  const metav1::ObjectMeta& meta = pod.metadata();
  SKIFF_ASSIGN_OR_RETURN(
      std::unique_ptr<Sandbox> sandbox,
      cluster->FindSandbox(meta.name(), meta.namespace_(), absl::ZeroDuration()));
  SKIFF_ASSIGN_OR_RETURN(UniqueFd session, OpenSessionOf(*sandbox));
  std::unique_ptr<PoolMember> member(
      new PoolMember(cluster, pod, std::move(sandbox), std::move(session), max_idle));
  const absl::Status reserved = member->Ask("reserve");
  if (absl::IsUnimplemented(reserved)) {
    return absl::UnimplementedError(absl::StrCat(
        "node ", pod.spec().node_name(), " cannot keep sandboxes for a pool: upgrade its Skiff"));
  }
  SKIFF_RETURN_IF_ERROR(Annotate(reserved, "cannot reserve sandbox " + meta.name()));
  return member;
}

absl::Status PoolMember::Ask(absl::string_view operation) {
  SKIFF_RETURN_IF_ERROR(session_.Send(SessionRequest(operation)));
  pollfd answer{session_.fd(), POLLIN, 0};
  if (PollFor(&answer, 1, kPoolAnswerMillis) == 0) return SessionBroken("no response");
  return session_.ReceiveOk().status();
}

absl::StatusOr<std::string> PoolMember::FindDefect(std::atomic<bool>* checks_nodes) const {
  if (expiry_.passed()) return "it has waited too long";
  return cluster_->UseObjects([&](Objects& objects) -> absl::StatusOr<std::string> {
    const absl::StatusOr<api::ObjectPtr> object = objects.Get(ref_);
    if (object.ok() ? (*object)->meta().uid() != uid_ : absl::IsNotFound(object.status())) {
      return "its pod was deleted";
    }
    SKIFF_RETURN_IF_ERROR(object.status());
    const auto& pod = (*object)->As<corev1::Pod>();
    const absl::Status state = StateOfSandbox(pod);
    if (!state.ok() || !*checks_nodes) return std::string(state.message());
    const absl::StatusOr<api::ObjectPtr> node = objects.Get({"nodes", "", pod.spec().node_name()});
    if (absl::IsNotFound(node.status())) return "its node was deleted";
    if (absl::IsPermissionDenied(node.status())) {
      *checks_nodes = false;
      return "";
    }
    SKIFF_RETURN_IF_ERROR(node.status());
    return std::string(CheckNodeOfPooledPod((*node)->As<corev1::Node>(), pod).message());
  });
}

absl::StatusOr<std::unique_ptr<Sandbox>> PoolMember::Claim() {
  SKIFF_RETURN_IF_ERROR(Ask("claim"));
  GiveSessionTo(*sandbox_, session_.Release());
  return std::move(sandbox_);
}

}  // namespace skiff::sdk
