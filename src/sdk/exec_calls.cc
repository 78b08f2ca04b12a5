// Exec without HTTP: straight to the kubelet of the pod's node.
#include "absl/strings/str_cat.h"
#include "base/callback.h"
#include "base/status.h"
#include "loops/await.h"
#include "sdk/pods/exec_wait.h"
#include "sdk/pods/workload_pods.h"
#include "sdk/workload_calls.h"

namespace skiff::sdk {
namespace {

// Destroys the stream on its loop, and waits, so that no callback runs afterwards.
class ExecSubscription final : public Subscription {
 public:
  ExecSubscription(Executor* loop, std::unique_ptr<ProcessStream> stream)
      : loop_(loop), stream_(std::move(stream)) {}
  ~ExecSubscription() override {
    Await<bool>(loop_, [this](client::Callback<bool> done) {
      loop_->Post([stream = std::move(stream_), done = std::move(done)]() mutable {
        stream.reset();
        std::move(done)(true);
      });
    }).IgnoreError();
  }

 private:
  Executor* const loop_;
  std::unique_ptr<ProcessStream> stream_;
};

absl::StatusOr<std::unique_ptr<Subscription>> OpenExecStream(Objects& objects,
                                                             client::NodeDirectory* nodes,
                                                             Executor* loop, const ExecQuery& query,
                                                             ProcessSink sink) {
  if (query.command.empty()) return absl::InvalidArgumentError("cannot exec: the command is empty");
  SKIFF_ASSIGN_OR_RETURN(const api::ObjectPtr found,
                         FindTargetPod(objects, query.name_space, query.pod, query.container));
  const auto& pod = found->As<corev1::Pod>();
  const std::string& name = pod.metadata().name();
  SKIFF_ASSIGN_OR_RETURN(const std::string container, ChooseContainer(pod, query.container));
  const absl::Status not_running = absl::FailedPreconditionError(
      absl::StrCat("cannot exec: container ", container, " of pod ", name, " is not running"));
  if (pod.spec().node_name().empty()) return not_running;
  client::NodeApi* node = nodes->Find(pod.spec().node_name());
  if (node == nullptr) {
    return absl::UnavailableError(
        absl::StrCat("node ", pod.spec().node_name(), " cannot be reached"));
  }
  ProcessRequest request;
  request.command = query.command;
  auto stream = Await<std::unique_ptr<ProcessStream>>(
      loop, [&](client::Callback<std::unique_ptr<ProcessStream>> started) {
        node->OpenProcess(query.name_space, name, container, std::move(request), loop,
                          std::move(sink), std::move(started));
      });
  if (stream.ok()) return std::make_unique<ExecSubscription>(loop, *std::move(stream));
  if (absl::IsInvalidArgument(stream.status()) || absl::IsNotFound(stream.status())) {
    return not_running;
  }
  if (!absl::IsFailedPrecondition(stream.status())) return stream.status();
  return absl::InvalidArgumentError(
      absl::StrCat("cannot exec in pod ", name, ": ", stream.status().message()));
}

}  // namespace

absl::StatusOr<std::unique_ptr<Subscription>> WorkloadCalls::StartExec(
    const ExecQuery& query, std::function<void(bool, std::string)> on_output,
    std::function<void(absl::StatusOr<int>)> on_end) {
  if (on_output == nullptr || on_end == nullptr) {
    return absl::InvalidArgumentError("on_output and on_end: want functions");
  }
  struct Progress {
    bool open = true;
    int exit_code = 0;
  };
  const auto progress = std::make_shared<Progress>();
  const auto report = [progress, on_end = std::move(on_end)](const absl::Status& status) {
    on_end(status.ok() ? absl::StatusOr<int>(progress->exit_code) : status);
  };
  absl::StatusOr<std::unique_ptr<Subscription>> subscription;
  SKIFF_RETURN_IF_ERROR(WithParts([&](const OpenParts& parts) {
    subscription = parts.streams.Open(report, [&](const OpenStreams::OnEnd& end) {
      ProcessSink sink;
      sink.on_end = [progress, end](const absl::StatusOr<int>& exit_code) {
        if (!std::exchange(progress->open, false)) return;
        progress->exit_code = exit_code.value_or(0);
        end(exit_code.status());
      };
      sink.on_output = [progress, on_output, fail = sink.on_end](Output from, std::string data) {
        if (!progress->open) return;
        const absl::Status heard = CallHost([&] {
          on_output(from == Output::kStderr, std::move(data));
          return absl::OkStatus();
        });
        if (!heard.ok()) fail(heard);
      };
      return OpenExecStream(parts.objects, parts.nodes, parts.loop, query, std::move(sink));
    });
    return subscription.status();
  }));
  return subscription;
}

absl::StatusOr<ExecResult> WorkloadCalls::Exec(const ExecQuery& query, absl::Duration timeout) {
  return AsSleeper(
      [&] { return AwaitItem(*WaitForExec(this, query, timeout, /*read_pod=*/false)); });
}

}  // namespace skiff::sdk
