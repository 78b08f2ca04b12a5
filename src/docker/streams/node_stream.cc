#include "docker/streams/node_stream.h"

#include <algorithm>
#include <deque>
#include <type_traits>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/strings/str_cat.h"
#include "base/mutex.h"
#include "base/run_on_loop.h"
#include "base/status.h"

namespace skiff::docker {
namespace {

constexpr size_t kMostQueuedBytes = 1 << 20;
constexpr absl::Duration kCancellationPoll = absl::Milliseconds(100);
// The daemon may see a pod's binding before its node does.
constexpr absl::Duration kLongestWaitForNode = absl::Seconds(30);
constexpr absl::Duration kFirstNodeRetry = absl::Microseconds(200);

absl::Status DaemonStopping() { return absl::UnavailableError("the daemon is stopping"); }

}  // namespace

struct NodeStream::State : std::enable_shared_from_this<State> {
  // The methods run on the loop.
  void Push(Output from, std::string data) {
    const MutexLock lock(&mutex);
    if (discards) return;
    queued_bytes += data.size();
    pieces.push_back({from, std::move(data)});
    changed.NotifyAll();
    if (queued_bytes >= kMostQueuedBytes && !unbounded && !std::exchange(paused, true)) Pause(true);
  }

  void Pause(bool wanted) const {
    if (process != nullptr) process->PauseOutput(wanted);
    if (log != nullptr) log->Pause(wanted);
  }

  void Resume() {
    const MutexLock lock(&mutex);
    if (std::exchange(paused, false)) Pause(false);
  }

  void End(absl::StatusOr<int> exit_code) {
    if (closed) return;
    if (on_end) std::exchange(on_end, nullptr)(exit_code);
    const MutexLock lock(&mutex);
    end = std::move(exit_code);
    changed.NotifyAll();
  }

  void SetInputBlocked(bool blocked) {
    const MutexLock lock(&mutex);
    input_blocked = blocked;
    changed.NotifyAll();
  }

  ProcessSink Sink() {
    ProcessSink sink;
    sink.on_output = std::bind_front(&State::Push, shared_from_this());
    sink.on_drained = std::bind_front(&State::SetInputBlocked, shared_from_this(), false);
    sink.on_end = std::bind_front(&State::End, shared_from_this());
    return sink;
  }

  // Returns the callback that stores the opened stream in `*slot`.
  template <typename Stream>
  auto Keeping(std::unique_ptr<Stream>* slot) {
    return [self = shared_from_this(), slot](absl::StatusOr<std::unique_ptr<Stream>> stream) {
      const absl::Status status = stream.status();
      if (stream.ok() && !self->closed) *slot = *std::move(stream);
      const MutexLock lock(&self->mutex);
      self->opened = status;
      self->changed.NotifyAll();
    };
  }

  // Returns false if `cancellation` came first, or the time is up.
  template <typename Ready>
  bool Await(const http::Cancellation& cancellation, absl::Duration timeout, Ready ready)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex) {
    for (; !changed.AwaitFor(&mutex, std::min(timeout, kCancellationPoll), ready);
         timeout -= kCancellationPoll) {
      if (cancellation.cancelled() || timeout <= kCancellationPoll) return false;
    }
    return true;
  }

  // These belong to the loop.
  std::unique_ptr<ProcessStream> process;
  std::unique_ptr<client::LogStream> log;
  OnEnd on_end;
  bool closed = false;

  Mutex mutex;
  CondVar changed;
  std::optional<absl::Status> opened ABSL_GUARDED_BY(mutex);
  std::deque<Piece> pieces ABSL_GUARDED_BY(mutex);
  size_t queued_bytes ABSL_GUARDED_BY(mutex) = 0;
  std::optional<absl::StatusOr<int>> end ABSL_GUARDED_BY(mutex);
  bool paused ABSL_GUARDED_BY(mutex) = false;
  bool unbounded ABSL_GUARDED_BY(mutex) = false;
  bool discards ABSL_GUARDED_BY(mutex) = false;
  bool interrupted ABSL_GUARDED_BY(mutex) = false;
  bool input_blocked ABSL_GUARDED_BY(mutex) = false;
};

NodeStream::NodeStream(const Context& context)
    : context_(context), state_(std::make_shared<State>()) {}

NodeStream::~NodeStream() {
  RunOnLoop(context_.loop, [this] {
    state_->closed = true;
    state_->on_end = nullptr;
    state_->process.reset();
    state_->log.reset();
  });
}

absl::StatusOr<std::shared_ptr<NodeStream>> NodeStream::Open(const Context& context,
                                                             const Container& container,
                                                             const Opener& open) {
  const std::string& node_name = container.pod().spec().node_name();
  absl::Duration waited;
  for (absl::Duration delay = kFirstNodeRetry;; delay = std::min(delay * 2, kCancellationPoll)) {
    client::NodeApi* const node = context.nodes->Find(node_name);
    if (node == nullptr) {
      return absl::UnavailableError(
          absl::StrCat("node ", node_name, " of container ", container.name, " cannot be reached"));
    }
    auto stream = std::make_shared<NodeStream>(context);
    State& state = *stream->state_;
    open(node, stream->state_);
    absl::Status opened = DaemonStopping();
    {
      const MutexLock lock(&state.mutex);
      state.Await(*context.stopping, absl::InfiniteDuration(),
                  [&]() ABSL_NO_THREAD_SAFETY_ANALYSIS { return state.opened.has_value(); });
      opened = state.opened.value_or(opened);
    }
    if (opened.ok()) return stream;
    if (!absl::IsAborted(opened) || (waited += delay) > kLongestWaitForNode) return opened;
    if (!context.stopping->Sleep(delay)) return DaemonStopping();
  }
}

