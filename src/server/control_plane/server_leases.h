// Each member publishes the address of its API in a Lease, kube-system/skiff-server-NAME, from
// which any member can tell workers about the others.
//
// Threads: any.
#pragma once

#include <map>
#include <string>

#include "client/client.h"
#include "store/store.h"

namespace skiff::server {

// Writes the Lease unless it is up to date, and retries until that succeeds or `loop` stops.
// `client` outlives the tasks of `loop`.
void PublishServerAddress(client::Client* client, Executor* loop, std::string member,
                          std::string address);

// Returns "HOST:PORT" by member name. Members that were removed are still included.
std::map<std::string, std::string> PublishedServerAddresses(const store::Snapshot& state);

}  // namespace skiff::server
