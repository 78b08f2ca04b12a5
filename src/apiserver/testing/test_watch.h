// A watch of a client under test: its events are recorded, and may be held back, merged or replaced
// by an expiry, as the TestClient decides.
//
// Threads: the watcher's executor.
#pragma once

#include <memory>

#include "apiserver/rest/server.h"
#include "apiserver/testing/test_client.h"

namespace skiff::apiserver {

struct TestWatchOptions {
  client::WatchOptions watch;
  bool served = false;      // As Server::StartServedWatch; otherwise as Server::StartWatch.
  bool from_cache = false;  // The request has resourceVersion=0.
};

// Destroy the result before `server` and `reply_on`.
std::unique_ptr<ServedWatch> StartTestWatch(std::shared_ptr<TestClient> client, Server* server,
                                            const api::ResourceInfo& resource,
                                            TestWatchOptions options, Executor* reply_on,
                                            client::WatchSink sink);

}  // namespace skiff::apiserver
