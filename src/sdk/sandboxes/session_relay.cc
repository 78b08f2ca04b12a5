#include "sdk/sandboxes/session_relay.h"

#include <fcntl.h>

#include <cerrno>
#include <set>

#include "absl/strings/str_cat.h"
#include "base/sandbox_words.h"
#include "base/status.h"
#include "base/uv_executor.h"
#include "loops/await.h"
#include "runtime/linux/descriptor_stream.h"
#include "runtime/linux/head/session_protocol.h"
#include "sdk/sandboxes/plain_session.h"
#include "sdk/shim/session_stream.h"

namespace skiff::sdk {

// The two streams of a session, on the loop. The loop's set owns it, and its sinks only refer to
// it.
struct SessionRelay::Relayed {
  enum Side { kNode, kSocket };
  std::unique_ptr<ProcessStream> streams[2];
  bool node_ended = false;
  bool node_has_answered = false;
  std::string early;    // What the node sent before the socket's stream was open.
  std::string failure;  // A frame that says why the node's stream ended without a session.

  void Forward(Side from, std::string data) {
    if (from == kNode) node_has_answered = true;
    if (streams[1 - from] == nullptr) {
      early += data;
    } else if (!streams[1 - from]->Write(std::move(data))) {
      streams[from]->PauseOutput(true);
    }
  }

  void EndSocket() {
    if (!failure.empty()) streams[kSocket]->Write(std::move(failure));
    streams[kSocket]->CloseInput();
    streams[kSocket]->PauseOutput(false);
  }
};

struct SessionRelay::RelayLoop {
  using Session = std::shared_ptr<Relayed>;

  ProcessSink SinkOf(const Session& session, Relayed::Side side) {
    const auto with = [weak = std::weak_ptr(session), side](auto body) {
      return [weak, side, body](auto... arguments) {
        const Session self = weak.lock();
        if (self == nullptr || self->streams[1 - side] == nullptr) return;
        body(self, *self->streams[side], *self->streams[1 - side], std::move(arguments)...);
      };
    };
    ProcessSink sink;
    sink.on_output = [weak = std::weak_ptr(session), side](Output, std::string data) {
      if (const Session self = weak.lock()) self->Forward(side, std::move(data));
    };
    sink.on_drained = with([](auto&, auto&, ProcessStream& other) { other.PauseOutput(false); });
    sink.on_output_end = with([](auto&, auto&, ProcessStream& other) { other.CloseInput(); });
    // The socket's stream ends last, once the client has got everything and has closed its end.
    sink.on_end = [this, weak = std::weak_ptr(session), side](const absl::StatusOr<int>& end) {
      const Session self = weak.lock();
      if (self == nullptr) return;
      if (side == Relayed::kSocket) return Drop(self);
      self->node_ended = true;
      if (!end.ok() && !self->node_has_answered) {
        const std::string text = absl::StrCat("0 ", end.status().message().substr(0, 4096));
        self->failure = FrameHeader(kFrameFailure, text.size()) + text;
      }
      if (self->streams[Relayed::kSocket] != nullptr) self->EndSocket();
    };
    return sink;
  }

  // A stream is not destroyed from within its own sink.
  void Drop(Session session) {
    sessions.erase(session);
    executor.Post([session = std::move(session)] {});
  }

  absl::Status Relay(const Session& session, UniqueFd socket) {
    runtime::StreamEnds ends;
    ends.input.Reset(fcntl(socket.get(), F_DUPFD_CLOEXEC, 0));
    if (!ends.input.valid()) return ErrnoStatus(errno, "relay a session");
    ends.output = std::move(socket);
    sessions.insert(session);
    descriptors->Open(std::move(ends), &executor, SinkOf(session, Relayed::kSocket),
                      [this, session](absl::StatusOr<std::unique_ptr<ProcessStream>> stream) {
                        if (!stream.ok()) return Drop(session);
                        session->streams[Relayed::kSocket] = *std::move(stream);
                        if (!session->early.empty()) {
                          session->Forward(Relayed::kNode, std::exchange(session->early, ""));
                        }
                        if (session->node_ended) session->EndSocket();
                      });
    return absl::OkStatus();
  }

