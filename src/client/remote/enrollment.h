// How a worker gets its certificates: once with a join token, and then by renewal.
//
// Threads: the functions block and run on any thread. CertificateRenewer belongs to the pool's
// loop.
#pragma once

#include <functional>
#include <string>

#include "base/log.h"
#include "client/remote/server_pool.h"
#include "client/remote/worker_protocol.h"

namespace skiff::client {

// Fetches the CA from the server at `address` without sending a secret, and returns it if it has
// the token's hash. kUnauthenticated: it has another. kUnavailable: no answer within a few seconds.
absl::StatusOr<std::string> FetchClusterCa(const std::string& address, const std::string& token);

// Sends the token to a server that `ca_pem` verifies. kUnavailable and kDeadlineExceeded leave open
// whether the Node was created; every other error is the server's refusal.
absl::StatusOr<Enrollment> EnrollWithToken(const std::string& address, const std::string& ca_pem,
                                           const std::string& token, const EnrollRequest& request);

// Renews the certificates after about half of their lifetime, and at least daily, so that a worker
// that is switched off has almost the whole lifetime to come back. Retries failures with back-off.
class CertificateRenewer {
 public:
  // `on_result` is called after every attempt. The renewer outlives the tasks of the pool's loop.
  CertificateRenewer(ServerPool* pool, EnrollRequest request, Logger logger,
                     std::function<void(const absl::StatusOr<Enrollment>&)> on_result);

  void RenewNow();
  // Ends the back-off after a failed renewal, if there is one.
  void RetryNow();
  void ScheduleAfter(const Enrollment& enrollment);

  const EnrollRequest& request() const { return request_; }
  // Later renewals name this address of the node.
  void SetAddress(std::string address) { request_.address = std::move(address); }

 private:
  void OnResponse(const absl::StatusOr<std::string>& body);

  ServerPool* const pool_;
  EnrollRequest request_;
  const Logger logger_;
  const std::function<void(const absl::StatusOr<Enrollment>&)> on_result_;
  absl::Duration backoff_;
  Executor::TimerId retry_timer_ = 0;
};

}  // namespace skiff::client
