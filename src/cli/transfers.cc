#include "cli/transfers.h"

#include <poll.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <iostream>
#include <utility>

#include "base/clock.h"
#include "base/status.h"
#include "cli/running_cluster.h"
#include "sdk/progress_line.h"
#include "sdk/remote/remote_cluster.h"

namespace skiff::cli {
namespace {

constexpr int kTransferPollMs = 100;
constexpr char kEraseToLineEnd[] = "\033[K";

std::atomic<bool>& TransferInterrupted() {
  static std::atomic<bool> interrupted = false;
  return interrupted;
}

absl::Status CheckNotInterrupted() {
  return TransferInterrupted() ? absl::CancelledError("interrupted") : absl::OkStatus();
}

void CatchOnce(int number, struct sigaction* before) {
  sigaction(number, nullptr, before);
  if (before->sa_handler == SIG_IGN) return;  // As in a shell's background job.
  struct sigaction action {};
  action.sa_handler = [](int) { TransferInterrupted() = true; };
  action.sa_flags = static_cast<int>(SA_RESETHAND | SA_RESTART);
  sigaction(number, &action, nullptr);
}

absl::StatusOr<size_t> ReadTransferInput(char* buffer, size_t size) {
  // The signal may reach another thread, so the wait has a timeout.
  for (pollfd input{STDIN_FILENO, POLLIN, 0}; poll(&input, 1, kTransferPollMs) <= 0;) {
    SKIFF_RETURN_IF_ERROR(CheckNotInterrupted());
  }
  const ssize_t count = TEMP_FAILURE_RETRY(read(STDIN_FILENO, buffer, size));
  if (count < 0) return ErrnoStatus(errno, "read standard input");
  // Ctrl-C also ends the writer of a pipe, which must not pass for the end of the data.
  SKIFF_RETURN_IF_ERROR(CheckNotInterrupted());
  return static_cast<size_t>(count);
}

}  // namespace

absl::StatusOr<std::unique_ptr<Cluster>> ConnectCluster(const Common& common) {
  SKIFF_ASSIGN_OR_RETURN(client::RestConfig config, FindCluster(common.kubeconfig));
  const auto warn = [](const std::string& text) { std::cerr << "Warning: " + text + "\n"; };
  return sdk::RemoteCluster::Open(std::move(config), {.on_warning = warn});
}

Input InputOfArgument(const std::string& path) {
  return path == "-" ? Input::Stream(ReadTransferInput) : Input::Path(path);
}

TransferDisplay::TransferDisplay(bool quiet)
    : shows_bar_(!quiet && isatty(STDERR_FILENO) != 0), began_(SystemClock().Monotonic()) {
  TransferInterrupted() = false;
  CatchOnce(SIGINT, &on_interrupt_);
  CatchOnce(SIGTERM, &on_terminate_);
}

TransferDisplay::~TransferDisplay() {
  if (drawn_ != absl::ZeroDuration()) std::cerr << "\r" << kEraseToLineEnd << std::flush;
  sigaction(SIGINT, &on_interrupt_, nullptr);
  sigaction(SIGTERM, &on_terminate_, nullptr);
}

absl::Status TransferDisplay::Update(const TransferProgress& progress) {
  SKIFF_RETURN_IF_ERROR(CheckNotInterrupted());
  const absl::Duration elapsed = SystemClock().Monotonic() - began_;
  if (!shows_bar_ || elapsed - drawn_ < absl::Milliseconds(kTransferPollMs))
    return absl::OkStatus();
  winsize window{};
  ioctl(STDERR_FILENO, TIOCGWINSZ, &window);
  const std::string line =
      sdk::ProgressLine(progress, elapsed, window.ws_col == 0 ? 80 : window.ws_col);
  if (line.empty()) return absl::OkStatus();
  drawn_ = elapsed;
  std::cerr << "\r" + line + kEraseToLineEnd << std::flush;
  return absl::OkStatus();
}

}  // namespace skiff::cli
