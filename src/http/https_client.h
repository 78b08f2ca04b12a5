// Sends JSON to HTTPS servers that are not the cluster's own: webhooks, aggregated API servers.
//
//   HttpsClient client;
//   client.Post({.url = "https://hooks.example.com/review", .body = review,
//                .timeout = absl::Seconds(10)},
//               [](absl::StatusOr<HttpsReply> reply) { … });
//
// Threads: any.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "base/certificate.h"
#include "base/mutex.h"
#include "base/uv_executor.h"

namespace skiff {
namespace http {
class AsyncClient;
}

struct HttpsRequest {
  std::string url;                   // "https://HOST[:PORT]/PATH"
  std::string body;                  // JSON. Empty: nothing is posted, it is a GET.
  std::vector<std::string> headers;  // Besides those that all have: "X-Remote-User: jane".
  // "10.0.0.7:8443": where to connect, while the server's certificate must be good for the URL's
  // host. Empty: the URL says where.
  std::string address;
  std::string authorities_pem;   // Who must have signed the certificate; empty: whom the machine
                                 // trusts.
  bool any_certificate = false;  // Whatever it shows.
  TlsIdentity identity;          // For servers that ask who this is; empty: they get none.
  absl::Duration timeout;        // For all of it.
  size_t longest_reply = 16 << 20;
};

struct HttpsReply {
  int status = 0;  // 200
  std::string body;
};

// The port: tests and simulations have others.
class HttpsPort {
 public:
  using Done = absl::AnyInvocable<void(absl::StatusOr<HttpsReply>) &&>;
  virtual ~HttpsPort() = default;

  // Calls `done` once, on any thread, maybe from within the call. An answer of any status is a
  // reply; redirects are not followed.
  //   kDeadlineExceeded: it took too long; kUnauthenticated: the certificate is not good;
  //   kResourceExhausted: the answer is too long; kUnavailable: there is no connection, or it
  //   broke; kCancelled: Cancel or Stop was called.
  virtual void Post(HttpsRequest request, Done done) = 0;
  // Whoever posts calls this next, on the same thread; once for all that is asked at once. Blocks
  // until that is answered if no time may pass meanwhile; else it does nothing.
  virtual void Settle() {}

  // Ends what is under way, soon.
  virtual void Cancel() = 0;
  // The same, and whatever comes later at once. Blocks until no `done` is running; not from within
  // one. Idempotent.
  virtual void Stop() = 0;
};

// TLS 1.2 or later, HTTP/1.1, never through a proxy. Connections are kept for later requests. Its
// one thread starts with the first request; answers come there, one after the other.
class HttpsClient final : public HttpsPort {
 public:
  HttpsClient();
  ~HttpsClient() override;
  void Post(HttpsRequest request, Done done) override;
  void Cancel() override;
  void Stop() override;

 private:
  const std::unique_ptr<http::AsyncClient> client_;
};

}  // namespace skiff
