// The watches of HttpsClient.
//
// Threads: as client::Client::StartWatch.
#pragma once

#include <memory>

#include "client/client.h"
#include "sdk/transport/api_connection.h"

namespace skiff::sdk {

std::unique_ptr<client::Watch> StartHttpsWatch(ApiConnection* connection,
                                               const api::ResourceInfo& resource,
                                               client::WatchOptions options, Executor* loop,
                                               client::WatchSink sink);

}  // namespace skiff::sdk
