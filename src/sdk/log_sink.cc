#include "sdk/log_sink.h"

#include <atomic>
#include <utility>

#include "base/callback.h"
#include "base/fork_safety.h"
#include "base/mutex.h"

namespace skiff {
namespace {

constexpr std::pair<LogLevel, LogVerbosity> kLogLevels[] = {
    {LogLevel::kError, LogVerbosity::kError},
    {LogLevel::kWarning, LogVerbosity::kWarning},
    {LogLevel::kInfo, LogVerbosity::kInfo},
    {LogLevel::kDebug, LogVerbosity::kDebug}};

class CallbackLogReceiver final : public LogReceiver {
 public:
  ~CallbackLogReceiver() override { delete lock_.load(); }

  absl::Status Set(LogVerbosity verbosity, LogCallback callback) override {
    if (calling == this) {
      return absl::FailedPreconditionError("a log callback must not replace or clear itself");
    }
    auto other = callback ? std::make_unique<LogCallback>(std::move(callback)) : nullptr;
    const MutexLock lock(ProcessMutex());
    callback_.swap(other);  // The former one is destroyed after the lock is released.
    verbosity_ = verbosity;
    return absl::OkStatus();
  }

  void Write(const LogRecord& record) override {
    if (record.level > verbosity_ || calling != nullptr) return;
    const MutexLock lock(ProcessMutex());
    if (callback_ == nullptr || record.level > verbosity_) return;
    const CallbackScope scope;
    calling = this;
    CallHost([&] {
      (*callback_)(record);
      return absl::OkStatus();
    }).IgnoreError();
    calling = nullptr;
  }

 private:
  struct Lock {
    const int generation = ForkGeneration();
    Mutex mutex;
  };

  // A forked child abandons the inherited mutex, which a thread of the parent may have held.
  Mutex* ProcessMutex() {
    Lock* current = lock_;
    if (current->generation == ForkGeneration()) return &current->mutex;
    auto fresh = std::make_unique<Lock>();
    if (lock_.compare_exchange_strong(current, fresh.get())) current = fresh.release();
    return &current->mutex;
  }

  static inline thread_local const LogReceiver* calling = nullptr;
  std::atomic<Lock*> lock_ = new Lock;
  std::atomic<LogVerbosity> verbosity_ = LogVerbosity::kSilent;
  std::unique_ptr<LogCallback> callback_;
};

class ReceiverLogSink final : public LogSink {
 public:
  // `standard_error` may be null.
  ReceiverLogSink(std::shared_ptr<LogSink> standard_error, std::shared_ptr<LogReceiver> receiver)
      : standard_error_(std::move(standard_error)), receiver_(std::move(receiver)) {}

  void Write(LogLevel level, absl::string_view part, absl::string_view message) override {
    if (standard_error_ != nullptr) standard_error_->Write(level, part, message);
    for (const auto& [internal, shown] : kLogLevels) {
      if (internal != level) continue;
      receiver_->Write({shown, {part.data(), part.size()}, {message.data(), message.size()}});
    }
  }

 private:
  const std::shared_ptr<LogSink> standard_error_;
  const std::shared_ptr<LogReceiver> receiver_;
};

}  // namespace

std::shared_ptr<LogReceiver> LogReceiver::Make(LogVerbosity verbosity, LogCallback callback) {
  auto receiver = std::make_shared<CallbackLogReceiver>();
  receiver->Set(verbosity, std::move(callback)).IgnoreError();  // No callback is running yet.
  return receiver;
}

std::shared_ptr<LogSink> sdk::SinkFor(LogVerbosity verbosity,
                                      std::shared_ptr<LogReceiver> receiver) {
  std::shared_ptr<LogSink> standard_error;
  for (const auto& [internal, shown] : kLogLevels) {
    if (shown == verbosity) standard_error = StderrSink(internal);
  }
  if (receiver == nullptr) return standard_error;
  return std::make_shared<ReceiverLogSink>(std::move(standard_error), std::move(receiver));
}

}  // namespace skiff
