#include "sdk/sandboxes/session_command.h"

#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <csignal>

#include "absl/base/thread_annotations.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "base/clock.h"
#include "base/close_on_fork.h"
#include "base/fork_safety.h"
#include "base/mutex.h"
#include "base/status.h"

namespace skiff::sdk {
namespace {

CommandExit ExitOfNumbers(const int64_t* numbers) {
  return {static_cast<int>(numbers[0]), static_cast<int>(numbers[1]), numbers[2] != 0,
          numbers[3] != 0};
}

// A failed send is not reported: the command may have ended, and Next says how.
class SessionCommand final : public ProcessBound, public SandboxCommand {
 public:
  SessionCommand(SessionStream stream, int64_t id, bool has_input,
                 std::function<absl::Status(absl::Status)> explain)
      : id_(id),
        fd_(stream.fd()),
        explain_(std::move(explain)),
        stream_(std::move(stream)),
        input_closed_(!has_input) {
    MarkForFork(fd_, OnFork::kReplace);
  }

  // Not close(2) alone: the host may hold a copy of fd().
  ~SessionCommand() override { shutdown(fd_, SHUT_RDWR); }

  int64_t id() const override { return id_; }
  int fd() const override { return fd_; }

  absl::StatusOr<CommandEvent> Next(absl::Duration timeout) override {
    if (inherited()) return InheritedHandleError();
    const SystemClock clock;
    const absl::Duration end = clock.Monotonic() + timeout;
    while (true) {
      if (auto event = NextNow()) return *std::move(event);
      const absl::Duration left = std::min(end - clock.Monotonic(), absl::Hours(1));
      if (left <= absl::ZeroDuration()) {
        return absl::DeadlineExceededError("timed out waiting for the command");
      }
      pollfd wait{fd_, POLLIN, 0};
      poll(&wait, 1, static_cast<int>(absl::ToInt64Milliseconds(left)) + 1);
    }
  }

  absl::Status Write(absl::string_view data) override {
    if (inherited()) return InheritedHandleError();
    const MutexLock lock(&mutex_);
    if (input_closed_) {
      return absl::FailedPreconditionError(
          "cannot write to the command: its input is closed, or was not opened");
    }
    if (last_) return last_->status();
    input_.append(data.data(), data.size());
    SendInput();
    return absl::OkStatus();
  }

  void CloseInput() override {
    if (inherited()) return;
    const MutexLock lock(&mutex_);
    if (!std::exchange(input_closed_, true)) owes_input_end_ = true;
    SendInput();
  }

  void Resize(TerminalSize size) override {
    if (inherited()) return;
    const MutexLock lock(&mutex_);
    stream_.Send(kFrameResize, absl::StrCat(size.columns, " ", size.rows)).IgnoreError();
  }

  absl::Status Signal(int number) override {
    if (inherited()) return InheritedHandleError();
    if (number < 1 || number >= NSIG) {
      return absl::InvalidArgumentError(absl::StrCat(number, " is not the number of a signal"));
    }
    const MutexLock lock(&mutex_);
    stream_.Send(kFrameSignal, absl::StrCat(number)).IgnoreError();
    return absl::OkStatus();
  }

 private:
  void SendInput() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    while (input_sent_ < input_.size() && window_ > 0) {
      const size_t size =
          std::min({input_.size() - input_sent_, window_, size_t{kMaxPayloadBytes}});
      stream_.Send(kFrameData, {&input_[input_sent_], size}).IgnoreError();
      input_sent_ += size;
      window_ -= size;
    }
    if (input_sent_ > input_.size() / 2) input_.erase(0, std::exchange(input_sent_, 0));
    if (input_.empty() && std::exchange(owes_input_end_, false)) {
      stream_.Send(kFrameDataEnd).IgnoreError();
    }
  }

  // Returns no event for a frame that is not one.
  absl::StatusOr<std::optional<CommandEvent>> Handle(SessionFrame frame)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    CommandEvent event;
    if (frame.type == kFrameData || frame.type == kFrameErrorData) {
      event.type =
          frame.type == kFrameData ? CommandEvent::Type::kStdout : CommandEvent::Type::kStderr;
      event.data = std::move(frame.payload);
      return event;
    }
    SKIFF_ASSIGN_OR_RETURN(const std::vector<int64_t> numbers,
                           ParseSessionNumbers(frame.payload, frame.type == kFrameExit ? 4 : 1));
    if (frame.type == kFrameExit) {
      event.exit = ExitOfNumbers(numbers.data());
      last_ = event;
      return event;
    }
    if (frame.type == kFrameLost) {
      event.type = CommandEvent::Type::kLost;
      event.lost_bytes = numbers[0];
      return event;
    }
    if (frame.type != kFrameCredit) return SessionBroken("unexpected response");
    window_ += static_cast<size_t>(numbers[0]);
    SendInput();
    return std::nullopt;
  }

