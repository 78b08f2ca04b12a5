#include "http/websocket_client.h"

#include <openssl/rand.h>
#include <poll.h>

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/poll_for.h"
#include "base/status.h"
#include "http/client_transfer.h"

namespace skiff::http {
namespace {

constexpr int kUpgradeWaitMillis = 60'000;
constexpr size_t kMaxUpgradeResponseBytes = 64 << 10;
constexpr uint64_t kMaxReceivedMessageBytes = 16 << 20;

// Returns what wslay expects of a callback that has called curl_easy_send or curl_easy_recv.
ssize_t ResultForWslay(wslay_event_context* context, CURLcode code, size_t size) {
  if (code == CURLE_OK && size > 0) return static_cast<ssize_t>(size);
  wslay_event_set_error(context,
                        code == CURLE_AGAIN ? WSLAY_ERR_WOULDBLOCK : WSLAY_ERR_CALLBACK_FAILURE);
  return -1;
}

}  // namespace

WebSocketClient::WebSocketClient(ClientOptions options)
    : options_(std::move(options)), context_(nullptr, &wslay_event_context_free) {}

WebSocketClient::~WebSocketClient() = default;

absl::StatusOr<std::unique_ptr<WebSocketClient>> WebSocketClient::Open(
    const ClientOptions& options, const ClientRequest& request, const std::string& protocol,
    ClientResponse* refusal, const Cancellation* cancellation) {
  std::unique_ptr<WebSocketClient> client(new WebSocketClient(options));
  client->cancellation_ = cancellation;
  SKIFF_RETURN_IF_ERROR(client->Connect(request));
  SKIFF_RETURN_IF_ERROR(client->SendHandshake(request, protocol));
  SKIFF_ASSIGN_OR_RETURN(*refusal, client->ReadHandshake());
  if (refusal->status != 101) return std::unique_ptr<WebSocketClient>();
  if (refusal->Header("Sec-WebSocket-Protocol") != protocol) {
    return absl::UnimplementedError("the server does not speak the WebSocket protocol " + protocol);
  }
  client->StartFrames();
  return client;
}

absl::Status WebSocketClient::Connect(const ClientRequest& request) {
  transfer_ = std::make_unique<ClientTransfer>(options_, request, BodyStream{});
  SKIFF_RETURN_IF_ERROR(transfer_->Prepare());
  CURL* const curl = transfer_->handle();
  curl_easy_setopt(curl, CURLOPT_CONNECT_ONLY, 1L);
  curl_easy_setopt(curl, CURLOPT_HTTPPROXYTUNNEL, 1L);
  if (const CURLcode code = curl_easy_perform(curl); code != CURLE_OK) {
    return transfer_->Finish(code).status();
  }
  curl_easy_getinfo(curl, CURLINFO_ACTIVESOCKET, &fd_);
  return absl::OkStatus();
}

absl::Status WebSocketClient::AwaitUpgradeSocket(int16_t event) const {
  constexpr int kSliceMillis = 100;
  for (int waited = 0; waited < kUpgradeWaitMillis; waited += kSliceMillis) {
    pollfd wait{fd_, event, 0};
    if (PollFor(&wait, 1, kSliceMillis) != 0) return absl::OkStatus();
    if (cancellation_ != nullptr && cancellation_->cancelled()) {
      return absl::CancelledError("the WebSocket handshake was cancelled");
    }
  }
  return absl::DeadlineExceededError("the server did not answer the WebSocket handshake");
}

absl::Status WebSocketClient::SendHandshake(const ClientRequest& request,
                                            const std::string& protocol) {
  SKIFF_ASSIGN_OR_RETURN(const UrlOrigin origin, OriginOf(request.url));
  std::string key(16, '\0');
  SKIFF_CHECK(RAND_bytes(reinterpret_cast<uint8_t*>(key.data()), static_cast<int>(key.size())) ==
              1);
  const size_t path = request.url.find('/', request.url.find("//") + 2);
  std::string head = absl::StrCat(
      "GET ", path == std::string::npos ? "/" : request.url.substr(path),
      " HTTP/1.1\r\nHost: ", origin.host, ":", origin.port, "\r\nUser-Agent: ", options_.user_agent,
      "\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13",
      "\r\nSec-WebSocket-Key: ", absl::Base64Escape(key), "\r\nSec-WebSocket-Protocol: ", protocol,
      "\r\n");
  for (const auto& [name, value] : request.headers)
    absl::StrAppend(&head, name, ": ", value, "\r\n");
  head += "\r\n";
  for (size_t done = 0; done < head.size();) {
    size_t size = 0;
    const CURLcode code =
        curl_easy_send(transfer_->handle(), &head[done], head.size() - done, &size);
    done += size;
    if (code == CURLE_AGAIN) {
      SKIFF_RETURN_IF_ERROR(AwaitUpgradeSocket(POLLOUT));
    } else if (code != CURLE_OK) {
      return absl::UnavailableError(curl_easy_strerror(code));
    }
  }
  return absl::OkStatus();
}

// One byte at a time, so that nothing of the first frame is taken.
absl::StatusOr<std::string> WebSocketClient::ReadUntil(absl::string_view end, size_t most) {
  std::string text;
  while (text.size() < most && (end.empty() || !absl::EndsWith(text, end))) {
    char byte = 0;
    size_t size = 0;
    const CURLcode code = curl_easy_recv(transfer_->handle(), &byte, 1, &size);
    if (code == CURLE_AGAIN) {
      SKIFF_RETURN_IF_ERROR(AwaitUpgradeSocket(POLLIN));
      continue;
    }
    if (size == 0) return absl::UnavailableError("the server closed the connection");
    text.push_back(byte);
  }
  return text;
}

absl::StatusOr<ClientResponse> WebSocketClient::ReadHandshake() {
  SKIFF_ASSIGN_OR_RETURN(const std::string head, ReadUntil("\r\n\r\n", kMaxUpgradeResponseBytes));
  ClientResponse response;
  if (!absl::StartsWith(head, "HTTP/1.") || head.size() < 12 ||
      !absl::SimpleAtoi(head.substr(9, 3), &response.status)) {
    return absl::UnavailableError("malformed HTTP response");
  }
  for (const absl::string_view line : absl::StrSplit(head, "\r\n")) {
    const std::pair<absl::string_view, absl::string_view> parts =
        absl::StrSplit(line, absl::MaxSplits(':', 1));
    response.headers.emplace_back(parts.first, absl::StripAsciiWhitespace(parts.second));
  }
  size_t size = 0;
  if (response.status != 101 && absl::SimpleAtoi(response.Header("Content-Length"), &size)) {
    SKIFF_ASSIGN_OR_RETURN(response.body, ReadUntil("", std::min(size, kMaxUpgradeResponseBytes)));
  }
  return response;
}

void WebSocketClient::StartFrames() {
  wslay_event_callbacks callbacks{};
  callbacks.recv_callback = [](wslay_event_context* context, uint8_t* bytes, size_t room, int,
                               void* user) {
    auto* self = static_cast<WebSocketClient*>(user);
    if (self->may_read_bytes_ == 0) return ResultForWslay(context, CURLE_AGAIN, 0);
    size_t size = 0;
    const CURLcode code = curl_easy_recv(self->transfer_->handle(), bytes, room, &size);
    self->may_read_bytes_ -= std::min(size, self->may_read_bytes_);
    self->at_end_ = code == CURLE_OK && size == 0;
    return ResultForWslay(context, code, size);
  };
  callbacks.send_callback = [](wslay_event_context* context, const uint8_t* bytes, size_t length,
                               int, void* user) {
    size_t size = 0;
    CURL* const curl = static_cast<WebSocketClient*>(user)->transfer_->handle();
    const CURLcode code = curl_easy_send(curl, bytes, length, &size);
    return ResultForWslay(context, code, size);
  };
  callbacks.genmask_callback = [](wslay_event_context*, uint8_t* bytes, size_t size, void*) {
    return RAND_bytes(bytes, static_cast<int>(size)) == 1 ? 0 : -1;
  };
  callbacks.on_msg_recv_callback = [](wslay_event_context*,
                                      const wslay_event_on_msg_recv_arg* message, void* user) {
    if (wslay_is_ctrl_frame(message->opcode)) return;
    static_cast<WebSocketClient*>(user)->on_message_(
        {reinterpret_cast<const char*>(message->msg), message->msg_length});
  };
  wslay_event_context* context = nullptr;
  SKIFF_CHECK(wslay_event_context_client_init(&context, &callbacks, this) == 0);
  context_.reset(context);
  wslay_event_config_set_max_recv_msg_length(context, kMaxReceivedMessageBytes);
}

int16_t WebSocketClient::events() const {
  return wslay_event_want_write(context_.get()) != 0 ? POLLIN | POLLOUT : POLLIN;
}

size_t WebSocketClient::queued_bytes() const {
  return wslay_event_get_queued_msg_length(context_.get());
}

bool WebSocketClient::closed() const {
  return at_end_ || wslay_event_want_read(context_.get()) == 0;
}

void WebSocketClient::Send(absl::string_view message) {
  const wslay_event_msg frame{WSLAY_BINARY_FRAME, reinterpret_cast<const uint8_t*>(message.data()),
                              message.size()};
  wslay_event_queue_msg(context_.get(), &frame);
}

absl::Status WebSocketClient::Transfer(std::function<void(absl::string_view)> on_message,
                                       size_t max_read_bytes) {
  on_message_ = std::move(on_message);
  may_read_bytes_ = max_read_bytes;
  // After a failed send, what the server said last may still be waiting to be read.
  if (wslay_event_send(context_.get()) != 0) wslay_event_shutdown_write(context_.get());
  if (wslay_event_recv(context_.get()) == 0 || at_end_) return absl::OkStatus();
  return absl::UnavailableError("the connection to the server broke");
}

}  // namespace skiff::http
