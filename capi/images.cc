#include "base/host_call.h"
#include "base/status.h"
#include "capi/internal.h"
#include "sdk/images/image_definition.h"
#include "sdk/images/image_inputs.h"

using skiff::capi::Check;
using skiff::capi::CopyOut;
using skiff::capi::Guard;
using skiff::capi::NamespaceOf;
using skiff::capi::OptionalText;
using skiff::capi::OrEmpty;
using skiff::capi::Pointer;
using skiff::capi::Text;
using skiff::capi::Whole;

extern "C" {

skiff_code skiff_image_build(skiff_cluster* cluster, const char* name_space, const char* definition,
                             int64_t timeout_ms, skiff_data_fn on_progress, void* context,
                             char** reference, skiff_error** error) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({Whole(cluster), OptionalText("name_space", name_space),
                                 Text("definition", definition), Pointer("reference", reference)}));
    SKIFF_ASSIGN_OR_RETURN(const skiff::ImageDefinition image,
                           skiff::sdk::ParseImageDefinitionText(definition));
    const auto report = [on_progress, context](const std::string& text) {
      if (on_progress != nullptr) on_progress(context, text.data(), text.size());
    };
    SKIFF_ASSIGN_OR_RETURN(
        const std::string built,
        cluster->cluster->BuildImage(image, {NamespaceOf(cluster, name_space), report},
                                     skiff::capi::Limit(timeout_ms)));
    *reference = CopyOut(built);
    return absl::OkStatus();
  });
}

skiff_code skiff_image_save_container(skiff_cluster* cluster, const char* name_space,
                                      const char* pod, const char* container, const char* name,
                                      char** reference, skiff_error** error) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({Whole(cluster), OptionalText("name_space", name_space),
                                 Text("pod", pod), OptionalText("container", container),
                                 OptionalText("name", name), Pointer("reference", reference)}));
    SKIFF_ASSIGN_OR_RETURN(const std::string saved, cluster->cluster->SaveContainerImage(
                                                        {NamespaceOf(cluster, name_space), pod,
                                                         OrEmpty(container), OrEmpty(name)}));
    *reference = CopyOut(saved);
    return absl::OkStatus();
  });
}

skiff_code skiff_image_pack_input(const char* path, int is_rootfs, int fd, char** digest,
                                  skiff_error** error) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({Pointer("path", path), Pointer("digest", digest)}));
    SKIFF_ASSIGN_OR_RETURN(const std::string packed, skiff::GuardHostCall([&] {
                             return skiff::sdk::PackBuildInput({path, is_rootfs != 0}, fd);
                           }));
    *digest = CopyOut(packed);
    return absl::OkStatus();
  });
}

}  // extern "C"
