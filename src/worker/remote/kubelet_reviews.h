// Authorizes the clients of a worker's kubelet port with a TokenReview and SubjectAccessReviews.
//
// Threads: the pool's loop.
#pragma once

#include "client/remote/server_pool.h"
#include "streaming/report_server.h"

namespace skiff::worker {

// `pool` outlives the result. Nothing is cached, so a revoked permission ends at once.
streaming::KubeletAuthorizer AuthorizerByReviews(client::ServerPool* pool);

}  // namespace skiff::worker
