// Opens upgraded TLS connections to kubelet servers. Its thread starts with the first connection.
//
// Threads: any. Handlers run on the executor that the caller names, which outlives Stop().
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "base/mutex.h"
#include "base/tls.h"
#include "base/uv_executor.h"
#include "streaming/kubelet_caller.h"

namespace skiff::streaming {

struct KubeletEndpoint {
  std::string address;      // "IP:PORT"
  std::string common_name;  // That the server's certificate must have.
  KubeletCaller caller;
};

class KubeletDialer {
 public:
  using ConnectionId = uint64_t;
  struct Handlers {
    Executor* reply_on = nullptr;
    std::function<void(const std::string& bytes)> on_bytes;  // What follows the 101 response.
    std::function<void(absl::Status why)> on_closed;         // The last call; never OK.
  };

  // `tls` holds the API server's client certificate and trusts the kubelet CA.
  explicit KubeletDialer(TlsContext tls);
  ~KubeletDialer();

  // Sends `request_head` once the server is verified.
  ConnectionId Open(KubeletEndpoint endpoint, std::string request_head, Handlers handlers);
  // Queues without limit: the protocol on the connection has its own flow control.
  void Write(ConnectionId id, std::string bytes);
  // Handlers that were already posted still run.
  void Close(ConnectionId id);

  // Ends current and later connections with kUnavailable and joins the thread. Idempotent.
  void Stop();

 private:
  class Connection;
  // Drops the task after Stop().
  void Post(Executor::Task task);

  const TlsContext tls_;
  Mutex mutex_;
  std::unique_ptr<UvExecutor> loop_ ABSL_GUARDED_BY(mutex_);
  bool stopped_ ABSL_GUARDED_BY(mutex_) = false;
  ConnectionId next_id_ ABSL_GUARDED_BY(mutex_) = 1;
  std::map<ConnectionId, std::unique_ptr<Connection>> connections_;  // On the loop.
};

}  // namespace skiff::streaming
