#include "node/plugins/grpc_transport.h"

#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <cstring>

#include "absl/strings/str_cat.h"
#include "base/big_endian.h"
#include "base/percent_encode.h"
#include "base/status.h"

namespace skiff::node {
namespace {

constexpr size_t kGrpcFramePrefix = 5;  // A flag for compression, and the length.
constexpr size_t kMaxGrpcInput = 16 << 20;
constexpr uint32_t kMaxGrpcStreams = 16;

std::string FrameGrpcMessage(absl::string_view message) {
  std::string out(1, '\0');
  PutBigEndian(static_cast<uint32_t>(message.size()), &out);
  return out.append(message.data(), message.size());
}

// The result points into `headers`; nghttp2 copies the text on submission.
std::vector<nghttp2_nv> ToNameValues(const GrpcTransport::Headers& headers) {
  const auto bytes = [](const std::string& text) {
    return const_cast<uint8_t*>(reinterpret_cast<const uint8_t*>(text.data()));
  };
  std::vector<nghttp2_nv> out;
  for (const auto& [name, value] : headers) {
    out.push_back({bytes(name), bytes(value), name.size(), value.size(), NGHTTP2_NV_FLAG_NONE});
  }
  return out;
}

}  // namespace

absl::StatusOr<std::optional<std::string>> GrpcStream::TakeMessage() {
  if (input.size() < kGrpcFramePrefix) return std::nullopt;
  if (input[0] != '\0') return absl::InternalError("compressed gRPC messages are not supported");
  absl::string_view rest = absl::string_view(input).substr(1);
  const auto size = TakeBigEndian<uint32_t>(&rest);
  if (rest.size() < size) return std::nullopt;
  std::string message(rest.substr(0, size));
  input.erase(0, kGrpcFramePrefix + size);
  return message;
}

absl::StatusOr<std::shared_ptr<GrpcTransport>> GrpcTransport::Open(
    Role role, UniqueFd socket, UvExecutor* loop, std::function<void()> on_progress) {
  auto transport = std::make_shared<GrpcTransport>(role, std::move(on_progress));
  SKIFF_ASSIGN_OR_RETURN(
      transport->socket_,
      network::dns::WatchedSocket::Open(std::move(socket), loop, [weak = std::weak_ptr(transport)] {
        if (const auto self = weak.lock()) self->OnReady();
      }));
  transport->socket_->Watch(true, true);
  return transport;
}

GrpcTransport::GrpcTransport(Role role, std::function<void()> on_progress)
    : role_(role), on_progress_(std::move(on_progress)) {
  nghttp2_session_callbacks* callbacks = nullptr;
  SKIFF_CHECK(nghttp2_session_callbacks_new(&callbacks) == 0);
  nghttp2_session_callbacks_set_on_header_callback(callbacks, OnHeader);
  nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, OnData);
  nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, OnFrame);
  nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, OnStreamClose);
  nghttp2_option* options = nullptr;
  SKIFF_CHECK(nghttp2_option_new(&options) == 0);
  // Many gRPC clients send the socket's path as `:authority`, which is not valid HTTP.
  nghttp2_option_set_no_http_messaging(options, 1);
  const auto create =
      role == Role::kClient ? nghttp2_session_client_new2 : nghttp2_session_server_new2;
  SKIFF_CHECK(create(&session_, callbacks, this, options) == 0);
  nghttp2_option_del(options);
  nghttp2_session_callbacks_del(callbacks);
  const nghttp2_settings_entry streams = {NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, kMaxGrpcStreams};
  SKIFF_CHECK(nghttp2_submit_settings(session_, NGHTTP2_FLAG_NONE, &streams, 1) == 0);
}

GrpcStream* GrpcTransport::SendRequest(const Headers& headers, absl::string_view message) {
  const std::vector<nghttp2_nv> fields = ToNameValues(headers);
  nghttp2_data_provider body{};
  body.read_callback = ReadOutput;
  const int32_t id =
      nghttp2_submit_request(session_, nullptr, fields.data(), fields.size(), &body, nullptr);
  if (id < 0) failure_ = nghttp2_strerror(id);
  streams_[id].output = FrameGrpcMessage(message);
  socket_->Watch(true, true);
  return &streams_[id];
}

void GrpcTransport::SendResponse(int32_t id, const absl::StatusOr<std::string>& response) {
  GrpcStream* const stream = StreamOf(this, id);
  if (stream == nullptr) return;
  Headers headers = {{":status", "200"}, {"content-type", "application/grpc"}};
  nghttp2_data_provider body{};
  body.read_callback = ReadOutput;
  if (response.ok()) {
    stream->output = FrameGrpcMessage(*response);
  } else {
    headers.emplace_back("grpc-status", absl::StrCat(response.status().raw_code()));
    headers.emplace_back("grpc-message", PercentEncode(response.status().message(), " \"./:,-_"));
  }
  const std::vector<nghttp2_nv> fields = ToNameValues(headers);
  const int error = nghttp2_submit_response(session_, id, fields.data(), fields.size(),
                                            response.ok() ? &body : nullptr);
  if (error != 0) failure_ = nghttp2_strerror(error);
  socket_->Watch(true, true);
}

