#include "runtime/linux/head_process.h"

#include <fcntl.h>
#include <signal.h>
#include <spawn.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <sys/wait.h>

#include <algorithm>
#include <cerrno>
#include <cstring>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/str_cat.h"
#include "base/socket_pair.h"
#include "base/status.h"
#include "base/write_fully.h"

extern "C" const char skiff_head_begin[];
extern "C" const char skiff_head_end[];

namespace skiff::runtime {
namespace {

int ExitCodeOfWaitStatus(int status) {
  return WIFSIGNALED(status) ? 128 + WTERMSIG(status) : WEXITSTATUS(status);
}

int WaitFor(pid_t pid) {
  int status = 0;
  while (waitpid(pid, &status, 0) < 0) {
    if (errno == ECHILD) return 0;  // The host reaps children itself.
  }
  return ExitCodeOfWaitStatus(status);
}

constexpr size_t kMostPassed = 6;  // As in head/head.h.

}  // namespace

ssize_t SendWith(const UniqueFd& socket, std::string text, const std::vector<int>& given) {
  alignas(cmsghdr) char control[CMSG_SPACE(kMostPassed * sizeof(int))] = {};
  iovec part{text.data(), text.size()};
  msghdr message{};
  message.msg_iov = &part;
  message.msg_iovlen = 1;
  if (!given.empty()) {
    SKIFF_CHECK(given.size() <= kMostPassed);
    const size_t size = given.size() * sizeof(int);
    message.msg_control = control;
    message.msg_controllen = CMSG_SPACE(size);
    cmsghdr* header = CMSG_FIRSTHDR(&message);
    header->cmsg_level = SOL_SOCKET;
    header->cmsg_type = SCM_RIGHTS;
    header->cmsg_len = CMSG_LEN(size);
    std::memcpy(CMSG_DATA(header), given.data(), size);
  }
  return sendmsg(socket.get(), &message, MSG_NOSIGNAL);
}

absl::StatusOr<UniqueFd> LoadHead() {
  const UniqueFd writable(memfd_create("skiff-head", MFD_CLOEXEC | MFD_ALLOW_SEALING));
  if (!writable.valid()) return ErrnoStatus(errno, "memfd_create");
  const size_t size = static_cast<size_t>(skiff_head_end - skiff_head_begin);
  if (!WriteFully(writable.get(), {skiff_head_begin, size}) || fchmod(writable.get(), 0755) != 0) {
    return ErrnoStatus(errno, "write the head");
  }
  // A container's root may find it at /proc/PID/exe and open it for writing (CVE-2019-5736).
  const int seals = F_SEAL_WRITE | F_SEAL_SHRINK | F_SEAL_GROW | F_SEAL_SEAL;
  if (fcntl(writable.get(), F_ADD_SEALS, seals) != 0) return ErrnoStatus(errno, "seal the head");
  // A descriptor open for writing cannot be executed (ETXTBSY): from here on it is read-only.
  UniqueFd program(
      open(absl::StrCat("/proc/self/fd/", writable.get()).c_str(), O_RDONLY | O_CLOEXEC));
  if (!program.valid()) return ErrnoStatus(errno, "reopen the head");
  return program;
}

// The process has the descriptors `extra` under the numbers from 4 on.
static absl::StatusOr<int> SpawnHeadAndWait(const UniqueFd& program,
                                            const std::vector<std::string>& words,
                                            const UniqueFd& out, int in,
                                            const std::vector<int>& extra) {
  std::vector<char*> argv;
  for (const std::string& word : words) argv.push_back(const_cast<char*>(word.c_str()));
  argv.push_back(nullptr);
  char* env[] = {nullptr};
  posix_spawn_file_actions_t actions;
  posix_spawnattr_t attributes;
  posix_spawn_file_actions_init(&actions);
  posix_spawnattr_init(&attributes);
  const absl::Cleanup clean = [&] {
    posix_spawn_file_actions_destroy(&actions);
    posix_spawnattr_destroy(&attributes);
  };
  const int end = 4 + static_cast<int>(extra.size());
  // Out of each other's way first: a host that closed its own standard streams has these there.
  const UniqueFd high_program(fcntl(program.get(), F_DUPFD_CLOEXEC, end));
  const UniqueFd high_out(fcntl(out.get(), F_DUPFD_CLOEXEC, end));
  if (!high_program.valid() || !high_out.valid()) {
    return ErrnoStatus(errno, "start the pod's head");
  }
  if (in >= 0) {
    posix_spawn_file_actions_adddup2(&actions, in, 0);
  } else {
    posix_spawn_file_actions_addopen(&actions, 0, "/dev/null", O_RDONLY, 0);
  }
  posix_spawn_file_actions_adddup2(&actions, high_out.get(), 1);
  posix_spawn_file_actions_adddup2(&actions, high_out.get(), 2);
  posix_spawn_file_actions_adddup2(&actions, high_program.get(), 3);
  std::vector<UniqueFd> high_extra;
  for (int target = 4; target < end; ++target) {
    const UniqueFd& high = high_extra.emplace_back(fcntl(extra[target - 4], F_DUPFD_CLOEXEC, end));
    if (!high.valid()) return ErrnoStatus(errno, "duplicate a descriptor");
    posix_spawn_file_actions_adddup2(&actions, high.get(), target);
  }
  posix_spawn_file_actions_addclosefrom_np(&actions, end);
  // The host's signal mask and dispositions are its own: the head begins afresh.
  sigset_t none, all;
  sigemptyset(&none);
  sigfillset(&all);
  posix_spawnattr_setsigmask(&attributes, &none);
  posix_spawnattr_setsigdefault(&attributes, &all);
  posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF);
  pid_t pid = 0;
  const int error = posix_spawn(&pid, "/proc/self/fd/3", &actions, &attributes, argv.data(), env);
  if (error != 0) return ErrnoStatus(error, "start the pod's head");
  return WaitFor(pid);
}

