// The threads, sockets and caches of a connection in one process. A forked child leaves its
// parent's session alone, and opens another.
//
// Threads: any but the loop. Use the members only while holding a pass of `gate`.
#pragma once

#include <memory>
#include <utility>

#include "base/fork_safety.h"
#include "base/gate.h"
#include "base/uv_executor.h"
#include "sdk/objects/open_streams.h"
#include "sdk/remote/remote_images.h"
#include "sdk/remote/remote_objects.h"
#include "sdk/sandboxes/session_relay.h"
#include "sdk/transport/https_client.h"
#include "sdk/transport/https_nodes.h"

namespace skiff::sdk {

struct RemoteSession final : ProcessBound {
  explicit RemoteSession(std::unique_ptr<ApiConnection> opened) : connection(std::move(opened)) {}
  ~RemoteSession() override {
    Close();
    sleepers->AwaitEmpty();
  }

  // Ends the calls and streams, and joins the threads. Idempotent.
  void Close() {
    const MutexLock lock(&closing);
    if (!gate->Shut()) return;
    objects.EndWaits(ConnectionClosedError());
    connection->Close();
    gate->AwaitEmpty();
    streams.EndAll(ConnectionClosedError());
    images.Stop();
    nodes.Stop();
    sandbox_sessions.Stop();
    loop.Stop();
  }

  Mutex closing;
  const std::shared_ptr<Gate> gate = std::make_shared<Gate>();
  const std::shared_ptr<Gate> sleepers = std::make_shared<Gate>();
  const std::unique_ptr<ApiConnection> connection;
  UvExecutor loop{"skiff-client"};
  HttpsClient client{connection.get()};
  RemoteObjects objects{connection.get(), &client, &loop};
  RemoteImages images{connection.get(), &loop};
  HttpsNodes nodes{connection.get()};
  SessionRelay sandbox_sessions;
  OpenStreams streams;
};

}  // namespace skiff::sdk
