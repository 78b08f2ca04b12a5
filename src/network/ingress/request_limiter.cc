#include "network/ingress/request_limiter.h"

#include <sys/resource.h>

#include <algorithm>
#include <tuple>

#include "absl/hash/hash.h"

namespace skiff::network::ingress {
namespace {

constexpr size_t kMaxRatedClients = 1 << 16;

uint64_t LimiterKey(absl::string_view kind, absl::string_view owner, ClientIp client) {
  const auto key = std::tie(kind, owner, client);
  return absl::Hash<std::decay_t<decltype(key)>>()(key);
}

}  // namespace

size_t ShareOfOpenFiles(size_t divisor) {
  rlimit files{};
  getrlimit(RLIMIT_NOFILE, &files);
  return std::max<size_t>(files.rlim_cur / divisor, 8);
}

std::optional<RequestLimiter::Slot> RequestLimiter::Admit(const RoutePolicy& policy,
                                                          ClientIp client, uint64_t now_ms) {
  const RateLimits& rates = policy.rates;
  if (AnyRangeContains(rates.exempt, client)) return Slot();
  for (const auto& [kind, count, period_us] :
       {std::tuple{"second", rates.per_second, uint64_t{1'000'000}},
        {"minute", rates.per_minute, 60'000'000}}) {
    if (count != 0 && !TakeTurn(LimiterKey(kind, policy.ingress, client), period_us / count,
                                uint64_t{count} * rates.burst_multiplier, now_ms * 1000)) {
      return std::nullopt;
    }
  }
  if (rates.concurrent == 0) return Slot();
  Slot slot = AcquireByKey(LimiterKey("requests", policy.ingress, client), rates.concurrent);
  return slot == nullptr ? std::nullopt : std::optional(std::move(slot));
}

// A leaky bucket, as nginx's limit_req with `nodelay`: `burst` requests may be ahead of the rate.
bool RequestLimiter::TakeTurn(uint64_t key, uint64_t interval_us, uint64_t burst, uint64_t now_us) {
  const MutexLock lock(&mutex_);
  if (drained_us_.size() >= kMaxRatedClients) older_drained_us_ = std::exchange(drained_us_, {});
  const auto older = older_drained_us_.find(key);
  uint64_t& drained_us =
      drained_us_.try_emplace(key, older == older_drained_us_.end() ? 0 : older->second)
          .first->second;
  drained_us = std::max(drained_us, now_us);
  if (drained_us - now_us > burst * interval_us) return false;
  drained_us += interval_us;
  return true;
}

RequestLimiter::Slot RequestLimiter::Acquire(absl::string_view kind, absl::string_view owner,
                                             size_t most) {
  return AcquireByKey(LimiterKey(kind, owner, 0), most);
}

RequestLimiter::Slot RequestLimiter::AcquireByKey(uint64_t key, size_t most) {
  {
    const MutexLock lock(&mutex_);
    if (slots_[key] >= most) return nullptr;
    ++slots_[key];
  }
  return {this, [key](RequestLimiter* self) { self->Release(key); }};
}

void RequestLimiter::Release(uint64_t key) {
  const MutexLock lock(&mutex_);
  if (--slots_[key] == 0) slots_.erase(key);
}

}  // namespace skiff::network::ingress
