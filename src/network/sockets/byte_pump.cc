#include "network/sockets/byte_pump.h"

#include <fcntl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <utility>

namespace skiff::network {
namespace {

constexpr int kPipeBytes = 1 << 20;
constexpr size_t kMostSparePipes = 4;
constexpr size_t kMostPipes = 16;
constexpr int kStepsPerTurn = 8;  // The loop also serves cluster DNS.
constexpr size_t kInspectedBytes = 64 << 10;

}  // namespace

std::optional<PipePool::Pipe> PipePool::Take() {
  if (taken_ == kMostPipes) return std::nullopt;
  if (!spare_.empty()) {
    ++taken_;
    Pipe pipe = std::move(spare_.back());
    spare_.pop_back();
    return pipe;
  }
  std::array<int, 2> ends{};
  if (pipe2(ends.data(), O_NONBLOCK | O_CLOEXEC) != 0) return std::nullopt;
  fcntl(ends[0], F_SETPIPE_SZ, kPipeBytes);  // A smaller pipe is only slower.
  ++taken_;
  return Pipe{UniqueFd(ends[0]), UniqueFd(ends[1])};
}

void PipePool::Return(Pipe pipe, bool is_empty) {
  --taken_;
  if (is_empty && spare_.size() < kMostSparePipes) spare_.push_back(std::move(pipe));
}

BytePump::~BytePump() {
  if (pipe_) pipes_->Return(*std::move(pipe_), piped_ == 0);
}

std::optional<BytePump::State> BytePump::Send(int sink) {
  const bool from_pipe = pending_.empty();
  const ssize_t sent =
      from_pipe ? splice(pipe_->out.get(), nullptr, sink, nullptr, piped_, SPLICE_F_NONBLOCK)
                : send(sink, pending_.data(), pending_.size(), MSG_NOSIGNAL);
  if (sent < 0) return errno == EAGAIN || errno == EINTR ? State::kNeedsRoom : State::kSinkFailed;
  if (from_pipe) {
    piped_ -= static_cast<size_t>(sent);
  } else {
    pending_.erase(0, static_cast<size_t>(sent));
  }
  return std::nullopt;
}

std::optional<BytePump::State> BytePump::Receive(int source, int sink, const Inspector& inspector) {
  if (paused_) return State::kPaused;
  ssize_t size = 0;
  if (!inspecting_ && !pipe_) pipe_ = pipes_->Take();
  bool copies = inspecting_ || !pipe_;
  if (!copies) {
    size = splice(source, nullptr, pipe_->in.get(), nullptr, kPipeBytes, SPLICE_F_NONBLOCK);
    if (size > 0) piped_ = static_cast<size_t>(size);
    // splice(2) stops at urgent data, while the socket stays readable. recv(2) passes over it.
    copies = size == 0 || (size < 0 && errno == EAGAIN);
  }
  if (copies) {
    std::array<char, kInspectedBytes> buffer;
    size = recv(source, buffer.data(), buffer.size(), 0);
    const absl::string_view input(buffer.data(), size > 0 ? static_cast<size_t>(size) : 0);
    if (!inspecting_) pending_.append(input.data(), input.size());
    if (inspecting_ && size > 0 && !inspector(input, &pending_)) return State::kFailed;
  }
  if (size > 0) return std::nullopt;
  if (size < 0) return errno == EAGAIN || errno == EINTR ? State::kNeedsInput : State::kFailed;
  shutdown(sink, SHUT_WR);
  return State::kEnded;
}

BytePump::State BytePump::Run(int source, int sink, const Inspector& inspector) {
  if (state_ >= State::kEnded) return state_;
  const auto has_output = [this] { return !pending_.empty() || piped_ > 0; };
  std::optional<State> stop;
  for (int step = 0; step < kStepsPerTurn && !stop; ++step) {
    stop = has_output() ? Send(sink) : Receive(source, sink, inspector);
  }
  if (pipe_ && piped_ == 0) pipes_->Return(*std::exchange(pipe_, std::nullopt), /*is_empty=*/true);
  return state_ = stop.value_or(has_output() ? State::kNeedsRoom : State::kNeedsInput);
}

}  // namespace skiff::network
