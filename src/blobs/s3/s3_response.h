// Turns a response of S3 into an error, and decides which failures are worth another attempt.
//
// Threads: any; pure.
#pragma once

#include "absl/status/status.h"
#include "http/client.h"

namespace skiff::blobs {

// Returns the error of a failed request, whose status may be 200. kUnavailable: repeat the request.
// kNotFound: the key or upload does not exist. kOutOfRange: the range is beyond the object's end.
absl::Status S3Error(const http::ClientResponse& response);

}  // namespace skiff::blobs
