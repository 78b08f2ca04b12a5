// The pod and the container that a command acts on, chosen as kubectl does.
//
// Threads: as Session.
#pragma once

#include <string>

#include "cli/session.h"

namespace skiff::cli {

// The pod `what`, or the first pod that the object `what` selects; a running one is preferred.
absl::StatusOr<api::JsonValue> PodOf(Session& session, const std::string& what);

// The container that the pod's annotation names, or else its first.
std::string DefaultContainer(const api::JsonValue& pod);

}  // namespace skiff::cli
