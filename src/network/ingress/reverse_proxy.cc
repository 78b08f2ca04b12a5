#include "network/ingress/reverse_proxy.h"

#include <netinet/in.h>
#include <sched.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>

#include "absl/strings/str_cat.h"
#include "base/certificate.h"
#include "base/status.h"
#include "base/thread.h"
#include "http/bind.h"
#include "network/ingress/proxy_loop.h"
#include "network/proxy/port_holder.h"

namespace skiff::network::ingress {
namespace {

constexpr int kMaxProxyLoops = 4;

size_t ProxyLoopCount() {
  cpu_set_t allowed;
  if (sched_getaffinity(0, sizeof allowed, &allowed) != 0) return kMaxProxyLoops;
  return std::clamp(CPU_COUNT(&allowed), 1, kMaxProxyLoops);
}

std::string HolderOfIngressPort(uint16_t port) {
  const absl::StatusOr<NetworkNamespace> host = NetworkNamespace::Current();
  return host.ok() ? ProcessWithPort(*host, {Ip(), IPPROTO_TCP, port}) : "";
}

}  // namespace

ReverseProxy::ReverseProxy(UvExecutor* loop, std::string spool_directory, Logger logger)
    : loop_(loop), shared_(std::make_unique<ProxyShared>()) {
  shared_->spool_directory = std::move(spool_directory);
  shared_->logger = std::move(logger);
}

ReverseProxy::~ReverseProxy() = default;

void ReverseProxy::SetRoutes(std::shared_ptr<const RouteTable> routes) {
  routes_ = std::move(routes);
  for (const auto& loop : loops_) loop->SetRoutes(routes_);
}

absl::Status ReverseProxy::StartLoops() {
  SKIFF_ASSIGN_OR_RETURN(const TlsIdentity authority, MakeAuthority("Skiff Ingress"));
  SKIFF_ASSIGN_OR_RETURN(const TlsIdentity fallback,
                         IssueCertificate(authority,
                                          {.common_name = "Skiff Ingress default certificate",
                                           .subject_alt_names = {"ingress.invalid"}},
                                          loop_->clock().Now()));
  for (const size_t count = ProxyLoopCount(); loops_.size() < count;) {
    if (absl::Status spare = CheckEventLoopCanStart(); !spare.ok()) {
      return loops_.empty() ? spare : absl::OkStatus();
    }
    loops_.emplace_back(std::make_unique<ProxyLoop>(count, fallback, shared_.get()))
        ->SetRoutes(routes_);
  }
  return absl::OkStatus();
}

absl::Status ReverseProxy::Listen(bool tls, const std::string& ip, uint16_t port) {
  Port& slot = tls ? secure_ : plain_;
  const std::string host = ip.find(':') == std::string::npos ? ip : absl::StrCat("[", ip, "]");
  const std::string address = port == 0 ? "" : absl::StrCat(host, ":", port);
  if (slot.address != address) slot = {address};
  if (port == 0 || slot.listener != nullptr) return absl::OkStatus();
  absl::StatusOr<http::Bound> bound = http::Bind(address);
  if (!bound.ok()) {
    // The search for the holder is not repeated with every attempt.
    if (slot.failure.code() == bound.status().code()) return slot.failure;
    const std::string holder =
        absl::IsAlreadyExists(bound.status()) ? HolderOfIngressPort(port) : "";
    slot.failure = holder.empty()
                       ? bound.status()
                       : absl::AlreadyExistsError(absl::StrCat(address, " is in use by ", holder));
    return slot.failure;
  }
  if (loops_.empty()) SKIFF_RETURN_IF_ERROR(StartLoops());
  auto listener = std::make_unique<http::Listener>(loop_, [this, tls](UniqueFd connection) {
    loops_[accepted_++ % loops_.size()]->Accept(std::move(connection), tls);
  });
  const int socket = bound->socket.get();
  SKIFF_RETURN_IF_ERROR(listener->ListenOn(std::move(bound->socket)));
  // A public port needs a longer queue than the listener's.
  if (listen(socket, SOMAXCONN) != 0) return ErrnoStatus(errno, "listen on " + address);
  slot = {address, std::move(listener)};
  return absl::OkStatus();
}

}  // namespace skiff::network::ingress
