#include "sdk/pods/log_stream.h"

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "apiserver/http/pod_host.h"
#include "base/callback.h"
#include "base/notification.h"
#include "base/status.h"
#include "loops/await.h"
#include "sdk/objects/open_streams.h"
#include "sdk/pods/workload_pods.h"

namespace skiff::sdk {
namespace {

// Pauses a stream while its reader is far behind. Only the loop uses it.
struct LogFlow {
  static constexpr int64_t kMostUnreadBytes = 4 << 20;

  void Adjust() {
    const bool behind = read.has_value() && delivered - *read > kMostUnreadBytes;
    if (stream != nullptr && std::exchange(paused, behind) != behind) stream->Pause(behind);
  }

  client::LogStream* stream = nullptr;
  int64_t delivered = 0;
  std::optional<int64_t> read;  // Nothing unless the reader reports its progress.
  bool paused = false;
};

// Destroys the stream on its loop, and waits, so that no callback runs afterwards.
class LogSubscription final : public PacedSubscription {
 public:
  LogSubscription(Executor* loop, std::unique_ptr<client::LogStream> stream,
                  std::shared_ptr<bool> open, std::shared_ptr<LogFlow> flow)
      : loop_(loop), stream_(std::move(stream)), open_(std::move(open)), flow_(std::move(flow)) {}

  void SetBytesRead(int64_t total) override {
    if (flow_ == nullptr) return;
    loop_->Post([flow = flow_, open = open_, stream = stream_.get(), total] {
      if (!*open) return;
      flow->stream = stream;
      flow->read = total;
      flow->Adjust();
    });
  }

  ~LogSubscription() override {
    struct Gate {
      Notification passed;
    };
    struct Opener {
      std::shared_ptr<Gate> gate;
      ~Opener() {
        if (gate != nullptr) gate->passed.Notify();
      }
    };
    auto gate = std::make_shared<Gate>();
    auto opener = std::make_unique<Opener>();
    opener->gate = gate;
    loop_->Post([stream = std::move(stream_), open = open_, opener = std::move(opener)]() mutable {
      *open = false;
      stream.reset();
    });
    gate->passed.WaitForNotification();
  }

 private:
  Executor* const loop_;
  std::unique_ptr<client::LogStream> stream_;
  std::shared_ptr<bool> open_;
  const std::shared_ptr<LogFlow> flow_;  // May be null.
};

struct LogSource {
  client::NodeApi* node;
  std::string pod;
  std::string container;
  bool checked = true;  // Whether the pod is known to have that container.
};

absl::StatusOr<LogSource> FindLogSource(Objects& objects, client::NodeDirectory* nodes,
                                        bool connected, const LogQuery& query) {
  // The right to read pods/log is enough for that.
  if (connected && !absl::StrContains(query.pod, '/')) {
    return LogSource{nodes->Find(""), query.pod, query.container, /*checked=*/false};
  }
  SKIFF_ASSIGN_OR_RETURN(const api::ObjectPtr found,
                         FindTargetPod(objects, query.name_space, query.pod, query.container));
  const auto& pod = found->As<corev1::Pod>();
  if (pod.spec().node_name().empty()) {
    return absl::FailedPreconditionError(
        absl::StrCat("pod ", query.pod, " does not have a host assigned"));
  }
  client::NodeApi* node = nodes->Find(pod.spec().node_name());
  if (node == nullptr) {
    return absl::UnavailableError(
        absl::StrCat("node ", pod.spec().node_name(), " cannot be reached"));
  }
  std::string container = query.container;
  if (container.empty() && query.pod != pod.metadata().name()) {
    container = DefaultContainerOf(pod);
  } else if (container.empty()) {
    if (pod.spec().containers_size() != 1) {
      return absl::InvalidArgumentError(
          absl::StrCat("a container name must be specified for pod ", query.pod));
    }
    container = pod.spec().containers(0).name();
  } else if (!apiserver::http::ContainerOf(pod, container).ok()) {
    return absl::NotFoundError(
        absl::StrCat("container ", container, " is not valid for pod ", query.pod));
  }
  return LogSource{node, pod.metadata().name(), container};
}

// Tells apart the requests that are refused with 400 BadRequest.
absl::Status ClassifyLogRefusal(const absl::Status& status, bool checked) {
  if (!absl::IsInvalidArgument(status)) return status;
  if (!checked && absl::StrContains(status.message(), "is not valid for pod")) {
    return absl::NotFoundError(status.message());
  }
  if (!checked && absl::StrContains(status.message(), "container name must be")) return status;
  // It is right to ask, only too early: the container is still waiting to start.
  return absl::FailedPreconditionError(status.message());
}

}  // namespace

absl::StatusOr<std::unique_ptr<Subscription>> StartLogs(Objects& objects,
                                                        client::NodeDirectory* nodes,
                                                        Executor* loop, bool connected,
                                                        const LogQuery& query,
                                                        std::function<void(std::string)> on_data,
                                                        std::function<void(absl::Status)> on_end) {
  SKIFF_ASSIGN_OR_RETURN(const LogSource source, FindLogSource(objects, nodes, connected, query));
  client::LogOptions options;
  options.container = source.container;
  options.follow = query.follow;
  options.previous = query.previous;
  options.tail_lines = query.tail_lines;
  options.offset_bytes = query.offset_bytes;
  options.omit_stdout = query.omit_stdout;
  options.omit_stderr = query.omit_stderr;
  auto open = std::make_shared<bool>(true);
  // An embedded log is read at once, because its pod may be deleted before the reader catches up.
  auto flow = connected ? std::make_shared<LogFlow>() : nullptr;
  client::LogSink sink;
  sink.on_end = [open, on_end = std::move(on_end)](absl::Status status) {
    if (std::exchange(*open, false)) on_end(std::move(status));
  };
  sink.on_data = [open, flow, on_data = std::move(on_data), end = sink.on_end](std::string data) {
    if (!*open) return;
    if (flow != nullptr) {
      flow->delivered += std::ssize(data);
      flow->Adjust();
    }
    const absl::Status heard = CallHost([&] {
      on_data(std::move(data));
      return absl::OkStatus();
    });
    if (!heard.ok()) end(heard);
  };
  auto stream = Await<std::unique_ptr<client::LogStream>>(
      loop, [&](client::Callback<std::unique_ptr<client::LogStream>> started) {
        source.node->StreamLogs(query.name_space, source.pod, std::move(options), loop,
                                std::move(sink), std::move(started));
      });
  SKIFF_RETURN_IF_ERROR(ClassifyLogRefusal(stream.status(), source.checked));
  return std::make_unique<LogSubscription>(loop, *std::move(stream), std::move(open),
                                           std::move(flow));
}

}  // namespace skiff::sdk
