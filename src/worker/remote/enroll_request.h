// The checks of a request to join, which the worker and the server both make.
//
// Threads: any.
#pragma once

#include "absl/status/status.h"
#include "client/remote/worker_protocol.h"

namespace skiff::worker {

// kInvalidArgument: the name, the address or a label is not allowed.
absl::Status CheckEnrollRequest(const client::EnrollRequest& request);

}  // namespace skiff::worker
