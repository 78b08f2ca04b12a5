#include "network/ingress/http2_stream.h"

#include <algorithm>
#include <cstring>

#include "absl/strings/str_cat.h"
#include "network/ingress/http1_syntax.h"
#include "network/ingress/proxy_loop.h"

namespace skiff::network::ingress {
namespace {

constexpr uint32_t kMaxInformationalResponses = 8;

// nghttp2 copies the text, and puts the names in lower case.
class NameValues {
 public:
  void Add(absl::string_view name, absl::string_view value) {
    const auto bytes = [](absl::string_view text) {
      return reinterpret_cast<uint8_t*>(const_cast<char*>(text.data()));
    };
    list_.push_back({bytes(name), bytes(value), name.size(), value.size(), NGHTTP2_NV_FLAG_NONE});
  }
  void Add(const Fields& fields) {
    for (const Field& field : fields) Add(field.name, field.value);
  }
  void AddFieldsOf(const Head& head) {
    Add(head.fields);
    if (head.length) Add("content-length", length_ = absl::StrCat(*head.length));
  }
  const nghttp2_nv* data() const { return list_.data(); }
  size_t size() const { return list_.size(); }

 private:
  absl::InlinedVector<nghttp2_nv, 32> list_;
  std::string length_;
};

// nghttp2 has checked the names, the values, the pseudo-header fields and the length.
Head HeadOfBlock(const Fields& block) {
  Head head;
  for (const auto& [name, value] : block) {
    if (name[0] != ':' && !IsConnectionField(name)) {
      head.fields.push_back({name, value});
    } else if (name == ":method") {
      head.method = value;
    } else if (name == ":path") {
      head.target = value;
    } else if (name == ":authority" || (name == "host" && head.authority.empty())) {
      head.authority = value;
    } else if (name == ":status") {
      head.status = static_cast<int>(ParseLength(value).value_or(0));
    } else if (name == "content-length") {
      head.length = ParseLength(value);
    } else if (name == "te") {
      head.accepts_trailers = true;
    } else if (name == "expect") {
      head.expects_continue = ListHas(value, "100-continue");
    }
  }
  return head;
}

}  // namespace

void Http2Stream::FieldBlock::Add(absl::string_view name, absl::string_view value) {
  if (text.empty()) text.reserve(512);
  text.append(name.data(), name.size()).append(value.data(), value.size());
  sizes.emplace_back(name.size(), value.size());
}

Fields Http2Stream::FieldBlock::View() const {
  Fields fields;
  const char* at = text.data();
  for (const auto& [name, value] : sizes) {
    fields.push_back({{at, name}, {at + name, value}});
    at += name + value;
  }
  return fields;
}

Http2Stream::~Http2Stream() { session_->held_bytes_ -= pending_bytes() + received_.text.size(); }

nghttp2_data_provider Http2Stream::BodyProvider() {
  nghttp2_data_provider provider{};
  provider.source.ptr = this;
  provider.read_callback = [](nghttp2_session*, int32_t, uint8_t* buffer, size_t size,
                              uint32_t* flags, nghttp2_data_source* source, void*) {
    return static_cast<Http2Stream*>(source->ptr)->ReadBody(buffer, size, flags);
  };
  return provider;
}

int32_t Http2Stream::SendRequest(const Head& head, StreamHandler* handler) {
  NameValues list;
  list.Add(":method", head.method);
  list.Add(":scheme", session_->destination().protocol.tls ? "https" : "http");
  list.Add(":authority", head.authority.empty() ? "localhost" : head.authority);
  list.Add(":path", head.target);
  list.AddFieldsOf(head);
  if (head.accepts_trailers) list.Add("te", "trailers");
  const nghttp2_data_provider body = BodyProvider();
  id_ = nghttp2_submit_request(session_->session_, nullptr, list.data(), list.size(),
                               head.has_body ? &body : nullptr, nullptr);
  handler_ = handler;
  queued_all_ = !head.has_body;
  return id_;
}

void Http2Stream::SendResponse(const Head& head) {
  if (closed_) return;
  NameValues list;
  const absl::AlphaNum status(head.status);
  list.Add(":status", status.Piece());
  list.AddFieldsOf(head);
  session_->Schedule();
  if (head.status < 200) {
    // Their frames wait outside the flow control, so their number is limited.
    if (++informational_count_ > kMaxInformationalResponses) return;
    nghttp2_submit_headers(session_->session_, NGHTTP2_FLAG_NONE, id_, nullptr, list.data(),
                           list.size(), nullptr);
    return;
  }
  const nghttp2_data_provider body = BodyProvider();
  sent_head_ = true;
  queued_all_ = !head.has_body;
  if (nghttp2_submit_response(session_->session_, id_, list.data(), list.size(),
                              head.has_body ? &body : nullptr) != 0) {
    Reset(NGHTTP2_INTERNAL_ERROR);
  }
}

void Http2Stream::SendData(absl::string_view data) {
  if (closed_) return;
  if (taken_ > pending_bytes()) pending_.erase(0, std::exchange(taken_, 0));
  pending_.append(data.data(), data.size());
  session_->held_bytes_ += data.size();
  nghttp2_session_resume_data(session_->session_, id_);
  session_->Schedule();
}

void Http2Stream::SendEnd(const Fields& trailers) {
  if (closed_) return;
  for (const Field& field : trailers) trailers_.Add(field.name, field.value);
  queued_all_ = true;
  nghttp2_session_resume_data(session_->session_, id_);
  session_->Schedule();
}

ssize_t Http2Stream::ReadBody(uint8_t* buffer, size_t size, uint32_t* flags) {
  size = std::min(size, pending_bytes());
  if (size == 0 && !queued_all_) return NGHTTP2_ERR_DEFERRED;
  std::memcpy(buffer, pending_.data() + taken_, size);
  taken_ += size;
  session_->held_bytes_ -= size;
  session_->CountActive(0);  // A client that reads slowly is not idle.
  if (writable_wanted_) session_->changed_.push_back(id_);
  if (pending_bytes() != 0) return static_cast<ssize_t>(size);
  std::string().swap(pending_);
  taken_ = 0;
  if (queued_all_) *flags |= NGHTTP2_DATA_FLAG_EOF;
  if (queued_all_ && !trailers_.sizes.empty()) {
    NameValues list;
    list.Add(trailers_.View());
    if (nghttp2_submit_trailer(session_->session_, id_, list.data(), list.size()) != 0) {
      return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
    }
    *flags |= NGHTTP2_DATA_FLAG_NO_END_STREAM;
  }
  return static_cast<ssize_t>(size);
}

bool Http2Stream::congested() const {
  const bool is_congested = pending_bytes() > kCongestedBytes;
  writable_wanted_ |= is_congested;
  return is_congested;
}

void Http2Stream::NotifyIfWritable() {
  if (handler_ == nullptr || pending_bytes() > kCongestedBytes / 2) return;
  if (std::exchange(writable_wanted_, false)) handler_->OnWritable();
}

void Http2Stream::Pause(bool paused) {
  paused_ = paused;
  if (paused || unconsumed_bytes_ == 0) return;
  nghttp2_session_consume_stream(session_->session_, id_, std::exchange(unconsumed_bytes_, 0));
  session_->Schedule();
}

void Http2Stream::Reset(uint32_t error) {
  nghttp2_submit_rst_stream(session_->session_, NGHTTP2_FLAG_NONE, id_, error);
}

void Http2Stream::Release() {
  handler_ = nullptr;
  session_->CountActive(-1);
  session_->Schedule();
  if (closed_) return session_->changed_.push_back(id_);
  if (session_->to_client()) {
    if (!queued_all_) Reset(NGHTTP2_INTERNAL_ERROR);
  } else if (!queued_all_ || !received_all_ || pending_bytes() != 0) {
    Reset(NGHTTP2_CANCEL);
  }
}

void Http2Stream::OnField(absl::string_view name, absl::string_view value) {
  // Browsers send each cookie as a field of its own.
  too_many_fields_ |= received_.sizes.size() >= 4 * kMaxFields ||
                      received_.text.size() + name.size() + value.size() > kMaxHeadBytes;
  if (too_many_fields_) return;
  received_.Add(name, value);
  session_->held_bytes_ += name.size() + value.size();
}

void Http2Stream::OnHeaders(bool ends) {
  const FieldBlock block = std::exchange(received_, {});
  session_->held_bytes_ -= block.text.size();
  if (too_many_fields_) {
    if (handler_ != nullptr) return handler_->OnFailure(Failure::kMalformed);
    received_all_ = ends;
    if (session_->to_client() && !sent_head_) SendResponse({.status = 431});
    return;
  }
  Head head = HeadOfBlock(block.View());
  if (has_head_) return OnEnd(head.fields);
  if (!session_->to_client() && head.status < 200) {
    if (head.status > 101 && handler_ != nullptr) handler_->OnResponse(head);
    return;
  }
  has_head_ = true;
  received_all_ = ends;
  head.has_body = !ends;
  if (session_->to_client()) {
    session_->CountActive(1);
    Relay* const relay = session_->loop()->AddRelay(this);
    handler_ = relay->client_handler();
    relay->Start(session_->peer(), head);
  } else if (handler_ != nullptr) {
    handler_->OnResponse(head);
  }
}

void Http2Stream::OnData(absl::string_view data) {
  if (handler_ != nullptr) handler_->OnData(data);
  unconsumed_bytes_ += data.size();
  if (!paused_) Pause(false);
}

void Http2Stream::OnEnd(const Fields& trailers) {
  received_all_ = true;
  if (handler_ != nullptr) handler_->OnEnd(trailers);
}

// After a complete response, the client is told to stop sending the request (RFC 9113, 8.1).
void Http2Stream::OnEndSent() {
  if (session_->to_client() && !received_all_) Reset(NGHTTP2_NO_ERROR);
}

void Http2Stream::OnClosed(Failure failure) {
  closed_ = true;
  if (handler_ != nullptr) handler_->OnFailure(failure);
}

}  // namespace skiff::network::ingress
