// Resolves names outside the cluster through the upstream resolvers, with a cache.
//
// Each attempt uses a new socket, and so a random source port. A truncated reply is fetched again
// over TCP. After a timeout or an error the next resolver is tried. Identical questions share one
// lookup, which also ends forwarding loops.
//
// Threads: the loop's. Destroy it before the loop stops; pending callbacks are dropped.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "absl/container/flat_hash_map.h"
#include "base/log.h"
#include "base/uv_executor.h"
#include "network/dns/message.h"
#include "network/dns/upstream_health.h"
#include "network/dns/upstreams.h"

namespace skiff::network::dns {

class Forwarder {
 public:
  using Callback = std::function<void(Response response)>;

  Forwarder(Upstreams upstreams, UvExecutor* loop, Logger logger);
  ~Forwarder();

  // Calls `done` once, possibly before it returns. The response is SERVFAIL if no resolver answers
  // or too many queries are pending.
  void Resolve(const Question& question, Callback done);

 private:
  class Lookup;
  struct Cached {
    Response response;
    absl::Duration expires;
  };

  void Finish(const std::string& key, UpstreamReply reply, size_t reply_bytes);
  void ClearCache();
  void WarnOfFailure(const std::string& cause);

  Upstreams upstreams_;
  UvExecutor* const loop_;
  const Logger logger_;
  UpstreamHealth health_;
  absl::Duration next_warning_ = -absl::InfiniteDuration();

  absl::flat_hash_map<std::string, std::unique_ptr<Lookup>> lookups_;
  size_t waiting_ = 0;  // Callbacks in all lookups.
  absl::flat_hash_map<std::string, Cached> cache_;
  size_t cache_bytes_ = 0;
};

}  // namespace skiff::network::dns
