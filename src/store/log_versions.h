// Which version of the log an object needs (raft/types.h). While a member of an earlier release
// holds the version back, the store rejects what that member could not read or would drop.
//
// Threads: any.
#pragma once

#include <cstdint>

#include "absl/status/status.h"
#include "store/store.h"

namespace skiff::store {

// Returns kFailedPrecondition, naming the kind or field, if `op` needs a later version of the log.
absl::Status CheckFitsLogVersion(const Op& op, uint32_t version);

}  // namespace skiff::store
