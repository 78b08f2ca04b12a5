#include "cli/test_process.h"

#include <fcntl.h>
#include <signal.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <filesystem>

#include "absl/strings/match.h"
#include "base/status.h"

namespace skiff::cli {
namespace {

// A process in the background kills the group when descriptor 3 reaches its end. It is orphaned at
// once, so the command does not find it among its children.
constexpr char kGuardedShell[] =
    R"sh(( (read -r line <&3; kill -s KILL 0) & ); exec sh -c "$1" 3<&-)sh";

std::vector<char*> NullTerminated(const std::vector<std::string>& strings) {
  std::vector<char*> out;
  for (const std::string& each : strings) out.push_back(const_cast<char*>(each.c_str()));
  out.push_back(nullptr);
  return out;
}

absl::StatusOr<int> SpawnForTest(const std::vector<std::string>& command,
                                 const std::string& kubeconfig,
                                 const posix_spawn_file_actions_t* files, bool new_group) {
  std::error_code error;
  std::vector<std::string> variables = {
      "KUBECONFIG=" + kubeconfig,
      "SKIFF=" + std::filesystem::read_symlink("/proc/self/exe", error).string()};
  for (char** each = environ; *each != nullptr; ++each) {
    if (absl::StartsWith(*each, "KUBECONFIG=") || absl::StartsWith(*each, "SKIFF=")) continue;
    variables.emplace_back(*each);
  }
  sigset_t signals;
  sigemptyset(&signals);
  posix_spawnattr_t attributes;
  posix_spawnattr_init(&attributes);
  posix_spawnattr_setsigmask(&attributes, &signals);
  sigaddset(&signals, SIGPIPE);
  posix_spawnattr_setsigdefault(&attributes, &signals);
  posix_spawnattr_setflags(&attributes,
                           static_cast<int16_t>(POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF |
                                                (new_group ? POSIX_SPAWN_SETPGROUP : 0)));
  pid_t pid = 0;
  const int failure =
      posix_spawnp(&pid, command[0].c_str(), files, &attributes, NullTerminated(command).data(),
                   NullTerminated(variables).data());
  posix_spawnattr_destroy(&attributes);
  if (failure != 0) return ErrnoStatus(failure, "cannot run " + command[0]);
  return pid;
}

}  // namespace

absl::StatusOr<std::unique_ptr<TestProcess>> TestProcess::Start(
    const std::vector<std::string>& command, const std::string& kubeconfig) {
  SKIFF_ASSIGN_OR_RETURN(const int pid,
                         SpawnForTest(command, kubeconfig, nullptr, /*new_group=*/false));
  return std::make_unique<TestProcess>(pid, UniqueFd());
}

absl::StatusOr<std::unique_ptr<TestProcess>> TestProcess::StartGroup(
    const std::string& shell_command, const std::string& kubeconfig, int output) {
  int ends[2];
  if (pipe2(ends, O_CLOEXEC) != 0) return ErrnoStatus(errno, "pipe");
  const UniqueFd reader(ends[0]);
  UniqueFd lifeline(ends[1]);
  posix_spawn_file_actions_t files;
  posix_spawn_file_actions_init(&files);
  posix_spawn_file_actions_addopen(&files, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
  posix_spawn_file_actions_adddup2(&files, output, STDOUT_FILENO);
  posix_spawn_file_actions_adddup2(&files, STDOUT_FILENO, STDERR_FILENO);
  posix_spawn_file_actions_adddup2(&files, reader.get(), 3);
  const absl::StatusOr<int> pid = SpawnForTest({"sh", "-c", kGuardedShell, "sh", shell_command},
                                               kubeconfig, &files, /*new_group=*/true);
  posix_spawn_file_actions_destroy(&files);
  SKIFF_RETURN_IF_ERROR(pid.status());
  return std::make_unique<TestProcess>(*pid, std::move(lifeline));
}

// The process is collected only here, so its ID cannot have been reused.
TestProcess::~TestProcess() {
  kill(lifeline_.valid() ? -pid_ : pid_, SIGKILL);
  kill(pid_, SIGKILL);  // It may have left the group.
  waitpid(pid_, nullptr, 0);
}

std::optional<int> TestProcess::ExitStatus() const {
  siginfo_t info{};
  if (waitid(P_PID, static_cast<id_t>(pid_), &info, WEXITED | WNOHANG | WNOWAIT) != 0 ||
      info.si_pid == 0) {
    return std::nullopt;
  }
  return info.si_code == CLD_EXITED ? info.si_status : 128 + info.si_status;
}

}  // namespace skiff::cli
