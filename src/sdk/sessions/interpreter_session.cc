#include "sdk/sessions/interpreter_session.h"

#include <csignal>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/fork_safety.h"
#include "base/poll_for.h"
#include "base/status.h"
#include "sdk/sessions/cell.h"
#include "sdk/sessions/interpreter.h"
#include "sdk/waits/operation.h"

namespace skiff::sdk {
namespace {

constexpr absl::Duration kLongestSessionClose = absl::Seconds(30);

class InterpreterSession final : public ProcessBound, public SandboxSession {
 public:
  InterpreterSession(std::shared_ptr<Interpreter> interpreter, bool is_new)
      : interpreter_(std::move(interpreter)), is_new_(is_new) {}

  bool is_new() const override { return is_new_; }

  absl::StatusOr<CellResult> Run(absl::string_view code, const CellOptions& options,
                                 const std::function<void(const CellEvent&)>& on_output) override {
    SKIFF_ASSIGN_OR_RETURN(const std::unique_ptr<SandboxCell> cell, Start(code, options));
    while (true) {
      SKIFF_ASSIGN_OR_RETURN(const CellEvent event, cell->Next(absl::InfiniteDuration()));
      if (event.type == CellEvent::Type::kEnd) return cell->result();
      if (on_output) on_output(event);
    }
  }

  absl::StatusOr<std::unique_ptr<SandboxCell>> Start(absl::string_view code,
                                                     const CellOptions& options) override {
    if (inherited()) return InheritedHandleError();
    return StartCell(interpreter_, code, options);
  }

  absl::Status Interrupt() override {
    if (inherited()) return InheritedHandleError();
    SKIFF_ASSIGN_OR_RETURN(auto connection, interpreter_->ConnectIfRunning());
    if (!connection) return absl::OkStatus();
    return interpreter_->Explain(connection->stream.Send(kFrameSignal, absl::StrCat(SIGINT)));
  }

  // The shim frees the name and closes the connection once a client with the turn learns of the
  // end.
  absl::Status Close() override {
    if (inherited()) return InheritedHandleError();
    interpreter_->Forget();
    SKIFF_ASSIGN_OR_RETURN(auto connection, interpreter_->ConnectIfRunning());
    if (!connection) return absl::OkStatus();
    SessionStream& stream = connection->stream;
    stream.Send(kFrameSignal, absl::StrCat(SIGKILL)).IgnoreError();
    stream.Send(kFrameTurn).IgnoreError();
    for (const WaitDeadline deadline(kLongestSessionClose); !deadline.passed();) {
      const absl::StatusOr<SessionFrame> frame = stream.ReceiveNow();
      if (!frame.ok()) {
        SKIFF_ASSIGN_OR_RETURN(const auto again, interpreter_->ConnectIfRunning());
        return again ? interpreter_->Explain(frame.status()) : absl::OkStatus();
      }
      if (frame->type == kFrameExit) return absl::OkStatus();
      pollfd wait{stream.fd(), POLLIN, 0};
      PollFor(&wait, 1, static_cast<int>(absl::ToInt64Milliseconds(deadline.left())));
    }
    return interpreter_->Explain(
        absl::DeadlineExceededError("timed out waiting for the session's interpreter to end"));
  }

 private:
  const std::shared_ptr<Interpreter> interpreter_;
  const bool is_new_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<SandboxSession>> OpenInterpreterSession(
    ShimAccess shim, const SessionOptions& options) {
  SKIFF_ASSIGN_OR_RETURN(std::shared_ptr<Interpreter> interpreter,
                         Interpreter::Of(std::move(shim), options));
  SKIFF_ASSIGN_OR_RETURN(InterpreterConnection connection, interpreter->Connect());
  const bool is_new = connection.started_it;
  interpreter->Keep(std::move(connection));
  return std::make_unique<InterpreterSession>(std::move(interpreter), is_new);
}

}  // namespace skiff::sdk
