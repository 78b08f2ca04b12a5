#include "http/spdy.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/big_endian.h"

namespace skiff::http {
namespace {

constexpr char kSpdy[] = "SPDY/3.1";
constexpr size_t kFrameHead = 8;
constexpr size_t kMaxControlFrame = 64 << 10;
constexpr size_t kMaxDataFrame = 1 << 20;  // Of ours. The length has 24 bits.
constexpr size_t kMaxSpdyStreams = 1000;   // Open at once, or opened and never ended.
// What a client that asks and reads no answers may leave waiting.
constexpr size_t kMaxUnreadAnswers = 4 << 20;

constexpr uint16_t kControlVersion = 0x8003;  // The first bit says that it is no data.
enum FrameType : uint16_t {
  kSynStream = 1,
  kSynReply = 2,
  kRstStream = 3,
  kPing = 6,
  kGoAway = 7,
  kHeaders = 8,
};
constexpr char kFin = 1;  // The flag of a stream's last frame.
// Why a stream is reset.
constexpr uint32_t kProtocolError = 1;
constexpr uint32_t kRefusedStream = 3;
constexpr uint32_t kCancel = 5;

uint32_t TakeStreamId(absl::string_view* frame) {
  return TakeBigEndian<uint32_t>(frame) & 0x7fffffff;
}

// Of the frame whose head this is.
size_t PayloadBytes(absl::string_view head) {
  head.remove_prefix(4);
  return TakeBigEndian<uint32_t>(&head) & 0xffffff;
}

std::string DataHead(uint32_t id, char flags, size_t size) {
  std::string out;
  PutBigEndian(id, &out);
  PutBigEndian(static_cast<uint32_t>(size), &out);
  out[4] = flags;
  return out;
}

}  // namespace

bool Spdy::IsAsked(const Request& request) {
  return request.HeaderHas("upgrade", kSpdy) && request.HeaderHas("connection", "upgrade");
}

std::shared_ptr<Spdy> Spdy::Accept(Exchange& exchange, std::span<const absl::string_view> served) {
  const absl::string_view offered = exchange.request().Header("x-stream-protocol-version");
  const absl::string_view* protocol = FirstServed(offered, served);
  if (protocol == nullptr) {
    Response refusal = Response::Text(
        403, absl::StrCat("unable to upgrade: unable to negotiate protocol: client supports [",
                          offered, "], server accepts [", absl::StrJoin(served, " "), "]\n"));
    refusal.headers.emplace_back("X-Accepted-Stream-Protocol-Versions",
                                 absl::StrJoin(served, ", "));
    exchange.Send(std::move(refusal));
    return nullptr;
  }
  Response head;
  head.headers.emplace_back("Upgrade", kSpdy);
  head.headers.emplace_back("X-Stream-Protocol-Version", std::string(*protocol));
  auto duplex = exchange.Upgrade(std::move(head));
  return duplex == nullptr ? nullptr : std::make_shared<Spdy>(std::move(duplex), *protocol);
}

void Spdy::Use(std::shared_ptr<SpdyUser> user) {
  user_ = std::move(user);
  duplex_->Use(shared_from_this());
}

void Spdy::OnBytes(absl::string_view bytes) {
  while (!bytes.empty() && !closed_) {
    if (data_left_ != 0) {
      TakeData(&bytes);
      continue;
    }
    const size_t wanted =
        frame_.size() < kFrameHead ? kFrameHead : kFrameHead + PayloadBytes(frame_);
    const size_t taken = std::min(wanted - frame_.size(), bytes.size());
    frame_.append(bytes.data(), taken);
    bytes.remove_prefix(taken);
    if (frame_.size() < kFrameHead) return;
    const size_t payload = PayloadBytes(frame_);
    if ((frame_[0] & 0x80) != 0) {
      if (payload > kMaxControlFrame) return Fail();
      if (frame_.size() == kFrameHead + payload) TakeFrame(std::exchange(frame_, ""));
      continue;
    }
    absl::string_view head = frame_;
    data_of_ = TakeStreamId(&head);
    data_ends_ = (head[0] & kFin) != 0;
    data_left_ = payload;
    frame_.clear();
    if (payload == 0 && data_ends_) EndInput(data_of_);
  }
}

// Passed on as it comes; a frame may be larger than anybody wants to hold.
void Spdy::TakeData(absl::string_view* bytes) {
  const absl::string_view part = bytes->substr(0, data_left_);
  bytes->remove_prefix(part.size());
  data_left_ -= part.size();
  const auto stream = streams_.find(data_of_);
  if (stream != streams_.end() && !stream->second.input_ended) {
    user_->OnData(data_of_, std::string(part));
  }
  if (data_left_ == 0 && data_ends_) EndInput(data_of_);
}

void Spdy::TakeFrame(absl::string_view frame) {
  const auto version = TakeBigEndian<uint16_t>(&frame);
  const auto type = TakeBigEndian<uint16_t>(&frame);
  const bool ends = (frame[0] & kFin) != 0;
  frame.remove_prefix(4);
  if (version != kControlVersion || frame.size() < 4) return Fail();
  if (type == kSynStream) return OpenStream(frame, ends);
  if (type == kHeaders) return TakeHeaders(frame, ends);
  if (type == kPing) {
    // A client's have odd numbers; any other is an answer.
    if ((frame[3] & 1) != 0) Answer(kPing, frame.substr(0, 4));
  } else if (type == kGoAway) {
    going_away_ = true;
    if (streams_.empty()) Close();
  } else if (type == kRstStream) {
    const uint32_t id = TakeStreamId(&frame);
    if (streams_.count(id) == 0) return;
    user_->OnReset(id);
    Forget(id);
  }
  // What is left, settings and windows, changes nothing here.
}

void Spdy::OpenStream(absl::string_view frame, bool ends) {
  constexpr size_t kFixedBytes = 10;
  if (frame.size() < kFixedBytes) return Fail();
  absl::string_view block = frame.substr(kFixedBytes);
  const uint32_t id = TakeStreamId(&frame);
  const auto headers = headers_.Read(block);
  if (!headers.ok()) return Fail();
  // Older clients open streams from several threads, and may number them in another order.
  if (id % 2 == 0 || id <= last_stream_) return SendReset(id, kProtocolError);
  if (streams_.size() >= kMaxSpdyStreams) return SendReset(id, kRefusedStream);
  std::string reply;
  PutBigEndian(id, &reply);
  reply += EmptySpdyHeaders(/*first=*/last_stream_ == 0);
  last_stream_ = id;
  streams_[id];
  Answer(kSynReply, reply);
  user_->OnStream(id, *headers);
  if (ends) EndInput(id);
}

// Nobody sends any that mean something, but those that follow are compressed together with them.
void Spdy::TakeHeaders(absl::string_view frame, bool ends) {
  const uint32_t id = TakeStreamId(&frame);
  if (!headers_.Read(frame).ok()) return Fail();
  if (ends) EndInput(id);
}

void Spdy::EndInput(uint32_t id) {
  const auto stream = streams_.find(id);
  if (closed_ || stream == streams_.end() || std::exchange(stream->second.input_ended, true)) {
    return;
  }
  const bool over = stream->second.output_ended;
  user_->OnDataEnd(id);
  if (over) Forget(id);
}

void Spdy::Answer(uint16_t type, absl::string_view payload) {
  std::string frame;
  PutBigEndian(kControlVersion, &frame);
  PutBigEndian(type, &frame);
  PutBigEndian(static_cast<uint32_t>(payload.size()), &frame);
  frame.append(payload.data(), payload.size());
  unread_answers_ = std::min(unread_answers_, duplex_->queued_bytes()) + frame.size();
  duplex_->Write(std::move(frame));
  if (unread_answers_ > kMaxUnreadAnswers) Fail();
}

// Nothing can be told from what came, or the client does not read.
void Spdy::Fail() {
  closed_ = true;
  duplex_->Close();
}

void Spdy::Send(uint32_t id, std::string data) {
  const auto stream = streams_.find(id);
  if (closed_ || stream == streams_.end() || stream->second.output_ended || data.empty()) return;
  while (data.size() > kMaxDataFrame) {
    duplex_->Write(DataHead(id, 0, kMaxDataFrame) + data.substr(0, kMaxDataFrame));
    data.erase(0, kMaxDataFrame);
  }
  std::string head = DataHead(id, 0, data.size());
  duplex_->Write(std::move(head), {std::make_shared<const std::string>(std::move(data))});
}

void Spdy::EndData(uint32_t id) {
  const auto stream = streams_.find(id);
  if (closed_ || stream == streams_.end() || std::exchange(stream->second.output_ended, true)) {
    return;
  }
  duplex_->Write(DataHead(id, kFin, 0));
  if (stream->second.input_ended) Forget(id);
}

void Spdy::Reset(uint32_t id) {
  if (closed_ || streams_.count(id) == 0) return;
  SendReset(id, kCancel);
  Forget(id);
}

void Spdy::SendReset(uint32_t id, uint32_t why) {
  std::string payload;
  PutBigEndian(id, &payload);
  PutBigEndian(why, &payload);
  Answer(kRstStream, payload);
}

void Spdy::Forget(uint32_t id) {
  streams_.erase(id);
  if (going_away_ && streams_.empty()) Close();
}

void Spdy::Close() {
  if (std::exchange(closed_, true)) return;
  std::string payload;
  PutBigEndian(last_stream_, &payload);
  PutBigEndian(uint32_t{0}, &payload);  // Nothing is wrong.
  Answer(kGoAway, payload);
  duplex_->Finish();
}

void Spdy::OnWritten() {
  if (!closed_) user_->OnWritten();
}

void Spdy::OnClosed() {
  closed_ = true;
  if (const auto user = std::exchange(user_, nullptr)) user->OnClosed();
}

}  // namespace skiff::http
