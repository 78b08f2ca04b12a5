#include "sdk/sessions/cell.h"

#include <algorithm>
#include <csignal>
#include <cstring>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/fork_safety.h"
#include "base/poll_for.h"
#include "base/rng.h"
#include "base/status.h"
#include "sdk/sessions/cell_protocol.h"
#include "sdk/waits/operation.h"

namespace skiff::sdk {
namespace {

constexpr absl::Duration kInterruptPeriod = absl::Seconds(1);
constexpr int kInterruptsBeforeKill = 5;
// More than all buffers between an interpreter and its client hold. Until so much has been read
// after the timeout, the end of the cell may only be waiting for a slow reader.
constexpr size_t kMostBufferedCellBytes = 32 << 20;
// A timeout that is shorter than a round trip does not show that the session is busy.
constexpr absl::Duration kShortestTurnWait = absl::Seconds(2);
// Frames without output that one call reads before it looks at its timeout.
constexpr int kMostSilentFrames = 64;
constexpr absl::Duration kLongestWaitForBegin = absl::Milliseconds(500);

// `exit` has the fields of kFrameExit.
std::string DescribeInterpreterExit(const std::vector<int64_t>& exit) {
  if (exit[3] != 0) return "the interpreter ran out of memory";
  if (exit[1] == 0) return absl::StrCat("the interpreter exited with code ", exit[0]);
  const char* const name = sigabbrev_np(static_cast<int>(exit[1]));
  return absl::StrCat("the interpreter was killed by signal ", exit[1],
                      name == nullptr ? "" : absl::StrCat(" (SIG", name, ")"));
}

// A failed send is not reported: the next receive says why the connection has ended.
class Cell final : public ProcessBound, public SandboxCell {
 public:
  Cell(std::shared_ptr<Interpreter> interpreter, const std::string& mark, std::string request,
       const CellOptions& options)
      : interpreter_(std::move(interpreter)),
        request_(std::move(request)),
        decoder_(mark, options.max_output_bytes),
        turn_deadline_(std::max(options.timeout, kShortestTurnWait)),
        next_interrupt_(options.timeout) {}

  ~Cell() override {
    if (inherited()) return;
    // An interpreter ignores SIGINT until it has begun the cell.
    for (const WaitDeadline deadline(kLongestWaitForBegin);
         !end_ && has_turn_ && sent_ == request_.size() && !decoder_.has_begun() &&
         !deadline.passed();) {
      Cell::Next(absl::Milliseconds(2)).IgnoreError();
    }
    if (connection_ && has_turn_) Signal(SIGINT);
  }

  absl::Status Begin() {
    connection_ = interpreter_->TakeKept();
    if (!connection_) return Connect();
    connection_->stream.Send(kFrameTurn).IgnoreError();
    return absl::OkStatus();
  }

  int fd() const override { return connection_ ? connection_->stream.fd() : -1; }
  absl::Duration due_in() const override {
    if (end_) return absl::ZeroDuration();
    return has_turn_ ? next_interrupt_.left() : turn_deadline_.left();
  }
  const CellResult& result() const override { return decoder_.result(); }

  absl::StatusOr<CellEvent> Next(absl::Duration timeout) override {
    if (inherited()) return InheritedHandleError();
    int silent_frames = 0;
    for (const WaitDeadline deadline(timeout); !end_;) {
      absl::StatusOr<SessionFrame> frame = connection_->stream.ReceiveNow();
      if (!frame.ok()) {
        OnBroken(frame.status());
        continue;
      }
      const bool is_idle = frame->type == 0;
      CellEvent event = is_idle ? CellEvent() : Handle(*frame);
      if (!end_) EnforceTimeout(is_idle);
      if (!event.data.empty()) return event;
      if (end_ || (!is_idle && ++silent_frames < kMostSilentFrames)) continue;
      if (deadline.passed()) return absl::DeadlineExceededError("timed out waiting for the cell");
      const absl::Duration limit = std::min({deadline.left(), due_in(), absl::Hours(1)});
      pollfd wait{fd(), POLLIN, 0};
      PollFor(&wait, 1, static_cast<int>(absl::ToInt64Milliseconds(limit)) + 1);
    }
    SKIFF_RETURN_IF_ERROR(*end_);
    return CellEvent();
  }

 private:
  absl::Status Connect() {
    is_new_connection_ = true;
    SKIFF_ASSIGN_OR_RETURN(connection_, interpreter_->Connect());
    connection_->stream.Send(kFrameTurn).IgnoreError();
    return absl::OkStatus();
  }

  void Finish(absl::Status status) {
    connection_.reset();
    // Next returns that code only for its own timeout.
    if (absl::IsDeadlineExceeded(status)) status = absl::UnavailableError(status.message());
    end_ = std::move(status);
  }

  void Signal(int number) {
    connection_->stream.Send(kFrameSignal, absl::StrCat(number)).IgnoreError();
  }

  // No code has been sent before the turn, so a kept connection that has ended can be replaced.
  void OnBroken(const absl::Status& why) {
    if (has_turn_ || is_new_connection_) return Finish(interpreter_->Explain(why));
    if (absl::Status connected = Connect(); !connected.ok()) Finish(std::move(connected));
  }

