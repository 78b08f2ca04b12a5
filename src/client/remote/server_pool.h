// Sends a node's requests to one API server at a time, and fails over to another.
//
// The pool probes its server every few seconds, and at once after a failed request. The probe needs
// a quorum, so it detects a silent link, a dead server and a server in a minority partition alike.
// Its response lists the other servers. When a probe fails, every request to that server is ended.
//
// Threads: its loop's, except where a method says otherwise. Stop() before the loop stops.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/executor.h"
#include "base/log.h"
#include "client/remote/worker_protocol.h"
#include "http/async_client.h"

namespace skiff::client {

// Returns a request for `target` ("/api?x=1") to the server at `address` ("HOST:PORT"). The server
// is verified as "kubernetes", a name that only API servers have, so any address that reaches it
// will do.
http::ClientRequest RequestToServer(const std::string& address, absl::string_view target,
                                    http::ClientTls tls);

// Returns OK for a 2xx response, else the metav1.Status in its body.
absl::Status StatusOfResponse(const http::ClientResponse& response);

class ServerPool {
 public:
  using CallId = uint64_t;  // Never 0.

  struct Call {
    std::string method = "GET";  // A GET without `on_data` is retried after a fail-over.
    std::string target;
    http::HeaderList headers;
    std::string body;
    absl::Duration timeout = absl::Seconds(15);  // Of each attempt.
    // Streams the body. Such a call waits for a server; other calls fail while there is none.
    std::function<void(absl::string_view data)> on_data;
    // Gets the body of a 2xx response. Called once, never from within a call.
    absl::AnyInvocable<void(absl::StatusOr<std::string>) &&> on_done;
  };

  // `addresses` is not empty; the first is tried first and is never forgotten. `on_change` is
  // called when a probe has changed addresses() or current().
  ServerPool(Executor* loop, std::vector<std::string> addresses, http::ClientTls tls, Logger logger,
             std::function<void()> on_change);

  void Start();
  // Drops every call without an answer.
  void Stop();
  // Closes every connection and probes at once. Call it after the machine's address has changed.
  void Reconnect();
  // Probes at once, and calls `done` when a server has answered or all have failed.
  void Refresh(std::function<void()> done);

  CallId Send(Call call);
  // An `on_done` that was already posted still runs.
  void Cancel(CallId id);
  // Uses a renewed certificate for later requests.
  void SetIdentity(TlsIdentity identity) { tls_.identity = std::move(identity); }

  // Whether every server has failed since the last successful probe.
  bool offline() const { return !outage_.ok(); }
  const std::vector<std::string>& addresses() const { return addresses_; }
  // The server that answered last, or "".
  const std::string& current() const { return answered_; }
  // The response of current().
  const ServerList& last_probe() const { return last_probe_; }
  const http::ClientTls& tls() const { return tls_; }
  Executor* loop() const { return loop_; }  // Any thread.

 private:
  struct Pending {
    Call call;
    http::AsyncClient::RequestId request = 0;  // 0: it waits for a server.
    int attempts = 0;
  };

  void Probe();
  void OnProbeSuccess(const std::string& body);
  void OnProbeFailure(const absl::Status& why);
  void Learn(const std::vector<std::string>& members);
  void Dispatch(CallId id);
  void OnAttemptFailure(CallId id, const absl::Status& why);
  void AbortAttempts(const absl::Status& why);
  void Finish(CallId id, absl::StatusOr<std::string> result);
  std::vector<CallId> CallIds(bool sent) const;

  Executor* const loop_;
  std::vector<std::string> addresses_;
  http::ClientTls tls_;
  const Logger logger_;
  const std::function<void()> on_change_;
  std::unique_ptr<http::AsyncClient> http_ = std::make_unique<http::AsyncClient>();
  std::map<CallId, Pending> calls_;
  CallId next_id_ = 1;
  std::string current_;  // The server in use, or being probed.
  std::string answered_;
  ServerList last_probe_;
  std::vector<std::function<void()>> on_refreshed_;
  bool healthy_ = false;  // Calls are sent at once.
  bool stopped_ = false;
  size_t failures_ = 0;   // Probes in a row.
  absl::Status outage_;   // What calls fail with while offline.
  absl::Status refusal_;  // Of the certificate, by a server since the last success.
  absl::Duration backoff_;
  http::AsyncClient::RequestId probe_ = 0;
  Executor::TimerId timer_ = 0;
};

}  // namespace skiff::client