absl::StatusOr<std::shared_ptr<NodeStream>> NodeStream::Call(const Context& context,
                                                             const Container& container,
                                                             const std::string& name,
                                                             const ContainerCall& call,
                                                             OnEnd on_end) {
  return Open(context, container, [&](client::NodeApi* node, const std::shared_ptr<State>& state) {
    state->on_end = on_end;
    node->OpenContainerCall(context.name_space, container.pod_name(), name, call, context.loop,
                            state->Sink(), state->Keeping(&state->process));
  });
}

absl::StatusOr<std::shared_ptr<NodeStream>> NodeStream::Attach(const Context& context,
                                                               const Container& container,
                                                               const ProcessRequest& request) {
  return Open(context, container, [&](client::NodeApi* node, const std::shared_ptr<State>& state) {
    node->OpenProcess(context.name_space, container.pod_name(), kMainContainer, request,
                      context.loop, state->Sink(), state->Keeping(&state->process));
  });
}

absl::StatusOr<std::shared_ptr<NodeStream>> NodeStream::Logs(const Context& context,
                                                             const Container& container,
                                                             const client::LogOptions& options) {
  return Open(context, container, [&](client::NodeApi* node, const std::shared_ptr<State>& state) {
    client::LogSink sink;
    sink.on_data = std::bind_front(&State::Push, state, Output::kStdout);
    sink.on_end = [state](const absl::Status& status) {
      state->End(status.ok() ? absl::StatusOr<int>(0) : status);
    };
    node->StreamLogs(context.name_space, container.pod_name(), options, context.loop,
                     std::move(sink), state->Keeping(&state->log));
  });
}

absl::StatusOr<NodeStream::Piece> NodeStream::Read(const http::Cancellation& cancellation,
                                                   absl::Duration timeout) {
  State& state = *state_;
  const MutexLock lock(&state.mutex);
  const bool ready = state.Await(cancellation, timeout, [&]() ABSL_NO_THREAD_SAFETY_ANALYSIS {
    return !state.pieces.empty() || state.end.has_value() || state.interrupted;
  });
  if (state.interrupted || cancellation.cancelled()) return absl::CancelledError();
  if (!ready) return absl::DeadlineExceededError("the node sent nothing");
  if (state.pieces.empty()) {
    SKIFF_RETURN_IF_ERROR(state.end->status());
    return Piece();
  }
  Piece piece = std::move(state.pieces.front());
  state.pieces.pop_front();
  state.queued_bytes -= piece.data.size();
  if (state.paused && state.pieces.empty()) {
    context_.loop->Post([state = state_] { state->Resume(); });
  }
  return piece;
}

absl::StatusOr<std::string> NodeStream::ReadResult(const http::Cancellation& cancellation) {
  while (true) {
    SKIFF_ASSIGN_OR_RETURN(Piece piece, Read(cancellation));
    if (piece.data.empty()) break;
    if (piece.from == Output::kStdout) return std::move(piece.data);
    error_text_ += piece.data;
  }
  const MutexLock lock(&state_->mutex);
  const int code = **state_->end;
  if (code == 0) return std::string();
  return absl::Status(static_cast<absl::StatusCode>(code), error_text_);
}

absl::StatusOr<std::string> NodeStream::ReadWholeResult(const http::Cancellation& cancellation) {
  std::string whole;
  while (true) {
    SKIFF_ASSIGN_OR_RETURN(const std::string piece, ReadResult(cancellation));
    if (piece.empty()) return whole;
    whole += piece;
  }
}

bool NodeStream::Write(std::string data) {
  State& state = *state_;
  const MutexLock lock(&state.mutex);
  const bool ready = state.Await(*context_.stopping, absl::InfiniteDuration(),
                                 [&]() ABSL_NO_THREAD_SAFETY_ANALYSIS {
                                   return !state.input_blocked || state.end.has_value();
                                 });
  if (!ready || state.end.has_value()) return false;
  state.input_blocked = true;
  context_.loop->Post([state = state_, data = std::move(data)]() mutable {
    if (state->process == nullptr || state->process->Write(std::move(data))) {
      state->SetInputBlocked(false);
    }
  });
  return true;
}

void NodeStream::CloseInput() {
  context_.loop->Post([state = state_] {
    if (state->process != nullptr) state->process->CloseInput();
  });
}

void NodeStream::Resize(uint16_t columns, uint16_t rows) {
  RunOnLoop(context_.loop, [&] { state_->process->Resize(columns, rows); });
}

void NodeStream::Interrupt() {
  const MutexLock lock(&state_->mutex);
  state_->interrupted = true;
  state_->changed.NotifyAll();
}

void NodeStream::DiscardOutput() {
  const MutexLock lock(&state_->mutex);
  state_->discards = true;
  state_->pieces.clear();
  state_->queued_bytes = 0;
  context_.loop->Post([state = state_] { state->Resume(); });
}

void NodeStream::ReceiveRest(absl::Duration timeout) {
  State& state = *state_;
  const MutexLock lock(&state.mutex);
  state.unbounded = true;
  if (state.paused) context_.loop->Post([state = state_] { state->Resume(); });
  state.Await(*context_.stopping, timeout,
              [&]() ABSL_NO_THREAD_SAFETY_ANALYSIS { return state.end.has_value(); });
}

absl::StatusOr<std::string> CallNode(const Context& context, const Container& container,
                                     const std::string& name, const ContainerCall& call,
                                     const http::Cancellation& cancellation) {
  SKIFF_ASSIGN_OR_RETURN(const auto stream, NodeStream::Call(context, container, name, call));
  return stream->ReadWholeResult(cancellation);
}

}  // namespace skiff::docker
