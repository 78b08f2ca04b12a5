#include "node/volumes/token_cache.h"

#include <algorithm>

#include "node/volumes/pod_token.h"

namespace skiff::node {
namespace {

constexpr absl::Duration kTokenRetry = absl::Seconds(10);

}  // namespace

void TokenCache::Fetch(const api::ObjectPtr& pod, const std::string& reference,
                       client::Callback<api::ObjectPtr> done) {
  const std::string& uid = pod->meta().uid();
  const PodRecordPtr known = node_.Find(uid);
  if (known == nullptr || known->runtime == nullptr || !known->runtime->RunsProcesses()) {
    return std::move(done)(api::ObjectPtr());
  }
  const Token& kept = tokens_[uid][reference];
  const api::ObjectPtr before = kept.response;
  if (before != nullptr && kept.renewal != 0 && node_.loop->clock().Now() < TokenRenewal(*before)) {
    return std::move(done)(before);
  }
  std::vector<client::Write> writes;
  writes.push_back(RequestForToken(*pod, reference));
  node_.client->Commit(
      std::move(writes), node_.loop,
      [this, alive = node_.alive, uid, reference, before,
       done = std::move(done)](absl::StatusOr<client::WriteResult> result) mutable {
        if (!*alive) return;
        if (!result.ok()) {
          node_.logger.Warning("no token for pod %s: %s", uid, result.status().message());
        }
        // The previous token is valid for a while after it is due.
        const api::ObjectPtr token = result.ok() ? result->objects[0] : before;
        // After a restart without a server, the token in the volume still needs renewal.
        if (node_.Find(uid) != nullptr &&
            (token != nullptr || absl::IsUnavailable(result.status()))) {
          const absl::Time retry = node_.loop->clock().Now() + kTokenRetry;
          Keep(uid, reference, token, result.ok() ? std::max(TokenRenewal(*token), retry) : retry);
        }
        std::move(done)(token);
      });
}

void TokenCache::Keep(const std::string& uid, const std::string& reference, api::ObjectPtr response,
                      absl::Time renewal) {
  Token& kept = tokens_[uid][reference];
  kept.response = std::move(response);
  if (kept.renewal != 0) node_.loop->Cancel(kept.renewal);
  // After a step in either direction the token may be invalid: expired, or not valid yet.
  kept.renewal = node_.loop->PostByWallClock(renewal, [this, alive = node_.alive, uid, reference] {
    const PodRecordPtr pod = *alive ? node_.Find(uid) : nullptr;
    if (pod == nullptr || pod->object == nullptr) return;
    tokens_[uid][reference].renewal = 0;
    pod->stale_volumes = true;
    node_.workers.Sync(uid);
  });
}

void TokenCache::Forget(const std::string& uid) {
  const auto entry = tokens_.extract(uid);
  if (!entry) return;
  for (const auto& [reference, token] : entry.mapped()) {
    if (token.renewal != 0) node_.loop->Cancel(token.renewal);
  }
}

void TokenCache::Stop() {
  while (!tokens_.empty()) Forget(std::string(tokens_.begin()->first));
}

}  // namespace skiff::node
