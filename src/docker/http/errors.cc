#include "docker/http/errors.h"

#include <string>

#include "absl/strings/cord.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"

namespace skiff::docker {
namespace {

constexpr char kHttpStatusPayload[] = "skiff.dev/docker-http-status";

}  // namespace

int HttpStatusOf(const absl::Status& error) {
  int status = 0;
  if (const auto payload = error.GetPayload(kHttpStatusPayload);
      payload.has_value() && absl::SimpleAtoi(std::string(*payload), &status)) {
    return status;
  }
  switch (error.code()) {
    case absl::StatusCode::kInvalidArgument:
    case absl::StatusCode::kOutOfRange:
      return 400;
    case absl::StatusCode::kUnauthenticated:
      return 401;
    case absl::StatusCode::kPermissionDenied:
      return 403;
    case absl::StatusCode::kNotFound:
      return 404;
    case absl::StatusCode::kAlreadyExists:
    case absl::StatusCode::kFailedPrecondition:
    case absl::StatusCode::kAborted:
      return 409;
    case absl::StatusCode::kUnimplemented:
      return 501;
    case absl::StatusCode::kUnavailable:
      return 503;
    default:
      return 500;
  }
}

absl::Status WithHttpStatus(int http_status, absl::Status error) {
  error.SetPayload(kHttpStatusPayload, absl::Cord(absl::StrCat(http_status)));
  return error;
}

absl::Status Unsupported(absl::string_view setting, absl::string_view why) {
  return absl::InvalidArgumentError(
      absl::StrCat("Skiff does not support the setting ", setting, why.empty() ? "" : ": ", why));
}

}  // namespace skiff::docker
