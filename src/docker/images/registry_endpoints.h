// The endpoints that talk to registries. They use the mirrors, CAs and credentials of the option
// `registries`, after the credential that the client sends, which is never stored.
//
// Threads: a handler's.
#pragma once

#include "absl/status/status.h"
#include "docker/core/context.h"

namespace skiff::docker {

// POST /images/create?fromImage=NAME. A failure before the first message is an HTTP error.
absl::Status ServeImagePull(const Context& context, Exchange& exchange);
// POST /images/NAME/push
absl::Status ServeImagePush(const Context& context, Exchange& exchange);
// POST /auth
absl::Status ServeLogin(const Context& context, Exchange& exchange);
// GET /distribution/NAME/json
absl::Status ServeDistribution(const Context& context, Exchange& exchange);

}  // namespace skiff::docker
