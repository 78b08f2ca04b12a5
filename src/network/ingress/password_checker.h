// Checks passwords on a thread of its own, because their hashes are slow by design, and remembers
// those that were right.
//
// Threads: the loop's, except for Stop. Destroy it after the loop has stopped.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "base/elastic_pool.h"

namespace skiff::network::ingress {

class PasswordChecker {
 public:
  enum class Result : uint8_t { kRight, kWrong, kBusy };
  using Callback = std::function<void(Result)>;

  explicit PasswordChecker(Executor* loop) : loop_(loop) {}

  // Calls `done` once, possibly before it returns. Each `owner` has a few checks waiting at most.
  void Check(const std::string& owner, const std::string& password, const std::string& hash,
             Callback done);
  // Waits for the running check, and drops the others.
  void Stop();

 private:
  void StartNext();
  void OnChecked(const std::string& owner, const std::string& key, bool right);

  struct Pending {
    std::string password;
    std::string hash;
    std::vector<Callback> callbacks;
    uint64_t arrival = 0;
  };

  Executor* const loop_;
  std::unique_ptr<ElasticPool> pool_ = std::make_unique<ElasticPool>(1);
  // By owner, and then by the digest of the hash and the password.
  std::map<std::string, std::map<std::string, Pending>> pending_;
  std::string last_owner_;  // The owners take turns.
  uint64_t arrivals_ = 0;
  bool running_ = false;
  std::set<std::string> right_;
};

}  // namespace skiff::network::ingress
