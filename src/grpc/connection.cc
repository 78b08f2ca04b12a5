#include "grpc/connection.h"

#include <map>
#include <utility>

#include "absl/strings/str_cat.h"
#include "grpc/session.h"
#include "grpc/status.h"
#include "http/tcp_stream.h"

namespace skiff::grpc {
namespace {

constexpr int32_t kWindowBytes = 16 << 20;
constexpr char kUnaryTimeout[] = "5S";
// Longer than kUnaryTimeout, after which a server that is alive has replied.
constexpr int kSilentSecondsLimit = 6;

}  // namespace

class Connection::Impl : public std::enable_shared_from_this<Impl> {
 public:
  Impl(UvExecutor* loop, Endpoint endpoint, std::function<void(absl::Status)> on_broken)
      : loop_(loop), endpoint_(std::move(endpoint)), on_broken_(std::move(on_broken)) {
    if (endpoint_.tls) tls_ = std::make_unique<TlsSession>(*endpoint_.tls, endpoint_.host);
  }

  void Connect() {
    ProcessSink sink;
    sink.on_output = [this](Output, const std::string& bytes) { shared_from_this()->Read(bytes); };
    sink.on_output_end = [this] { shared_from_this()->Break("the connection was closed"); };
    sink.on_drained = [] {};
    sink.on_end = [this](const absl::StatusOr<int>& end) {
      shared_from_this()->Break(end.status().message());
    };
    tcp_ = http::Dial(loop_, endpoint_.address, std::move(sink));
    CheckSilenceLater();
  }

  void Close() {
    loop_->Cancel(timer_);
    tcp_.reset();
  }

  void Call(absl::string_view method, absl::string_view message, Reply reply) {
    if (tcp_ != nullptr)
      replies_.emplace(Submit(method, message, /*unary=*/true), std::move(reply));
  }

  void Stream(absl::string_view method, absl::string_view message,
              std::function<void(absl::string_view)> on_message) {
    if (tcp_ == nullptr) return;
    stream_id_ = Submit(method, message, /*unary=*/false);
    on_message_ = std::move(on_message);
  }

 private:
  int32_t Submit(absl::string_view method, absl::string_view message, bool unary) {
    Session::Request request = {.scheme = tls_ != nullptr ? "https" : "http",
                                .authority = endpoint_.address,
                                .method = method,
                                .message = message,
                                .metadata = endpoint_.metadata,
                                .keep_open = !unary};
    if (unary) request.metadata.emplace_back("grpc-timeout", kUnaryTimeout);
    if (!std::exchange(flush_posted_, true)) {
      loop_->Post([self = shared_from_this()] { self->Flush(); });
    }
    return session_.SendRequest(request);
  }

  void Read(const std::string& bytes) {
    silent_seconds_ = 0;
    std::string decrypted;
    if (tls_ != nullptr) {
      if (const absl::Status fed = tls_->Feed(bytes, &decrypted); !fed.ok()) {
        return Break(fed.message());
      }
    }
    session_.Feed(tls_ != nullptr ? decrypted : bytes);
    if (!session_.failure().empty()) return Break(session_.failure());
    DeliverMessages();
    Flush();
  }

  void DeliverMessages() {
    const auto stream = session_.streams().find(stream_id_);
    while (stream != session_.streams().end() && tcp_ != nullptr) {
      const auto message = stream->second.TakeMessage();
      if (!message.ok()) return Break(message.status().message());
      if (!message->has_value()) break;
      on_message_(**message);
    }
  }

  void DeliverReplies() {
    for (const int32_t id : session_.TakeClosed()) {
      if (tcp_ == nullptr) return;
      auto closed = session_.streams().extract(id);
      grpc::Stream& stream = closed.mapped();
      const absl::Status status = StatusOfTrailers(stream.status, stream.status_message);
      if (id == stream_id_) return Break(absl::StrCat("watch ended: ", status.message()));
      Reply reply = std::move(replies_.extract(id).mapped());
      const auto message = stream.TakeMessage();
      if (!message.ok()) return Break(message.status().message());
      if (status.ok() && !message->has_value()) return Break("a gRPC response has no message");
      std::move(reply)(status.ok() ? absl::StatusOr<std::string>(**message) : status);
    }
  }

  void Flush() {
    flush_posted_ = false;
    if (tcp_ == nullptr) return;
    std::string out = tls_ == nullptr || tls_->established() ? session_.TakeOutput() : "";
    if (tls_ != nullptr) {
      if (!out.empty() && !tls_->Write(out).ok()) session_.Fail("the TLS session has ended");
      out = tls_->TakeOutput();
    }
    if (!out.empty()) tcp_->Write(std::move(out));
    // After GOAWAY no call can start. Those that the server has refused are not replied to.
    if (!session_.accepts_requests()) {
      session_.Fail("the server is closing the connection, or does not speak gRPC");
    }
    if (!session_.failure().empty()) return Break(session_.failure());
    DeliverReplies();
  }

  void CheckSilenceLater() {
    timer_ = loop_->PostAfter(absl::Seconds(1), [this] {
      silent_seconds_ = replies_.empty() ? 0 : silent_seconds_ + 1;
      if (silent_seconds_ <= kSilentSecondsLimit) return CheckSilenceLater();
      shared_from_this()->Break(absl::StrCat("no response in ", kSilentSecondsLimit, " seconds"));
    });
  }

  void Break(absl::string_view why) {
    if (tcp_ == nullptr) return;
    const absl::Status status = absl::UnavailableError(absl::StrCat(endpoint_.url, ": ", why));
    Close();
    on_broken_(status);
  }

  UvExecutor* const loop_;
  const Endpoint endpoint_;
  const std::function<void(absl::Status)> on_broken_;
  Session session_{{.window_bytes = kWindowBytes}};
  std::unique_ptr<TlsSession> tls_;
  std::unique_ptr<ProcessStream> tcp_;  // Null once closed.
  std::map<int32_t, Reply> replies_;    // Of the unary calls that are open.
  int32_t stream_id_ = 0;
  std::function<void(absl::string_view)> on_message_;
  Executor::TimerId timer_ = 0;
  int silent_seconds_ = 0;
  bool flush_posted_ = false;
};

Connection::Connection(UvExecutor* loop, const Endpoint& endpoint,
                       std::function<void(absl::Status)> on_broken)
    : impl_(std::make_shared<Impl>(loop, endpoint, std::move(on_broken))) {
  impl_->Connect();
}

Connection::~Connection() { impl_->Close(); }

void Connection::Call(absl::string_view method, absl::string_view request, Reply reply) {
  impl_->Call(method, request, std::move(reply));
}

void Connection::Stream(absl::string_view method, absl::string_view request,
                        std::function<void(absl::string_view)> on_message) {
  impl_->Stream(method, request, std::move(on_message));
}

}  // namespace skiff::grpc
