#include "runtime/linux/call_channel.h"

#include <poll.h>
#include <sys/socket.h>

#include <cerrno>

#include "absl/strings/str_cat.h"
#include "base/socket_pair.h"
#include "base/status.h"

namespace skiff::runtime {
namespace {

constexpr int kCallDescriptors = 8;
constexpr int kCallStopCheckMillis = 100;
constexpr size_t kCallReadBytes = 256 << 10;
constexpr size_t kMostCallMessageBytes = 4096;

// Unlike a pipe, a socket can be written without the risk of SIGPIPE.
absl::Status MakeStreamPair(UniqueFd* ours, UniqueFd* theirs) {
  int ends[2];
  if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, ends) != 0) {
    return ErrnoStatus(errno, "socketpair");
  }
  ours->Reset(ends[0]);
  theirs->Reset(ends[1]);
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<StreamEnds> CallChannel::Connect() {
  StreamEnds ends;
  SKIFF_ASSIGN_OR_RETURN(ends.reserved, ReserveDescriptors(kCallDescriptors));
  SKIFF_RETURN_IF_ERROR(MakeStreamPair(&input_, &ends.input));
  SKIFF_RETURN_IF_ERROR(MakeStreamPair(&output_, &ends.output));
  SKIFF_RETURN_IF_ERROR(MakeStreamPair(&error_, &ends.error));
  SKIFF_RETURN_IF_ERROR(MakeSocketPair(&keeper_, &ends.keeper));
  return ends;
}

absl::Status CallChannel::Await(const UniqueFd& socket, short event) const {
  pollfd wait{socket.get(), event, 0};
  while (*keep_going_) {
    if (poll(&wait, 1, kCallStopCheckMillis) > 0) return absl::OkStatus();
  }
  return absl::UnavailableError("the node is stopping");
}

absl::StatusOr<absl::string_view> CallChannel::Read() {
  buffer_.resize(kCallReadBytes);
  while (true) {
    SKIFF_RETURN_IF_ERROR(Await(input_, POLLIN));
    const ssize_t size = recv(input_.get(), buffer_.data(), buffer_.size(), 0);
    if (size >= 0) return absl::string_view(buffer_.data(), static_cast<size_t>(size));
    if (errno != EAGAIN && errno != EINTR) return ErrnoStatus(errno, "read the request");
  }
}

absl::Status CallChannel::Write(absl::string_view bytes) {
  while (!bytes.empty()) {
    SKIFF_RETURN_IF_ERROR(Await(output_, POLLOUT));
    const ssize_t size = send(output_.get(), bytes.data(), bytes.size(), MSG_NOSIGNAL);
    if (size >= 0) {
      bytes.remove_prefix(static_cast<size_t>(size));
    } else if (errno != EAGAIN && errno != EINTR) {
      return ErrnoStatus(errno, "send the result");
    }
  }
  return absl::OkStatus();
}

void CallChannel::Finish(const absl::Status& result) {
  const absl::string_view message = result.message().substr(0, kMostCallMessageBytes);
  send(error_.get(), message.data(), message.size(), MSG_NOSIGNAL);
  const std::string exit = absl::StrCat("exit ", static_cast<int>(result.code()));
  send(keeper_.get(), exit.data(), exit.size(), MSG_NOSIGNAL);
  for (UniqueFd* end : {&input_, &output_, &error_, &keeper_}) end->Reset();
}

}  // namespace skiff::runtime
