// The server's decisions about the address of a worker's Node. No two Nodes may have one address,
// so a Node gives up an address that its machine has lost before another Node can take it.
//
// Threads: any.
#pragma once

#include <string>

#include "absl/time/time.h"
#include "api/object.h"
#include "client/client.h"
#include "store/store.h"

namespace skiff::server {

// Returns the Node that has the InternalIP `address` and is not named `except`, or null.
api::ObjectPtr HolderOfAddress(const store::Snapshot& state, const std::string& address,
                               const std::string& except);

// Whether `node` is a worker that the node controller has not heard from for its grace period.
bool IsSilentWorker(const api::Object& node);

// Returns the status update that removes the Node's address and makes the Node not Ready. `why` is
// the message of that condition.
client::Write ReleaseAddress(const api::Object& node, const std::string& why, absl::Time now);

}  // namespace skiff::server
