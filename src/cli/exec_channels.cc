#include "cli/exec_channels.h"

#include <poll.h>
#include <sys/ioctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "base/status.h"

namespace skiff::cli {
namespace {

enum ExecChannel : char { kExecStdin, kExecStdout, kExecStderr, kExecReport, kExecResize };
constexpr char kExecCloseStdin[] = {'\xff', kExecStdin};
constexpr size_t kExecInputBytes = 64 << 10;

absl::StatusOr<int> ExitCodeOfReport(const std::string& report) {
  const auto status = api::JsonValue::Parse(report);
  if (!status.ok()) {
    return absl::UnavailableError("the connection ended before the command did");
  }
  if (status->TextOf("status") == "Success") return 0;
  for (const api::JsonValue& cause : MemberOf(MemberOf(*status, "details"), "causes").items()) {
    int code = 0;
    if (cause.TextOf("reason") == "ExitCode" && absl::SimpleAtoi(cause.TextOf("message"), &code)) {
      return code;
    }
  }
  return absl::UnknownError(status->TextOf("message"));
}

}  // namespace

absl::StatusOr<ExecChannels> ExecChannels::Open(Session& session, const api::JsonValue& pod,
                                                const std::string& container,
                                                const std::vector<std::string>& command,
                                                const ExecDescriptors& descriptors) {
  std::string path = absl::StrCat("/api/v1/namespaces/", Escape(session.name_space()), "/pods/",
                                  Escape(MemberOf(pod, "metadata").TextOf("name")),
                                  command.empty() ? "/attach" : "/exec",
                                  "?stdout=true&container=", Escape(container));
  if (descriptors.input >= 0) path += "&stdin=true";
  if (descriptors.error >= 0) path += "&stderr=true";
  if (descriptors.terminal >= 0) path += "&tty=true";
  for (const std::string& word : command) absl::StrAppend(&path, "&command=", Escape(word));
  SKIFF_ASSIGN_OR_RETURN(auto socket, session.client().OpenWebSocket(path, "v5.channel.k8s.io"));
  return ExecChannels(std::move(socket), descriptors);
}

void ExecChannels::SendInput() {
  char message[1 + kExecInputBytes] = {kExecStdin};
  const ssize_t n = read(fds_.input, message + 1, kExecInputBytes);
  if (n > 0) return socket_->Send({message, 1 + static_cast<size_t>(n)});
  if (n < 0 && (errno == EINTR || errno == EAGAIN)) return;
  socket_->Send({kExecCloseStdin, sizeof kExecCloseStdin});
  fds_.input = -1;
}

void ExecChannels::SendSize() {
  winsize size{};
  if (fds_.terminal < 0 || ioctl(fds_.terminal, TIOCGWINSZ, &size) != 0) return;
  socket_->Send(absl::StrCat(std::string(1, kExecResize), R"({"Width":)", size.ws_col,
                             R"(,"Height":)", size.ws_row, "}"));
}

void ExecChannels::OnMessage(absl::string_view message) {
  if (message.empty()) return;
  const char channel = message[0];
  message.remove_prefix(1);
  if (channel == kExecReport) report_.append(message.data(), message.size());
  const int fd = channel == kExecStdout ? fds_.output : channel == kExecStderr ? fds_.error : -1;
  while (fd >= 0 && !message.empty() && output_failure_.ok()) {
    const ssize_t n = write(fd, message.data(), message.size());
    pollfd wait{fd, POLLOUT, 0};
    if (n >= 0) {
      message.remove_prefix(static_cast<size_t>(n));
    } else if (errno == EAGAIN) {
      poll(&wait, 1, -1);
    } else if (errno != EINTR) {
      output_failure_ = ErrnoStatus(errno, "write the command's output");
    }
  }
  // This ends Transfer, which would go on for as long as the command writes.
  if (!output_failure_.ok()) shutdown(socket_->fd(), SHUT_RDWR);
}

absl::StatusOr<int> ExecChannels::Run() {
  SendSize();
  while (true) {
    const absl::Status moved = socket_->Transfer([this](auto message) { OnMessage(message); });
    SKIFF_RETURN_IF_ERROR(output_failure_);
    if (!moved.ok() || socket_->closed()) return ExitCodeOfReport(report_);
    const bool has_room = socket_->queued_bytes() < 4 * kExecInputBytes;
    pollfd waits[] = {{socket_->fd(), socket_->events(), 0},
                      {has_room ? fds_.input : -1, POLLIN, 0},
                      {fds_.signals, POLLIN, 0}};
    if (poll(waits, 3, -1) < 0 && errno != EINTR) return ErrnoStatus(errno, "poll");
    if (waits[1].revents != 0) SendInput();
    signalfd_siginfo signal{};
    if (waits[2].revents == 0 || read(fds_.signals, &signal, sizeof signal) < 0) continue;
    if (signal.ssi_signo != SIGWINCH) return 128 + static_cast<int>(signal.ssi_signo);
    SendSize();
  }
}

}  // namespace skiff::cli
