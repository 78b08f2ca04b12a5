#include "api/codec.h"
#include "base/status.h"
#include "capi/internal.h"
#include "capi/sandbox_options.h"
#include "sdk/sandboxes/pod_sandbox.h"

using skiff::capi::Check;
using skiff::capi::CopyOut;
using skiff::capi::Guard;
using skiff::capi::Limit;
using skiff::capi::NamespaceOf;
using skiff::capi::OptionalText;
using skiff::capi::Pointer;
using skiff::capi::Text;
using skiff::capi::Whole;

namespace {

absl::StatusOr<skiff::corev1::Pod> DecodeSandboxPod(const char* json) {
  SKIFF_RETURN_IF_ERROR(Check({Text("pod", json)}));
  skiff::corev1::Pod pod;
  SKIFF_RETURN_IF_ERROR(skiff::api::DecodeJson(json, &pod));
  return pod;
}

class CallbackLink final : public skiff::sdk::SandboxLink {
 public:
  explicit CallbackLink(const skiff_sandbox_link& link) : link_(link) {}

  absl::StatusOr<skiff::UniqueFd> OpenSession() override {
    int fd = -1;
    skiff_error* error = nullptr;
    const skiff_code code = link_.open_session(link_.context, &fd, &error);
    if (code != SKIFF_OK) return TakeError(code, error);
    return skiff::UniqueFd(fd);
  }

  absl::StatusOr<skiff::corev1::Pod> GetPod() override {
    char* json = nullptr;
    skiff_error* error = nullptr;
    const skiff_code code = link_.get_pod(link_.context, &json, &error);
    if (code != SKIFF_OK) return TakeError(code, error);
    const std::unique_ptr<char, decltype(&std::free)> owned(json, &std::free);
    return DecodeSandboxPod(json);
  }

  absl::StatusOr<std::string> SaveImage(const std::string&) override {
    return absl::UnimplementedError("this handle cannot save its sandbox as an image");
  }

  absl::Status DeletePod() override {
    return absl::UnimplementedError("this handle cannot terminate its sandbox: delete the pod");
  }

 private:
  static absl::Status TakeError(skiff_code code, skiff_error* error) {
    const std::unique_ptr<skiff_error> owned(error);
    return skiff::capi::StatusOf(code, skiff_error_message(error));
  }

  const skiff_sandbox_link link_;
};

absl::Status HandOverSandbox(absl::StatusOr<std::unique_ptr<skiff::Sandbox>> opened,
                             skiff_sandbox** out) {
  if (!opened.ok()) return opened.status();
  *out = new skiff_sandbox{*std::move(opened)};
  return absl::OkStatus();
}

}  // namespace

extern "C" {

skiff_code skiff_sandbox_create(skiff_cluster* cluster, const char* name_space, const char* image,
                                const char* options, skiff_sandbox** sandbox, skiff_error** error) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check(
        {Whole(cluster), OptionalText("name_space", name_space), Pointer("sandbox", sandbox)}));
    SKIFF_ASSIGN_OR_RETURN(skiff::SandboxOptions wanted,
                           skiff::capi::ReadSandboxOptions(image, options));
    wanted.name_space = NamespaceOf(cluster, name_space);
    return HandOverSandbox(cluster->cluster->CreateSandbox(wanted), sandbox);
  });
}

skiff_code skiff_sandbox_find(skiff_cluster* cluster, const char* name_space, const char* name,
                              int64_t timeout_ms, skiff_sandbox** sandbox, skiff_error** error) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({Whole(cluster), OptionalText("name_space", name_space),
                                 Text("name", name), Pointer("sandbox", sandbox)}));
    return HandOverSandbox(
        cluster->cluster->FindSandbox(name, NamespaceOf(cluster, name_space), Limit(timeout_ms)),
        sandbox);
  });
}

const char* skiff_sandbox_name(const skiff_sandbox* sandbox) {
  return sandbox == nullptr ? "" : sandbox->sandbox->name().c_str();
}

skiff_code skiff_sandbox_terminate(skiff_sandbox* sandbox, skiff_error** error) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({Pointer("sandbox", sandbox)}));
    return sandbox->sandbox->Terminate();
  });
}

skiff_code skiff_sandbox_snapshot(skiff_sandbox* sandbox, const char* name, char** reference,
                                  skiff_error** error) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({Pointer("sandbox", sandbox), OptionalText("name", name),
                                 Pointer("reference", reference)}));
    SKIFF_ASSIGN_OR_RETURN(const std::string saved,
                           sandbox->sandbox->Snapshot(skiff::capi::OrEmpty(name)));
    *reference = CopyOut(saved);
    return absl::OkStatus();
  });
}

void skiff_sandbox_free(skiff_sandbox** sandbox) {
  if (sandbox != nullptr) delete std::exchange(*sandbox, nullptr);
}

skiff_code skiff_sandbox_connect(skiff_sandbox* sandbox, uint16_t port, int* fd,
                                 skiff_error** error) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({Pointer("sandbox", sandbox), Pointer("fd", fd)}));
    SKIFF_ASSIGN_OR_RETURN(*fd, sandbox->sandbox->Connect(port));
    return absl::OkStatus();
  });
}

skiff_code skiff_sandbox_manifest(const char* image, const char* options, int portable, char** json,
                                  skiff_error** error) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({Pointer("json", json)}));
    SKIFF_ASSIGN_OR_RETURN(const skiff::SandboxOptions wanted,
                           skiff::capi::ReadSandboxOptions(image, options, /*has_namespace=*/true));
    SKIFF_ASSIGN_OR_RETURN(const std::string manifest,
                           skiff::sdk::ManifestOfSandbox(wanted, portable != 0));
    *json = CopyOut(manifest);
    return absl::OkStatus();
  });
}

skiff_code skiff_sandbox_check(const char* pod, skiff_error** error) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_ASSIGN_OR_RETURN(const skiff::corev1::Pod decoded, DecodeSandboxPod(pod));
    return skiff::sdk::StateOfSandbox(decoded);
  });
}

skiff_code skiff_sandbox_from_link(const char* pod, const skiff_sandbox_link* link,
                                   skiff_sandbox** sandbox, skiff_error** error) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({Pointer("link", link), Pointer("sandbox", sandbox)}));
    if (link->size < sizeof *link || link->open_session == nullptr || link->get_pod == nullptr) {
      return absl::InvalidArgumentError("the argument `link` needs its size and both callbacks");
    }
    SKIFF_ASSIGN_OR_RETURN(const skiff::corev1::Pod decoded, DecodeSandboxPod(pod));
    return HandOverSandbox(
        skiff::sdk::MakePodSandbox(decoded, std::make_shared<CallbackLink>(*link)), sandbox);
  });
}

}  // extern "C"
