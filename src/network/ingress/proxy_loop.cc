#include "network/ingress/proxy_loop.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "base/run_on_loop.h"
#include "base/status.h"
#include "network/ingress/http1_connection.h"
#include "network/ingress/http2_session.h"

namespace skiff::network::ingress {
namespace {

// What all loops together buffer for clients, and again for endpoints.
constexpr size_t kProxyHeldBytes = 256 << 20;
constexpr size_t kMaxIdlePerEndpoint = 256;
constexpr size_t kRequestBurst = 128;  // One HTTP/2 client may start so many at once.
// Deadlines are checked in one pass, so that a request costs no timer.
constexpr absl::Duration kDeadlinePeriod = absl::Milliseconds(250);
constexpr uint64_t kProxyWarningMs = 60'000;

// The API server may take half of the process's files. Clients and endpoints get a fifth each.
size_t ConnectionsPerLoop(size_t loops) { return ShareOfOpenFiles(5 * loops); }

}  // namespace

TlsOptions ProxyTlsOptions(TlsIdentity identity) {
  return {.identity = std::move(identity),
          .peer = TlsOptions::Peer::kOptional,
          .allow_1_2 = true,
          .protocols = {"h2", "http/1.1"}};
}

ProxyLoop::ProxyLoop(size_t loops, const TlsIdentity& fallback, ProxyShared* shared)
    : shared_(shared),
      most_accepted_(ShareOfOpenFiles(16 * loops)),
      most_connecting_(
          std::max(most_accepted_, std::min(ConnectionsPerLoop(loops), kRequestBurst))),
      clients_(&executor_, ConnectionsPerLoop(loops), kProxyHeldBytes / loops),
      endpoints_(&executor_, ConnectionsPerLoop(loops), kProxyHeldBytes / loops) {
  TlsOptions options = ProxyTlsOptions(fallback);
  options.select_context = [this](absl::string_view name) {
    const TlsContext* const found = routes_->CertificateFor(absl::AsciiStrToLower(name));
    return found != nullptr ? found : &*client_tls_;
  };
  absl::StatusOr<TlsContext> context = TlsContext::Make(options);
  SKIFF_CHECK(context.ok());
  client_tls_ = *std::move(context);
  executor_.Post([this] {
    uv_prepare_init(executor_.uv_loop(), &before_wait_);
    before_wait_.data = this;
    uv_prepare_start(&before_wait_,
                     [](uv_prepare_t* self) { static_cast<ProxyLoop*>(self->data)->EndTurn(); });
  });
}

ProxyLoop::~ProxyLoop() {
  RunOnLoop(&executor_, [this] {
    while (!relays_.empty()) relays_.front().Finish();
    for (const auto& socket : handshakes_) socket->Close();
    for (const auto& [connection, owner] : connections_) connection->Stop();
    passwords_.Stop();
  });
  auth_client_.Stop();
  executor_.Stop();
}

void ProxyLoop::SetRoutes(std::shared_ptr<const RouteTable> routes) {
  executor_.Post([this, routes = std::move(routes)]() mutable { routes_ = std::move(routes); });
}

void ProxyLoop::Accept(UniqueFd connection, bool tls) {
  ++accepted_;
  executor_.Post([this, tls, connection = std::move(connection)]() mutable {
    --accepted_;
    AcceptOnLoop(std::move(connection), tls);
  });
  // While the caller waits for a busy loop, further clients stay in the kernel's queue, where they
  // take no descriptor.
  if (accepted_ >= most_accepted_) RunOnLoop(&executor_, [] {});
}

void ProxyLoop::Warn(const std::string& subject, absl::string_view message) {
  uint64_t& next_ms = next_warning_ms_[subject];
  if (now_ms() < next_ms) return;
  next_ms = now_ms() + kProxyWarningMs;
  shared_->logger.Warning("Ingress %s: %s", subject, message);
  absl::erase_if(next_warning_ms_, [&](const auto& entry) { return entry.second <= now_ms(); });
}

void ProxyLoop::AcceptOnLoop(UniqueFd connection, bool tls) {
  clients_.MakeRoom();
  const auto socket =
      std::make_shared<http::Socket>(executor_.uv_loop(), std::move(connection), &executor_,
                                     tls ? &*client_tls_ : nullptr, &clients_);
  handshakes_.insert(socket);
  const auto opened = [this, raw = socket.get()] {
    std::shared_ptr<http::Socket> open = raw->shared_from_this();
    handshakes_.erase(open);
    if (open->tls() != nullptr && open->tls()->protocol() == "h2") {
      return ServeHttp2(std::move(open), "");
    }
    Add(std::make_shared<Http1Connection>(this))->Serve(std::move(open), "");
  };
  socket->Begin(absl::Milliseconds(kRequestHeadMs), opened,
                [this, raw = socket.get()] { handshakes_.erase(raw->shared_from_this()); });
}

void ProxyLoop::ServeHttp2(std::shared_ptr<http::Socket> socket, absl::string_view input) {
  Add(std::make_shared<Http2Session>(this, /*to_client=*/true))->Serve(std::move(socket), input);
}

ProxyConnection* ProxyLoop::Add(std::shared_ptr<ProxyConnection> connection) {
  ProxyConnection* const added = connection.get();
  connections_.emplace(added, std::move(connection));
  if (!std::exchange(checking_deadlines_, true)) {
    executor_.PostAfter(kDeadlinePeriod, [this] { CheckDeadlines(); });
  }
  return added;
}

Relay* ProxyLoop::AddRelay(Stream* client) {
  Relay& relay = relays_.emplace_back(this, client);
  relay.place_ = std::prev(relays_.end());
  return &relay;
}

Stream* ProxyLoop::Open(const Destination& destination, bool reuse, uint32_t connect_ms,
                        const Head& request, StreamHandler* handler) {
  const bool http2 = destination.protocol.http2;
  if (const auto found = pools_.find(destination.key()); reuse && found != pools_.end()) {
    std::vector<ProxyConnection*>& pool = found->second;
    for (size_t i = pool.size(); i-- > 0;) {
      Stream* const stream = pool[i]->Open(request, handler);
      if (!http2) pool.pop_back();
      if (stream != nullptr) return stream;
    }
  }
  ProxyConnection* const connection =
      http2 ? Add(std::make_shared<Http2Session>(this, /*to_client=*/false))
            : Add(std::make_shared<Http1Connection>(this));
  LimitConnecting();
  connecting_.push_back(connection->weak_from_this());
  connection->Connect(destination, connect_ms);
  if (http2) pools_[destination.key()].push_back(connection);
  return connection->Open(request, handler);
}

// The oldest attempts give way, because they are those to an endpoint that does not answer.
void ProxyLoop::LimitConnecting() {
  if (connecting_.size() < most_connecting_) return;
  std::erase_if(connecting_, [](const std::weak_ptr<ProxyConnection>& weak) {
    const std::shared_ptr<ProxyConnection> connection = weak.lock();
    return connection == nullptr || !connection->connecting();
  });
  if (connecting_.size() < most_connecting_) return;
  Warn("proxy",
       "too many connections to endpoints are being made; giving up the oldest. Check "
       "that the endpoints answer, or raise the limit of open files (ulimit -n)");
  connecting_.front().lock()->Stop();
}

// As in ingress-nginx, the certificate of an endpoint is not verified: it is known by its address.
const TlsContext& ProxyLoop::EndpointTls(bool http2) {
  std::unique_ptr<TlsContext>& kept = endpoint_tls_[http2 ? 1 : 0];
  if (kept != nullptr) return *kept;
  absl::StatusOr<TlsContext> context = TlsContext::Make({.role = TlsOptions::Role::kClient,
                                                         .peer = TlsOptions::Peer::kAnybody,
                                                         .allow_1_2 = true,
                                                         .protocols = {http2 ? "h2" : "http/1.1"}});
  SKIFF_CHECK(context.ok());
  kept = std::make_unique<TlsContext>(*std::move(context));
  return *kept;
}

std::shared_ptr<http::Socket> ProxyLoop::MakeEndpointSocket(UniqueFd connected,
                                                            BackendProtocol protocol) {
  endpoints_.MakeRoom();
  return std::make_shared<http::Socket>(executor_.uv_loop(), std::move(connected), &executor_,
                                        protocol.tls ? &EndpointTls(protocol.http2) : nullptr,
                                        &endpoints_);
}

void ProxyLoop::KeepForReuse(ProxyConnection* connection) {
  std::vector<ProxyConnection*>& pool = pools_[connection->destination().key()];
  pool.size() < kMaxIdlePerEndpoint ? pool.push_back(connection) : connection->Stop();
}

void ProxyLoop::Remove(ProxyConnection* connection) {
  if (const auto pool = pools_.find(connection->destination().key()); pool != pools_.end()) {
    std::erase(pool->second, connection);
    if (pool->second.empty()) pools_.erase(pool);
  }
  closed_.push_back(std::move(connections_.extract(connection).mapped()));
}

void ProxyLoop::EndTurn() {
  // Service may schedule more.
  for (size_t done = 0; done < scheduled_.size();) scheduled_[done++]->Service();
  scheduled_.clear();
  finished_.clear();
  closed_.clear();
  now_ms_ = 0;
}

// Neither kind of check adds or removes a connection at once.
void ProxyLoop::CheckDeadlines() {
  const uint64_t now = now_ms();
  for (auto relay = relays_.begin(); relay != relays_.end();) (relay++)->CheckDeadline(now);
  for (const auto& [connection, owner] : connections_) connection->CheckDeadline(now);
  std::erase_if(connecting_, [](const auto& weak) { return weak.expired(); });
  checking_deadlines_ = !connections_.empty();
  if (checking_deadlines_) executor_.PostAfter(kDeadlinePeriod, [this] { CheckDeadlines(); });
}

}  // namespace skiff::network::ingress
