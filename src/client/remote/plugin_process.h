// Runs a program that a kubeconfig names, and collects its output. It uses posix_spawn and no
// signal handler, and waits only for its own child (docs/decisions/host-process-isolation.md).
//
// Threads: any. The function blocks.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "http/client.h"

namespace skiff::client {

struct PluginCommand {
  std::string program;  // Without a slash, it is looked up in `search_path`.
  std::vector<std::string> arguments;
  std::map<std::string, std::string> environment;  // Added to that of this process.
  std::string search_path;                         // Empty: $PATH.
  std::string directory;                           // Empty: the working directory.
  bool inherit_stdin = false;                      // Otherwise it reads /dev/null.
  bool inherit_stderr = false;
  // Long enough for a login in a browser.
  absl::Duration timeout = absl::Minutes(10);
};

struct PluginOutput {
  std::string out;
  std::string error;  // The end of the standard error, unless that was inherited.
  // Unset if the host program has taken the exit status, for example by ignoring SIGCHLD.
  std::optional<int> exit_code;
};

// Returns when the program has exited, even if a child of it keeps the output open. kNotFound:
// there is no such program. The program is killed after the timeout (kDeadlineExceeded), after 1
// MiB of output (kResourceExhausted), and when `cancellation` is cancelled (kCancelled).
absl::StatusOr<PluginOutput> RunPluginProcess(const PluginCommand& command,
                                              const http::Cancellation& cancellation);

// Returns an error with the exit code and the standard error if the program is known to have
// failed.
absl::Status CheckPluginExit(const PluginOutput& output);

}  // namespace skiff::client
