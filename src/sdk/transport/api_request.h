// Checks the argument of Cluster::Request, for every transport.
//
// Threads: any; pure.
#pragma once

#include "sdk/transport/api_connection.h"
#include "skiff/connect.h"

namespace skiff::sdk {

// kInvalidArgument: the method or the path.
absl::StatusOr<ApiCall> CallOfRequest(const ApiRequest& request);

}  // namespace skiff::sdk
