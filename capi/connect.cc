#include <utility>

#include "base/status.h"
#include "capi/internal.h"

using skiff::capi::Check;
using skiff::capi::Guard;
using skiff::capi::OptionalText;
using skiff::capi::OrEmpty;
using skiff::capi::Pointer;
using skiff::capi::Text;
using skiff::capi::Whole;

extern "C" {

skiff_code skiff_connect(const char* kubeconfig, const char* context, unsigned flags,
                         skiff_cluster** cluster, skiff_error** error) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({OptionalText("context", context), Pointer("cluster", cluster)}));
    if ((flags & ~unsigned{SKIFF_CONNECT_LENIENT | SKIFF_CONNECT_TEXT}) != 0) {
      return absl::InvalidArgumentError("the argument `flags` has an unknown bit");
    }
    skiff::ConnectOptions options;
    const bool is_text = (flags & SKIFF_CONNECT_TEXT) != 0;
    if (is_text && OrEmpty(kubeconfig).empty()) {
      return absl::InvalidArgumentError("the argument `kubeconfig` has no text");
    }
    (is_text ? options.kubeconfig_text : options.kubeconfig) = OrEmpty(kubeconfig);
    options.context = OrEmpty(context);
    options.lenient = (flags & SKIFF_CONNECT_LENIENT) != 0;
    auto handle = std::make_unique<skiff_cluster>();
    SKIFF_ASSIGN_OR_RETURN(handle->cluster, skiff::Cluster::Connect(options));
    handle->url = handle->cluster->url();
    handle->name_space = handle->cluster->default_namespace();
    *cluster = handle.release();
    return absl::OkStatus();
  });
}

const char* skiff_cluster_namespace(const skiff_cluster* cluster) {
  return cluster == nullptr ? "" : cluster->name_space.c_str();
}

skiff_code skiff_request(skiff_cluster* cluster, const char* method, const char* path,
                         const char* content_type, const char* body, size_t body_size,
                         int64_t timeout_ms, int* status, char** response, size_t* response_size,
                         skiff_error** error) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({Whole(cluster), Text("method", method), Text("path", path),
                                 OptionalText("content_type", content_type),
                                 Pointer("status", status), Pointer("response", response)}));
    if (body_size > 0) SKIFF_RETURN_IF_ERROR(Check({Pointer("body", body)}));
    const skiff::ApiRequest request{method, path, body_size > 0 ? std::string(body, body_size) : "",
                                    OrEmpty(content_type), skiff::capi::Limit(timeout_ms)};
    SKIFF_ASSIGN_OR_RETURN(const skiff::ApiResponse answer, cluster->cluster->Request(request));
    *response = skiff::capi::CopyOut(answer.body);
    *status = answer.status;
    if (response_size != nullptr) *response_size = answer.body.size();
    return absl::OkStatus();
  });
}

}  // extern "C"
