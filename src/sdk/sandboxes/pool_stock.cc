#include "sdk/sandboxes/pool_stock.h"

#include "absl/strings/str_cat.h"

namespace skiff::sdk {
namespace {

// A refill leaves the processors to the first command of the sandbox that it replaces.
constexpr absl::Duration kPoolRefillDelay = absl::Milliseconds(20);
constexpr absl::Duration kFirstPoolBackoff = absl::Milliseconds(100);
constexpr absl::Duration kLongestPoolBackoff = absl::Seconds(30);

}  // namespace

class PoolStock::CountWait final : public Operation<size_t> {
 public:
  CountWait(std::shared_ptr<PoolStock> stock, size_t count, absl::Duration timeout)
      : stock_(std::move(stock)), deadline_(timeout), waiter_{count, wakeup(), {}} {
    const MutexLock lock(&stock_->mutex_);
    stock_->waiters_.push_back(&waiter_);
    if (stock_->ready_.size() >= count || timeout <= absl::ZeroDuration()) return;
    // The caller may have removed the cause of a failure, and should not wait out the backoff.
    stock_->next_start_ = WaitDeadline(absl::ZeroDuration());
    stock_->wakeup_->Raise();
  }
  ~CountWait() override {
    const MutexLock lock(&stock_->mutex_);
    std::erase(stock_->waiters_, &waiter_);
  }

  absl::StatusOr<Result> Step() override {
    if (reported_) return Result::Done();
    const MutexLock lock(&stock_->mutex_);
    SKIFF_RETURN_IF_ERROR(stock_->end_);
    if (waiter_.count > stock_->size_) {
      return absl::InvalidArgumentError(absl::StrCat("cannot wait for ", waiter_.count,
                                                     " sandboxes in a pool of ", stock_->size_));
    }
    reported_ = stock_->ready_.size() >= waiter_.count;
    if (reported_) return Result::Of(waiter_.count);
    SKIFF_RETURN_IF_ERROR(waiter_.failure);
    if (!deadline_.passed()) return Result::Pending(deadline_.left());
    const std::string& why = stock_->starting_ > 0 ? stock_->progress_ : stock_->last_error_;
    return absl::DeadlineExceededError(absl::StrCat("timed out: the pool has ",
                                                    stock_->ready_.size(), " sandboxes ready",
                                                    why.empty() ? "" : "; ", why));
  }

 private:
  const std::shared_ptr<PoolStock> stock_;
  const WaitDeadline deadline_;
  Waiter waiter_;
  bool reported_ = false;
};

SandboxPoolStatus PoolStock::Status() const {
  const MutexLock lock(&mutex_);
  return {ready_.size(), starting_, last_error_, checks_nodes_};
}

absl::StatusOr<std::unique_ptr<PoolMember>> PoolStock::Take() {
  const MutexLock lock(&mutex_);
  SKIFF_RETURN_IF_ERROR(end_);
  if (ready_.empty()) return std::unique_ptr<PoolMember>();
  std::unique_ptr<PoolMember> member = std::move(ready_.front());
  ready_.pop_front();
  ++taken_;
  return member;
}

void PoolStock::EndTake(std::unique_ptr<PoolMember> member, Outcome outcome) {
  const MutexLock lock(&mutex_);
  const bool was_full = ready_.size() + starting_ + taken_ == size_;
  --taken_;
  if (outcome == Outcome::kUndecided && end_.ok()) {
    ready_.push_front(std::move(member));
    WakeWaiters();
  } else if (outcome != Outcome::kAcquired) {
    discarded_.push_back(member->name());
  } else if (backoff_ == absl::ZeroDuration() && (was_full || ready_.empty())) {
    const bool can_wait = !ready_.empty() && waiters_.empty();
    next_start_ = WaitDeadline(can_wait ? kPoolRefillDelay : absl::ZeroDuration());
  }
  wakeup_->Raise();
}

std::unique_ptr<Operation<size_t>> PoolStock::WaitFor(size_t count, absl::Duration timeout) {
  return std::make_unique<CountWait>(shared_from_this(), count, timeout);
}

bool PoolStock::BeginStart(absl::Duration* retry_in) {
  const MutexLock lock(&mutex_);
  if (!ready_.empty()) *retry_in = std::min(*retry_in, ready_.front()->idle_time_left());
  if (!end_.ok() || !discarded_.empty() || ready_.size() + starting_ + taken_ >= size_) {
    return false;
  }
  if (!next_start_.passed()) {
    *retry_in = std::min(*retry_in, next_start_.left());
    return false;
  }
  ++starting_;
  return true;
}

void PoolStock::OnStarted(std::unique_ptr<PoolMember> member) {
  const MutexLock lock(&mutex_);
  --starting_;
  if (!end_.ok()) return discarded_.push_back(member->name());
  ready_.push_back(std::move(member));
  backoff_ = absl::ZeroDuration();
  last_error_.clear();
  progress_.clear();
  WakeWaiters();
}

void PoolStock::OnStartFailed(const absl::Status& why) {
  const MutexLock lock(&mutex_);
  --starting_;
  last_error_ = std::string(why.message());
  // Starts that fail together double the pause once.
  if (next_start_.passed()) {
    backoff_ = std::clamp(backoff_ * 2, kFirstPoolBackoff, kLongestPoolBackoff);
    next_start_ = WaitDeadline(backoff_);
  }
  if (absl::IsUnavailable(why)) return;
  for (Waiter* waiter : waiters_) {
    if (ready_.size() + starting_ >= waiter->count) continue;
    waiter->failure = why;
    waiter->wakeup->Raise();
  }
}

void PoolStock::SetProgress(std::string text) {
  const MutexLock lock(&mutex_);
  progress_ = std::move(text);
}

void PoolStock::Discard(const std::string& name) {
  const MutexLock lock(&mutex_);
  if (std::erase_if(ready_, [&name](const auto& member) { return member->name() == name; }) > 0) {
    discarded_.push_back(name);
  }
}

std::vector<std::string> PoolStock::TakeDiscarded() {
  const MutexLock lock(&mutex_);
  while (!ready_.empty() && ready_.front()->idle_time_left() == absl::ZeroDuration()) {
    discarded_.push_back(ready_.front()->name());
    ready_.pop_front();
  }
  return std::exchange(discarded_, {});
}

void PoolStock::End(const absl::Status& why) {
  const MutexLock lock(&mutex_);
  end_.Update(why);
  for (const auto& member : std::exchange(ready_, {})) discarded_.push_back(member->name());
  WakeWaiters();
  wakeup_->Raise();
}

bool PoolStock::ended() const {
  const MutexLock lock(&mutex_);
  return !end_.ok();
}

void PoolStock::WakeWaiters() {
  for (Waiter* waiter : waiters_) {
    if (!end_.ok() || ready_.size() >= waiter->count) waiter->wakeup->Raise();
  }
}

}  // namespace skiff::sdk
