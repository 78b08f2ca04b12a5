#include "sdk/transport/exec_session.h"

#include <poll.h>
#include <sys/eventfd.h>

#include <cerrno>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "api/codec.h"
#include "base/poll_for.h"
#include "base/status.h"

namespace skiff::sdk {
namespace {

enum ExecChannel : char {
  kExecStdin = 0,
  kExecStdout = 1,
  kExecStderr = 2,
  kExecReport = 3,
  kExecResize = 4,
  kExecClose = '\xff',  // Only v5 has it.
};

constexpr size_t kExecPieceBytes = 64 << 10;
constexpr size_t kExecBacklogBytes = 4 * kExecPieceBytes;  // In each direction.
// After the stream is destroyed, the server may pause this long before its input is dropped.
constexpr int kExecFlushMillis = 10'000;

}  // namespace

absl::StatusOr<int> ExitCodeOfExecStatus(const std::string& json, const std::string& pod) {
  metav1::Status status;
  if (json.empty() || !api::DecodeJson(json, &status).ok()) {
    return absl::UnavailableError(
        absl::StrCat("the exec in pod ", pod, " ended without an exit code"));
  }
  if (status.status() == "Success") return 0;
  for (const auto& cause : status.details().causes()) {
    int code = 0;
    if (cause.reason() == "ExitCode" && absl::SimpleAtoi(cause.message(), &code)) return code;
  }
  return absl::InvalidArgumentError(
      absl::StrCat("cannot exec in pod ", pod, ": ", status.message()));
}

class ExecSession::Stream final : public ProcessStream {
 public:
  explicit Stream(std::shared_ptr<ExecSession> session) : session_(std::move(session)) {}
  ~Stream() override {
    session_->delivering_ = false;
    {
      const MutexLock lock(&session_->mutex_);
      session_->hung_up_ = true;
    }
    session_->Wake();
  }

  bool Write(std::string data) override {
    bool has_room = true;
    if (!session_->has_input_ || input_closed_) return has_room;
    for (size_t at = 0; at < data.size(); at += kExecPieceBytes) {
      has_room = session_->Queue(kExecStdin, absl::string_view(data).substr(at, kExecPieceBytes));
    }
    return has_room;
  }
  void CloseInput() override {
    if (!session_->has_input_ || std::exchange(input_closed_, true)) return;
    session_->Queue(kExecClose, std::string(1, kExecStdin));
  }
  void PauseOutput(bool paused) override {
    if (std::exchange(session_->paused_, paused) && !paused) {
      session_->loop_->Post([session = session_] { session->Deliver(); });
    }
  }
  void Resize(uint16_t columns, uint16_t rows) override {
    session_->Queue(kExecResize, absl::StrCat(R"({"Width":)", columns, R"(,"Height":)", rows, "}"));
  }

 private:
  const std::shared_ptr<ExecSession> session_;
  bool input_closed_ = false;
};

absl::Status ExecSession::OpenWakeUp() {
  wake_.Reset(eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK));
  return wake_.valid() ? absl::OkStatus() : ErrnoStatus(errno, "start an exec session");
}

void ExecSession::Wake() { eventfd_write(wake_.get(), 1); }

void ExecSession::Abort() {
  {
    const MutexLock lock(&mutex_);
    aborted_ = true;
  }
  Wake();
}

void ExecSession::Refuse(absl::Status why) {
  loop_->Post([self = shared_from_this(), why = std::move(why)] {
    std::exchange(self->started_, nullptr)(why);
  });
}

bool ExecSession::Queue(char channel, absl::string_view data) {
  const MutexLock lock(&mutex_);
  input_bytes_ +=
      input_.emplace_back(std::string(1, channel).append(data.data(), data.size())).size();
  Wake();
  if (input_bytes_ >= kExecBacklogBytes) writer_waits_ = true;
  return input_bytes_ < kExecBacklogBytes;
}

