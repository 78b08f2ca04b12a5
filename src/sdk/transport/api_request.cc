#include "sdk/transport/api_request.h"

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"

namespace skiff::sdk {

absl::StatusOr<ApiCall> CallOfRequest(const ApiRequest& request) {
  static constexpr absl::string_view kMethods[] = {"GET",   "HEAD",   "POST",   "PUT",
                                                   "PATCH", "DELETE", "OPTIONS"};
  if (!absl::c_linear_search(kMethods, request.method)) {
    return absl::InvalidArgumentError(
        absl::StrCat("the method \"", absl::CEscape(request.method),
                     "\" is not one of GET, HEAD, POST, PUT, PATCH, DELETE and OPTIONS"));
  }
  const auto is_encoded = [](char c) { return absl::ascii_isgraph(c) && c != '#'; };
  if (!request.path.starts_with('/') || !absl::c_all_of(request.path, is_encoded)) {
    return absl::InvalidArgumentError(
        absl::StrCat("the path \"", absl::CEscape(request.path),
                     "\" must begin with a slash and be percent-encoded"));
  }
  if (request.timeout <= absl::ZeroDuration()) {
    return absl::InvalidArgumentError("the timeout of a request must be positive");
  }
  ApiCall call{request.method, request.path, request.body, request.content_type};
  if (call.content_type.empty()) {
    call.content_type =
        call.method == "PATCH" ? "application/merge-patch+json" : "application/json";
  }
  call.timeout = request.timeout;
  return call;
}

}  // namespace skiff::sdk
