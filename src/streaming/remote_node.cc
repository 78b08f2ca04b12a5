#include "streaming/remote_node.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "api/errors.h"
#include "base/big_endian.h"
#include "streaming/channel.h"
#include "streaming/node_request.h"

namespace skiff::streaming {
namespace {

// The caller's side of one stream. It lives on the caller's executor, owned by its channel's
// handlers until it ends.
class RemoteCall : public std::enable_shared_from_this<RemoteCall> {
 public:
  using Started = absl::AnyInvocable<void(absl::StatusOr<std::shared_ptr<RemoteCall>>) &&>;

  RemoteCall(std::shared_ptr<KubeletDialer> dialer, Executor* executor, ProcessSink sink,
             Started started)
      : dialer_(std::move(dialer)),
        executor_(executor),
        channel_(std::make_shared<Channel>(executor)),
        sink_(std::move(sink)),
        started_(std::move(started)) {}

  void Begin(const absl::StatusOr<KubeletEndpoint>& endpoint, NodeRequest request) {
    node_ = request.node;
    if (!endpoint.ok()) return End(Unreachable(endpoint.status()));
    request.caller = endpoint->caller;
    const std::weak_ptr<Channel> channel = channel_;
    id_ = dialer_->Open(*endpoint, RequestHead(request),
                        {executor_,
                         [channel](const std::string& bytes) {
                           if (const auto open = channel.lock()) open->OnBytes(bytes);
                         },
                         [channel](absl::Status why) {
                           if (const auto open = channel.lock())
                             open->OnDisconnected(std::move(why));
                         }});
    const auto self = shared_from_this();
    channel_->Start(
        {[self](std::string bytes) { self->dialer_->Write(self->id_, std::move(bytes)); },
         [self](FrameType type, std::string payload) { self->OnFrame(type, std::move(payload)); },
         [self] {
           if (self->sink_.on_drained) self->sink_.on_drained();
         },
         [self](const absl::Status& why) { self->End(self->Unreachable(why)); }});
  }

  Channel& channel() { return *channel_; }

  // The sink may be running, and may own the caller's handle, so it is released in a later task.
  void Close() {
    if (std::exchange(closed_, true)) return;
    dialer_->Close(id_);
    executor_->Post([self = shared_from_this()] { self->sink_ = {}; });
    channel_->Close();
  }

 private:
  absl::Status Unreachable(const absl::Status& why) const {
    return api::ServiceUnavailable(
        absl::StrCat("node ", node_, " cannot be reached: ", why.message()));
  }

  void OnFrame(FrameType type, std::string payload) {
    if (type == FrameType::kEnd) return End(DecodeEnd(payload));
    if (started_ != nullptr) {
      if (type == FrameType::kStarted) std::exchange(started_, nullptr)(shared_from_this());
    } else if (type == FrameType::kDataEnd) {
      if (sink_.on_output_end) sink_.on_output_end();
    } else if ((type == FrameType::kData || type == FrameType::kErrorData) && !payload.empty()) {
      sink_.on_output(type == FrameType::kData ? Output::kStdout : Output::kStderr,
                      std::move(payload));
    }
  }

  void End(absl::StatusOr<int> end) {
    Close();
    if (started_ == nullptr) return sink_.on_end(std::move(end));
    std::exchange(started_, nullptr)(
        end.ok() ? absl::InternalError("the kubelet ended a stream that it had not started")
                 : end.status());
  }

  const std::shared_ptr<KubeletDialer> dialer_;
  Executor* const executor_;
  const std::shared_ptr<Channel> channel_;
  ProcessSink sink_;
  Started started_;  // Null once it was called.
  std::string node_;
  KubeletDialer::ConnectionId id_ = 0;
  bool closed_ = false;
};

class RemoteStream final : public ProcessStream, public client::LogStream {
 public:
  explicit RemoteStream(std::shared_ptr<RemoteCall> call) : call_(std::move(call)) {}
  ~RemoteStream() override { call_->Close(); }

  bool Write(std::string data) override { return call_->channel().Send(FrameType::kData, data); }
  void CloseInput() override { call_->channel().Send(FrameType::kDataEnd); }
  void PauseOutput(bool paused) override { call_->channel().Pause(paused); }
  void Pause(bool paused) override { PauseOutput(paused); }
  void Resize(uint16_t columns, uint16_t rows) override {
    std::string size;
    PutBigEndian(columns, &size);
    PutBigEndian(rows, &size);
    call_->channel().Send(FrameType::kResize, size);
  }

 private:
  const std::shared_ptr<RemoteCall> call_;
};

class RemoteNode final : public client::NodeApi {
 public:
  RemoteNode(std::string name, ResolveKubelet resolve, std::shared_ptr<KubeletDialer> dialer)
      : name_(std::move(name)), resolve_(std::move(resolve)), dialer_(std::move(dialer)) {}

  void StreamLogs(const std::string& pod_namespace, const std::string& pod_name,
                  client::LogOptions options, Executor* reply_on, client::LogSink sink,
                  absl::AnyInvocable<void(absl::StatusOr<std::unique_ptr<client::LogStream>>) &&>
                      started) override {
    NodeRequest request = RequestFor(NodeRequest::Kind::kLogs, pod_namespace, pod_name);
    request.logs = std::move(options);
    ProcessSink adapted;
    adapted.on_output = [on_data = std::move(sink.on_data)](Output, std::string data) {
      on_data(std::move(data));
    };
    adapted.on_end = [on_end = std::move(sink.on_end)](const absl::StatusOr<int>& end) {
      on_end(end.status());
    };
    Call(std::move(request), reply_on, std::move(adapted), std::move(started));
  }

