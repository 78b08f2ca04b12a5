#include "network/dns/forwarder.h"

#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "network/dns/sockets.h"

namespace skiff::network::dns {
namespace {

constexpr absl::Duration kAttemptTimeout = absl::Seconds(2);
constexpr size_t kFewestAttempts = 2;
constexpr size_t kMostWaitingQueries = 4096;
constexpr uint32_t kLongestCacheSeconds = 30;
constexpr size_t kMostCacheBytes = 4 << 20;
constexpr size_t kCachedRecordOverhead = 256;
constexpr absl::Duration kUpstreamWarningInterval = absl::Minutes(1);

}  // namespace

// One question on its way through the resolvers. Forwarder::Finish destroys it, so every call that
// can lead there is the last statement of its function.
class Forwarder::Lookup {
 public:
  Lookup(Forwarder* owner, std::string key, Question question, std::vector<Upstream> upstreams)
      : owner_(owner),
        key_(std::move(key)),
        question_(std::move(question)),
        upstreams_(std::move(upstreams)) {}
  ~Lookup() { owner_->loop_->Cancel(timer_); }

  std::vector<Callback>& callbacks() { return callbacks_; }

  void Send(Transport transport) {
    owner_->loop_->Cancel(timer_);
    udp_.reset();
    tcp_.reset();
    sent_ = EncodeUpstreamQuery(question_, edns_);
    const absl::Status status = Connect(transport);
    if (!status.ok()) return TryNext(status.message());
    timer_ = owner_->loop_->PostAfter(kAttemptTimeout, [this] { OnTimeout(); });
  }

 private:
  size_t index() const { return attempt_ % upstreams_.size(); }

