// Creates the pod of a sandbox, and waits for it.
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "api/codec.h"
#include "api/patch.h"
#include "base/status.h"
#include "sdk/files/uploads.h"
#include "sdk/jobs/run_plan.h"
#include "sdk/sandboxes/pod_sandbox.h"

namespace skiff::sdk {
namespace {

absl::StatusOr<std::string> WithSandboxFiles(Objects& objects, const SandboxOptions& options,
                                             const std::string& manifest) {
  if (options.files.empty()) return manifest;
  std::vector<client::DataInput> inputs;
  for (const auto& [given, upload] : options.files) {
    SKIFF_ASSIGN_OR_RETURN(const std::string path, CleanRunPath("the path", given));
    SKIFF_ASSIGN_OR_RETURN(
        inputs.emplace_back(),
        InputOfUpload(objects, options.name_space.empty() ? "default" : options.name_space,
                      Input::Of(upload), std::string(absl::StripSuffix(path, "/"))));
    if (inputs.back().member.empty() && (path == "." || path.ends_with('/'))) {
      return absl::InvalidArgumentError(
          absl::StrCat("the path ", api::JsonString(given), " names a directory, not a file"));
    }
  }
  return api::MergePatch(
      manifest, absl::StrCat(R"({"metadata":{"annotations":{")", client::kRunDataAnnotation,
                             "\":", api::JsonString(client::EncodeDataInputs(inputs)), "}}}"));
}

}  // namespace

absl::StatusOr<api::ObjectPtr> AwaitSandbox(Objects& objects, const ObjectRef& ref,
                                            absl::Duration timeout) {
  const auto has_settled = [](const api::Object& pod) {
    return !absl::IsUnavailable(StateOfSandbox(pod.As<corev1::Pod>()));
  };
  const absl::Status waited = objects.WaitUntil(ref, has_settled, "the start", timeout);
  if (!absl::IsDeadlineExceeded(waited)) SKIFF_RETURN_IF_ERROR(waited);
  SKIFF_ASSIGN_OR_RETURN(api::ObjectPtr pod, objects.Get(ref));
  const absl::Status state = StateOfSandbox(pod->As<corev1::Pod>());
  if (absl::IsUnavailable(state)) {
    return absl::DeadlineExceededError(absl::StrCat("timed out: ", state.message()));
  }
  SKIFF_RETURN_IF_ERROR(state);
  return pod;
}

absl::StatusOr<std::unique_ptr<Sandbox>> StartSandbox(Cluster* cluster, Objects& objects,
                                                      const SandboxOptions& options,
                                                      bool portable) {
  SKIFF_ASSIGN_OR_RETURN(const std::string manifest, ManifestOfSandbox(options, portable));
  const absl::StatusOr<std::string> whole = WithSandboxFiles(objects, options, manifest);
  if (!whole.ok()) {
    return absl::Status(whole.status().code(),
                        absl::StrCat("cannot create a sandbox: ",
                                     absl::StripPrefix(whole.status().message(), kBadRunPrefix)));
  }
  SKIFF_ASSIGN_OR_RETURN(const std::string stored, objects.Create(*whole, options.name_space));
  corev1::Pod created;
  SKIFF_RETURN_IF_ERROR(api::DecodeJson(stored, &created));
  const ObjectRef ref{"pods", created.metadata().namespace_(), created.metadata().name()};
  auto sandbox = cluster->FindSandbox(ref.name, ref.name_space, options.start_timeout);
  if (!sandbox.ok()) objects.Delete(ref, 0).IgnoreError();
  return sandbox;
}

}  // namespace skiff::sdk
