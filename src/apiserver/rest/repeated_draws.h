// The identities, addresses, signatures and the time that plans of one write get: each plan the
// same ones, in the same order. So a webhook that was asked about an object with one uid need not
// be asked about the same with another.
//
// Threads: one at a time.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "apiserver/rest/claim_index.h"
#include "apiserver/rest/strategy.h"

namespace skiff::apiserver {

class RepeatedDraws {
 public:
  // What `env` hands out from here on is what the one before it did, and then what it would have.
  // Addresses and ports that a service of `snapshot`, the state to plan on, has got meanwhile are
  // drawn anew. `env` must not outlive this or the snapshot.
  void Repeat(const store::Snapshot& snapshot, Env* env) {
    if (!now_) now_ = env->now;
    env->now = *now_;
    env->new_uid = uids_.Over(std::move(env->new_uid));
    env->name_suffix = [this, make = std::move(env->name_suffix)](int length) {
      return suffixes_.Next([&] { return make(length); });
    };
    env->allocate_cluster_ip =
        ips_.OverFree(snapshot, env->claims, std::move(env->allocate_cluster_ip));
    env->allocate_cluster_ipv6 =
        ipv6s_.OverFree(snapshot, env->claims, std::move(env->allocate_cluster_ipv6));
    env->allocate_node_port =
        ports_.OverFree(snapshot, env->claims, std::move(env->allocate_node_port));
    env->once = [this](const std::string& key, absl::FunctionRef<std::string()> make) {
      const auto [at, added] = texts_.try_emplace(key);
      if (added) at->second = make();
      return at->second;
    };
    suffixes_.next = 0;
  }

 private:
  template <typename T>
  struct Row {
    std::vector<T> known;
    size_t next = 0;

    template <typename Make>
    const T& Next(Make make) {
      if (next == known.size()) known.push_back(make());
      return known[next++];
    }
    std::function<T()> Over(std::function<T()> make) {
      next = 0;
      return [this, make = std::move(make)] { return Next(make); };
    }
    std::function<T()> OverFree(const store::Snapshot& snapshot, ClaimIndex* claims,
                                std::function<T()> make) {
      next = 0;
      return [this, &snapshot, claims, make = std::move(make)] {
        if (next < known.size() && !IsFree(snapshot, claims, known[next])) known[next] = make();
        return Next(make);
      };
    }
  };

  template <typename T>
  static bool IsFree(const store::Snapshot& snapshot, ClaimIndex* claims,
                     const absl::StatusOr<T>& drawn) {
    if (!drawn.ok()) return false;
    return claims->Holders(snapshot, {absl::StrCat(*drawn)}).empty();
  }

  std::optional<absl::Time> now_;
  Row<std::string> uids_;
  Row<std::string> suffixes_;
  Row<absl::StatusOr<std::string>> ips_;
  Row<absl::StatusOr<std::string>> ipv6s_;
  Row<absl::StatusOr<int32_t>> ports_;
  std::map<std::string, std::string> texts_;
};

}  // namespace skiff::apiserver
