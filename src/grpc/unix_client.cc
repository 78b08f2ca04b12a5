#include "grpc/unix_client.h"

#include <fcntl.h>
#include <sys/socket.h>
#include <sys/un.h>

#include <algorithm>
#include <cerrno>

#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "grpc/socket_session.h"
#include "grpc/status.h"

namespace skiff::grpc {
namespace {

constexpr int64_t kMaxTimeoutValue = 99'999'999;  // The header has at most 8 digits.
constexpr absl::Duration kFullBacklogRetry = absl::Milliseconds(20);

// Returns an invalid descriptor if the server's backlog is full.
absl::StatusOr<UniqueFd> ConnectUnixSocket(const std::string& path) {
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  std::string name = path;
  UniqueFd file;
  if (name.size() >= sizeof address.sun_path) {
    file.Reset(open(path.c_str(), O_PATH | O_CLOEXEC));
    if (!file.valid()) return ErrnoStatus(errno, "dial unix " + path);
    name = absl::StrCat("/proc/self/fd/", file.get());
  }
  name.copy(address.sun_path, name.size());
  UniqueFd fd(socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  if (fd.valid() && connect(fd.get(), reinterpret_cast<sockaddr*>(&address), sizeof address) == 0) {
    return fd;
  }
  if (errno == EAGAIN) return UniqueFd();
  return ErrnoStatus(errno, "dial unix " + path);
}

absl::Status StatusOfStream(const Stream& stream) {
  absl::Status status = StatusOfTrailers(stream.status, stream.status_message);
  if (status.ok() && !stream.unread().empty()) {
    return absl::InternalError("the gRPC response is truncated");
  }
  return status;
}

}  // namespace

class UnixClient::ActiveCall : public std::enable_shared_from_this<ActiveCall> {
 public:
  ActiveCall(UnixClient* client, absl::string_view method, std::string request,
             MessageHandler on_message, std::function<void(absl::Status)> on_end)
      : client_(client),
        method_(method),
        request_(std::move(request)),
        on_message_(std::move(on_message)),
        on_end_(std::move(on_end)) {}

  void Start(absl::Duration timeout) {
    timeout_ = timeout;
    ConnectAfter(absl::ZeroDuration());
    if (timeout == absl::InfiniteDuration()) return;
    deadline_timer_ = client_->loop_->PostAfter(timeout, [this] {
      shared_from_this()->End(absl::DeadlineExceededError(absl::StrCat(
          "no response from ", client_->socket_path_, " in ", absl::FormatDuration(timeout_))));
    });
  }

  void Cancel() {
    client_->loop_->Cancel(connect_timer_);
    client_->loop_->Cancel(deadline_timer_);
    transport_ = nullptr;
    client_ = nullptr;
  }

 private:
  void ConnectAfter(absl::Duration delay) {
    connect_timer_ = client_->loop_->PostAfter(delay, [this] {
      const auto self = shared_from_this();
      const absl::Status status = Connect();
      if (!status.ok()) End(absl::UnavailableError(status.message()));
    });
  }

  absl::Status Connect() {
    SKIFF_ASSIGN_OR_RETURN(UniqueFd socket, ConnectUnixSocket(client_->socket_path_));
    if (!socket.valid()) {
      ConnectAfter(kFullBacklogRetry);
      return absl::OkStatus();
    }
    SKIFF_ASSIGN_OR_RETURN(
        transport_, SocketSession::Open(SocketSession::Role::kClient, std::move(socket),
                                        client_->loop_, [this] { shared_from_this()->Deliver(); }));
    Session::Request request = {.authority = "localhost", .method = method_, .message = request_};
    if (timeout_ != absl::InfiniteDuration()) {
      const int64_t millis = absl::ToInt64Milliseconds(timeout_);
      request.metadata.emplace_back(
          "grpc-timeout", absl::StrCat(std::clamp<int64_t>(millis, 1, kMaxTimeoutValue), "m"));
    }
    Session& session = transport_->session();
    stream_ = &session.streams()[session.SendRequest(request)];
    request_ = {};
    return absl::OkStatus();
  }

  void Deliver() {
    while (true) {
      const auto message = stream_->TakeMessage();
      if (!message.ok()) return End(message.status());
      if (!message->has_value()) break;
      if (!on_message_(**message)) return End(absl::InternalError("malformed gRPC response"));
      if (client_ == nullptr) return;  // The callback has destroyed the client.
    }
    if (stream_->input_ended) return End(StatusOfStream(*stream_));
    if (transport_->session().failure().empty()) return;
    End(absl::UnavailableError(
        absl::StrCat(client_->socket_path_, ": ", transport_->session().failure())));
  }

  // The caller holds a reference to this call.
  void End(const absl::Status& status) {
    client_->calls_.erase(this);
    Cancel();
    on_end_(status);
  }

  UnixClient* client_;  // Null once the call has ended.
  const std::string method_;
  std::string request_;
  const MessageHandler on_message_;
  const std::function<void(absl::Status)> on_end_;
  absl::Duration timeout_;
  Executor::TimerId connect_timer_ = 0;
  Executor::TimerId deadline_timer_ = 0;
  std::shared_ptr<SocketSession> transport_;
  grpc::Stream* stream_ = nullptr;
};

UnixClient::UnixClient(UvExecutor* loop, std::string socket_path)
    : loop_(loop), socket_path_(std::move(socket_path)) {}

UnixClient::~UnixClient() {
  for (const auto& [key, call] : calls_) call->Cancel();
}

void UnixClient::Begin(absl::string_view method, const Request& request, absl::Duration timeout,
                       MessageHandler on_message, std::function<void(absl::Status)> on_end) {
  const auto call = std::make_shared<ActiveCall>(this, method, request.SerializeAsString(),
                                                 std::move(on_message), std::move(on_end));
  calls_[call.get()] = call;
  call->Start(timeout);
}

}  // namespace skiff::grpc
