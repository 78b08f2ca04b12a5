#include "network/ingress/password_checker.h"

#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "network/ingress/passwords.h"

namespace skiff::network::ingress {
namespace {

constexpr size_t kMaxPasswordBytes = 256;  // The time of SHA-crypt grows with the length.
constexpr size_t kMaxPendingPasswords = 16;
constexpr size_t kMaxRequestsPerPassword = 1024;
constexpr size_t kMaxRememberedPasswords = 4096;

}  // namespace

void PasswordChecker::Check(const std::string& owner, const std::string& password,
                            const std::string& hash, Callback done) {
  const std::string key = PasswordDigest(absl::StrCat(hash, "\n", password));
  if (password.size() > kMaxPasswordBytes || key.empty()) return done(Result::kWrong);
  if (right_.contains(key)) return done(Result::kRight);
  if (pool_ == nullptr) return done(Result::kBusy);
  std::map<std::string, Pending>& queue = pending_[owner];
  if (!queue.contains(key) && queue.size() >= kMaxPendingPasswords) return done(Result::kBusy);
  Pending& pending = queue.try_emplace(key, Pending{password, hash, {}, ++arrivals_}).first->second;
  if (pending.callbacks.size() >= kMaxRequestsPerPassword) return done(Result::kBusy);
  pending.callbacks.push_back(std::move(done));
  StartNext();
}

void PasswordChecker::StartNext() {
  if (running_ || pending_.empty() || pool_ == nullptr) return;
  running_ = true;
  auto turn = pending_.upper_bound(last_owner_);
  if (turn == pending_.end()) turn = pending_.begin();
  last_owner_ = turn->first;
  const auto oldest = absl::c_min_element(turn->second, [](const auto& a, const auto& b) {
    return a.second.arrival < b.second.arrival;
  });
  pool_->Run([this, owner = turn->first, key = oldest->first, password = oldest->second.password,
              hash = oldest->second.hash] {
    const bool right = PasswordMatches(password, hash);
    loop_->Post([this, owner, key, right] { OnChecked(owner, key, right); });
  });
}

void PasswordChecker::OnChecked(const std::string& owner, const std::string& key, bool right) {
  const auto checked = pending_.at(owner).extract(key);
  if (pending_.at(owner).empty()) pending_.erase(owner);
  running_ = false;
  if (right_.size() >= kMaxRememberedPasswords) right_.clear();
  if (right) right_.insert(key);
  StartNext();
  for (const Callback& done : checked.mapped().callbacks) {
    done(right ? Result::kRight : Result::kWrong);
  }
}

void PasswordChecker::Stop() { pool_.reset(); }

}  // namespace skiff::network::ingress
