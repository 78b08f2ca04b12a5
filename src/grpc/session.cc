#include "grpc/session.h"

#include <algorithm>
#include <cstring>

#include "absl/strings/str_cat.h"
#include "base/big_endian.h"
#include "base/percent_encode.h"
#include "base/status.h"

namespace skiff::grpc {
namespace {

constexpr size_t kPrefixBytes = 5;  // A flag for compression, and the length.

std::string FrameMessage(absl::string_view message) {
  std::string out(1, '\0');
  PutBigEndian(static_cast<uint32_t>(message.size()), &out);
  return out.append(message.data(), message.size());
}

// The result points into the arguments; nghttp2 copies the text on submission.
nghttp2_nv Header(absl::string_view name, absl::string_view value) {
  const auto bytes = [](absl::string_view text) {
    return const_cast<uint8_t*>(reinterpret_cast<const uint8_t*>(text.data()));
  };
  return {bytes(name), bytes(value), name.size(), value.size(), NGHTTP2_NV_FLAG_NONE};
}

}  // namespace

absl::StatusOr<std::optional<absl::string_view>> Stream::TakeMessage() {
  absl::string_view rest = unread();
  if (rest.size() < kPrefixBytes) return std::nullopt;
  if (rest[0] != '\0') return absl::InternalError("compressed gRPC messages are not supported");
  rest.remove_prefix(1);
  const auto size = TakeBigEndian<uint32_t>(&rest);
  if (rest.size() < size) return std::nullopt;
  taken += kPrefixBytes + size;
  return rest.substr(0, size);
}

Session::Session(const Options& options) : options_(options) {
  nghttp2_session_callbacks* callbacks = nullptr;
  SKIFF_CHECK(nghttp2_session_callbacks_new(&callbacks) == 0);
  nghttp2_session_callbacks_set_on_header_callback(callbacks, OnHeader);
  nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, OnData);
  nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, OnFrame);
  nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, OnStreamClose);
  nghttp2_option* http2_options = nullptr;
  SKIFF_CHECK(nghttp2_option_new(&http2_options) == 0);
  nghttp2_option_set_no_http_messaging(http2_options, options.check_headers ? 0 : 1);
  const auto create = options.is_server ? nghttp2_session_server_new2 : nghttp2_session_client_new2;
  SKIFF_CHECK(create(&http2_, callbacks, this, http2_options) == 0);
  nghttp2_option_del(http2_options);
  nghttp2_session_callbacks_del(callbacks);

  std::vector<nghttp2_settings_entry> settings;
  if (options.max_streams != 0) {
    settings.push_back({NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, options.max_streams});
  }
  if (options.window_bytes != 0) {
    settings.push_back(
        {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, static_cast<uint32_t>(options.window_bytes)});
  }
  SKIFF_CHECK(
      nghttp2_submit_settings(http2_, NGHTTP2_FLAG_NONE, settings.data(), settings.size()) == 0);
  if (options.window_bytes != 0) {
    nghttp2_session_set_local_window_size(http2_, NGHTTP2_FLAG_NONE, 0, options.window_bytes);
  }
}

int32_t Session::SendRequest(const Request& request) {
  std::vector<nghttp2_nv> headers = {Header(":method", "POST"),
                                     Header(":scheme", request.scheme),
                                     Header(":authority", request.authority),
                                     Header(":path", request.method),
                                     Header("content-type", "application/grpc"),
                                     Header("te", "trailers")};
  for (const auto& [name, value] : request.metadata) headers.push_back(Header(name, value));
  nghttp2_data_provider body{};
  body.read_callback = ReadOutput;
  const int32_t id =
      nghttp2_submit_request(http2_, nullptr, headers.data(), headers.size(), &body, nullptr);
  if (id < 0) Fail(nghttp2_strerror(id));
  Stream& stream = streams_[id];
  stream.output = FrameMessage(request.message);
  stream.keep_open = request.keep_open;
  return id;
}

void Session::SendResponse(int32_t id, const absl::StatusOr<std::string>& response) {
  Stream* const stream = StreamOf(this, id);
  if (stream == nullptr) return;
  std::vector<nghttp2_nv> headers = {Header(":status", "200"),
                                     Header("content-type", "application/grpc")};
  const std::string code = absl::StrCat(response.status().raw_code());
  const std::string message = PercentEncode(response.status().message(), " \"./:,-_");
  nghttp2_data_provider body{};
  body.read_callback = ReadOutput;
  if (response.ok()) {
    stream->output = FrameMessage(*response);
  } else {
    headers.push_back(Header("grpc-status", code));
    headers.push_back(Header("grpc-message", message));
  }
  const int error = nghttp2_submit_response(http2_, id, headers.data(), headers.size(),
                                            response.ok() ? &body : nullptr);
  if (error != 0) Fail(nghttp2_strerror(error));
}

