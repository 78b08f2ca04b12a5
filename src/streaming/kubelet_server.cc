#include "streaming/kubelet_server.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include <array>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "base/big_endian.h"
#include "base/run_on_loop.h"
#include "base/status.h"
#include "client/remote/worker_protocol.h"
#include "http/bind.h"
#include "streaming/channel.h"
#include "streaming/client_hello.h"
#include "streaming/node_request.h"

namespace skiff::streaming {
namespace {

// An exec command is in the request line, and percent-encoding can triple what the API accepted.
constexpr size_t kKubeletHeaderBytes = 256 << 10;

// Connects one upgraded connection to a stream of the node. The connection owns it.
class ServedStream final : public http::DuplexUser,
                           public std::enable_shared_from_this<ServedStream> {
 public:
  ServedStream(Executor* loop, std::shared_ptr<http::Duplex> connection)
      : loop_(loop),
        connection_(std::move(connection)),
        channel_(std::make_shared<Channel>(loop)) {}

  void Start(client::NodeDirectory* nodes, const NodeRequest& request, const CheckCaller& check) {
    const auto self = shared_from_this();
    channel_->Start(
        {[self](std::string bytes) { self->connection_->Write(std::move(bytes)); },
         [self](FrameType type, std::string data) { self->OnFrame(type, std::move(data)); },
         [self] { self->PauseSource(false); },
         [self](const absl::Status&) { self->connection_->Close(); }});
    connection_->Use(self);
    check(request.caller, [self, nodes, request](bool own_cluster) {
      if (self->released_) return;
      if (own_cluster) return self->Open(nodes->Find(request.node), request);
      self->End(absl::UnavailableError(absl::StrCat(
          "node ", request.node, " does not report to this cluster: it reaches no server, or ",
          "belongs to another copy of the cluster")));
    });
  }

 private:
  void Open(client::NodeApi* node, const NodeRequest& request) {
    const auto self = shared_from_this();
    if (node == nullptr) {
      return End(absl::UnavailableError(
          absl::StrCat("node ", request.node, " does not run behind this kubelet address")));
    }
    if (request.kind == NodeRequest::Kind::kLogs) return OpenLogs(node, request);
    if (request.kind == NodeRequest::Kind::kStats) return SendStats(node);
    if (request.kind == NodeRequest::Kind::kReport) {
      return node->ReadReport(
          request.report, loop_,
          [self](const absl::StatusOr<std::string>& body) { self->SendWhole(body); });
    }
    ProcessSink sink;
    sink.on_output = [self](Output from, const std::string& data) {
      self->SendData(from == Output::kStderr ? FrameType::kErrorData : FrameType::kData, data);
    };
    sink.on_output_end = [self] { self->channel_->Send(FrameType::kDataEnd); };
    sink.on_drained = [self] { self->channel_->Pause(false); };
    sink.on_end = [self](const absl::StatusOr<int>& end) { self->End(end); };
    auto started = [self](absl::StatusOr<std::unique_ptr<ProcessStream>> stream) {
      self->OnStarted(std::move(stream), &self->process_);
    };
    if (request.kind == NodeRequest::Kind::kExport) {
      return node->ExportContainer(request.pod_namespace, request.pod, request.container,
                                   request.layer, loop_, std::move(sink), std::move(started));
    }
    if (request.kind == NodeRequest::Kind::kCall) {
      return node->OpenContainerCall(request.pod_namespace, request.pod, request.container,
                                     request.call, loop_, std::move(sink), std::move(started));
    }
    if (request.kind == NodeRequest::Kind::kPort) {
      return node->OpenPort(request.pod_namespace, request.pod, request.port, request.side, loop_,
                            std::move(sink), std::move(started));
    }
    node->OpenProcess(request.pod_namespace, request.pod, request.container, request.process, loop_,
                      std::move(sink), std::move(started));
  }

  void OnBytes(absl::string_view bytes) override { channel_->OnBytes(bytes); }
  void OnInputEnd() override { connection_->Close(); }
  void OnWritten() override {}
  void OnClosed() override { Release(); }

  void OpenLogs(client::NodeApi* node, const NodeRequest& request) {
    const auto self = shared_from_this();
    client::LogSink sink;
    sink.on_data = [self](const std::string& data) { self->SendData(FrameType::kData, data); };
    sink.on_end = [self](const absl::Status& end) {
      self->End(end.ok() ? absl::StatusOr<int>(0) : end);
    };
    node->StreamLogs(request.pod_namespace, request.pod, request.logs, loop_, std::move(sink),
                     [self](absl::StatusOr<std::unique_ptr<client::LogStream>> stream) {
                       self->OnStarted(std::move(stream), &self->logs_);
                     });
  }

  void SendStats(client::NodeApi* node) {
    node->ReadStats(loop_, [self = shared_from_this()](absl::StatusOr<client::NodeStats> stats) {
      if (!stats.ok()) return self->End(stats.status());
      self->SendWhole(client::SummaryJson(*stats));
    });
  }

  void SendWhole(const absl::StatusOr<std::string>& body) {
    if (!body.ok()) return End(body.status());
    if (released_) return;
    channel_->Send(FrameType::kStarted);
    channel_->Send(FrameType::kData, *body);
    End(0);
  }

  template <typename Stream>
  void OnStarted(absl::StatusOr<std::unique_ptr<Stream>> stream, std::unique_ptr<Stream>* slot) {
    if (!stream.ok()) return End(stream.status());
    if (released_) return;
    *slot = *std::move(stream);
    channel_->Send(FrameType::kStarted);
  }

  void OnFrame(FrameType type, std::string payload) {
    if (process_ == nullptr) return;
    if (type == FrameType::kData) {
      if (!process_->Write(std::move(payload))) channel_->Pause(true);
    } else if (type == FrameType::kDataEnd) {
      process_->CloseInput();
    } else if (type == FrameType::kResize && payload.size() >= 2 * sizeof(uint16_t)) {
      absl::string_view size = payload;
      const auto columns = TakeBigEndian<uint16_t>(&size);
      process_->Resize(columns, TakeBigEndian<uint16_t>(&size));
    }
  }

  void SendData(FrameType type, const std::string& data) {
    if (!channel_->Send(type, data)) PauseSource(true);
  }

  void PauseSource(bool paused) {
    if (process_ != nullptr) process_->PauseOutput(paused);
    if (logs_ != nullptr) logs_->Pause(paused);
  }

  void End(const absl::StatusOr<int>& end) {
    if (released_) return;
    channel_->Send(FrameType::kEnd, EncodeEnd(end));
    Release();
    connection_->Finish();
  }

  // A stream may be inside a call of its sink, so it is destroyed in a later task.
  void Release() {
    released_ = true;
    loop_->Post(
        [self = shared_from_this(), process = std::move(process_), logs = std::move(logs_)] {});
    channel_->Close();
  }

  Executor* const loop_;
  const std::shared_ptr<http::Duplex> connection_;
  const std::shared_ptr<Channel> channel_;
  std::unique_ptr<ProcessStream> process_;
  std::unique_ptr<client::LogStream> logs_;
  bool released_ = false;
};

void ServeKubeletRequest(http::Exchange& exchange, Executor* loop, client::NodeDirectory* nodes,
                         const CheckCaller& check) {
  if (exchange.tls() == nullptr || exchange.tls()->peer_common_name() != kKubeletClientName) {
    return http::SendText(exchange, 403, "only the API server may call the kubelet\n");
  }
  const auto request = ParseNodeRequest(exchange.request());
  if (!request.ok()) {
    return http::SendText(exchange, absl::IsNotFound(request.status()) ? 404 : 400,
                          absl::StrCat(request.status().message(), "\n"));
  }
  if (!exchange.request().HeaderHas("upgrade", kChannelProtocol)) {
    return http::SendText(exchange, 400,
                          absl::StrCat("upgrade to ", kChannelProtocol, " required\n"));
  }
  http::Response head;
  head.headers.emplace_back("Connection", "Upgrade");
  head.headers.emplace_back("Upgrade", kChannelProtocol);
  std::shared_ptr<http::Duplex> connection = exchange.Upgrade(std::move(head));
  if (connection == nullptr) return;
  std::make_shared<ServedStream>(loop, std::move(connection))->Start(nodes, *request, check);
}

absl::StatusOr<TlsContext> KubeletServerTls(const TlsIdentity& identity,
                                            const std::string& ca_pem) {
  TlsOptions options;
  options.identity = identity;
  options.authorities_pem = ca_pem;
  return TlsContext::Make(options);
}

http::ConnectionLimits KubeletLimits() {
  http::ConnectionLimits limits;
  limits.parser.header_bytes = kKubeletHeaderBytes;
  return limits;
}

}  // namespace

absl::StatusOr<KubeletSocket> BindKubeletSocket(const std::string& ip, bool standard) {
  auto bound = http::Bind(client::JoinHostPort(ip, standard ? kStandardKubeletPort : 0));
  // With SO_REUSEADDR two sockets can be bound to one port; only listen(2) decides between them.
  if (absl::IsAlreadyExists(bound.status()) ||
      (bound.ok() && listen(bound->socket.get(), SOMAXCONN) != 0)) {
    bound = http::Bind(client::JoinHostPort(ip, 0));
  }
  SKIFF_RETURN_IF_ERROR(bound.status());
  KubeletSocket out;
  out.socket = std::move(bound->socket);
  SKIFF_CHECK(absl::SimpleAtoi(bound->address.substr(bound->address.rfind(':') + 1), &out.port));
  return out;
}

KubeletServer::KubeletServer(UvExecutor* loop, TlsContext tls, client::NodeDirectory* nodes,
                             CheckCaller check)
    : loop_(loop),
      nodes_(nodes),
      http_(
          loop, KubeletLimits(),
          [loop, nodes, check = std::move(check)](const std::shared_ptr<http::Exchange>& exchange) {
            ServeKubeletRequest(*exchange, loop, nodes, check);
          },
          std::move(tls)),
      listener_(loop, [this](UniqueFd connection) { Dispatch(std::move(connection)); }) {}

void KubeletServer::Dispatch(UniqueFd connection) {
  std::array<char, 4096> hello{};
  const ssize_t size = recv(connection.get(), hello.data(), hello.size(), MSG_PEEK | MSG_DONTWAIT);
  if (reports_ != nullptr && size > 0 &&
      IsHelloOfHttpsClient({hello.data(), static_cast<size_t>(size)})) {
    return reports_->Take(std::move(connection));
  }
  http_.Take(std::move(connection));
}

absl::Status KubeletServer::ServeReports(ReportServerOptions options) {
  absl::Status status;
  RunOnLoop(loop_, [&] {
    if (reports_ != nullptr) {
      status = reports_->SetIdentity(options.identity);
    } else if (auto made = ReportServer::Make(loop_, nodes_, std::move(options)); made.ok()) {
      reports_ = *std::move(made);
    } else {
      status = made.status();
    }
  });
  return status;
}

absl::StatusOr<std::unique_ptr<KubeletServer>> KubeletServer::Start(
    UvExecutor* loop, UniqueFd socket, const TlsIdentity& identity,
    const std::string& kubelet_ca_pem, client::NodeDirectory* nodes, CheckCaller check) {
  SKIFF_ASSIGN_OR_RETURN(TlsContext tls, KubeletServerTls(identity, kubelet_ca_pem));
  std::unique_ptr<KubeletServer> out(
      new KubeletServer(loop, std::move(tls), nodes, std::move(check)));
  // Dispatch needs the ClientHello, so a connection is accepted only once it has data (tcp(7)).
  const int hello_seconds = 10;
  setsockopt(socket.get(), IPPROTO_TCP, TCP_DEFER_ACCEPT, &hello_seconds, sizeof hello_seconds);
  SKIFF_RETURN_IF_ERROR(out->listener_.ListenOn(std::move(socket)));
  return out;
}

KubeletServer::~KubeletServer() {
  listener_.Close();
  http_.Close();
}

absl::Status KubeletServer::SetIdentity(const TlsIdentity& identity,
                                        const std::string& kubelet_ca_pem) {
  SKIFF_ASSIGN_OR_RETURN(const TlsContext tls, KubeletServerTls(identity, kubelet_ca_pem));
  RunOnLoop(loop_, [&] { http_.SetTls(tls); });
  return absl::OkStatus();
}

}  // namespace skiff::streaming