void ExecSession::Run(ApiConnection* connection) {
  // Only v5 can end the input, and servers before Kubernetes 1.30 have only v4.
  auto socket =
      connection->OpenWebSocket(path_, has_input_ ? "v5.channel.k8s.io" : "v4.channel.k8s.io");
  if (!socket.ok()) return Refuse(socket.status());
  loop_->Post([self = shared_from_this()] {
    std::exchange(self->started_, nullptr)(std::make_unique<Stream>(self));
  });
  const absl::Status pumped = Pump(**socket);
  absl::StatusOr<int> end = ExitCodeOfExecStatus(report_, pod_);
  if (report_.empty() && !pumped.ok()) end = pumped;
  loop_->Post([self = shared_from_this(), end = std::move(end)] {
    self->end_ = end;
    self->Deliver();
  });
}

ExecSession::Wanted ExecSession::HandOverInput(http::WebSocketClient& socket) {
  const MutexLock lock(&mutex_);
  while (!input_.empty() && socket.queued_bytes() < kExecBacklogBytes) {
    socket.Send(input_.front());
    input_bytes_ -= input_.front().size();
    input_.pop_front();
  }
  if (input_.empty() && std::exchange(writer_waits_, false)) {
    loop_->Post([self = shared_from_this()] {
      if (self->delivering_ && self->sink_.on_drained) self->sink_.on_drained();
    });
  }
  return {output_bytes_ < kExecBacklogBytes, hung_up_, aborted_};
}

absl::Status ExecSession::Pump(http::WebSocketClient& socket) {
  const auto on_message = [this](absl::string_view message) { OnMessage(message); };
  while (true) {
    const Wanted wanted = HandOverInput(socket);
    if (wanted.aborted) return ConnectionClosedError();
    const bool was_sending = socket.queued_bytes() > 0;
    if (wanted.hung_up && !was_sending) return absl::OkStatus();
    const size_t most = wanted.output && !wanted.hung_up ? kExecBacklogBytes : 0;
    SKIFF_RETURN_IF_ERROR(socket.Transfer(on_message, most));
    if (socket.closed() || absl::EndsWith(absl::StripAsciiWhitespace(report_), "}")) {
      return absl::OkStatus();
    }
    // TLS may hold data that poll cannot see, and sending may have made room for more input.
    if ((most > 0 && socket.reached_read_limit()) || (was_sending && socket.queued_bytes() == 0)) {
      continue;
    }
    const auto events = static_cast<int16_t>(socket.events() & ~(most > 0 ? 0 : POLLIN));
    pollfd waits[] = {{wake_.get(), POLLIN, 0}, {events == 0 ? -1 : socket.fd(), events, 0}};
    if (PollFor(waits, 2, kExecFlushMillis) == 0 && wanted.hung_up) return absl::OkStatus();
    eventfd_t count = 0;
    eventfd_read(wake_.get(), &count);
  }
}

void ExecSession::OnMessage(absl::string_view message) {
  if (message.size() < 2) return;
  const char channel = message.front();
  message.remove_prefix(1);
  if (channel == kExecReport) report_.append(message.data(), message.size());
  if (channel == kExecStdout) PostOutput(Output::kStdout, std::string(message));
  if (channel == kExecStderr) PostOutput(Output::kStderr, std::string(message));
}

void ExecSession::PostOutput(Output from, std::string data) {
  {
    const MutexLock lock(&mutex_);
    output_bytes_ += data.size();
  }
  loop_->Post([self = shared_from_this(), from, data = std::move(data)]() mutable {
    self->output_.emplace_back(from, std::move(data));
    self->Deliver();
  });
}

void ExecSession::Deliver() {
  while (delivering_ && !paused_ && !output_.empty()) {
    auto [from, data] = std::move(output_.front());
    output_.pop_front();
    {
      const MutexLock lock(&mutex_);
      if (output_bytes_ >= kExecBacklogBytes) Wake();
      output_bytes_ -= data.size();
    }
    sink_.on_output(from, std::move(data));
  }
  if (!delivering_ || !output_.empty() || !end_.has_value()) return;
  delivering_ = false;
  sink_.on_end(*end_);
}

}  // namespace skiff::sdk