void Session::Feed(absl::string_view bytes) {
  if (!failure_.empty()) return;
  const ssize_t taken = nghttp2_session_mem_recv(
      http2_, reinterpret_cast<const uint8_t*>(bytes.data()), bytes.size());
  if (taken < 0) Fail(nghttp2_strerror(static_cast<int>(taken)));
}

std::string Session::TakeOutput() {
  std::string out;
  while (failure_.empty()) {
    const uint8_t* data = nullptr;
    const ssize_t size = nghttp2_session_mem_send(http2_, &data);
    if (size < 0) Fail(nghttp2_strerror(static_cast<int>(size)));
    if (size <= 0) break;
    out.append(reinterpret_cast<const char*>(data), static_cast<size_t>(size));
  }
  return out;
}

void Session::Fail(absl::string_view why) {
  if (failure_.empty()) failure_ = std::string(why);
}

Stream* Session::StreamOf(void* self, int32_t id) {
  auto& streams = static_cast<Session*>(self)->streams_;
  const auto found = streams.find(id);
  return found == streams.end() ? nullptr : &found->second;
}

int Session::OnHeader(nghttp2_session* /*http2*/, const nghttp2_frame* frame, const uint8_t* name,
                      size_t name_size, const uint8_t* value, size_t value_size, uint8_t /*flags*/,
                      void* self) {
  auto* const session = static_cast<Session*>(self);
  const absl::string_view key(reinterpret_cast<const char*>(name), name_size);
  const auto* const text = reinterpret_cast<const char*>(value);
  if (session->options_.is_server) {
    if (key == ":path") session->streams_[frame->hd.stream_id].method.assign(text, value_size);
  } else if (Stream* const stream = StreamOf(self, frame->hd.stream_id)) {
    if (key == "grpc-status") stream->status.assign(text, value_size);
    if (key == "grpc-message") stream->status_message.assign(text, value_size);
  }
  return 0;
}

int Session::OnData(nghttp2_session* /*http2*/, uint8_t /*flags*/, int32_t id, const uint8_t* data,
                    size_t size, void* self) {
  auto* const session = static_cast<Session*>(self);
  Stream* const stream = StreamOf(self, id);
  if (stream == nullptr) return 0;
  stream->input.erase(0, std::exchange(stream->taken, 0));
  if (const size_t limit = session->options_.max_input_bytes; stream->input.size() + size > limit) {
    const bool large = limit >= size_t{1} << 20;
    session->Fail(absl::StrCat("a gRPC message is larger than ", large ? limit >> 20 : limit,
                               large ? " MiB" : " bytes"));
    return NGHTTP2_ERR_CALLBACK_FAILURE;
  }
  stream->input.append(reinterpret_cast<const char*>(data), size);
  return 0;
}

int Session::OnFrame(nghttp2_session* http2, const nghttp2_frame* frame, void* self) {
  if (frame->hd.type != NGHTTP2_HEADERS && frame->hd.type != NGHTTP2_DATA) return 0;
  const int32_t id = frame->hd.stream_id;
  Stream* const stream = StreamOf(self, id);
  if (stream == nullptr || (frame->hd.flags & NGHTTP2_FLAG_END_STREAM) == 0) return 0;
  stream->input_ended = true;
  // The server may end a call before the request has ended; the stream is then still open.
  if (!static_cast<Session*>(self)->options_.is_server &&
      nghttp2_session_get_stream_local_close(http2, id) == 0) {
    nghttp2_submit_rst_stream(http2, NGHTTP2_FLAG_NONE, id, NGHTTP2_CANCEL);
  }
  return 0;
}

int Session::OnStreamClose(nghttp2_session* /*http2*/, int32_t id, uint32_t /*error*/, void* self) {
  auto* const session = static_cast<Session*>(self);
  if (session->options_.is_server) {
    session->streams_.erase(id);
  } else if (Stream* const stream = StreamOf(self, id)) {
    stream->input_ended = true;
    session->closed_.push_back(id);
  }
  return 0;
}

ssize_t Session::ReadOutput(nghttp2_session* http2, int32_t id, uint8_t* buffer, size_t limit,
                            uint32_t* flags, nghttp2_data_source* /*source*/, void* self) {
  Stream* const stream = StreamOf(self, id);
  if (stream == nullptr) return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
  const size_t count = std::min(limit, stream->output.size() - stream->sent);
  std::memcpy(buffer, stream->output.data() + stream->sent, count);
  stream->sent += count;
  if (stream->sent < stream->output.size()) return static_cast<ssize_t>(count);
  const bool is_server = static_cast<Session*>(self)->options_.is_server;
  *flags |= NGHTTP2_DATA_FLAG_EOF;
  if (is_server || stream->keep_open) *flags |= NGHTTP2_DATA_FLAG_NO_END_STREAM;
  const nghttp2_nv trailer = Header("grpc-status", "0");
  if (is_server && nghttp2_submit_trailer(http2, id, &trailer, 1) != 0) {
    return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
  }
  return static_cast<ssize_t>(count);
}

}  // namespace skiff::grpc
