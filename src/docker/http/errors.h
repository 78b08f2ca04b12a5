// How an absl::Status becomes an error response, {"message": TEXT}:
//
//   kInvalidArgument, kOutOfRange                    400
//   kUnauthenticated                                 401
//   kPermissionDenied                                403
//   kNotFound                                        404
//   kAlreadyExists, kFailedPrecondition, kAborted    409
//   kUnimplemented                                   501
//   kUnavailable                                     503
//   any other                                        500
//
// Threads: any.
#pragma once

#include "absl/status/status.h"
#include "absl/strings/string_view.h"

namespace skiff::docker {

int HttpStatusOf(const absl::Status& error);

// Overrides the table, where Docker uses another status.
absl::Status WithHttpStatus(int http_status, absl::Status error);

// The error (400) for a setting that Skiff cannot honour. `why` may be empty.
absl::Status Unsupported(absl::string_view setting, absl::string_view why = "");

}  // namespace skiff::docker