  void SendRequest() {
    while (has_turn_ && sent_ < request_.size() && connection_->input_window > 0) {
      const size_t size =
          std::min({request_.size() - sent_, connection_->input_window, size_t{kMaxPayloadBytes}});
      connection_->stream.Send(kFrameData, {&request_[sent_], size}).IgnoreError();
      sent_ += size;
      connection_->input_window -= size;
    }
  }

  CellEvent Handle(const SessionFrame& frame) {
    if (frame.type == kFrameData || frame.type == kFrameErrorData) return HandleOutput(frame);
    if (frame.type == kFrameTurn) {
      has_turn_ = true;
      SendRequest();
      return {};
    }
    const auto numbers = ParseSessionNumbers(frame.payload, frame.type == kFrameExit ? 4 : 1);
    if (numbers.ok() && frame.type == kFrameExit) {
      HandleExit(*numbers);
    } else if (numbers.ok() && frame.type == kFrameCredit) {
      connection_->input_window += static_cast<size_t>(numbers->front());
      SendRequest();
    } else {
      Finish(interpreter_->Explain(SessionBroken("unexpected response")));
    }
    return {};
  }

  CellEvent HandleOutput(const SessionFrame& frame) {
    const bool is_stderr = frame.type == kFrameErrorData;
    const bool had_begun = decoder_.has_begun();
    CellEvent event{is_stderr ? CellEvent::Type::kStderr : CellEvent::Type::kStdout,
                    decoder_.Feed(is_stderr, frame.payload)};
    if (interrupts_ > 0) bytes_after_timeout_ += frame.payload.size();
    if (!had_begun && decoder_.has_begun()) interrupts_ = 0;  // Those were for an earlier cell.
    if (!decoder_.has_ended() || killed_) return event;
    decoder_.result().timed_out = interrupts_ > 0 && decoder_.was_interrupted();
    connection_->stream.Send(kFrameDataEnd).IgnoreError();
    interpreter_->Keep(*std::move(connection_));
    Finish(absl::OkStatus());
    return event;
  }

  void HandleExit(const std::vector<int64_t>& exit) {
    const std::string why = killed_ ? "the interpreter did not react to SIGINT after the timeout, "
                                      "and was killed"
                                    : DescribeInterpreterExit(exit);
    if (!decoder_.has_begun()) return Finish(interpreter_->Lost(why));
    interpreter_->Forget();
    CellResult& result = decoder_.result();
    result.state_lost = true;
    result.timed_out = interrupts_ > 0;
    result.exit_code = static_cast<int>(exit[0]);
    result.error = CellError{"SessionLost", why + "; the session's state is lost", ""};
    Finish(absl::OkStatus());
  }

  void EnforceTimeout(bool is_idle) {
    if (!has_turn_) {
      if (!is_idle || !turn_deadline_.passed()) return;
      return Finish(interpreter_->Explain(absl::ResourceExhaustedError(
          "the session ran another caller's cell until the timeout; the code has not run")));
    }
    if (!next_interrupt_.passed()) return;
    if (interrupts_ >= kInterruptsBeforeKill && !is_idle &&
        bytes_after_timeout_ < kMostBufferedCellBytes) {
      return;
    }
    next_interrupt_ = WaitDeadline(kInterruptPeriod);
    // An interpreter that is still starting has no handler for SIGINT. If the cell does not begin
    // within a period, the interpreter is running one whose client has gone.
    if (!decoder_.has_begun() && !std::exchange(waited_for_begin_, true)) return;
    killed_ = interrupts_++ >= kInterruptsBeforeKill;
    Signal(killed_ ? SIGKILL : SIGINT);
  }

  const std::shared_ptr<Interpreter> interpreter_;
  const std::string request_;
  CellDecoder decoder_;
  const WaitDeadline turn_deadline_;
  WaitDeadline next_interrupt_;
  std::optional<InterpreterConnection> connection_;  // Until the end.
  std::optional<absl::Status> end_;
  size_t sent_ = 0;
  size_t bytes_after_timeout_ = 0;
  int interrupts_ = 0;
  bool is_new_connection_ = false;
  bool has_turn_ = false;
  bool waited_for_begin_ = false;
  bool killed_ = false;
};

}  // namespace

absl::StatusOr<std::unique_ptr<SandboxCell>> StartCell(std::shared_ptr<Interpreter> interpreter,
                                                       absl::string_view code,
                                                       const CellOptions& options) {
  if (options.timeout <= absl::ZeroDuration()) {
    return interpreter->Explain(absl::InvalidArgumentError(absl::StrCat(
        "the timeout is ", absl::FormatDuration(options.timeout), "; it must be above 0")));
  }
  const std::string mark = absl::StrCat(absl::Hex(Rng::FromSystem().Next(), absl::kZeroPad16));
  absl::StatusOr<std::string> request = EncodeCellRequest(interpreter->language(), mark, code);
  if (!request.ok()) return interpreter->Explain(request.status());
  auto cell = std::make_unique<Cell>(std::move(interpreter), mark, *std::move(request), options);
  SKIFF_RETURN_IF_ERROR(cell->Begin());
  return cell;
}

}  // namespace skiff::sdk
