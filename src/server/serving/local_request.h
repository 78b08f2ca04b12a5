// Serves one HTTP request of this process without a socket. As on a listener without TLS, it has
// the administrator's rights unless it impersonates a user.
//
// Threads: any but `loop`'s. The call blocks.
#pragma once

#include "base/executor.h"
#include "client/user.h"
#include "http/client.h"
#include "http/message.h"
#include "skiff/connect.h"

namespace skiff::server {

// Calls `handler` on `loop`. `user` may be null. The errors are those of Cluster::Request, and
// kUnavailable once `closing` is cancelled.
absl::StatusOr<ApiResponse> ServeLocalRequest(const ApiRequest& request, const client::User* user,
                                              Executor* loop, http::Handler handler,
                                              http::Cancellation* closing);

}  // namespace skiff::server
