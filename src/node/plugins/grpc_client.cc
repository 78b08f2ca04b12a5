#include "node/plugins/grpc_client.h"

#include <fcntl.h>
#include <sys/socket.h>
#include <sys/un.h>

#include <algorithm>
#include <cerrno>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "http/parser.h"
#include "node/plugins/grpc_transport.h"

namespace skiff::node {
namespace {

constexpr const char* kGrpcCodeNames[] = {
    "OK",       "Canceled",       "Unknown",          "InvalidArgument",   "DeadlineExceeded",
    "NotFound", "AlreadyExists",  "PermissionDenied", "ResourceExhausted", "FailedPrecondition",
    "Aborted",  "OutOfRange",     "Unimplemented",    "Internal",          "Unavailable",
    "DataLoss", "Unauthenticated"};
constexpr int64_t kMaxGrpcTimeoutValue = 99'999'999;  // The header has at most 8 digits.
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

absl::Status StatusOfGrpcStream(GrpcStream& stream) {
  size_t code = 0;
  if (!absl::SimpleAtoi(stream.headers["grpc-status"], &code)) {
    return absl::UnavailableError("the call ended without a gRPC status");
  }
  if (code == 0 && !stream.input.empty()) {
    return absl::InternalError("the gRPC response is truncated");
  }
  const std::string& encoded = stream.headers["grpc-message"];
  std::string message;
  if (!http::PercentDecode(encoded, /*plus_is_space=*/false, &message)) message = encoded;
  if (code >= std::size(kGrpcCodeNames)) return absl::UnknownError(message);
  return {static_cast<absl::StatusCode>(code), message};
}

}  // namespace

class GrpcClient::ActiveCall : public std::enable_shared_from_this<ActiveCall> {
 public:
  ActiveCall(GrpcClient* client, absl::string_view method, std::string request,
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
        transport_, GrpcTransport::Open(GrpcTransport::Role::kClient, std::move(socket),
                                        client_->loop_, [this] { shared_from_this()->Deliver(); }));
    GrpcTransport::Headers headers = {{":method", "POST"},
                                      {":scheme", "http"},
                                      {":authority", "localhost"},
                                      {":path", method_},
                                      {"content-type", "application/grpc"},
                                      {"te", "trailers"}};
    if (timeout_ != absl::InfiniteDuration()) {
      const int64_t millis = absl::ToInt64Milliseconds(timeout_);
      headers.emplace_back("grpc-timeout",
                           absl::StrCat(std::clamp<int64_t>(millis, 1, kMaxGrpcTimeoutValue), "m"));
    }
    stream_ = transport_->SendRequest(headers, std::exchange(request_, {}));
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
    if (stream_->input_ended) return End(StatusOfGrpcStream(*stream_));
    if (transport_->failure().empty()) return;
    End(absl::UnavailableError(absl::StrCat(client_->socket_path_, ": ", transport_->failure())));
  }

  // The caller holds a reference to this call.
  void End(const absl::Status& status) {
    client_->calls_.erase(this);
    Cancel();
    on_end_(status);
  }

  GrpcClient* client_;  // Null once the call has ended.
  const std::string method_;
  std::string request_;
  const MessageHandler on_message_;
  const std::function<void(absl::Status)> on_end_;
  absl::Duration timeout_;
  Executor::TimerId connect_timer_ = 0;
  Executor::TimerId deadline_timer_ = 0;
  std::shared_ptr<GrpcTransport> transport_;
  GrpcStream* stream_ = nullptr;
};

GrpcClient::GrpcClient(UvExecutor* loop, std::string socket_path)
    : loop_(loop), socket_path_(std::move(socket_path)) {}

GrpcClient::~GrpcClient() {
  for (const auto& [key, call] : calls_) call->Cancel();
}

void GrpcClient::Begin(absl::string_view method, const Request& request, absl::Duration timeout,
                       MessageHandler on_message, std::function<void(absl::Status)> on_end) {
  const auto call = std::make_shared<ActiveCall>(this, method, request.SerializeAsString(),
                                                 std::move(on_message), std::move(on_end));
  calls_[call.get()] = call;
  call->Start(timeout);
}

std::string DescribeGrpcError(const absl::Status& status) {
  return absl::StrCat("rpc error: code = ", kGrpcCodeNames[static_cast<size_t>(status.code())],
                      " desc = ", status.message());
}

}  // namespace skiff::node
