#include "skiff/serve.h"

#include "api/json_value.h"
#include "base/status.h"
#include "capi/internal.h"
#include "capi/sandbox_options.h"

extern "C" skiff_code skiff_serve(skiff_cluster* cluster, const char* name_space, const char* image,
                                  uint16_t port, const char* options, char** json,
                                  skiff_error** error) {
  namespace capi = skiff::capi;
  using skiff::api::JsonValue;
  return capi::Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(
        capi::Check({capi::Whole(cluster), capi::OptionalText("name_space", name_space),
                     capi::Text("image", image), capi::Pointer("json", json)}));
    const std::shared_ptr<skiff::Cluster> held = cluster->cluster;
    SKIFF_ASSIGN_OR_RETURN(skiff::ServeOptions given, capi::ReadServeOptions(options));
    given.image = image;
    given.port = port;
    given.name_space = capi::NamespaceOf(cluster, name_space);
    SKIFF_ASSIGN_OR_RETURN(const skiff::ServiceAddress address, skiff::Serve(*held, given));
    JsonValue out = JsonValue::Object();
    out.Member("name") = JsonValue::String(address.name);
    out.Member("namespace") = JsonValue::String(address.name_space);
    out.Member("host") = JsonValue::String(address.host);
    out.Member("port") = JsonValue::Number(address.port);
    *json = capi::CopyOut(out.ToString());
    return absl::OkStatus();
  });
}
