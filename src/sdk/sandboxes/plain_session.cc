#include "sdk/sandboxes/plain_session.h"

#include <cerrno>
#include <csignal>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/clock.h"
#include "sdk/shim/session_stream.h"

namespace skiff::sdk {
namespace {

constexpr int kKilledExitCode = 128 + SIGKILL;

int ErrnoOfExecFailure(const absl::Status& status) {
  if (absl::IsPermissionDenied(status) || absl::IsUnauthenticated(status)) return EACCES;
  // The number 0 makes the client look at the pod for the cause.
  return absl::StrContains(status.message(), "executable file not found") ? ENOENT : 0;
}

// Lives on the session's executor. Callbacks hold it weakly, so that destroying the stream ends it.
class PlainTranslator : public std::enable_shared_from_this<PlainTranslator> {
 public:
  PlainTranslator(OpenContainerProcess open, Executor* loop, ProcessSink sink)
      : open_(std::move(open)), loop_(loop), sink_(std::move(sink)) {}

  // Takes bytes from the client. Its input window bounds what waits here.
  void Receive(const std::string& bytes) {
    if (ended_) return;
    received_ += bytes;
    loop_->Post(Weakly(&PlainTranslator::HandleFrames));
  }

  void HangUp() { loop_->Post(Weakly(&PlainTranslator::End)); }

  void Pause(bool paused) {
    paused_ = paused;
    if (process_ != nullptr) process_->PauseOutput(paused);
  }

 private:
  template <typename... Arguments>
  std::function<void(Arguments...)> Weakly(void (PlainTranslator::*method)(Arguments...)) {
    return [weak = weak_from_this(), method](Arguments... arguments) {
      const std::shared_ptr<PlainTranslator> self = weak.lock();
      if (self != nullptr && !self->ended_) (*self.*method)(std::forward<Arguments>(arguments)...);
    };
  }

  void HandleFrames() {
    // Frames that follow the request wait until the process has started.
    while (!ended_ && (!requested_ || process_ != nullptr) &&
           received_.size() >= kFrameHeaderBytes) {
      const size_t size = FramePayloadSize(received_.data());
      if (received_.size() < kFrameHeaderBytes + size) return;
      SessionFrame frame{received_[0], received_.substr(kFrameHeaderBytes, size)};
      received_.erase(0, kFrameHeaderBytes + size);
      std::exchange(requested_, true) ? HandleInput(std::move(frame)) : Start(frame.payload);
    }
  }

  void Start(const std::string& request) {
    absl::StatusOr<PlainCommand> command = PlainCommandOfRequest(request);
    if (!command.ok()) return Fail(EOPNOTSUPP, command.status().message());
    terminal_size_ = command->terminal_size;
    deadline_ = SystemClock().Monotonic() + command->timeout;
    ProcessSink sink;
    sink.on_output = Weakly(&PlainTranslator::OnOutput);
    sink.on_drained = Weakly(&PlainTranslator::GiveCredit);
    sink.on_end = Weakly(&PlainTranslator::OnExit);
    open_(std::move(command->process), std::move(sink), Weakly(&PlainTranslator::OnStarted));
  }

  void OnStarted(absl::StatusOr<std::unique_ptr<ProcessStream>> process) {
    if (!process.ok()) {
      return Fail(ErrnoOfExecFailure(process.status()), process.status().message());
    }
    process_ = *std::move(process);
    if (paused_) process_->PauseOutput(true);
    Resize(terminal_size_);
    Send(kFrameOk, "0");
    HandleFrames();
  }

  void HandleInput(SessionFrame frame) {
    if (frame.type == kFrameData) {
      owed_credit_ += frame.payload.size();
      if (process_->Write(std::move(frame.payload))) GiveCredit();
    } else if (frame.type == kFrameResize) {
      Resize(frame.payload);
    } else if (frame.type != kFrameDataEnd) {
      Fail(EOPNOTSUPP, "this cluster is not Skiff, and cannot send signals");
    } else if (terminal_size_.empty()) {
      process_->CloseInput();
    } else {
      process_->Write("\x04");
    }
  }

  void Resize(absl::string_view size) {
    const auto numbers = ParseSessionNumbers(size, 2);
    if (!numbers.ok()) return;
    process_->Resize(static_cast<uint16_t>((*numbers)[0]), static_cast<uint16_t>((*numbers)[1]));
  }

  void GiveCredit() {
    if (owed_credit_ > 0) Send(kFrameCredit, absl::StrCat(std::exchange(owed_credit_, 0)));
  }

