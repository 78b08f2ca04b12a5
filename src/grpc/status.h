// The status of a gRPC call. gRPC's codes are Abseil's.
//
// Threads: any; pure.
#pragma once

#include <string>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"

namespace skiff::grpc {

// Returns the status that the trailers `grpc-status` and `grpc-message` hold. kUnavailable if there
// is no code, and kUnknown for a code that gRPC does not define.
absl::Status StatusOfTrailers(absl::string_view code, absl::string_view message);

// Formats an error as grpc-go does, and so as a kubelet's events have it:
// "rpc error: code = NotFound desc = no such volume".
std::string DescribeError(const absl::Status& status);

}  // namespace skiff::grpc
