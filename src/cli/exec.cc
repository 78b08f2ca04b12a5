#include <sys/signalfd.h>
#include <termios.h>
#include <unistd.h>

#include <csignal>
#include <iostream>

#include "absl/cleanup/cleanup.h"
#include "base/status.h"
#include "base/unique_fd.h"
#include "cli/container_commands.h"
#include "cli/exec_channels.h"
#include "cli/pod_choice.h"

namespace skiff::cli {

absl::StatusOr<int> Exec(const Common& common, const ExecOptions& options) {
  if (options.command.empty() && !options.attach) {
    return absl::InvalidArgumentError(
        "there is no command: use skiff exec POD -- COMMAND [ARG...]");
  }
  SKIFF_ASSIGN_OR_RETURN(Session session, Session::Open(common));
  SKIFF_ASSIGN_OR_RETURN(const api::JsonValue pod, PodOf(session, options.what));
  termios cooked{};
  const bool terminal = options.terminal && options.input && tcgetattr(STDIN_FILENO, &cooked) == 0;
  if (options.terminal && !terminal) {
    std::cerr << "Warning: -t is ignored, because it needs -i and a terminal as standard input\n";
  }
  // With a terminal, these signals are read, so that its mode is restored before the exit.
  sigset_t mask;
  sigemptyset(&mask);
  for (const int number : {SIGWINCH, SIGTERM, SIGINT, SIGHUP}) sigaddset(&mask, number);
  const UniqueFd signals(terminal ? signalfd(-1, &mask, SFD_CLOEXEC) : -1);
  const ExecDescriptors descriptors{.input = options.input ? STDIN_FILENO : -1,
                                    .output = STDOUT_FILENO,
                                    .error = terminal ? -1 : STDERR_FILENO,
                                    .terminal = terminal ? STDIN_FILENO : -1,
                                    .signals = signals.get()};
  const std::string container =
      options.container.empty() ? DefaultContainer(pod) : options.container;
  SKIFF_ASSIGN_OR_RETURN(ExecChannels channels,
                         ExecChannels::Open(session, pod, container, options.command, descriptors));
  if (!terminal) return channels.Run();
  if (signals.valid()) sigprocmask(SIG_BLOCK, &mask, nullptr);
  termios raw = cooked;
  cfmakeraw(&raw);
  tcsetattr(STDIN_FILENO, TCSADRAIN, &raw);
  const absl::Cleanup restore = [&cooked] { tcsetattr(STDIN_FILENO, TCSADRAIN, &cooked); };
  return channels.Run();
}

}  // namespace skiff::cli
