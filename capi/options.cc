// Options by name.
#include "base/status.h"
#include "capi/internal.h"
#include "options/description.h"
#include "options/values.h"

extern "C" {

skiff_code skiff_options_set(skiff_options* options, const char* name, const char* value,
                             skiff_error** error) {
  namespace capi = skiff::capi;
  return capi::Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(capi::Check({capi::Pointer("options", options), capi::Text("name", name),
                                       capi::Pointer("value", value)}));
    return skiff::options::SetByName(name, value, options);
  });
}

skiff_code skiff_options_describe(char** json, skiff_error** error) {
  namespace capi = skiff::capi;
  return capi::Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(capi::Check({capi::Pointer("json", json)}));
    *json = capi::CopyOut(skiff::options::DescribeOptions());
    return absl::OkStatus();
  });
}

}  // extern "C"
