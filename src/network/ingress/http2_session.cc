#include "network/ingress/http2_session.h"

#include <algorithm>
#include <utility>

#include "base/status.h"
#include "network/ingress/http2_stream.h"

namespace skiff::network::ingress {
namespace {

constexpr uint32_t kMaxSessionStreams = 128;
constexpr uint32_t kStreamWindowBytes = 256 << 10;
constexpr int32_t kSessionWindowBytes = 16 << 20;

absl::string_view BytesAsText(const uint8_t* bytes, size_t size) {
  return {reinterpret_cast<const char*>(bytes), size};
}

bool FrameEndsStream(const nghttp2_frame& frame) {
  return (frame.hd.type == NGHTTP2_HEADERS || frame.hd.type == NGHTTP2_DATA) &&
         (frame.hd.flags & NGHTTP2_FLAG_END_STREAM) != 0;
}

Http2Session* SessionOf(void* user_data) { return static_cast<Http2Session*>(user_data); }

}  // namespace

Http2Session::Http2Session(ProxyLoop* loop, bool to_client) : ProxyConnection(loop) {
  nghttp2_session_callbacks* callbacks = nullptr;
  nghttp2_option* options = nullptr;
  SKIFF_CHECK(nghttp2_session_callbacks_new(&callbacks) == 0 && nghttp2_option_new(&options) == 0);
  SetCallbacks(callbacks);
  nghttp2_option_set_no_auto_window_update(options, 1);
  nghttp2_option_set_no_closed_streams(options, 1);
  nghttp2_option_set_max_send_header_block_length(options, 2 * kMaxHeadBytes);
  const auto make = to_client ? nghttp2_session_server_new2 : nghttp2_session_client_new2;
  SKIFF_CHECK(make(&session_, callbacks, this, options) == 0);
  nghttp2_option_del(options);
  nghttp2_session_callbacks_del(callbacks);
  const nghttp2_settings_entry settings[] = {
      {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, kStreamWindowBytes},
      to_client
          ? nghttp2_settings_entry{NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, kMaxSessionStreams}
          : nghttp2_settings_entry{NGHTTP2_SETTINGS_ENABLE_PUSH, 0}};
  nghttp2_submit_settings(session_, NGHTTP2_FLAG_NONE, settings, std::size(settings));
  nghttp2_session_set_local_window_size(session_, NGHTTP2_FLAG_NONE, 0, kSessionWindowBytes);
}

Http2Session::~Http2Session() {
  nghttp2_session_del(session_);
  streams_.clear();
}

void Http2Session::SetCallbacks(nghttp2_session_callbacks* callbacks) {
  nghttp2_session_callbacks_set_on_begin_headers_callback(
      callbacks, [](nghttp2_session*, const nghttp2_frame* frame, void* self) {
        SessionOf(self)->OnBeginHeaders(frame->hd.stream_id);
        return 0;
      });
  nghttp2_session_callbacks_set_on_header_callback(
      callbacks,
      [](nghttp2_session*, const nghttp2_frame* frame, const uint8_t* name, size_t name_size,
         const uint8_t* value, size_t value_size, uint8_t, void* self) {
        if (Http2Stream* stream = SessionOf(self)->Find(frame->hd.stream_id)) {
          stream->OnField(BytesAsText(name, name_size), BytesAsText(value, value_size));
        }
        return 0;
      });
  nghttp2_session_callbacks_set_on_frame_recv_callback(
      callbacks, [](nghttp2_session*, const nghttp2_frame* frame, void* self) {
        SessionOf(self)->OnFrame(*frame);
        return 0;
      });
  nghttp2_session_callbacks_set_on_data_chunk_recv_callback(
      callbacks, [](nghttp2_session* session, uint8_t, int32_t id, const uint8_t* data, size_t size,
                    void* self) {
        nghttp2_session_consume_connection(session, size);
        if (Http2Stream* stream = SessionOf(self)->Find(id))
          stream->OnData(BytesAsText(data, size));
        return 0;
      });
  nghttp2_session_callbacks_set_on_frame_send_callback(
      callbacks, [](nghttp2_session*, const nghttp2_frame* frame, void* self) {
        Http2Stream* const stream = SessionOf(self)->Find(frame->hd.stream_id);
        if (stream != nullptr && FrameEndsStream(*frame)) stream->OnEndSent();
        return 0;
      });
  nghttp2_session_callbacks_set_on_stream_close_callback(
      callbacks, [](nghttp2_session*, int32_t id, uint32_t error, void* self) {
        SessionOf(self)->OnStreamClosed(id, error);
        return 0;
      });
}

Http2Stream* Http2Session::Find(int32_t id) {
  const auto found = streams_.find(id);
  return found == streams_.end() ? nullptr : found->second.get();
}

Stream* Http2Session::Open(const Head& request, StreamHandler* handler) {
  const uint32_t limit =
      nghttp2_session_get_remote_settings(session_, NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS);
  if (closing() || nghttp2_session_check_request_allowed(session_) == 0 ||
      static_cast<uint32_t>(active_) >= std::min(limit, kMaxSessionStreams)) {
    return nullptr;
  }
  auto stream = std::make_unique<Http2Stream>(this, 0);
  const int32_t id = stream->SendRequest(request, handler);
  if (id < 0) return nullptr;
  CountActive(1);
  Schedule();
  return (streams_[id] = std::move(stream)).get();
}

void Http2Session::CountActive(int change) {
  active_ += change;
  SetDeadline(active_ == 0 ? kIdleMs : 0);
  if (change != 0) ReportBusy(active_ != 0);
}

void Http2Session::OnBeginHeaders(int32_t id) {
  if (to_client() && Find(id) == nullptr) streams_[id] = std::make_unique<Http2Stream>(this, id);
}

void Http2Session::OnFrame(const nghttp2_frame& frame) {
  Http2Stream* const stream = Find(frame.hd.stream_id);
  if (stream == nullptr) return;
  if (frame.hd.type == NGHTTP2_HEADERS) return stream->OnHeaders(FrameEndsStream(frame));
  if (FrameEndsStream(frame)) stream->OnEnd({});
}

void Http2Session::OnStreamClosed(int32_t id, uint32_t error) {
  Http2Stream* const stream = Find(id);
  if (stream == nullptr) return;
  changed_.push_back(id);
  stream->OnClosed(error == NGHTTP2_REFUSED_STREAM ? Failure::kNotConnected : Failure::kClosed);
}

void Http2Session::OnInput(absl::string_view bytes) {
  const auto* const data = reinterpret_cast<const uint8_t*>(bytes.data());
  if (nghttp2_session_mem_recv(session_, data, bytes.size()) < 0) return Close();
  Schedule();
}

void Http2Session::Work() {
  while (!closing()) {
    if (backlog() > kCongestedBytes) Flush();
    if (backlog() > kCongestedBytes) break;
    const uint8_t* data = nullptr;
    const ssize_t size = nghttp2_session_mem_send(session_, &data);
    if (size < 0) return Close();
    if (size == 0) break;
    output().append(reinterpret_cast<const char*>(data), size);
  }
  // A peer that does not read must not make the session queue frames without end.
  SetReading(nghttp2_session_get_outbound_queue_size(session_) < 8 * size_t{kMaxSessionStreams});
  for (const int32_t id : std::exchange(changed_, {})) {
    Http2Stream* const stream = Find(id);
    if (stream == nullptr) continue;
    stream->finished() ? static_cast<void>(streams_.erase(id)) : stream->NotifyIfWritable();
  }
  ReportHeld(held_bytes_);
  if (nghttp2_session_want_read(session_) == 0 && nghttp2_session_want_write(session_) == 0) {
    CloseAfterOutput();
    OnGone(Failure::kClosed);
  }
}

void Http2Session::OnDeadline() {
  if (backlog() != 0) return Close();
  SetDeadline(kRequestHeadMs);
  nghttp2_session_terminate_session(session_, NGHTTP2_NO_ERROR);
  Schedule();
}

void Http2Session::OnGone(Failure failure) {
  for (const auto& [id, stream] : streams_) stream->OnClosed(failure);
}

}  // namespace skiff::network::ingress