void GrpcTransport::OnReady() {
  if (failure_.empty()) Read();
  if (failure_.empty()) Write();
  // A peer that does not read is not read from, so that replies to it cannot pile up.
  socket_->Watch(failure_.empty() && unsent_.empty(), failure_.empty() && !unsent_.empty());
  on_progress_();
}

void GrpcTransport::Read() {
  uint8_t buffer[16384];
  const ssize_t count = recv(socket_->fd(), buffer, sizeof buffer, 0);
  if (count == 0) failure_ = "the connection was closed";
  if (count < 0 && errno != EAGAIN && errno != EINTR) {
    failure_ = std::string(ErrnoStatus(errno, "read").message());
  }
  if (count <= 0) return;
  const ssize_t taken = nghttp2_session_mem_recv(session_, buffer, static_cast<size_t>(count));
  if (taken < 0 && failure_.empty()) failure_ = nghttp2_strerror(static_cast<int>(taken));
}

void GrpcTransport::Write() {
  const uint8_t* data = nullptr;
  ssize_t size = 0;
  while ((size = nghttp2_session_mem_send(session_, &data)) > 0) {
    unsent_.append(reinterpret_cast<const char*>(data), static_cast<size_t>(size));
  }
  if (size < 0) failure_ = nghttp2_strerror(static_cast<int>(size));
  if (!unsent_.empty()) {
    const ssize_t sent = send(socket_->fd(), unsent_.data(), unsent_.size(), MSG_NOSIGNAL);
    // After an error, what the peer sent before it closed is still to be read.
    const bool broken = sent < 0 && errno != EAGAIN && errno != EINTR;
    unsent_.erase(0, broken ? unsent_.size() : static_cast<size_t>(std::max<ssize_t>(sent, 0)));
  }
  if (unsent_.empty() && nghttp2_session_want_read(session_) == 0) {
    failure_ = "the peer ended the session, or does not speak gRPC";
  }
}

GrpcStream* GrpcTransport::StreamOf(void* self, int32_t id) {
  auto& streams = static_cast<GrpcTransport*>(self)->streams_;
  const auto found = streams.find(id);
  return found == streams.end() ? nullptr : &found->second;
}

int GrpcTransport::OnHeader(nghttp2_session* /*session*/, const nghttp2_frame* frame,
                            const uint8_t* name, size_t name_size, const uint8_t* value,
                            size_t value_size, uint8_t /*flags*/, void* self) {
  const std::string key(reinterpret_cast<const char*>(name), name_size);
  if (key != ":path" && key != "grpc-status" && key != "grpc-message") return 0;
  GrpcStream& stream = static_cast<GrpcTransport*>(self)->streams_[frame->hd.stream_id];
  stream.headers[key].assign(reinterpret_cast<const char*>(value), value_size);
  return 0;
}

int GrpcTransport::OnData(nghttp2_session* /*session*/, uint8_t /*flags*/, int32_t id,
                          const uint8_t* data, size_t size, void* self) {
  GrpcStream* const stream = StreamOf(self, id);
  if (stream == nullptr) return 0;
  if (stream->input.size() + size > kMaxGrpcInput) {
    static_cast<GrpcTransport*>(self)->failure_ = "a gRPC message is larger than 16 MiB";
    return NGHTTP2_ERR_CALLBACK_FAILURE;
  }
  stream->input.append(reinterpret_cast<const char*>(data), size);
  return 0;
}

int GrpcTransport::OnFrame(nghttp2_session* /*session*/, const nghttp2_frame* frame, void* self) {
  if (frame->hd.type != NGHTTP2_HEADERS && frame->hd.type != NGHTTP2_DATA) return 0;
  GrpcStream* const stream = StreamOf(self, frame->hd.stream_id);
  if (stream != nullptr && (frame->hd.flags & NGHTTP2_FLAG_END_STREAM) != 0) {
    stream->input_ended = true;
  }
  return 0;
}

int GrpcTransport::OnStreamClose(nghttp2_session* /*session*/, int32_t id, uint32_t /*error*/,
                                 void* self) {
  auto* const transport = static_cast<GrpcTransport*>(self);
  if (transport->role_ == Role::kServer) transport->streams_.erase(id);
  if (GrpcStream* const stream = StreamOf(self, id)) stream->input_ended = true;
  return 0;
}

ssize_t GrpcTransport::ReadOutput(nghttp2_session* session, int32_t id, uint8_t* buffer,
                                  size_t limit, uint32_t* flags, nghttp2_data_source* /*source*/,
                                  void* self) {
  GrpcStream* const stream = StreamOf(self, id);
  if (stream == nullptr) return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
  const size_t count = std::min(limit, stream->output.size());
  std::memcpy(buffer, stream->output.data(), count);
  stream->output.erase(0, count);
  if (!stream->output.empty()) return static_cast<ssize_t>(count);
  *flags |= NGHTTP2_DATA_FLAG_EOF;
  if (static_cast<GrpcTransport*>(self)->role_ == Role::kServer) {
    *flags |= NGHTTP2_DATA_FLAG_NO_END_STREAM;
    const Headers trailers = {{"grpc-status", "0"}};
    if (nghttp2_submit_trailer(session, id, ToNameValues(trailers).data(), 1) != 0) {
      return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
    }
  }
  return static_cast<ssize_t>(count);
}

}  // namespace skiff::node
