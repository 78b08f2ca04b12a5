#include <atomic>
#include <memory>
#include <string>

#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "capi/event_queue.h"
#include "capi/internal.h"
#include "skiff/log.h"

namespace skiff::capi {

// The records that wait for skiff_logger_next.
class LogQueue {
 public:
  struct Record {
    LogVerbosity level;
    std::string component;
    std::string message;
  };

  explicit LogQueue(std::shared_ptr<EventQueue<Record>> records) : records_(std::move(records)) {}

  int fd() const { return records_->fd(); }

  // One thread at a time, as LogReceiver calls it.
  void Push(const LogRecord& record) {
    if (size_ >= kMostRecords) {
      ++dropped_;
      return;
    }
    ReportDropped();
    Append({record.level, std::string(record.component), std::string(record.message)});
  }

  template <typename Take>
  absl::Status Next(absl::Duration timeout, Take take) {
    std::optional<absl::Status> end;
    if (!records_->Next(timeout, take, &end)) {
      return absl::DeadlineExceededError("no log record has come");
    }
    if (end.has_value()) return *end;
    if (--size_ == 0) ReportDropped();
    return absl::OkStatus();
  }

 private:
  static constexpr int kMostRecords = 10'000;

  void Append(Record record) {
    ++size_;
    records_->Push(std::move(record));
  }
  void ReportDropped() {
    if (const int64_t count = dropped_.exchange(0); count > 0) {
      Append({LogVerbosity::kWarning, "",
              absl::StrCat(count, " log records were dropped, because the queue was full")});
    }
  }

  const std::shared_ptr<EventQueue<Record>> records_;
  std::atomic<int> size_ = 0;
  std::atomic<int64_t> dropped_ = 0;
};

}  // namespace skiff::capi

struct skiff_logger {
  std::shared_ptr<skiff::LogReceiver> receiver =
      skiff::LogReceiver::Make(skiff::LogVerbosity::kSilent, nullptr);
  std::shared_ptr<skiff::capi::LogQueue> queue;  // Null unless skiff_logger_new_queue made it.
};

namespace {

absl::StatusOr<skiff::LogVerbosity> LogVerbosityOf(int verbosity) {
  if (verbosity >= 0 && verbosity <= 4) return static_cast<skiff::LogVerbosity>(verbosity);
  return absl::InvalidArgumentError(
      absl::StrCat("`verbosity`: ", verbosity, " is not from 0 to 4"));
}

absl::Status SetLogFunction(skiff_logger* logger, int verbosity, skiff_log_fn on_log,
                            void* context) {
  SKIFF_ASSIGN_OR_RETURN(const skiff::LogVerbosity level, LogVerbosityOf(verbosity));
  if (on_log == nullptr) return logger->receiver->Clear();
  return logger->receiver->Set(level, [on_log, context](const skiff::LogRecord& record) {
    on_log(context, static_cast<int>(record.level), std::string(record.component).c_str(),
           std::string(record.message).c_str());
  });
}

}  // namespace

extern "C" {

skiff_code skiff_logger_new(int verbosity, skiff_log_fn on_log, void* context,
                            skiff_logger** logger, skiff_error** error) {
  return skiff::capi::Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(skiff::capi::Check({skiff::capi::Pointer("logger", logger)}));
    auto made = std::make_unique<skiff_logger>();
    SKIFF_RETURN_IF_ERROR(SetLogFunction(made.get(), verbosity, on_log, context));
    *logger = made.release();
    return absl::OkStatus();
  });
}

skiff_code skiff_logger_set_callback(skiff_logger* logger, int verbosity, skiff_log_fn on_log,
                                     void* context, skiff_error** error) {
  return skiff::capi::Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(skiff::capi::Check({skiff::capi::Pointer("logger", logger)}));
    if (logger->queue != nullptr) {
      return absl::InvalidArgumentError("`logger` has a queue, and takes no callback");
    }
    return SetLogFunction(logger, verbosity, on_log, context);
  });
}

skiff_code skiff_logger_new_queue(int verbosity, skiff_logger** logger, skiff_error** error) {
  using skiff::capi::LogQueue;
  return skiff::capi::Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(skiff::capi::Check({skiff::capi::Pointer("logger", logger)}));
    SKIFF_ASSIGN_OR_RETURN(const skiff::LogVerbosity level, LogVerbosityOf(verbosity));
    SKIFF_ASSIGN_OR_RETURN(auto records, skiff::capi::EventQueue<LogQueue::Record>::Make());
    auto made = std::make_unique<skiff_logger>();
    made->queue = std::make_shared<LogQueue>(std::move(records));
    SKIFF_RETURN_IF_ERROR(made->receiver->Set(
        level, [queue = made->queue](const skiff::LogRecord& record) { queue->Push(record); }));
    *logger = made.release();
    return absl::OkStatus();
  });
}

int skiff_logger_fd(const skiff_logger* logger) {
  return logger == nullptr || logger->queue == nullptr ? -1 : logger->queue->fd();
}

skiff_code skiff_logger_next(skiff_logger* logger, int64_t timeout_ms, int* level, char** component,
                             char** message, skiff_error** error) {
  namespace capi = skiff::capi;
  return capi::Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(
        capi::Check({capi::Pointer("logger", logger), capi::Pointer("level", level),
                     capi::Pointer("component", component), capi::Pointer("message", message)}));
    if (logger->queue == nullptr) {
      return absl::InvalidArgumentError("`logger` has no queue: use skiff_logger_new_queue");
    }
    return logger->queue->Next(capi::Limit(timeout_ms), [&](const capi::LogQueue::Record& record) {
      std::unique_ptr<char, void (*)(char*)> name(capi::CopyOut(record.component),
                                                  skiff_string_free);
      *message = capi::CopyOut(record.message);
      *component = name.release();
      *level = static_cast<int>(record.level);
    });
  });
}

void skiff_options_set_logger(skiff_options* options, const skiff_logger* logger) {
  if (options != nullptr) options->options.log = logger == nullptr ? nullptr : logger->receiver;
}

void skiff_logger_free(skiff_logger** logger) {
  if (logger == nullptr || *logger == nullptr) return;
  skiff::capi::Guard(nullptr, [&] { return (*logger)->receiver->Clear(); });
  delete *logger;
  *logger = nullptr;
}

}  // extern "C"
