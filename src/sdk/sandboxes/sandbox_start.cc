// Creates the pod of a sandbox, and waits for it.
#include "absl/strings/str_cat.h"
#include "api/codec.h"
#include "base/status.h"
#include "sdk/files/uploads.h"
#include "sdk/sandboxes/pod_sandbox.h"
#include "sdk/sandboxes/sandbox_stop.h"

namespace skiff::sdk {
namespace {

// The caller may have given only the names of the uploads, or may have deleted one.
absl::StatusOr<SandboxOptions> WithCurrentUploads(Objects& objects, SandboxOptions options) {
  for (auto& [path, upload] : options.files) {
    const absl::StatusOr<Upload> found = GetUpload(
        objects, upload.name_space.empty() ? options.name_space : upload.name_space, upload.name);
    if (!found.ok()) return Annotate(found.status(), "cannot create a sandbox");
    upload = *found;
  }
  return options;
}

}  // namespace

absl::StatusOr<api::ObjectPtr> AwaitSandbox(Cluster& cluster, Objects& objects,
                                            const ObjectRef& ref, absl::Duration timeout) {
  const auto has_settled = [](const api::Object& pod) {
    return !absl::IsUnavailable(StateOfSandbox(pod.As<corev1::Pod>()));
  };
  absl::Status waited = objects.WaitUntil(ref, has_settled, "the start", timeout);
  if (absl::IsNotFound(waited)) {
    SKIFF_RETURN_IF_ERROR(FinishInterruptedStops(cluster, ref.name_space, ref.name));
    waited = objects.WaitUntil(ref, has_settled, "the start", timeout);
  }
  if (!absl::IsDeadlineExceeded(waited)) SKIFF_RETURN_IF_ERROR(waited);
  SKIFF_ASSIGN_OR_RETURN(api::ObjectPtr pod, objects.Get(ref));
  const absl::Status state = StateOfSandbox(pod->As<corev1::Pod>());
  if (absl::IsUnavailable(state)) {
    return absl::DeadlineExceededError(absl::StrCat("timed out: ", state.message()));
  }
  if (!IsStoppedSandbox(pod->As<corev1::Pod>())) SKIFF_RETURN_IF_ERROR(state);
  return pod;
}

absl::StatusOr<std::unique_ptr<Sandbox>> StartSandbox(Cluster* cluster, Objects& objects,
                                                      const SandboxOptions& options,
                                                      bool portable) {
  SKIFF_ASSIGN_OR_RETURN(const SandboxOptions current, WithCurrentUploads(objects, options));
  SKIFF_ASSIGN_OR_RETURN(const std::string manifest, ManifestOfSandbox(current, portable));
  SKIFF_ASSIGN_OR_RETURN(const std::string stored, objects.Create(manifest, options.name_space));
  corev1::Pod created;
  SKIFF_RETURN_IF_ERROR(api::DecodeJson(stored, &created));
  const ObjectRef ref{"pods", created.metadata().namespace_(), created.metadata().name()};
  auto sandbox = cluster->FindSandbox(ref.name, ref.name_space, options.start_timeout);
  if (!sandbox.ok()) objects.Delete(ref, 0).IgnoreError();
  return sandbox;
}

}  // namespace skiff::sdk