  absl::Status Connect(Transport transport) {
    const Upstream& upstream = upstreams_[index()];
    const int type = transport == Transport::kUdp ? SOCK_DGRAM : SOCK_STREAM;
    UniqueFd fd(socket(upstream.address.ss_family, type | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
    if (!fd.valid()) return ErrnoStatus(errno, "socket");
    const auto* address = reinterpret_cast<const sockaddr*>(&upstream.address);
    if (connect(fd.get(), address, upstream.address_size) != 0 && errno != EINPROGRESS) {
      return ErrnoStatus(errno, "connect");
    }
    if (transport == Transport::kTcp) {
      MessageStream::Callbacks callbacks = {[this](absl::string_view reply) { OnReply(reply); },
                                            [this] { TryNext("the TCP connection ended"); }};
      SKIFF_ASSIGN_OR_RETURN(
          tcp_, MessageStream::Open(std::move(fd), owner_->loop_, std::move(callbacks)));
      tcp_->Send(sent_);
      return absl::OkStatus();
    }
    if (send(fd.get(), sent_.data(), sent_.size(), 0) < 0) return ErrnoStatus(errno, "send");
    SKIFF_ASSIGN_OR_RETURN(
        udp_, WatchedSocket::Open(std::move(fd), owner_->loop_, [this] { OnDatagram(); }));
    udp_->Watch(/*readable=*/true, /*writable=*/false);
    return absl::OkStatus();
  }

  void OnDatagram() {
    // Some resolvers send more than the query advertised.
    char bytes[kMaxMessageBytes];
    const ssize_t size = recv(udp_->fd(), bytes, sizeof bytes, 0);
    if (size >= 0) return OnReply({bytes, static_cast<size_t>(size)});
    if (errno != EAGAIN && errno != EINTR) TryNext(ErrnoStatus(errno, "receive").message());
  }

  void OnTimeout() {
    if (upstreams_.size() > 1) owner_->health_.OnTimeout(upstreams_[index()]);
    TryNext("timed out");
  }

  void OnReply(absl::string_view packet) {
    owner_->health_.OnReply(upstreams_[index()]);
    UpstreamReply reply = ParseUpstreamReply(packet, sent_, question_);
    if (reply.kind != UpstreamReply::Kind::kComplete) {
      if (tcp_ != nullptr) return TryNext("sent a malformed reply");
      if (reply.kind == UpstreamReply::Kind::kIncomplete) Send(Transport::kTcp);
      return;
    }
    const Rcode rcode = reply.response.rcode;
    // A resolver without EDNS rejects the OPT record (RFC 6891, section 7).
    if (rcode == Rcode::kFormErr && std::exchange(edns_, false)) return Send(Transport::kUdp);
    if (rcode != Rcode::kNoError && rcode != Rcode::kNxDomain) {
      return TryNext(absl::StrCat("answered with response code ", static_cast<int>(rcode)));
    }
    owner_->Finish(key_, std::move(reply), packet.size());
  }

  void TryNext(absl::string_view cause) {
    if (attempt_ + 1 < std::max(upstreams_.size(), kFewestAttempts)) {
      ++attempt_;
      edns_ = true;
      return Send(Transport::kUdp);
    }
    owner_->WarnOfFailure(absl::StrCat("resolver ", upstreams_[index()].text, ": ", cause));
    owner_->Finish(key_, {.response = {Rcode::kServFail}}, 0);
  }

  Forwarder* const owner_;
  const std::string key_;
  const Question question_;
  const std::vector<Upstream> upstreams_;
  size_t attempt_ = 0;
  bool edns_ = true;
  std::string sent_;
  std::unique_ptr<WatchedSocket> udp_;
  std::unique_ptr<MessageStream> tcp_;
  Executor::TimerId timer_ = 0;
  std::vector<Callback> callbacks_;
};

Forwarder::Forwarder(Upstreams upstreams, UvExecutor* loop, Logger logger)
    : upstreams_(std::move(upstreams)),
      loop_(loop),
      logger_(std::move(logger)),
      // The cache may hold denials of names that only the returning resolver knows.
      health_(loop, logger_, [this] { ClearCache(); }) {}

Forwarder::~Forwarder() = default;

void Forwarder::Resolve(const Question& question, Callback done) {
  const std::string key = absl::StrCat(question.name, question.type, question.dnssec_ok ? "d" : "",
                                       question.checking_disabled ? "c" : "");
  const absl::Duration now = loop_->clock().Monotonic();
  if (const auto hit = cache_.find(key); hit != cache_.end() && now < hit->second.expires) {
    Response response = hit->second.response;
    response.max_ttl_seconds = absl::ToInt64Seconds(hit->second.expires - now);
    return done(std::move(response));
  }
  const auto pending = lookups_.find(key);
  if (waiting_ >= kMostWaitingQueries ||
      (pending == lookups_.end() && lookups_.size() >= MostSockets())) {
    WarnOfFailure("too many queries are waiting for the host's resolvers");
    return done({Rcode::kServFail});
  }
  if (pending != lookups_.end()) {
    ++waiting_;
    return pending->second->callbacks().push_back(std::move(done));
  }
  std::vector<Upstream> upstreams = health_.Order(upstreams_.Current(now), question);
  if (upstreams.empty()) {
    WarnOfFailure("the host's resolv.conf has no nameserver line");
    return done({Rcode::kServFail});
  }
  ++waiting_;
  Lookup* lookup =
      (lookups_[key] = std::make_unique<Lookup>(this, key, question, std::move(upstreams))).get();
  lookup->callbacks().push_back(std::move(done));
  lookup->Send(Transport::kUdp);
}

void Forwarder::Finish(const std::string& key, UpstreamReply reply, size_t reply_bytes) {
  const auto lookup = lookups_.extract(key);  // Keeps `key` valid until the function returns.
  Response& response = reply.response;
  response.max_ttl_seconds = kLongestCacheSeconds;
  if (reply.ttl_seconds > 0) {
    if (cache_bytes_ > kMostCacheBytes) ClearCache();
    const size_t records =
        response.answer.size() + response.authority.size() + response.additional.size();
    cache_bytes_ += reply_bytes + (records + 1) * kCachedRecordOverhead;
    const absl::Duration ttl = absl::Seconds(std::min(reply.ttl_seconds, kLongestCacheSeconds));
    cache_[key] = {response, loop_->clock().Monotonic() + ttl};
  }
  waiting_ -= lookup.mapped()->callbacks().size();
  for (const Callback& done : lookup.mapped()->callbacks()) done(response);
}

void Forwarder::ClearCache() {
  cache_.clear();
  cache_bytes_ = 0;
}

void Forwarder::WarnOfFailure(const std::string& cause) {
  const absl::Duration now = loop_->clock().Monotonic();
  if (now < next_warning_) return;
  next_warning_ = now + kUpstreamWarningInterval;
  logger_.Warning("cannot resolve a name outside the cluster: %s; cluster names are not affected",
                  cause);
}

}  // namespace skiff::network::dns
