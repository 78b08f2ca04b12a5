#include "docker/streams/attach_routes.h"

#include <utility>
#include <vector>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "base/status.h"
#include "base/thread.h"
#include "docker/streams/log_routes.h"
#include "docker/streams/relay.h"

namespace skiff::docker {
namespace {

constexpr absl::Duration kLongestOutputTransfer = absl::Seconds(10);
constexpr absl::Duration kLongestWaitForScheduler = absl::Seconds(30);
// A client may send its input and disconnect before the daemon has seen the container start.
constexpr absl::Duration kLongestWaitForStart = absl::Seconds(10);

// These are the node's answers for a container that does not run.
bool MeansNotRunning(const absl::Status& status) {
  return absl::IsNotFound(status) || absl::IsInvalidArgument(status);
}

absl::StatusOr<ContainerPtr> AwaitNode(Containers& containers, const Container& container,
                                       const Exchange& exchange) {
  std::string why = "its pod has not been scheduled";
  const auto is_bound = [&why](const Container& now) {
    for (const auto& condition : now.pod().status().conditions()) {
      if (condition.type() == "PodScheduled" && !condition.message().empty()) {
        why = condition.message();
      }
    }
    return !now.pod().spec().node_name().empty();
  };
  auto bound = containers.Await(container.id, is_bound, kLongestWaitForScheduler,
                                [&] { return exchange.closed(); });
  if (!absl::IsDeadlineExceeded(bound.status())) return bound;
  return absl::UnavailableError(
      absl::StrCat("cannot attach to container ", container.name, ": ", why));
}

}  // namespace

AttachRoutes::AttachRoutes(const Context& context, Containers* containers)
    : context_(context), containers_(containers) {
  containers->AddHooks(this);
}

void AttachRoutes::AddRoutes(Router* router) {
  router->Add("POST", "/containers/{name}/attach", this, &AttachRoutes::Attach);
  router->Add("POST", "/containers/{name}/resize", this, &AttachRoutes::Resize);
  router->Add("GET", "/containers/{name}/attach/ws", [](Exchange&) {
    return absl::UnimplementedError(
        "attaching over a WebSocket is not supported: use POST /containers/ID/attach");
  });
}

// A start that has failed may never have reached the shim, which would end the output.
void AttachRoutes::AfterExit(const Container& container) {
  if (container.error.empty()) return;
  const MutexLock lock(&mutex_);
  for (const Attachment& each : attachments_) {
    if (each.container_id == container.id && each.output != nullptr) each.output->Interrupt();
  }
}

// The pod's shim holds the output that a slow client has not taken, and ends with the pod.
void AttachRoutes::BeforeRemove(const Container& container) {
  std::vector<Attachment> attached;
  {
    const MutexLock lock(&mutex_);
    for (const Attachment& each : attachments_) {
      if (each.container_id == container.id && each.output != nullptr) attached.push_back(each);
    }
  }
  for (const Attachment& each : attached) {
    if (each.run > container.runs_started) {
      each.output->Interrupt();
    } else {
      each.output->ReceiveRest(kLongestOutputTransfer);
    }
  }
}

absl::StatusOr<std::shared_ptr<NodeStream>> AttachRoutes::OpenOutput(Exchange& exchange,
                                                                     const Container& container) {
  ContainerCall call{.kind = ContainerCall::Kind::kAttachOutput};
  call.process.stdout = exchange.QueryBool("stdout");
  call.process.stderr = exchange.QueryBool("stderr");
  Settings host(container.host_config);
  const TerminalSize size = ReadConsoleSize(host).value_or(TerminalSize());
  call.columns = size.columns;
  call.rows = size.rows;
  if (container.running()) {
    auto output = NodeStream::Attach(context_, container, call.process);
    if (MeansNotRunning(output.status())) return nullptr;
    return output;
  }
  SKIFF_ASSIGN_OR_RETURN(const ContainerPtr bound, AwaitNode(*containers_, container, exchange));
  return NodeStream::Call(context_, *bound, kMainContainer, call);
}

absl::Status AttachRoutes::Attach(Exchange& exchange) {
  SKIFF_ASSIGN_OR_RETURN(const DetachKeys keys, DetachKeys::Parse(exchange.Query("detachKeys")));
  SKIFF_ASSIGN_OR_RETURN(const ContainerPtr container, containers_->Find(exchange.name()));
  SKIFF_RETURN_IF_ERROR(CheckNotPaused(*container));
  if (container->status == ContainerStatus::kRestarting) return CheckRunning(*container);
  const bool wants_logs = exchange.QueryBool("logs");
  const bool wants_stream = exchange.QueryBool("stream");
  // Following the log joins old and new output without a gap or an overlap, but has whole lines
  // only, which does not suit a dialogue.
  client::LogOptions logs;
  logs.omit_stdout = !exchange.QueryBool("stdout");
  logs.omit_stderr = !exchange.QueryBool("stderr");
  logs.follow = wants_logs && wants_stream && container->running() && !container->tty &&
                !(container->open_stdin && exchange.QueryBool("stdin"));
  Attachment attachment{container->id, container->runs_ended + 1, nullptr};
  if (wants_stream && !logs.follow) {
    SKIFF_ASSIGN_OR_RETURN(attachment.output, OpenOutput(exchange, *container));
  }
  std::shared_ptr<NodeStream> log;
  if (wants_logs) {
    SKIFF_ASSIGN_OR_RETURN(log, OpenContainerLog(context_, *container, logs));
  }
  std::list<Attachment>::iterator entry;
  {
    const MutexLock lock(&mutex_);
    entry = attachments_.insert(attachments_.end(), attachment);
  }
  const absl::Cleanup unregister = [&] {
    const MutexLock lock(&mutex_);
    attachments_.erase(entry);
  };
  containers_->Emit(*container, "attach");
  SKIFF_RETURN_IF_ERROR(exchange.Hijack(StreamType(exchange, container->tty)));
  SKIFF_RETURN_IF_ERROR(
      RelayLog(log.get(), {.raw = container->tty}, absl::InfiniteFuture(), exchange));
  if (attachment.output == nullptr) return absl::OkStatus();
  return Relay(exchange, *container, attachment, keys);
}

absl::Status AttachRoutes::Relay(Exchange& exchange, const Container& container,
                                 const Attachment& attachment, const DetachKeys& keys) {
  NodeStream& output = *attachment.output;
  if (!container.open_stdin || !exchange.QueryBool("stdin")) {
    return RelayOutput(output, container.tty, exchange);
  }
  http::Cancellation wait_is_over(context_.stopping);
  Executor::Task feed = [&] {
    const auto started = containers_->Await(
        container.id, [&](const Container& now) { return now.runs_started >= attachment.run; },
        absl::InfiniteDuration(), [&] { return wait_is_over.cancelled(); });
    wait_is_over.Cancel();
    if (!started.ok() || (*started)->runs_ended >= attachment.run) return;
    if (FeedInput(exchange, **started, keys)) output.Interrupt();
  };
  SKIFF_ASSIGN_OR_RETURN(const auto feeder, TaskThread::Start(&feed));
  const absl::Status relayed = RelayOutput(output, container.tty, exchange);
  output.DiscardOutput();
  exchange.CloseWrite();
  if (exchange.closed()) {
    wait_is_over.Sleep(kLongestWaitForStart);
  } else {
    exchange.CloseRead();
  }
  wait_is_over.Cancel();
  return relayed;
}

bool AttachRoutes::FeedInput(Exchange& exchange, const Container& container,
                             const DetachKeys& keys) {
  const auto input = NodeStream::Attach(
      context_, container,
      {.command = {}, .stdin = true, .stdout = false, .stderr = false, .ends_with_input = true});
  if (!input.ok()) return !MeansNotRunning(input.status());
  const InputEnd end =
      RelayInput(exchange, container.tty ? std::optional(keys) : std::nullopt, **input);
  (*input)->CloseInput();
  // The stream ends when the container has all of the input, or has ended.
  (*input)->Read(*context_.stopping).IgnoreError();
  if (end == InputEnd::kDetached) containers_->Emit(container, "detach");
  // As with Docker, the end of the input ends the attachment unless it closes the container's.
  return end == InputEnd::kDetached ||
         (end == InputEnd::kClosed && !container.stdin_once && !container.tty);
}

absl::Status AttachRoutes::ResizeTerminal(const Container& container, TerminalSize size) {
  const ContainerCall call{
      .kind = ContainerCall::Kind::kResizeTerminal, .columns = size.columns, .rows = size.rows};
  return CallNode(context_, container, kMainContainer, call, *context_.stopping).status();
}

// A container that had a client before its start has the size from its first instruction on.
void AttachRoutes::AfterStart(const Container& container) {
  Settings host(container.host_config);
  const std::optional<TerminalSize> size = ReadConsoleSize(host);
  if (!container.tty || !container.running() || !size) return;
  const absl::Status resized = ResizeTerminal(container, *size);
  if (resized.ok() || absl::IsAborted(resized)) return;
  context_.log.Warning("container %s: cannot apply ConsoleSize: %s", container.name,
                       resized.message());
}

absl::Status AttachRoutes::Resize(Exchange& exchange) {
  SKIFF_ASSIGN_OR_RETURN(const TerminalSize size, ReadTerminalSize(exchange));
  SKIFF_ASSIGN_OR_RETURN(const ContainerPtr container, containers_->Find(exchange.name()));
  SKIFF_RETURN_IF_ERROR(CheckRunning(*container));
  if (container->tty) SKIFF_RETURN_IF_ERROR(ResizeTerminal(*container, size));
  containers_->Emit(*container, "resize",
                    {{"height", absl::StrCat(size.rows)}, {"width", absl::StrCat(size.columns)}});
  return exchange.Send(200);
}

}  // namespace skiff::docker
