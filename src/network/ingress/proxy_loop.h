// One thread of the reverse proxy, with its clients, its requests and its pool of connections to
// endpoints. Loops share only the immutable route table and ProxyShared.
//
// Threads: construct and destroy it off the loop. SetRoutes and Accept may be called from any
// thread; the rest is for the connections and relays, on the loop.
#pragma once

#include <uv.h>

#include <atomic>
#include <list>
#include <memory>
#include <optional>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "base/log.h"
#include "base/uv_executor.h"
#include "network/ingress/proxy_connection.h"
#include "network/ingress/relay.h"

namespace skiff::network::ingress {

// Returns the options of a TLS server that offers HTTP/2 and HTTP/1.1 with that certificate.
TlsOptions ProxyTlsOptions(TlsIdentity identity);

// What the loops of one proxy have in common. It outlives them.
struct ProxyShared {
  std::string spool_directory;
  Logger logger;
  RequestLimiter limiter;
};

class ProxyLoop {
 public:
  // `loops` share the limits on connections and memory. `fallback` is the certificate for names
  // that have none.
  ProxyLoop(size_t loops, const TlsIdentity& fallback, ProxyShared* shared);
  // Closes all connections.
  ~ProxyLoop();

  // Call it before the first Accept.
  void SetRoutes(std::shared_ptr<const RouteTable> routes);
  void Accept(UniqueFd connection, bool tls);

  const RouteTable& routes() const { return *routes_; }
  UvExecutor* executor() { return &executor_; }
  RequestLimiter* limiter() { return &shared_->limiter; }
  PasswordChecker* passwords() { return &passwords_; }
  http::AsyncClient* auth_client() { return &auth_client_; }
  std::unique_ptr<BodySpool> MakeSpool() {
    return std::make_unique<BodySpool>(&shared_->spool_directory, limiter());
  }
  // Logs at most one warning a minute for each subject.
  void Warn(const std::string& subject, absl::string_view message);
  // Monotonic. The clock is read once per turn.
  uint64_t now_ms() {
    if (now_ms_ == 0) now_ms_ = absl::ToInt64Milliseconds(executor_.clock().Monotonic());
    return now_ms_;
  }

  void ServeHttp2(std::shared_ptr<http::Socket> socket, absl::string_view input);
  Relay* AddRelay(Stream* client);
  // Sends a request on a pooled connection if `reuse` allows it, and otherwise on a new one.
  Stream* Open(const Destination& destination, bool reuse, uint32_t connect_ms, const Head& request,
               StreamHandler* handler);
  std::shared_ptr<http::Socket> MakeEndpointSocket(UniqueFd connected, BackendProtocol protocol);
  void KeepForReuse(ProxyConnection* connection);
  // Calls Service before the loop waits for sockets again.
  void Schedule(ProxyConnection* connection) { scheduled_.push_back(connection); }
  // Both free the object at the end of the turn.
  void Remove(ProxyConnection* connection);
  void Remove(Relay* relay) { finished_.splice(finished_.end(), relays_, relay->place_); }

 private:
  void AcceptOnLoop(UniqueFd connection, bool tls);
  void LimitConnecting();
  ProxyConnection* Add(std::shared_ptr<ProxyConnection> connection);
  const TlsContext& EndpointTls(bool http2);
  void EndTurn();
  void CheckDeadlines();

  ProxyShared* const shared_;
  const size_t most_accepted_;  // Sockets that the loop has not taken yet.
  const size_t most_connecting_;
  std::atomic<size_t> accepted_ = 0;
  UvExecutor executor_{"skiff-ingress"};
  PasswordChecker passwords_{&executor_};
  http::AsyncClient auth_client_;
  http::Guests clients_;
  http::Guests endpoints_;
  uv_prepare_t before_wait_;
  std::shared_ptr<const RouteTable> routes_;
  std::optional<TlsContext> client_tls_;
  std::unique_ptr<TlsContext> endpoint_tls_[2];  // For HTTP/1.1 and HTTP/2.
  absl::flat_hash_set<std::shared_ptr<http::Socket>> handshakes_;
  absl::flat_hash_map<ProxyConnection*, std::shared_ptr<ProxyConnection>> connections_;
  // By Destination::key: the idle HTTP/1.1 connections, or all HTTP/2 connections.
  absl::flat_hash_map<Destination::Key, std::vector<ProxyConnection*>> pools_;
  std::list<Relay> relays_;
  std::vector<std::weak_ptr<ProxyConnection>> connecting_;  // The oldest comes first.
  absl::flat_hash_map<std::string, uint64_t> next_warning_ms_;
  std::vector<ProxyConnection*> scheduled_;
  std::list<Relay> finished_;
  std::vector<std::shared_ptr<ProxyConnection>> closed_;
  uint64_t now_ms_ = 0;
  bool checking_deadlines_ = false;
};

}  // namespace skiff::network::ingress