  void OpenProcess(const std::string& pod_namespace, const std::string& pod_name,
                   const std::string& container, ProcessRequest process, Executor* reply_on,
                   ProcessSink sink, ProcessStarted started) override {
    NodeRequest request = RequestFor(NodeRequest::Kind::kProcess, pod_namespace, pod_name);
    request.container = container;
    request.process = std::move(process);
    Call(std::move(request), reply_on, std::move(sink), std::move(started));
  }

  void OpenPort(const std::string& pod_namespace, const std::string& pod_name, uint16_t port,
                client::PortSide side, Executor* reply_on, ProcessSink sink,
                ProcessStarted started) override {
    NodeRequest request = RequestFor(NodeRequest::Kind::kPort, pod_namespace, pod_name);
    request.port = port;
    request.side = side;
    Call(std::move(request), reply_on, std::move(sink), std::move(started));
  }

  void ExportContainer(const std::string& pod_namespace, const std::string& pod_name,
                       const std::string& container, const std::string& layer, Executor* reply_on,
                       ProcessSink sink, ProcessStarted started) override {
    NodeRequest request = RequestFor(NodeRequest::Kind::kExport, pod_namespace, pod_name);
    request.container = container;
    request.layer = layer;
    Call(std::move(request), reply_on, std::move(sink), std::move(started));
  }

  void OpenContainerCall(const std::string& pod_namespace, const std::string& pod_name,
                         const std::string& container, const ContainerCall& call,
                         Executor* reply_on, ProcessSink sink, ProcessStarted started) override {
    NodeRequest request = RequestFor(NodeRequest::Kind::kCall, pod_namespace, pod_name);
    request.container = container;
    request.process = call.process;
    request.call = call;
    Call(std::move(request), reply_on, std::move(sink), std::move(started));
  }

  void ReadStats(Executor* reply_on, client::StatsCallback done) override {
    ReadWhole(RequestFor(NodeRequest::Kind::kStats, "", ""), reply_on,
              [done = std::move(done)](const absl::StatusOr<std::string>& summary) {
                done(summary.ok() ? client::ParseSummary(*summary) : summary.status());
              });
  }

  void ReadReport(const std::string& path, Executor* reply_on,
                  client::ReportCallback done) override {
    NodeRequest request = RequestFor(NodeRequest::Kind::kReport, "", "");
    request.report = path;
    ReadWhole(std::move(request), reply_on, done);
  }

 private:
  void ReadWhole(NodeRequest request, Executor* reply_on, const client::ReportCallback& done) {
    constexpr size_t kLargestReportBytes = 16 << 20;
    struct Reading {
      std::string body;
      std::unique_ptr<ProcessStream> stream;
    };
    // The call's sink owns the reading, and the call releases its sink when it ends.
    const auto reading = std::make_shared<Reading>();
    ProcessSink sink;
    sink.on_output = [reading](Output, const std::string& data) {
      if (reading->body.size() <= kLargestReportBytes) reading->body += data;
    };
    sink.on_end = [reading, done](const absl::StatusOr<int>& end) {
      reading->stream.reset();
      if (!end.ok()) return done(end.status());
      if (reading->body.size() <= kLargestReportBytes) return done(std::move(reading->body));
      done(absl::ResourceExhaustedError("the kubelet's response is larger than 16 MiB"));
    };
    Call(std::move(request), reply_on, std::move(sink),
         ProcessStarted([reading, done](absl::StatusOr<std::unique_ptr<ProcessStream>> stream) {
           if (!stream.ok()) return done(stream.status());
           reading->stream = *std::move(stream);
         }));
  }

  NodeRequest RequestFor(NodeRequest::Kind kind, const std::string& pod_namespace,
                         const std::string& pod_name) const {
    NodeRequest request;
    request.kind = kind;
    request.node = name_;
    request.pod_namespace = pod_namespace;
    request.pod = pod_name;
    return request;
  }

  template <typename Stream>
  void Call(NodeRequest request, Executor* reply_on, ProcessSink sink,
            absl::AnyInvocable<void(absl::StatusOr<std::unique_ptr<Stream>>) &&> started) {
    auto call = std::make_shared<RemoteCall>(
        dialer_, reply_on, std::move(sink),
        [started = std::move(started)](absl::StatusOr<std::shared_ptr<RemoteCall>> open) mutable {
          if (!open.ok()) return std::move(started)(open.status());
          std::move(started)(std::unique_ptr<Stream>(new RemoteStream(*std::move(open))));
        });
    reply_on->Post([call = std::move(call), endpoint = resolve_(), request = std::move(request)] {
      call->Begin(endpoint, request);
    });
  }

  const std::string name_;
  const ResolveKubelet resolve_;
  const std::shared_ptr<KubeletDialer> dialer_;
};

}  // namespace

std::unique_ptr<client::NodeApi> MakeRemoteNode(std::string name, ResolveKubelet resolve,
                                                std::shared_ptr<KubeletDialer> dialer) {
  return std::make_unique<RemoteNode>(std::move(name), std::move(resolve), std::move(dialer));
}

}  // namespace skiff::streaming
