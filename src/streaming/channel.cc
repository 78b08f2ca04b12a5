#include "streaming/channel.h"

#include <algorithm>
#include <utility>

#include "api/errors.h"
#include "base/big_endian.h"

namespace skiff::streaming {
namespace {

constexpr size_t kFrameHeadBytes = 5;
constexpr size_t kMaxPayloadBytes = 256 << 10;
constexpr size_t kWindowBytes = 1 << 20;
// A sender may overshoot the window by what its source had already read.
constexpr size_t kMaxBufferedBytes = 32 << 20;
constexpr size_t kCreditStepBytes = 128 << 10;
constexpr absl::Duration kPingPeriod = absl::Seconds(10);
constexpr int kMaxSilentTicks = 4;

enum class EndForm : uint8_t { kExitCode = 0, kPlainError = 1, kApiError = 2 };

bool IsData(FrameType type) { return type == FrameType::kData || type == FrameType::kErrorData; }

}  // namespace

std::string EncodeEnd(const absl::StatusOr<int>& end) {
  bool has_details = false;
  end.status().ForEachPayload([&](absl::string_view, const absl::Cord&) { has_details = true; });
  const EndForm form = end.ok()      ? EndForm::kExitCode
                       : has_details ? EndForm::kApiError
                                     : EndForm::kPlainError;
  std::string out(1, static_cast<char>(form));
  PutBigEndian(static_cast<uint32_t>(end.ok() ? *end : end.status().raw_code()), &out);
  return out + (has_details ? api::ToMetaStatus(end.status()).SerializeAsString()
                            : std::string(end.status().message()));
}

absl::StatusOr<int> DecodeEnd(absl::string_view payload) {
  absl::Status error;
  if (payload.size() >= 1 + sizeof(uint32_t)) {
    const auto form = static_cast<EndForm>(TakeBigEndian<uint8_t>(&payload));
    const auto number = static_cast<int>(TakeBigEndian<uint32_t>(&payload));
    if (form == EndForm::kExitCode) return number;
    metav1::Status details;
    error = form == EndForm::kApiError && details.ParseFromString(std::string(payload))
                ? api::FromMetaStatus(details)
                : absl::Status(static_cast<absl::StatusCode>(number), payload);
  }
  return error.ok() ? absl::InternalError("the kubelet sent a malformed final frame") : error;
}

void Channel::Start(Handlers handlers) {
  handlers_ = std::make_shared<const Handlers>(std::move(handlers));
  timer_ = executor_->PostAfter(kPingPeriod, [self = shared_from_this()] { self->Tick(); });
}

void Channel::Close() {
  const auto self = shared_from_this();  // The timer or a handler may hold the last reference.
  executor_->Cancel(std::exchange(timer_, 0));
  handlers_ = nullptr;
}

void Channel::Tick() {
  if (handlers_ == nullptr || !broken_.ok()) return;
  if (++silent_ticks_ >= kMaxSilentTicks) {
    return OnDisconnected(absl::UnavailableError("the connection to the kubelet timed out"));
  }
  timer_ = executor_->PostAfter(kPingPeriod, [self = shared_from_this()] { self->Tick(); });
  WriteFrame(FrameType::kPing, "");
}

void Channel::WriteFrame(FrameType type, absl::string_view payload) {
  const auto handlers = handlers_;
  if (handlers == nullptr) return;
  std::string frame(1, static_cast<char>(type));
  PutBigEndian(static_cast<uint32_t>(payload.size()), &frame);
  frame.append(payload.data(), payload.size());
  handlers->write(std::move(frame));
}

bool Channel::Send(FrameType type, absl::string_view payload) {
  if (!IsData(type)) {
    WriteFrame(type, payload.substr(0, kMaxPayloadBytes));
    return !blocked_;
  }
  unacknowledged_bytes_ += payload.size();
  for (size_t at = 0; at < payload.size(); at += kMaxPayloadBytes) {
    WriteFrame(type, payload.substr(at, kMaxPayloadBytes));
  }
  blocked_ = blocked_ || unacknowledged_bytes_ >= kWindowBytes;
  return !blocked_;
}

void Channel::Pause(bool paused) {
  if (std::exchange(paused_, paused) && !paused) {
    executor_->Post([self = shared_from_this()] { self->Deliver(); });
  }
}

void Channel::OnBytes(absl::string_view bytes) {
  if (handlers_ == nullptr || !broken_.ok()) return;
  const auto self = shared_from_this();
  silent_ticks_ = 0;
  input_.append(bytes.data(), bytes.size());
  absl::string_view rest = input_;
  while (rest.size() >= kFrameHeadBytes && broken_.ok()) {
    absl::string_view frame = rest;
    const auto type = static_cast<FrameType>(TakeBigEndian<uint8_t>(&frame));
    const size_t length = TakeBigEndian<uint32_t>(&frame);
    if (length > kMaxPayloadBytes || buffered_bytes_ > kMaxBufferedBytes) {
      broken_ = absl::UnavailableError("the peer exceeded the limits of the kubelet protocol");
      received_.clear();
    } else if (frame.size() < length) {
      break;
    } else {
      OnFrame(type, frame.substr(0, length));
      rest = frame.substr(length);
    }
  }
  input_.erase(0, input_.size() - rest.size());
  Deliver();
}

void Channel::OnFrame(FrameType type, absl::string_view payload) {
  const auto handlers = handlers_;
  if (handlers == nullptr || type == FrameType::kPing) return;
  if (type == FrameType::kResize) return handlers->on_frame(type, std::string(payload));
  if (type != FrameType::kCredit) {
    buffered_bytes_ += kFrameHeadBytes + payload.size();
    received_.emplace_back(type, std::string(payload));
    return;
  }
  if (payload.size() < sizeof(uint32_t)) return;
  unacknowledged_bytes_ -=
      std::min<size_t>(unacknowledged_bytes_, TakeBigEndian<uint32_t>(&payload));
  if (unacknowledged_bytes_ <= kWindowBytes / 2 && std::exchange(blocked_, false)) {
    handlers->on_writable();
  }
}

void Channel::OnDisconnected(absl::Status why) {
  broken_.Update(std::move(why));
  Deliver();
}

void Channel::Deliver() {
  const auto self = shared_from_this();
  const auto handlers = handlers_;
  while (handlers_ != nullptr && !paused_ && !received_.empty()) {
    auto [type, payload] = std::move(received_.front());
    received_.pop_front();
    buffered_bytes_ -= kFrameHeadBytes + payload.size();
    if (IsData(type)) taken_bytes_ += payload.size();
    handlers->on_frame(type, std::move(payload));
  }
  if (taken_bytes_ >= kCreditStepBytes) {
    std::string credit;
    PutBigEndian(static_cast<uint32_t>(std::exchange(taken_bytes_, 0)), &credit);
    WriteFrame(FrameType::kCredit, credit);
  }
  if (handlers_ == nullptr || broken_.ok() || !received_.empty()) return;
  Close();
  handlers->on_broken(broken_);
}

}  // namespace skiff::streaming
