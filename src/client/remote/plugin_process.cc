#include "client/remote/plugin_process.h"

#include <fcntl.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/clock.h"
#include "base/host_call.h"
#include "base/poll_for.h"
#include "base/status.h"
#include "base/unique_fd.h"

namespace skiff::client {
namespace {

constexpr size_t kMaxPluginOutputBytes = 1 << 20;
constexpr size_t kKeptPluginErrorBytes = 2000;

struct OutputPipe {
  UniqueFd reader;
  UniqueFd writer;

  absl::Status Open() {
    int ends[2];
    if (pipe2(ends, O_CLOEXEC) != 0) return ErrnoStatus(errno, "pipe");
    reader.Reset(ends[0]);
    writer.Reset(ends[1]);
    fcntl(reader.get(), F_SETFL, O_NONBLOCK);
    return absl::OkStatus();
  }

  // Appends what the pipe holds, and closes it at its end.
  void Drain(std::string* text) {
    char buffer[16384];
    while (reader.valid() && text->size() <= kMaxPluginOutputBytes) {
      const ssize_t count = TEMP_FAILURE_RETRY(read(reader.get(), buffer, sizeof buffer));
      if (count < 0 && errno == EAGAIN) return;
      if (count <= 0) return reader.Reset();
      text->append(buffer, static_cast<size_t>(count));
    }
  }
};

// As in Go, relative entries of the search path are skipped.
absl::StatusOr<std::string> FindPluginProgram(const PluginCommand& command) {
  if (absl::StrContains(command.program, '/')) return command.program;
  const char* const inherited = std::getenv("PATH");
  std::string search_path = command.search_path;
  if (search_path.empty()) search_path = inherited != nullptr ? inherited : "/bin:/usr/bin";
  for (const absl::string_view directory : absl::StrSplit(search_path, ':')) {
    std::string path = absl::StrCat(directory, "/", command.program);
    std::error_code error;
    if (absl::StartsWith(directory, "/") && std::filesystem::is_regular_file(path, error) &&
        access(path.c_str(), X_OK) == 0) {
      return path;
    }
  }
  return absl::NotFoundError("it is not in $PATH");
}

std::vector<std::string> PluginEnvironment(const PluginCommand& command) {
  std::vector<std::string> out;
  for (char** entry = environ; entry != nullptr && *entry != nullptr; ++entry) {
    const std::string text = *entry;
    if (!command.environment.contains(text.substr(0, text.find('=')))) out.push_back(text);
  }
  for (const auto& [name, value] : command.environment) out.push_back(name + "=" + value);
  return out;
}

std::vector<char*> PointersTo(std::vector<std::string>& words) {
  std::vector<char*> out;
  for (std::string& word : words) out.push_back(word.data());
  out.push_back(nullptr);
  return out;
}

// The child stays in this process group, because a plugin may prompt on /dev/tty.
absl::StatusOr<pid_t> SpawnPlugin(const PluginCommand& command, int out, int error) {
  SKIFF_ASSIGN_OR_RETURN(std::string program, FindPluginProgram(command));
  posix_spawn_file_actions_t actions;
  posix_spawnattr_t attributes;
  posix_spawn_file_actions_init(&actions);
  posix_spawnattr_init(&attributes);
  const absl::Cleanup destroy = [&] {
    posix_spawn_file_actions_destroy(&actions);
    posix_spawnattr_destroy(&attributes);
  };
  if (!command.inherit_stdin) {
    posix_spawn_file_actions_addopen(&actions, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
  }
  posix_spawn_file_actions_adddup2(&actions, out, STDOUT_FILENO);
  if (error >= 0) posix_spawn_file_actions_adddup2(&actions, error, STDERR_FILENO);
  posix_spawn_file_actions_addclosefrom_np(&actions, STDERR_FILENO + 1);
  sigset_t signals;
  sigemptyset(&signals);
  posix_spawnattr_setsigmask(&attributes, &signals);
  sigfillset(&signals);
  posix_spawnattr_setsigdefault(&attributes, &signals);
  posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF);
  std::vector<std::string> words = command.arguments;
  if (command.directory.empty()) {
    words.insert(words.begin(), command.program);
  } else {
    // posix_spawn can change the directory only since glibc 2.29, and the packages run on 2.28.
    if (access(program.c_str(), X_OK) != 0) return ErrnoStatus(errno, "cannot start it");
    words.insert(words.begin(), {"sh", "-c", R"(cd -- "$0" && exec "$@")", command.directory,
                                 std::exchange(program, "/bin/sh")});
  }
  std::vector<std::string> environment = PluginEnvironment(command);
  pid_t pid = 0;
  const int failure = posix_spawn(&pid, program.c_str(), &actions, &attributes,
                                  PointersTo(words).data(), PointersTo(environment).data());
  if (failure != 0) return ErrnoStatus(failure, "cannot start it");
  return pid;
}

// Returns whether the child has ended. Sets the exit code unless the host has reaped the child.
bool ReapPlugin(pid_t pid, PluginOutput* output) {
  int status = 0;
  const pid_t reaped = TEMP_FAILURE_RETRY(waitpid(pid, &status, WNOHANG));
  if (reaped == pid) {
    output->exit_code = WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
  }
  return reaped != 0;
}

}  // namespace

absl::StatusOr<PluginOutput> RunPluginProcess(const PluginCommand& command,
                                              const http::Cancellation& cancellation) {
  ReserveStandardDescriptors();
  OutputPipe out;
  OutputPipe error;
  SKIFF_RETURN_IF_ERROR(out.Open());
  if (!command.inherit_stderr) SKIFF_RETURN_IF_ERROR(error.Open());
  SKIFF_ASSIGN_OR_RETURN(const pid_t pid,
                         SpawnPlugin(command, out.writer.get(), error.writer.get()));
  out.writer.Reset();
  error.writer.Reset();
  const SystemClock clock;
  const absl::Duration deadline = clock.Monotonic() + command.timeout;
  PluginOutput output;
  absl::Status failure;
  bool ended = false;
  while (failure.ok() && !ended) {
    pollfd pipes[] = {{out.reader.get(), POLLIN, 0}, {error.reader.get(), POLLIN, 0}};
    PollFor(pipes, 2, out.reader.valid() ? 50 : 2);  // The exit usually follows the output's end.
    ended = ReapPlugin(pid, &output);
    out.Drain(&output.out);
    error.Drain(&output.error);
    output.error.erase(0,
                       output.error.size() - std::min(output.error.size(), kKeptPluginErrorBytes));
    if (output.out.size() > kMaxPluginOutputBytes) {
      failure = absl::ResourceExhaustedError("it printed more than 1 MiB");
    } else if (cancellation.cancelled()) {
      failure = absl::CancelledError("it was cancelled");
    } else if (!ended && clock.Monotonic() >= deadline) {
      failure = absl::DeadlineExceededError(
          absl::StrCat("it did not finish within ", absl::FormatDuration(command.timeout)));
    }
  }
  if (failure.ok()) return output;
  if (!ended && kill(pid, SIGKILL) == 0) TEMP_FAILURE_RETRY(waitpid(pid, nullptr, 0));
  return failure;
}

absl::Status CheckPluginExit(const PluginOutput& output) {
  if (output.exit_code ? *output.exit_code == 0 : !output.out.empty()) return absl::OkStatus();
  const absl::string_view error = absl::StripAsciiWhitespace(output.error);
  return absl::UnknownError(
      absl::StrCat(output.exit_code ? absl::StrCat("it exited with code ", *output.exit_code)
                                    : "it printed nothing",
                   error.empty() ? "" : ": ", error));
}

}  // namespace skiff::client