  void OnOutput(Output from, std::string data) {  // NOLINT(performance-unnecessary-value-param)
    for (size_t at = 0; at < data.size(); at += kMaxPayloadBytes) {
      Send(from == Output::kStderr ? kFrameErrorData : kFrameData,
           absl::string_view(data).substr(at, kMaxPayloadBytes));
    }
  }

  void OnExit(absl::StatusOr<int> code) {
    if (!code.ok()) return Fail(ErrnoOfExecFailure(code.status()), code.status().message());
    const bool timed_out = *code == kKilledExitCode && SystemClock().Monotonic() >= deadline_;
    Send(kFrameExit, absl::StrCat(*code, timed_out ? " 9 1 0" : " 0 0 0"));
    End();
  }

  void Fail(int error_number, absl::string_view message) {
    Send(kFrameFailure, absl::StrCat(error_number, " ", message).substr(0, kMaxPayloadBytes));
    End();
  }

  void Send(char type, absl::string_view payload) const {
    sink_.on_output(Output::kStdout, absl::StrCat(FrameHeader(type, payload.size()), payload));
  }

  void End() {
    ended_ = true;
    // A stream is not destroyed from within its own sink.
    loop_->Post([process = std::move(process_)] {});
    sink_.on_end(0);
  }

  const OpenContainerProcess open_;
  Executor* const loop_;
  const ProcessSink sink_;
  std::unique_ptr<ProcessStream> process_;
  std::string received_;
  std::string terminal_size_;
  absl::Duration deadline_ = absl::InfiniteDuration();  // On the monotonic clock.
  size_t owed_credit_ = 0;
  bool requested_ = false;
  bool paused_ = false;
  bool ended_ = false;
};

class PlainSessionStream final : public ProcessStream {
 public:
  explicit PlainSessionStream(std::shared_ptr<PlainTranslator> translator)
      : translator_(std::move(translator)) {}

  bool Write(std::string data) override {
    translator_->Receive(data);
    return true;
  }
  void CloseInput() override { translator_->HangUp(); }
  void PauseOutput(bool paused) override { translator_->Pause(paused); }
  void Resize(uint16_t /*columns*/, uint16_t /*rows*/) override {}

 private:
  const std::shared_ptr<PlainTranslator> translator_;
};

}  // namespace

bool IsPlainSandbox(const corev1::Pod& pod) {
  if (pod.spec().containers().empty()) return false;
  const auto& command = pod.spec().containers(0).command();
  return !command.empty() && command[0] == "sleep";
}

absl::StatusOr<PlainCommand> PlainCommandOfRequest(absl::string_view request) {
  std::map<std::string, std::vector<std::string>> words;
  for (const absl::string_view word : absl::StrSplit(request, absl::ByChar('\0'))) {
    const std::pair<std::string, std::string> pair = absl::StrSplit(word, absl::MaxSplits('=', 1));
    if (!pair.second.empty() || pair.first == "arg") words[pair.first].push_back(pair.second);
  }
  if (words["op"] != std::vector<std::string>{"exec"} || words.contains("user") ||
      words.contains("background")) {
    return absl::UnimplementedError(
        "this cluster is not Skiff, and can only run foreground commands and read and write "
        "files, all as the sandbox's own user");
  }
  PlainCommand out;
  std::vector<std::string>& command = out.process.command;
  const auto append = [&command](const std::vector<std::string>& more) {
    command.insert(command.end(), more.begin(), more.end());
  };
  if (words.contains("cwd")) append({"sh", "-c", R"(cd -- "$0" && exec "$@")", words["cwd"][0]});
  if (words.contains("env")) {
    append({"env"});
    append(words["env"]);
  }
  int64_t timeout_ms = 0;
  if (words.contains("timeout") && absl::SimpleAtoi(words["timeout"][0], &timeout_ms)) {
    out.timeout = absl::Milliseconds(timeout_ms);
    append({"timeout", "-s", "KILL", absl::StrCat((timeout_ms + 999) / 1000)});
  }
  append(words["arg"]);
  out.process.tty = words.contains("tty");
  if (out.process.tty) out.terminal_size = words["tty"][0];
  out.process.stdin = out.process.tty || words.contains("stdin");
  out.process.stderr = !out.process.tty;
  return out;
}

void OpenPlainSession(OpenContainerProcess open, Executor* loop, ProcessSink sink,
                      ProcessStarted started) {
  auto translator = std::make_shared<PlainTranslator>(std::move(open), loop, std::move(sink));
  loop->Post([translator = std::move(translator), started = std::move(started)]() mutable {
    std::move(started)(std::make_unique<PlainSessionStream>(std::move(translator)));
  });
}

}  // namespace skiff::sdk