  UvExecutor executor{"skiff-sessions"};
  std::unique_ptr<runtime::DescriptorStreams> descriptors =
      std::make_unique<runtime::DescriptorStreams>(&executor);
  std::set<Session> sessions;
};

SessionRelay::SessionRelay() = default;

SessionRelay::~SessionRelay() { Stop(); }

SessionRelay::RelayLoop* SessionRelay::Loop() {
  const MutexLock lock(&mutex_);
  if (loop_ == nullptr) loop_ = std::make_unique<RelayLoop>();
  return loop_.get();
}

absl::StatusOr<UniqueFd> SessionRelay::OpenPort(client::NodeApi* node, const corev1::Pod& pod,
                                                uint16_t port, client::PortSide side) {
  RelayLoop* const loop = Loop();
  UniqueFd ours;
  const auto theirs = std::make_shared<UniqueFd>();
  SKIFF_RETURN_IF_ERROR(MakeSessionSockets(&ours, theirs.get()));
  const auto opened = Await<bool>(nullptr, [&](client::Callback<bool> done) {
    auto session = std::make_shared<Relayed>();
    session->node_has_answered = true;  // A port's bytes have no frame for a failure.
    ProcessSink sink = loop->SinkOf(session, Relayed::kNode);
    node->OpenPort(pod.metadata().namespace_(), pod.metadata().name(), port, side, &loop->executor,
                   std::move(sink),
                   [loop, theirs, session, done = std::move(done)](
                       absl::StatusOr<std::unique_ptr<ProcessStream>> stream) mutable {
                     if (!stream.ok()) return std::move(done)(stream.status());
                     session->streams[Relayed::kNode] = *std::move(stream);
                     const absl::Status status = loop->Relay(session, std::move(*theirs));
                     std::move(done)(status.ok() ? absl::StatusOr<bool>(true) : status);
                   });
  });
  SKIFF_RETURN_IF_ERROR(opened.status());
  return ours;
}

absl::StatusOr<UniqueFd> SessionRelay::Open(client::NodeApi* node, const corev1::Pod& pod,
                                            const std::string& container, bool plain,
                                            const char* word) {
  RelayLoop* const loop = Loop();
  UniqueFd ours;
  const auto theirs = std::make_shared<UniqueFd>();
  SKIFF_RETURN_IF_ERROR(MakeSessionSockets(&ours, theirs.get()));
  ProcessRequest request;
  request.command = {word, pod.metadata().uid()};
  request.stdin = true;
  request.stderr = false;
  request.session_socket = theirs;
  const OpenContainerProcess open = [node, loop, container, name = pod.metadata().name(),
                                     name_space = pod.metadata().namespace_()](
                                        ProcessRequest wanted, ProcessSink sink,
                                        ProcessStarted started) {
    node->OpenProcess(name_space, name, container, std::move(wanted), &loop->executor,
                      std::move(sink), std::move(started));
  };
  const auto opened = Await<bool>(nullptr, [&](client::Callback<bool> done) {
    auto session = std::make_shared<Relayed>();
    ProcessSink sink = loop->SinkOf(session, Relayed::kNode);
    ProcessStarted started = [loop, theirs, session = std::move(session), done = std::move(done)](
                                 absl::StatusOr<std::unique_ptr<ProcessStream>> stream) mutable {
      absl::Status status = stream.status();
      if (status.ok() && theirs->valid()) {
        session->streams[Relayed::kNode] = *std::move(stream);
        status = loop->Relay(session, std::move(*theirs));
      }
      std::move(done)(status.ok() ? absl::StatusOr<bool>(true) : status);
    };
    if (plain) return OpenPlainSession(open, &loop->executor, std::move(sink), std::move(started));
    open(std::move(request), std::move(sink), std::move(started));
  });
  SKIFF_RETURN_IF_ERROR(opened.status());
  return ours;
}

void SessionRelay::Stop() {
  const MutexLock lock(&mutex_);
  if (loop_ == nullptr || loop_->descriptors == nullptr) return;
  loop_->descriptors.reset();
  loop_->executor.Post([loop = loop_.get()] { loop->sessions.clear(); });
  loop_->executor.Stop();  // It stays, because the nodes may still post to it.
}

}  // namespace skiff::sdk
