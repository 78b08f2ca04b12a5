#include "network/egress/relayed_connection.h"

#include <netinet/tcp.h>

#include <array>
#include <cerrno>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "base/status.h"
#include "network/egress/client_hello.h"
#include "network/sockets/acceptor.h"

namespace skiff::network::egress {
namespace {

// Browsers open connections some seconds before they use them.
constexpr absl::Duration kSiteTimeout = absl::Seconds(15);
constexpr absl::Duration kDialTimeout = absl::Seconds(10);
constexpr absl::Duration kLookupRetry = absl::Milliseconds(20);
constexpr absl::Duration kHalfClosedTimeout = absl::Minutes(5);
constexpr size_t kMostCandidates = 4;  // In each family.
constexpr int kForbidden = 403;
constexpr int kBadGateway = 502;

}  // namespace

RelayedConnection::RelayedConnection(const RelayContext& context, FilteredPodPtr pod,
                                     Endpoint destination, std::function<void()> on_end)
    : context_(context),
      pod_(std::move(pod)),
      destination_(destination),
      on_end_(std::move(on_end)),
      upload_(context.pipes),
      download_(context.pipes) {
  ++pod_->relayed_connections;
}

RelayedConnection::~RelayedConnection() {
  *alive_ = false;
  --pod_->relayed_connections;
  context_.loop->Cancel(timer_);
  for (const WatchedSocket* socket : {client_.get(), server_.get()}) {
    if (socket != nullptr && ended_in_order_) ResetOnClose(socket->fd(), /*reset=*/false);
  }
}

absl::Status RelayedConnection::Start(UniqueFd client) {
  ResetOnClose(client.get());  // If Skiff is killed, a cut response must not look complete.
  SKIFF_ASSIGN_OR_RETURN(
      client_, WatchedSocket::Open(std::move(client), context_.loop, [this] { OnClientReady(); }));
  client_->Watch(/*readable=*/true, /*writable=*/false);
  SetTimer(kSiteTimeout, [this] { RefuseUnknownProtocol(); });
  return absl::OkStatus();
}

bool RelayedConnection::IsAllowed() const {
  if (site_.empty()) return true;
  const PublicAddresses& addresses = context_.pods->public_addresses();
  if (addresses.Forwards(pod_->rules, target_.value_or(destination_.address), destination_.port)) {
    return true;
  }
  return pod_->rules.ListsName(site_, destination_.port) &&
         (!target_ || addresses.Contains(*target_));
}

void RelayedConnection::SetTimer(absl::Duration delay, std::function<void()> then) {
  context_.loop->Cancel(timer_);
  timer_ = context_.loop->PostAfter(delay, std::move(then));
}

void RelayedConnection::End() {
  const std::function<void()> destroy = on_end_;
  destroy();
}

void RelayedConnection::OnClientReady() { phase_ == Phase::kReadingSite ? ReadSite() : Pump(); }

void RelayedConnection::ReadSite() {
  std::array<char, 16 << 10> buffer;
  const ssize_t size = recv(client_->fd(), buffer.data(), buffer.size(), 0);
  if (size < 0 && (errno == EAGAIN || errno == EINTR)) return;
  if (size <= 0) return End();
  client_->Watch(/*readable=*/true, /*writable=*/false);  // An error event stops the watch.
  const absl::string_view input(buffer.data(), static_cast<size_t>(size));
  if (!is_tls_) is_tls_ = BeginsTls(input[0]);
  if (!*is_tls_) {
    if (!InspectRequests(input, upload_.pending())) return End();
    if (!requests_.site().empty()) OnSite(requests_.site());
    return;
  }
  absl::StrAppend(upload_.pending(), input);
  const ClientHello hello = ReadClientHello(*upload_.pending());
  if (hello.state == ClientHello::State::kIncomplete) return;
  const std::string site = absl::AsciiStrToLower(absl::StripSuffix(hello.server_name, "."));
  site.empty() ? RefuseUnknownProtocol() : OnSite(site);
}

void RelayedConnection::RefuseUnknownProtocol() {
  context_.pods->Refuse(pod_, "tcp", destination_.address.WithPort(destination_.port));
  End();
}

void RelayedConnection::OnSite(const std::string& site) {
  site_ = site;
  if (!api::IsHostName(site_) || !IsAllowed()) {
    context_.pods->Refuse(pod_, *is_tls_ ? "tls" : "http",
                          absl::StrCat(site_, ":", destination_.port));
    return EndWith(kForbidden, "the egress rules do not allow this site");
  }
  phase_ = Phase::kDialing;
  client_->Watch(/*readable=*/false, /*writable=*/false);
  DialNext();
}

void RelayedConnection::EndWith(int http_status, absl::string_view reason) {
  // A fatal alert: access_denied or internal_error.
  const std::string alert = {0x15, 3, 3, 0, 2, 2, http_status == kForbidden ? '\x31' : '\x50'};
  const std::string answer =
      *is_tls_ ? alert
               : absl::StrCat("HTTP/1.1 ", http_status, " ", ingress::ReasonPhrase(http_status),
                              "\r\nConnection: close\r\nContent-Type: text/plain\r\n",
                              "Content-Length: ", reason.size() + 1, "\r\n\r\n", reason, "\n");
  ended_in_order_ = send(client_->fd(), answer.data(), answer.size(), MSG_NOSIGNAL) > 0;
  End();
}

// The pod takes its connection for established, so the relay has to try the other addresses.
void RelayedConnection::DialNext() {
  context_.loop->Cancel(timer_);
  server_.reset();
  for (; !candidates_.empty(); candidates_.pop_front()) {
    target_ = candidates_.front();
    if (!IsAllowed()) continue;
    UniqueFd fd(
        socket(SocketFamily(target_->family()), SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
    const int on = 1;
    setsockopt(fd.get(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    setsockopt(fd.get(), SOL_SOCKET, SO_KEEPALIVE, &on, sizeof on);
    ResetOnClose(fd.get());
    sockaddr_storage name{};
    const socklen_t size = target_->ToSocketAddress(destination_.port, &name);
    if (connect(fd.get(), reinterpret_cast<sockaddr*>(&name), size) != 0 && errno != EINPROGRESS) {
      continue;
    }
    auto watched = WatchedSocket::Open(std::move(fd), context_.loop, [this] { OnServerReady(); });
    if (!watched.ok()) continue;
    server_ = *std::move(watched);
    server_->Watch(/*readable=*/false, /*writable=*/true);
    candidates_.pop_front();
    // After a timeout the whole family may be unreachable, so the other one goes next.
    return SetTimer(kDialTimeout, [this] { lookups_ < 2 ? ResolveNextFamily() : DialNext(); });
  }
  target_.reset();
  if (lookups_ == 2) return EndWith(kBadGateway, "the node cannot connect to this site");
  ResolveNextFamily();
}

void RelayedConnection::ResolveNextFamily() {
  server_.reset();
  target_.reset();
  if (pod_->lookups >= MostLookupsOfPod()) {
    return SetTimer(kLookupRetry, [this] { ResolveNextFamily(); });
  }
  const bool ipv6 = destination_.address.is_v6() == (lookups_++ == 0);
  ++pod_->lookups;
  context_.forwarder->Resolve({dns::WireName(site_), ipv6 ? dns::kTypeAaaa : dns::kTypeA},
                              [this, alive = alive_, pod = pod_](const dns::Response& response) {
                                --pod->lookups;
                                if (*alive) OnResolved(response);
                              });
}

void RelayedConnection::OnResolved(const dns::Response& response) {
  const std::deque<Ip> of_other_family = std::exchange(candidates_, {});
  for (const dns::Rr& record : response.answer) {
    const std::string bytes = dns::AddressBytesOf(record);
    if (bytes.empty()) continue;
    const Ip address = Ip::FromBytes(bytes);
    // A connection from the host would escape NetworkPolicy, so no rule lets it go elsewhere.
    if (!context_.pods->public_addresses().Contains(address)) {
      context_.pods->Refuse(pod_, "tcp", address.WithPort(destination_.port));
    } else if (address == destination_.address) {
      candidates_.push_front(address);
    } else if (candidates_.size() < kMostCandidates) {
      candidates_.push_back(address);
    }
  }
  candidates_.insert(candidates_.end(), of_other_family.begin(), of_other_family.end());
  DialNext();
}

void RelayedConnection::OnServerReady() {
  if (phase_ == Phase::kDialing) {
    int error = 0;
    socklen_t size = sizeof error;
    getsockopt(server_->fd(), SOL_SOCKET, SO_ERROR, &error, &size);
    if (error != 0) return DialNext();
    context_.loop->Cancel(timer_);
    phase_ = Phase::kRelaying;
    download_.set_inspecting(requests_.awaits_upgrade());
  }
  Pump();
}

bool RelayedConnection::InspectRequests(absl::string_view input, std::string* out) {
  const RequestFilter::Result result = requests_.Feed(input, out);
  upload_.set_inspecting(!requests_.upgraded());
  upload_.set_paused(requests_.awaits_upgrade());
  if (result == RequestFilter::Result::kOtherSite) {
    context_.pods->Refuse(pod_, "http",
                          absl::StrCat(requests_.other_site(), ":", destination_.port));
  } else if (result == RequestFilter::Result::kMalformed) {
    context_.pods->Refuse(pod_, "tcp", destination_.address.WithPort(destination_.port));
  }
  return result == RequestFilter::Result::kOk;
}

bool RelayedConnection::InspectUpgradeAnswer(absl::string_view input, std::string* out) {
  absl::StrAppend(out, input);
  absl::StrAppend(&upgrade_answer_,
                  input.substr(0, RequestFilter::kStatusBytes - upgrade_answer_.size()));
  if (upgrade_answer_.size() < RequestFilter::kStatusBytes) return true;
  download_.set_inspecting(false);
  requests_.OnUpgradeAnswer(upgrade_answer_);
  return InspectRequests("", upload_.pending());
}

void RelayedConnection::Pump() {
  using enum BytePump::State;
  const BytePump::State down = download_.Run(server_->fd(), client_->fd(),
                                             [this](absl::string_view input, std::string* out) {
                                               return InspectUpgradeAnswer(input, out);
                                             });
  if (down == kFailed || down == kSinkFailed) return End();
  const BytePump::State up = upload_.Run(
      client_->fd(), server_->fd(),
      [this](absl::string_view input, std::string* out) { return InspectRequests(input, out); });
  if (up == kFailed) return End();
  // A server that takes no more input may still have sent a response.
  const bool upload_is_over = up == kEnded || up == kSinkFailed;
  if (down == kEnded && (upload_is_over || up == kPaused)) {
    ended_in_order_ = up != kSinkFailed;
    return End();
  }
  if (down == kEnded || upload_is_over) SetTimer(kHalfClosedTimeout, [this] { End(); });
  client_->Watch(up == kNeedsInput, down == kNeedsRoom);
  server_->Watch(down == kNeedsInput, up == kNeedsRoom);
}

}  // namespace skiff::network::egress
