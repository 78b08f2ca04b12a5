// The outgoing HTTP/1.1 client, over libcurl. `Client` blocks the calling thread; `AsyncClient`
// (async_client.h) takes the same requests and calls back.
//
//   http::Client client({.tls = {.ca_pem = ca, .identity = identity}});
//   auto response = client.Do({.url = "https://10.0.0.1:6443/version"});
//
// A response of any status is a success, and redirects are not followed. The errors are:
//   kDeadlineExceeded   a timeout of the request expired
//   kUnauthenticated    the server's certificate is not trusted
//   kResourceExhausted  the body is longer than `max_body_bytes`
//   kInvalidArgument    the URL or a header is malformed
//   kUnavailable        there is no connection, or it broke
//   kCancelled          the caller cancelled the request
//
// Threads: any, also several at once. A Client outlives the calls that are made on it.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "base/certificate.h"
#include "base/mutex.h"

namespace skiff::http {

using HeaderList = std::vector<std::pair<std::string, std::string>>;

// TLS 1.2 or later.
struct ClientTls {
  std::string ca_pem;           // The only trusted CAs. Empty: the host's trust store.
  bool trust_host_cas = false;  // Trusts the host's store in addition to `ca_pem`.
  bool insecure = false;        // Accepts any certificate.
  TlsIdentity identity;         // The client certificate. Empty: none.
};

struct ClientOptions {
  ClientTls tls;
  // Honours HTTP_PROXY, HTTPS_PROXY and NO_PROXY in either case. As in Go, requests to loopback
  // never use a proxy. Leave it off for traffic inside the cluster.
  bool proxy_from_environment = false;
  std::string proxy_url;    // A proxy for every request; it overrides the environment.
  std::string unix_socket;  // Connects to this path instead of the URL's host.
  std::string user_agent = "skiff";
};

struct ClientRequest {
  std::string method = "GET";
  std::string url;  // http or https. The path and query are sent unaltered.
  HeaderList headers;
  std::string body;
  absl::Duration timeout = absl::InfiniteDuration();  // For the whole exchange.
  absl::Duration connect_timeout = absl::Seconds(30);
  // Fails if the server sends nothing for this long. Time spent in back-pressure does not count.
  absl::Duration stall_timeout = absl::InfiniteDuration();
  size_t max_body_bytes = size_t{1} << 30;  // Applies to a body that is collected, not streamed.
  // "HOST:PORT" to connect to. The certificate is still checked against the URL's host.
  std::string connect_to;
  // Refuses to connect to loopback, link-local and unspecified addresses, whatever name leads
  // there.
  bool refuse_local_addresses = false;
  // A connected socket to use for this request alone. The caller keeps the descriptor.
  int connected_fd = -1;
  std::optional<ClientTls> tls;  // Overrides the client's.
  // Is sent in place of `body` and not copied, such as a mapped file. It outlives the request.
  absl::string_view borrowed_body;
};

struct ClientResponse {
  int status = 0;
  HeaderList headers;
  std::string body;  // Empty if it was streamed.

  // Returns the first header of that name, in any case, or "".
  std::string Header(absl::string_view name) const;
};

// Receives a body as it arrives. The server is not read while a callback runs.
struct BodyStream {
  // Called once, before any data. Returns whether to stream this body: false collects it in the
  // response instead, which suits error responses. Unset: only 2xx bodies are streamed.
  std::function<bool(const ClientResponse& head)> on_head;
  // Returns false to end the request early; the request then succeeds. Unset: nothing is streamed.
  std::function<bool(absl::string_view data)> on_data;
};

// Cancels blocking requests from another thread. It outlives the calls that use it, and its parent
// outlives it.
class Cancellation {
 public:
  Cancellation() = default;
  // Is also cancelled when `parent` is. `parent` may be null.
  explicit Cancellation(Cancellation* parent);
  ~Cancellation();

  // Ends current and future requests with kCancelled. Idempotent.
  void Cancel();
  bool cancelled() const;
  // Sleeps for `duration`. Returns false as soon as this is cancelled.
  bool Sleep(absl::Duration duration) const;

 private:
  friend class Client;
  Cancellation* const parent_ = nullptr;
  mutable Mutex mutex_;
  mutable CondVar changed_;
  bool cancelled_ ABSL_GUARDED_BY(mutex_) = false;
  std::vector<Cancellation*> children_ ABSL_GUARDED_BY(mutex_);
  void* multi_ ABSL_GUARDED_BY(mutex_) = nullptr;  // The CURLM to wake up.
};

// Starts no thread. Connections are kept for later requests.
class Client {
 public:
  explicit Client(ClientOptions options = {}) : options_(std::move(options)) {}
  ~Client();

  // Blocks until the response has ended. Callbacks run on the calling thread.
  absl::StatusOr<ClientResponse> Do(ClientRequest request, BodyStream stream = {},
                                    Cancellation* cancellation = nullptr);

 private:
  void* TakeMulti();

  const ClientOptions options_;
  Mutex mutex_;
  std::vector<void*> idle_ ABSL_GUARDED_BY(mutex_);  // CURLM handles, each with its connections.
};

// Returns whether a request failed because the server closed the connection without a response, or
// reset it. Such an error is kUnavailable, and Annotate preserves the property.
bool PeerClosed(const absl::Status& status);

// Whether `host`, without a port, is "localhost" or a loopback address.
bool IsLoopbackHost(absl::string_view host);

// Resolves a Location header against the request's URL (RFC 3986, section 5.2). An absolute
// `location` is returned unaltered, because it may be signed.
absl::StatusOr<std::string> ResolveUrl(const std::string& base, const std::string& location);

struct UrlOrigin {
  std::string scheme;
  std::string host;  // In lower case; an IPv6 address keeps its brackets.
  std::string port;  // The scheme's default if the URL has none.
  bool operator==(const UrlOrigin&) const = default;
};
absl::StatusOr<UrlOrigin> OriginOf(const std::string& url);

}  // namespace skiff::http