  std::optional<absl::StatusOr<CommandEvent>> NextNow() {
    const MutexLock lock(&mutex_);
    while (!last_) {
      auto frame = stream_.ReceiveNow();
      if (frame.ok() && frame->type == 0) return std::nullopt;
      auto event = frame.ok() ? Handle(*std::move(frame)) : frame.status();
      if (!event.ok()) {
        last_ = explain_(event.status());
      } else if (event->has_value()) {
        return **std::move(event);
      }
    }
    return last_;
  }

  const int64_t id_;
  const int fd_;
  const std::function<absl::Status(absl::Status)> explain_;
  Mutex mutex_;
  SessionStream stream_ ABSL_GUARDED_BY(mutex_);
  std::optional<absl::StatusOr<CommandEvent>> last_ ABSL_GUARDED_BY(mutex_);
  std::string input_ ABSL_GUARDED_BY(mutex_);
  size_t input_sent_ ABSL_GUARDED_BY(mutex_) = 0;
  size_t window_ ABSL_GUARDED_BY(mutex_) = kInputWindowBytes;
  bool input_closed_ ABSL_GUARDED_BY(mutex_);
  bool owes_input_end_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace

absl::StatusOr<SessionRequest> RequestOfCommand(const CommandOptions& options) {
  if (options.command.empty()) return absl::InvalidArgumentError("the command is empty");
  if (options.timeout <= absl::ZeroDuration()) {
    return absl::InvalidArgumentError(absl::StrCat(
        "the timeout is ", absl::FormatDuration(options.timeout), "; it must be above 0"));
  }
  SessionRequest request("exec");
  request.Add("cwd", options.working_dir).Add("user", options.user);
  if (options.timeout < absl::Seconds(INT32_MAX)) {
    request.Add("timeout",
                absl::ToInt64Milliseconds(absl::Ceil(options.timeout, absl::Milliseconds(1))));
  }
  if (options.open_input) request.Add("stdin", 1);
  if (options.background) request.Add("background", 1);
  if (options.terminal) {
    request.Add("tty", absl::StrCat(options.terminal->columns, " ", options.terminal->rows));
  }
  SKIFF_RETURN_IF_ERROR(request.AddEnvironment(options.env));
  for (const std::string& word : options.command) request.Add("arg", word);
  SKIFF_RETURN_IF_ERROR(request.Check());
  return request;
}

absl::StatusOr<std::unique_ptr<SandboxCommand>> OpenCommand(
    SessionStream stream, const SessionRequest& request, bool has_input,
    std::function<absl::Status(absl::Status)> explain) {
  SKIFF_RETURN_IF_ERROR(stream.Send(request));
  SKIFF_ASSIGN_OR_RETURN(const std::string greeting, stream.ReceiveOk());
  SKIFF_ASSIGN_OR_RETURN(const std::vector<int64_t> id, ParseSessionNumbers(greeting, 1));
  return std::make_unique<SessionCommand>(std::move(stream), id[0], has_input, std::move(explain));
}

absl::StatusOr<CommandResult> CollectCommand(SandboxCommand& command, size_t max_bytes) {
  CommandResult result;
  while (true) {
    SKIFF_ASSIGN_OR_RETURN(const CommandEvent event, command.Next(absl::InfiniteDuration()));
    if (event.type == CommandEvent::Type::kExit) {
      static_cast<CommandExit&>(result) = event.exit;
      return result;
    }
    std::string& kept = event.type == CommandEvent::Type::kStderr ? result.err : result.out;
    const size_t room = max_bytes - kept.size();
    kept.append(event.data, 0, room);
    if (event.data.size() > room || event.lost_bytes > 0) result.truncated = true;
  }
}

absl::StatusOr<std::vector<BackgroundCommand>> ListBackgroundCommands(SessionStream& stream) {
  SKIFF_RETURN_IF_ERROR(stream.Send(SessionRequest("list")));
  std::vector<BackgroundCommand> commands;
  while (true) {
    SKIFF_ASSIGN_OR_RETURN(const SessionFrame frame, stream.Receive());
    if (frame.type == kFrameOk) break;
    const std::vector<std::string> parts = absl::StrSplit(frame.payload, absl::ByChar('\0'));
    if (frame.type != kFrameEntry || parts.size() < 2) return SessionBroken("unexpected response");
    SKIFF_ASSIGN_OR_RETURN(const std::vector<int64_t> numbers, ParseSessionNumbers(parts[0], 6));
    BackgroundCommand& command = commands.emplace_back();
    command.id = numbers[0];
    command.command.assign(parts.begin() + 1, parts.end() - 1);
    if (numbers[1] != 0) command.exit = ExitOfNumbers(&numbers[2]);
  }
  std::sort(commands.begin(), commands.end(),
            [](const BackgroundCommand& a, const BackgroundCommand& b) { return a.id < b.id; });
  return commands;
}

}  // namespace skiff::sdk
