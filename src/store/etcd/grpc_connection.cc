#include "store/etcd/grpc_connection.h"

#include <nghttp2/nghttp2.h>

#include <algorithm>
#include <cstring>
#include <map>
#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "base/big_endian.h"
#include "base/status.h"
#include "http/tcp_stream.h"

namespace skiff::store::etcd {

struct GrpcCall {
  std::string request;
  size_t sent = 0;
  std::string received;
  int code = -1;  // Of the trailers; gRPC's codes are Abseil's.
  std::string message;
  GrpcConnection::Reply reply;                        // Of a unary call.
  std::function<void(absl::string_view)> on_message;  // Of a stream.
};

namespace {

constexpr size_t kGrpcPrefixBytes = 5;  // A flag for compression, and the length.
constexpr int32_t kGrpcWindowBytes = 16 << 20;
constexpr char kGrpcTimeout[] = "5S";
// Longer than kGrpcTimeout, after which a server that is alive has replied.
constexpr int kSilentSecondsLimit = 6;

absl::Status StatusOfCall(const GrpcCall& call) {
  if (call.code < 0) return absl::UnavailableError("the call ended without a gRPC status");
  return {static_cast<absl::StatusCode>(call.code), call.message};
}

// Removes the next message from `bytes` if it is complete.
std::optional<absl::string_view> TakeGrpcMessage(absl::string_view* bytes) {
  if (bytes->size() < kGrpcPrefixBytes) return std::nullopt;
  absl::string_view rest = bytes->substr(1);
  const auto size = TakeBigEndian<uint32_t>(&rest);
  if (rest.size() < size) return std::nullopt;
  *bytes = rest.substr(size);
  return rest.substr(0, size);
}

nghttp2_nv GrpcHeader(absl::string_view name, absl::string_view value) {
  const auto bytes = [](absl::string_view text) {
    return const_cast<uint8_t*>(reinterpret_cast<const uint8_t*>(text.data()));
  };
  return {bytes(name), bytes(value), name.size(), value.size(), NGHTTP2_NV_FLAG_NONE};
}

}  // namespace

class GrpcConnection::Session : public std::enable_shared_from_this<Session> {
 public:
  Session(UvExecutor* loop, Endpoint endpoint, std::function<void(absl::Status)> on_broken)
      : loop_(loop), endpoint_(std::move(endpoint)), on_broken_(std::move(on_broken)) {
    nghttp2_session_callbacks* callbacks = nullptr;
    SKIFF_CHECK(nghttp2_session_callbacks_new(&callbacks) == 0);
    nghttp2_session_callbacks_set_on_header_callback(callbacks, OnHeader);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, OnData);
    nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, OnFrame);
    nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, OnStreamClose);
    SKIFF_CHECK(nghttp2_session_client_new(&http2_, callbacks, this) == 0);
    nghttp2_session_callbacks_del(callbacks);
    const nghttp2_settings_entry window = {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, kGrpcWindowBytes};
    nghttp2_submit_settings(http2_, NGHTTP2_FLAG_NONE, &window, 1);
    nghttp2_session_set_local_window_size(http2_, NGHTTP2_FLAG_NONE, 0, kGrpcWindowBytes);
    if (endpoint_.tls) tls_ = std::make_unique<TlsSession>(*endpoint_.tls, endpoint_.host);
  }
  ~Session() { nghttp2_session_del(http2_); }
  Session(const Session&) = delete;
  Session& operator=(const Session&) = delete;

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

  void Submit(absl::string_view method, absl::string_view request, GrpcCall call) {
    if (tcp_ == nullptr) return;
    call.request.push_back('\0');
    PutBigEndian(static_cast<uint32_t>(request.size()), &call.request);
    call.request.append(request.data(), request.size());
    const bool unary = call.on_message == nullptr;
    // With `hasleader`, a member that is cut off from its cluster ends calls and watches.
    const nghttp2_nv headers[] = {GrpcHeader(":method", "POST"),
                                  GrpcHeader(":scheme", tls_ != nullptr ? "https" : "http"),
                                  GrpcHeader(":authority", endpoint_.address),
                                  GrpcHeader(":path", method),
                                  GrpcHeader("content-type", "application/grpc"),
                                  GrpcHeader("te", "trailers"),
                                  GrpcHeader("hasleader", "true"),
                                  GrpcHeader("grpc-timeout", kGrpcTimeout)};
    nghttp2_data_provider body{};
    body.read_callback = ReadRequest;
    const int32_t id = nghttp2_submit_request(http2_, nullptr, headers,
                                              std::size(headers) - (unary ? 0 : 1), &body, nullptr);
    if (id < 0) failure_ = nghttp2_strerror(id);  // The stream IDs are used up.
    if (unary) ++unary_calls_;
    calls_.emplace(id, std::move(call));
    if (std::exchange(flush_posted_, true)) return;
    loop_->Post([self = shared_from_this()] { self->Flush(); });
  }

 private:
  static GrpcCall* CallOf(void* self, int32_t id) {
    auto& calls = static_cast<Session*>(self)->calls_;
    const auto found = calls.find(id);
    return found == calls.end() ? nullptr : &found->second;
  }

  static ssize_t ReadRequest(nghttp2_session* /*session*/, int32_t id, uint8_t* buffer, size_t room,
                             uint32_t* flags, nghttp2_data_source* /*source*/, void* self) {
    GrpcCall* const call = CallOf(self, id);
    if (call == nullptr) return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
    const size_t count = std::min(room, call->request.size() - call->sent);
    std::memcpy(buffer, call->request.data() + call->sent, count);
    call->sent += count;
    if (call->sent == call->request.size()) {
      *flags |= NGHTTP2_DATA_FLAG_EOF;
      if (call->on_message != nullptr) *flags |= NGHTTP2_DATA_FLAG_NO_END_STREAM;
    }
    return static_cast<ssize_t>(count);
  }

  static int OnHeader(nghttp2_session* /*session*/, const nghttp2_frame* frame, const uint8_t* name,
                      size_t name_size, const uint8_t* value, size_t value_size, uint8_t /*flags*/,
                      void* self) {
    GrpcCall* const call = CallOf(self, frame->hd.stream_id);
    if (call == nullptr) return 0;
    const absl::string_view header(reinterpret_cast<const char*>(name), name_size);
    const absl::string_view text(reinterpret_cast<const char*>(value), value_size);
    if (header == "grpc-status" && !absl::SimpleAtoi(text, &call->code)) call->code = -1;
    if (header == "grpc-message") call->message = std::string(text);
    return 0;
  }

  static int OnData(nghttp2_session* /*session*/, uint8_t /*flags*/, int32_t id,
                    const uint8_t* data, size_t size, void* self) {
    GrpcCall* const call = CallOf(self, id);
    if (call != nullptr) call->received.append(reinterpret_cast<const char*>(data), size);
    return 0;
  }

  // The server may end a call before the request has ended; the stream is then still open.
  static int OnFrame(nghttp2_session* session, const nghttp2_frame* frame, void* /*self*/) {
    const int32_t id = frame->hd.stream_id;
    if (frame->hd.type == NGHTTP2_HEADERS && (frame->hd.flags & NGHTTP2_FLAG_END_STREAM) != 0 &&
        nghttp2_session_get_stream_local_close(session, id) == 0) {
      nghttp2_submit_rst_stream(session, NGHTTP2_FLAG_NONE, id, NGHTTP2_CANCEL);
    }
    return 0;
  }

  static int OnStreamClose(nghttp2_session* /*session*/, int32_t id, uint32_t /*error*/,
                           void* self) {
    static_cast<Session*>(self)->ended_.push_back(id);
    return 0;
  }

  void Read(const std::string& bytes) {
    silent_seconds_ = 0;
    std::string decrypted;
    if (tls_ != nullptr) {
      if (const absl::Status fed = tls_->Feed(bytes, &decrypted); !fed.ok()) {
        return Break(fed.message());
      }
    }
    const std::string& plain = tls_ != nullptr ? decrypted : bytes;
    const ssize_t read = nghttp2_session_mem_recv(
        http2_, reinterpret_cast<const uint8_t*>(plain.data()), plain.size());
    if (read < 0) return Break(nghttp2_strerror(static_cast<int>(read)));
    DeliverMessages();
    Flush();
  }

  // Streams are opened before most calls, so the search ends early.
  void DeliverMessages() {
    const auto stream = std::find_if(calls_.begin(), calls_.end(), [](const auto& entry) {
      return entry.second.on_message != nullptr;
    });
    if (stream == calls_.end()) return;
    GrpcCall& call = stream->second;
    absl::string_view rest = call.received;
    while (tcp_ != nullptr) {
      const std::optional<absl::string_view> message = TakeGrpcMessage(&rest);
      if (!message) break;
      call.on_message(*message);
    }
    call.received.erase(0, call.received.size() - rest.size());
  }

  void DeliverReplies() {
    for (const int32_t id : std::exchange(ended_, {})) {
      auto node = calls_.extract(id);
      if (node.empty() || tcp_ == nullptr) continue;
      GrpcCall& call = node.mapped();
      const absl::Status status = StatusOfCall(call);
      if (call.on_message != nullptr) return Break(absl::StrCat("watch ended: ", status.message()));
      --unary_calls_;
      absl::string_view rest = call.received;
      const std::optional<absl::string_view> message = TakeGrpcMessage(&rest);
      if (status.ok() && !message) return Break("a gRPC response has no message");
      std::move(call.reply)(status.ok() ? absl::StatusOr<std::string>(*message) : status);
    }
  }

  void Flush() {
    flush_posted_ = false;
    if (tcp_ == nullptr) return;
    std::string out;
    while (tls_ == nullptr || tls_->established()) {
      const uint8_t* data = nullptr;
      const ssize_t size = nghttp2_session_mem_send(http2_, &data);
      if (size < 0) failure_ = nghttp2_strerror(static_cast<int>(size));
      if (size <= 0) break;
      out.append(reinterpret_cast<const char*>(data), static_cast<size_t>(size));
    }
    if (tls_ != nullptr) {
      if (!out.empty() && !tls_->Write(out).ok()) failure_ = "the TLS session has ended";
      out = tls_->TakeOutput();
    }
    if (!out.empty()) tcp_->Write(std::move(out));
    // After GOAWAY no call can start. Those that the server has refused are not replied to.
    if (failure_.empty() && nghttp2_session_check_request_allowed(http2_) == 0) {
      failure_ = "the server is closing the connection, or does not speak gRPC";
    }
    if (!failure_.empty()) return Break(failure_);
    DeliverReplies();
  }

  void CheckSilenceLater() {
    timer_ = loop_->PostAfter(absl::Seconds(1), [this] {
      silent_seconds_ = unary_calls_ > 0 ? silent_seconds_ + 1 : 0;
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
  nghttp2_session* http2_ = nullptr;
  std::unique_ptr<TlsSession> tls_;
  std::unique_ptr<ProcessStream> tcp_;  // Null once closed.
  std::map<int32_t, GrpcCall> calls_;
  std::vector<int32_t> ended_;
  std::string failure_;
  Executor::TimerId timer_ = 0;
  int unary_calls_ = 0;
  int silent_seconds_ = 0;
  bool flush_posted_ = false;
};

GrpcConnection::GrpcConnection(UvExecutor* loop, const Endpoint& endpoint,
                               std::function<void(absl::Status)> on_broken)
    : session_(std::make_shared<Session>(loop, endpoint, std::move(on_broken))) {
  session_->Connect();
}

GrpcConnection::~GrpcConnection() { session_->Close(); }

void GrpcConnection::Call(absl::string_view method, absl::string_view request, Reply reply) {
  GrpcCall call;
  call.reply = std::move(reply);
  session_->Submit(method, request, std::move(call));
}

void GrpcConnection::Stream(absl::string_view method, absl::string_view request,
                            std::function<void(absl::string_view)> on_message) {
  GrpcCall call;
  call.on_message = std::move(on_message);
  session_->Submit(method, request, std::move(call));
}

}  // namespace skiff::store::etcd
