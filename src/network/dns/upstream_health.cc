#include "network/dns/upstream_health.h"

#include <sys/socket.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "network/dns/sockets.h"

namespace skiff::network::dns {
namespace {

constexpr absl::Duration kUpstreamProbePeriod = absl::Seconds(2);

// Asks for the root's name servers, with the RD bit cleared (RFC 1035, section 4.1.1).
std::string EncodeProbeQuery() {
  std::string query = EncodeUpstreamQuery({std::string(1, '\0'), kTypeNs}, /*edns=*/false);
  query[2] = static_cast<char>(query[2] & ~1);
  return query;
}

}  // namespace

// Queries one resolver periodically, until UpstreamHealth::OnReply destroys the probe.
class UpstreamHealth::Probe {
 public:
  Probe(UpstreamHealth* owner, Upstream upstream) : owner_(owner), upstream_(std::move(upstream)) {
    Send();
  }
  ~Probe() { owner_->loop_->Cancel(timer_); }

  bool down() const { return down_; }
  // The next round also asks this question, because some resolvers ignore queries for the root.
  void AlsoAsk(const Question& question) { question_ = question; }

 private:
  // A round whose socket fails counts as unanswered.
  void Send() {
    timer_ = owner_->loop_->PostAfter(kUpstreamProbePeriod, [this] { OnUnanswered(); });
    socket_.reset();
    UniqueFd fd(socket(upstream_.address.ss_family, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
    const auto* address = reinterpret_cast<const sockaddr*>(&upstream_.address);
    if (!fd.valid() || connect(fd.get(), address, upstream_.address_size) != 0) return;
    std::vector<std::string> queries = {EncodeProbeQuery()};
    if (const auto question = std::exchange(question_, std::nullopt)) {
      queries.push_back(EncodeUpstreamQuery(*question, /*edns=*/false));
    }
    for (const std::string& query : queries) send(fd.get(), query.data(), query.size(), 0);
    auto watched = WatchedSocket::Open(std::move(fd), owner_->loop_, [this] { OnReadable(); });
    if (!watched.ok()) return;
    socket_ = *std::move(watched);
    socket_->Watch(/*readable=*/true, /*writable=*/false);
  }

  void OnReadable() {
    char first = 0;
    if (recv(socket_->fd(), &first, sizeof first, 0) <= 0) return;
    const Upstream upstream = upstream_;  // The call destroys this object.
    owner_->OnReply(upstream);
  }

  void OnUnanswered() {
    if (!std::exchange(down_, true)) {
      owner_->logger_.Warning("resolver %s does not answer; it is asked last until it does",
                              upstream_.text);
    }
    Send();
  }

  UpstreamHealth* const owner_;
  const Upstream upstream_;
  std::optional<Question> question_;
  std::unique_ptr<WatchedSocket> socket_;
  Executor::TimerId timer_ = 0;
  bool down_ = false;
};

UpstreamHealth::UpstreamHealth(UvExecutor* loop, Logger logger, std::function<void()> on_recovery)
    : loop_(loop), logger_(std::move(logger)), on_recovery_(std::move(on_recovery)) {}

UpstreamHealth::~UpstreamHealth() = default;

std::vector<Upstream> UpstreamHealth::Order(std::vector<Upstream> configured,
                                            const Question& question) {
  if (probes_.empty()) return configured;
  std::erase_if(probes_, [&](const auto& entry) {
    return std::none_of(configured.begin(), configured.end(),
                        [&](const Upstream& one) { return one.text == entry.first; });
  });
  std::vector<Upstream> order;
  std::vector<Upstream> down;
  for (Upstream& upstream : configured) {
    const auto probe = probes_.find(upstream.text);
    const bool is_down = probe != probes_.end() && probe->second->down();
    if (is_down) probe->second->AlsoAsk(question);
    (is_down ? down : order).push_back(std::move(upstream));
  }
  order.insert(order.end(), down.begin(), down.end());
  return order;
}

void UpstreamHealth::OnTimeout(const Upstream& upstream) {
  std::unique_ptr<Probe>& probe = probes_[upstream.text];
  if (probe == nullptr) probe = std::make_unique<Probe>(this, upstream);
}

void UpstreamHealth::OnReply(const Upstream& upstream) {
  const auto probe = probes_.extract(upstream.text);
  if (probe.empty() || !probe.mapped()->down()) return;
  logger_.Info("resolver %s answers again", upstream.text);
  on_recovery_();
}

}  // namespace skiff::network::dns