absl::StatusOr<int> RunHead(const UniqueFd& program, const std::vector<std::string>& words,
                            const UniqueFd& out, int in) {
  return SpawnHeadAndWait(program, words, out, in, {});
}

absl::StatusOr<int> RunHostTool(const UniqueFd& program, std::vector<std::string> words,
                                const UniqueFd& out, int in) {
  const std::string name = words.front();
  SKIFF_ASSIGN_OR_RETURN(const UniqueFd shim, LoadHead());
  UniqueFd ours;
  UniqueFd theirs;
  SKIFF_RETURN_IF_ERROR(MakeSocketPair(&ours, &theirs));
  words.insert(words.begin(), {"skiff-head", "tool"});
  SKIFF_RETURN_IF_ERROR(
      SpawnHeadAndWait(shim, words, out, in, {program.get(), theirs.get()}).status());
  int status = 0;
  if (recv(ours.get(), &status, sizeof status, MSG_DONTWAIT) <= 0) {
    return absl::UnavailableError(
        absl::StrCat("cannot run ", name, ": its parent process could not fork or was killed"));
  }
  return ExitCodeOfWaitStatus(status);
}

absl::StatusOr<std::string> OrderHead(const std::string& dir, const std::vector<std::string>& words,
                                      absl::Duration longest, const std::vector<int>& given,
                                      UniqueFd* returned) {
  const auto late = [longest] {
    return absl::DeadlineExceededError(
        absl::StrCat("the pod's head has not answered within ", absl::FormatDuration(longest)));
  };
  const UniqueFd fd(socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0));
  const UniqueFd at(open(dir.c_str(), O_DIRECTORY | O_PATH | O_CLOEXEC));
  if (!fd.valid() || !at.valid()) return ErrnoStatus(errno, dir);
  LimitWaits(fd, longest);
  // By way of a descriptor: a socket's path holds 108 bytes at most.
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  const std::string path = absl::StrCat("/proc/self/fd/", at.get(), "/head.sock");
  path.copy(address.sun_path, sizeof address.sun_path - 1);
  if (TEMP_FAILURE_RETRY(
          connect(fd.get(), reinterpret_cast<sockaddr*>(&address), sizeof address)) != 0) {
    return errno == EAGAIN ? late() : ErrnoStatus(errno, "reach the pod's head");
  }
  std::string message;
  for (const std::string& word : words) message.append(word).push_back('\0');
  if (SendWith(fd, std::move(message), given) < 0) {
    return ErrnoStatus(errno, "order the pod's head");
  }
  HeadMessage answer = Hear(fd);
  if (answer.late) return late();
  if (answer.text.empty()) return absl::UnavailableError("the pod's head went away");
  if (returned != nullptr) *returned = std::move(answer.passed);
  return std::move(answer.text);
}

absl::StatusOr<std::string> EnterWithoutHead(const UniqueFd& program,
                                             const std::vector<int>& given) {
  UniqueFd ours;
  UniqueFd theirs;
  SKIFF_RETURN_IF_ERROR(MakeSocketPair(&ours, &theirs));
  if (SendWith(ours, "enter", given) < 0) return ErrnoStatus(errno, "enter a container");
  SKIFF_RETURN_IF_ERROR(RunHead(program, {"skiff-head", "enter"}, theirs).status());
  theirs.Reset();  // Or a process that was killed would be waited for.
  return Hear(ours).text;
}

void LimitWaits(const UniqueFd& socket, absl::Duration longest) {
  const timeval time = absl::ToTimeval(std::max(longest, absl::Milliseconds(1)));  // 0: for ever.
  setsockopt(socket.get(), SOL_SOCKET, SO_RCVTIMEO, &time, sizeof time);
  setsockopt(socket.get(), SOL_SOCKET, SO_SNDTIMEO, &time, sizeof time);  // For connect(2), too.
}

HeadMessage Hear(const UniqueFd& socket) {
  char text[4096];
  iovec part{text, sizeof text};
  alignas(cmsghdr) char control[CMSG_SPACE(sizeof(int))];
  msghdr message{};
  message.msg_iov = &part;
  message.msg_iovlen = 1;
  message.msg_control = control;
  message.msg_controllen = sizeof control;
  ssize_t n;
  while ((n = recvmsg(socket.get(), &message, MSG_CMSG_CLOEXEC)) < 0 && errno == EINTR) {
  }
  HeadMessage out;
  out.late = n < 0 && errno == EAGAIN;
  if (n <= 0) return out;
  out.text.assign(text, static_cast<size_t>(n));
  const cmsghdr* header = CMSG_FIRSTHDR(&message);
  if (header != nullptr && header->cmsg_type == SCM_RIGHTS) {
    int fd = -1;
    std::memcpy(&fd, CMSG_DATA(header), sizeof fd);
    out.passed.Reset(fd);
  }
  return out;
}

}  // namespace skiff::runtime
