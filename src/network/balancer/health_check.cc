#include "network/balancer/health_check.h"

#include <netinet/in.h>
#include <sys/resource.h>
#include <sys/socket.h>

#include <atomic>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/status.h"

namespace skiff::network {
namespace {

// A further connection closes the oldest, so silent clients cannot lock others out.
constexpr size_t kMostHealthConnections = 64;
constexpr size_t kLongestHealthRequest = 8192;
constexpr absl::Duration kHealthAcceptRetry = absl::Milliseconds(100);

// Of all nodes and clusters of the process.
std::atomic<size_t> health_server_count = 0;
std::atomic<size_t> health_connection_count = 0;

// The limit for each of the two counts. Beyond it, a server may still have one connection.
size_t MostHealthSockets() {
  rlimit files{};
  getrlimit(RLIMIT_NOFILE, &files);
  return files.rlim_cur / 64;
}

}  // namespace

HealthCheckServer::HealthCheckServer(UvExecutor* loop) : loop_(loop) { ++health_server_count; }

HealthCheckServer::~HealthCheckServer() {
  loop_->Cancel(accept_timer_);
  health_connection_count -= connections_.size();
  --health_server_count;
}

absl::StatusOr<std::unique_ptr<HealthCheckServer>> HealthCheckServer::Open(
    const NodeNamespace& node, const Ip& router, UvExecutor* loop) {
  if (health_server_count >= MostHealthSockets()) {
    return absl::ResourceExhaustedError(
        absl::StrCat("Skiff serves at most ", MostHealthSockets(),
                     " health checks; raise its limit of open files (ulimit -n)"));
  }
  SKIFF_ASSIGN_OR_RETURN(UniqueFd socket, node.inside().Bind(SOCK_STREAM, router, 0));
  sockaddr_in6 bound{};  // The port has the same offset in an IPv4 address.
  socklen_t size = sizeof bound;
  if (listen(socket.get(), SOMAXCONN) != 0 ||
      getsockname(socket.get(), reinterpret_cast<sockaddr*>(&bound), &size) != 0) {
    return ErrnoStatus(errno, "listen for health checks");
  }
  std::unique_ptr<HealthCheckServer> server(new HealthCheckServer(loop));
  server->port_ = ntohs(bound.sin6_port);
  SKIFF_ASSIGN_OR_RETURN(
      server->listener_,
      WatchedSocket::Open(std::move(socket), loop, [self = server.get()] { self->Accept(); }));
  server->listener_->Watch(/*readable=*/true, /*writable=*/false);
  return server;
}

// Both names are DNS labels, which need no escaping.
void HealthCheckServer::Report(const metav1::ObjectMeta& service, size_t local_endpoints) {
  const std::string body = absl::StrCat(R"({"service":{"namespace":")", service.namespace_(),
                                        R"(","name":")", service.name(), R"("},"localEndpoints":)",
                                        local_endpoints, R"(,"serviceProxyHealthy":true})", "\n");
  response_ = absl::StrCat("HTTP/1.1 ", local_endpoints > 0 ? "200 OK" : "503 Service Unavailable",
                           "\r\nContent-Type: application/json\r\nConnection: close",
                           "\r\nX-Load-Balancing-Endpoint-Weight: ", local_endpoints,
                           "\r\nContent-Length: ", body.size(), "\r\n\r\n", body);
}

void HealthCheckServer::Accept() {
  UniqueFd socket(accept4(listener_->fd(), nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC));
  if (!socket.valid()) {
    if (errno == EAGAIN || errno == EINTR || errno == ECONNABORTED) return;
    // The process is out of descriptors or memory. Without a pause the loop would spin.
    listener_->Watch(/*readable=*/false, /*writable=*/false);
    accept_timer_ = loop_->PostAfter(
        kHealthAcceptRetry, [this] { listener_->Watch(/*readable=*/true, /*writable=*/false); });
    return;
  }
  if (connections_.size() >= kMostHealthConnections ||
      (!connections_.empty() && health_connection_count >= MostHealthSockets())) {
    Disconnect(connections_.begin()->first);
  }
  const uint64_t number = ++accepted_;
  auto watched = WatchedSocket::Open(std::move(socket), loop_, [this, number] { Read(number); });
  if (!watched.ok()) return;
  (*watched)->Watch(/*readable=*/true, /*writable=*/false);
  connections_[number].socket = *std::move(watched);
  ++health_connection_count;
}

void HealthCheckServer::Disconnect(uint64_t number) {
  health_connection_count -= connections_.erase(number);
}

void HealthCheckServer::Read(uint64_t number) {
  Connection& connection = connections_.at(number);
  char buffer[1024];
  const ssize_t got = recv(connection.socket->fd(), buffer, sizeof buffer, 0);
  if (got < 0 && errno == EAGAIN) return;
  if (got > 0) {
    connection.request.append(buffer, got);
    if (absl::StrContains(connection.request, "\r\n\r\n")) {
      send(connection.socket->fd(), response_.data(), response_.size(), MSG_NOSIGNAL);
    } else if (connection.request.size() < kLongestHealthRequest) {
      return;
    }
  }
  Disconnect(number);
}

}  // namespace skiff::network
