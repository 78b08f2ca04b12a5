#include "grpc/status.h"

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "http/parser.h"

namespace skiff::grpc {
namespace {

constexpr const char* kCodeNames[] = {
    "OK",       "Canceled",       "Unknown",          "InvalidArgument",   "DeadlineExceeded",
    "NotFound", "AlreadyExists",  "PermissionDenied", "ResourceExhausted", "FailedPrecondition",
    "Aborted",  "OutOfRange",     "Unimplemented",    "Internal",          "Unavailable",
    "DataLoss", "Unauthenticated"};

}  // namespace

absl::Status StatusOfTrailers(absl::string_view code, absl::string_view message) {
  size_t number = 0;
  if (!absl::SimpleAtoi(code, &number)) {
    return absl::UnavailableError("the call ended without a gRPC status");
  }
  std::string decoded;
  if (http::PercentDecode(message, /*plus_is_space=*/false, &decoded)) message = decoded;
  if (number >= std::size(kCodeNames)) return absl::UnknownError(message);
  return {static_cast<absl::StatusCode>(number), message};
}

std::string DescribeError(const absl::Status& status) {
  return absl::StrCat("rpc error: code = ", kCodeNames[static_cast<size_t>(status.code())],
                      " desc = ", status.message());
}

}  // namespace skiff::grpc
