// Ways into a pod from outside: programs that enter a container, and connections to its ports.
#include <arpa/inet.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/container_call.h"
#include "base/sandbox_words.h"
#include "base/socket_pair.h"
#include "base/status.h"
#include "base/user_namespace.h"
#include "base/write_fully.h"
#include "runtime/linux/records.h"
#include "runtime/linux/sandbox_runtime.h"
#include "runtime/linux/session_launch.h"
#include "runtime/rootless/launch.h"

namespace skiff::runtime {
namespace {

constexpr size_t kMaxExecOutput = 10 << 10;
// Who listens in the pod answers at once, or is so busy that the connection waits with what it
// sends.
constexpr int kConnectMillis = 100;
// A container that is frozen, or waits for memory, must not hold up who serves others.
constexpr absl::Duration kLongestStart = absl::Seconds(10);
constexpr int kInside = 6;  // As in head/head.h.
// That stay open: three streams and the keeper's channel, or a socket twice.
constexpr int kProcessDescriptors = 4;
constexpr int kPortDescriptors = 2;

absl::Status NotRunning(const std::string& container) {
  return absl::NotFoundError(absl::StrCat("container ", container, " is not running"));
}

// `ours` and `theirs` are the ends of a new pipe, of which the process reads if `reads`.
absl::Status MakePipe(bool reads, UniqueFd* ours, UniqueFd* theirs) {
  int ends[2];
  if (pipe2(ends, O_CLOEXEC) != 0) return ErrnoStatus(errno, "pipe");
  theirs->Reset(ends[reads ? 0 : 1]);
  ours->Reset(ends[reads ? 1 : 0]);
  return absl::OkStatus();
}

struct PodSockets {
  UniqueFd v4;
  UniqueFd v6;
};

// Sockets of the network namespace that is open.
absl::StatusOr<PodSockets> SocketsIn(const UniqueFd& network) {
  constexpr int kType = SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK;
  if (Rootless()) {
    PodSockets made;
    SKIFF_RETURN_IF_ERROR(RunInOwnedNetwork(network.get(), [&] {
      made = {UniqueFd(socket(AF_INET, kType, 0)), UniqueFd(socket(AF_INET6, kType, 0))};
      return absl::OkStatus();
    }));
    return made;
  }
  const UniqueFd own(open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC));
  if (!own.valid() || setns(network.get(), CLONE_NEWNET) != 0) {
    return ErrnoStatus(errno, "enter the pod's network");
  }
  PodSockets out{UniqueFd(socket(AF_INET, kType, 0)), UniqueFd(socket(AF_INET6, kType, 0))};
  // A thread in the wrong namespace would do harm: there is no going on without this.
  SKIFF_CHECK(setns(own.get(), CLONE_NEWNET) == 0);
  return out;
}

// 0, or errno.
int ConnectTo(const UniqueFd& socket, const sockaddr* address, socklen_t size) {
  if (!socket.valid()) return EAFNOSUPPORT;
  if (connect(socket.get(), address, size) == 0) return 0;
  if (errno != EINPROGRESS) return errno;
  pollfd wait{socket.get(), POLLOUT, 0};
  poll(&wait, 1, kConnectMillis);
  int error = 0;
  socklen_t length = sizeof error;
  getsockopt(socket.get(), SOL_SOCKET, SO_ERROR, &error, &length);
  return error;
}

// IPv4 first, then IPv6, as clients that ask for "localhost".
absl::StatusOr<UniqueFd> ConnectToLocalhost(PodSockets sockets, uint16_t port) {
  sockaddr_in v4{};
  v4.sin_family = AF_INET;
  v4.sin_port = htons(port);
  v4.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  sockaddr_in6 v6{};
  v6.sin6_family = AF_INET6;
  v6.sin6_port = htons(port);
  v6.sin6_addr = in6addr_loopback;
  const int error = ConnectTo(sockets.v4, reinterpret_cast<const sockaddr*>(&v4), sizeof v4);
  if (error == 0) return std::move(sockets.v4);
  if (ConnectTo(sockets.v6, reinterpret_cast<const sockaddr*>(&v6), sizeof v6) == 0) {
    return std::move(sockets.v6);
  }
  return absl::UnavailableError(
      absl::StrCat("failed to connect to localhost:", port, " inside the pod: ", strerror(error)));
}

// From there to there: nothing answers but what has that address, whoever says that it is the
// pod's.
absl::StatusOr<UniqueFd> ConnectToAddress(PodSockets sockets, const std::string& address,
                                          uint16_t port) {
  sockaddr_in v4{};
  sockaddr_in6 v6{};
  const bool is_v4 = inet_pton(AF_INET, address.c_str(), &v4.sin_addr) == 1;
  const bool is_v6 = !is_v4 && inet_pton(AF_INET6, address.c_str(), &v6.sin6_addr) == 1;
  v4.sin_family = AF_INET;
  v6.sin6_family = AF_INET6;
  UniqueFd socket = std::move(is_v6 ? sockets.v6 : sockets.v4);
  const auto* to =
      is_v6 ? reinterpret_cast<const sockaddr*>(&v6) : reinterpret_cast<const sockaddr*>(&v4);
  const socklen_t size = is_v6 ? sizeof v6 : sizeof v4;
  int error = is_v4 || is_v6 ? 0 : EINVAL;
  if (error == 0 && bind(socket.get(), to, size) != 0) error = errno;
  v4.sin_port = v6.sin6_port = htons(port);
  if (error == 0) error = ConnectTo(socket, to, size);
  if (error == 0) return socket;
  // In the words of Go's dialer, which clients of every proxy in the cluster know.
  return absl::UnavailableError(
      absl::StrCat("dial tcp ", is_v6 ? absl::StrCat("[", address, "]") : address, ":", port,
                   ": connect: ", absl::AsciiStrToLower(strerror(error))));
}

void OpenOrFail(DescriptorStreams* streams, absl::StatusOr<StreamEnds> ends, Executor* executor,
                ProcessSink sink, ProcessStarted started) {
  if (ends.ok()) {
    return streams->Open(*std::move(ends), executor, std::move(sink), std::move(started));
  }
  executor->Post([started = std::move(started), status = ends.status()]() mutable {
    std::move(started)(std::move(status));
  });
}

absl::Duration Monotonic() {
  timespec now;
  clock_gettime(CLOCK_MONOTONIC, &now);
  return absl::DurationFromTimespec(now);
}

absl::Status TimedOut(absl::Duration timeout) {
  return absl::DeadlineExceededError(
      absl::StrCat("command timed out after ", absl::FormatDuration(timeout)));
}

// What comes on `reader` until the keeper says how the program ended. False: that was not before
// `end`, and the program was killed.
bool Collect(const UniqueFd& keeper, const UniqueFd& reader, absl::Duration end,
             Runtime::ExecResult* result) {
  pollfd wait[] = {{reader.get(), POLLIN, 0}, {keeper.get(), POLLIN, 0}};
  while (true) {
    const absl::Duration left = end - Monotonic();
    if (left <= absl::ZeroDuration()) {
      const char killed = SIGKILL;
      send(keeper.get(), &killed, 1, MSG_NOSIGNAL);
      Hear(keeper);
      return false;
    }
    // What it started may hold the pipe after it has ended, and it may close the pipe and go on.
    const int64_t millis = std::min<int64_t>(absl::ToInt64Milliseconds(left) + 1, 3600 * 1000);
    if (poll(wait, 2, static_cast<int>(millis)) <= 0) continue;
    if (wait[0].revents == 0) break;
    char buffer[4096];
    const ssize_t n = read(reader.get(), buffer, sizeof buffer);
    if (n <= 0) {
      wait[0].fd = -1;  // poll(2) passes over it.
      continue;
    }
    const size_t room = kMaxExecOutput - result->output.size();
    result->output.append(buffer, std::min(static_cast<size_t>(n), room));
  }
  result->exit_code = 128 + SIGKILL;  // If the keeper was killed: the program went with it.
  sscanf(Hear(keeper).text.c_str(), "exit %d", &result->exit_code);
  return true;
}

}  // namespace

// The directory in /proc of the container's first process, which stands for that process even when
// its number has been given to another.
absl::StatusOr<UniqueFd> SandboxRuntime::FindInside(const std::string& pod_uid,
                                                    const ContainerState& container) {
  UniqueFd process(
      open(absl::StrCat("/proc/", container.pid).c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC));
  const std::string groups = ReadRecord(absl::StrCat("/proc/self/fd/", process.get(), "/cgroup"));
  const std::string group = Group(pod_uid, absl::StrCat(container.name, ".", container.attempt));
  const bool ours = cgroups_.usable() ? absl::StrContains(groups, group)
                                      : IsChildOfShim(process.get(), Dir(pod_uid));
  if (!process.valid() || !ours) return NotRunning(container.name);
  return process;
}

// What the head's child does to become a program in the container (head/keep.c).
absl::StatusOr<std::string> SandboxRuntime::EnterScript(const std::string& pod_uid,
                                                        const std::string& leaf,
                                                        const UniqueFd& process,
                                                        const std::vector<std::string>& command,
                                                        bool tty, const ContainerCall* call) const {
  std::string program = ReadRecord(absl::StrCat(Dir(pod_uid), "/", leaf, "/program"));
  if (program.empty()) {
    return absl::FailedPreconditionError(
        absl::StrCat("the record of how container ", leaf, " was started is gone"));
  }
  if (call != nullptr) {
    SKIFF_ASSIGN_OR_RETURN(program, ProgramForCall(program, process, *call));
  }
  const std::string inside = absl::StrCat("/proc/self/fd/", process.get());
  const std::string group = Group(pod_uid, leaf);
  Script script;
  if (IsSandboxSession(command)) AddSessionStep(cgroups_, leaf, group, process, &script);
  script.Step({"trywrite", "/proc/self/oom_score_adj", ReadRecord(inside + "/oom_score_adj")});
  if (cgroups_.usable()) {
    script.Step({"group", cgroups_.V2ForExec(group, ReadRecord(inside + "/cgroup"))});
  }
  for (const std::string& file : cgroups_.V1Tasks(group)) script.Step({"write", file, "0"});
  // With nsdelegate, a process cannot move into its cgroup namespace from outside (cgroups(7)). So
  // the program joins the cgroup first. An older shim cannot enter the namespace after that, and
  // creates one with the same root instead.
  const std::string namespaces = absl::StrCat("/proc/self/fd/", kInside, "/ns/");
  const bool enters_after_fork = ShimVersionOf(pod_uid) >= 4;
  if (enters_after_fork) script.Step({"setns-after-fork", namespaces + "cgroup"});
  // The mount namespace last: after it the machine's /proc is out of sight.
  for (const char* space : {"ipc", "uts", "net", "pid", "mnt"}) {
    script.Step({"setns", namespaces + space});
  }
  script.Step({"fork"});
  if (!enters_after_fork && UsesImages()) script.Step({"unshare", absl::StrCat(CLONE_NEWCGROUP)});
  if (call != nullptr && call->rows > 0) {
    script.Step({"terminal-size", absl::StrCat(call->rows, " ", call->columns)});
  }
  if (tty) script.Step({"terminal"});
  script.Append(program);
  if (tty && call == nullptr) script.Step({"setenv", "TERM=xterm"});
  AddArguments(command, &script);
  return script.bytes();
}

absl::StatusOr<SandboxRuntime::Entered> SandboxRuntime::Enter(
    const std::string& pod_uid, const std::string& container,
    const std::vector<std::string>& command, bool tty, ProgramStreams streams,
    absl::Duration timeout, const ContainerCall* call) {
  SKIFF_ASSIGN_OR_RETURN(const PodState pod, State(pod_uid));
  const ContainerState* target = nullptr;
  for (const ContainerState& state : pod.containers) {
    if (state.name == container && state.phase == ContainerPhase::kRunning) target = &state;
  }
  if (target == nullptr) return NotRunning(container);
  SKIFF_ASSIGN_OR_RETURN(const UniqueFd process, FindInside(pod_uid, *target));
  SKIFF_ASSIGN_OR_RETURN(const std::string script,
                         EnterScript(pod_uid, absl::StrCat(container, ".", target->attempt),
                                     process, command, tty, call));
  const UniqueFd file(memfd_create("enter", MFD_CLOEXEC));
  if (!WriteFully(file.get(), script)) {
    return ErrnoStatus(errno, "memfd");
  }
  Entered entered;
  UniqueFd channel;
  SKIFF_RETURN_IF_ERROR(MakeSocketPair(&entered.keeper, &channel));
  LimitWaits(entered.keeper, timeout);
  const UniqueFd null(open("/dev/null", O_RDWR | O_CLOEXEC));
  std::vector<int> given;
  for (const int fd : {streams.in, streams.out, streams.err}) {
    given.push_back(fd >= 0 ? fd : null.get());
  }
  given.insert(given.end(), {channel.get(), file.get(), process.get()});
  SKIFF_ASSIGN_OR_RETURN(std::string answer, OrderHead(Dir(pod_uid), {"enter"}, timeout, given));
  if (answer == kUnknownOrder) {
    SKIFF_ASSIGN_OR_RETURN(answer, EnterWithoutHead(head_, given));
  }
  if (answer != "ok") return absl::UnavailableError(absl::StrCat("the pod's head: ", answer));
  channel.Reset();
  while (true) {
    HeadMessage message = Hear(entered.keeper);
    if (message.late) return TimedOut(timeout);
    if (message.passed.valid()) entered.terminal = std::move(message.passed);
    if (message.text == "ok") return entered;
    if (message.text.empty()) return NotRunning(container);  // It ended, and this with it.
    if (!absl::StartsWith(message.text, "err ")) continue;
    if (!FindInside(pod_uid, *target).ok()) return NotRunning(container);
    // In the words that users of every container runtime know.
    return absl::FailedPreconditionError(
        absl::StrCat("OCI runtime exec failed: exec failed: unable to start container process: ",
                     message.text.substr(4), ": unknown"));
  }
}

absl::StatusOr<Runtime::ExecResult> SandboxRuntime::Exec(const std::string& pod_uid,
                                                         const std::string& container,
                                                         const std::vector<std::string>& argv,
                                                         absl::Duration timeout) {
  const absl::Duration end = Monotonic() + timeout;
  UniqueFd reader, writer;
  SKIFF_RETURN_IF_ERROR(MakePipe(/*reads=*/false, &reader, &writer));
  SKIFF_ASSIGN_OR_RETURN(const Entered entered, Enter(pod_uid, container, argv, /*tty=*/false,
                                                      {-1, writer.get(), writer.get()}, timeout));
  writer.Reset();
  ExecResult result;
  if (!Collect(entered.keeper, reader, end, &result)) return TimedOut(timeout);
  return result;
}

absl::StatusOr<StreamEnds> SandboxRuntime::StartProcess(const std::string& pod_uid,
                                                        const std::string& container,
                                                        const ProcessRequest& request,
                                                        const ContainerCall* call) {
  StreamEnds ends;
  SKIFF_ASSIGN_OR_RETURN(ends.reserved, ReserveDescriptors(kProcessDescriptors));
  UniqueFd in, out, err;
  if (IsSandboxSession(request.command)) {
    SKIFF_ASSIGN_OR_RETURN(in, TakeSessionSocket(pod_uid, ShimVersionOf(pod_uid), request, &ends));
  }
  const bool has_pipes = !request.tty && !in.valid();
  if (request.stdin && has_pipes) {
    SKIFF_RETURN_IF_ERROR(MakePipe(/*reads=*/true, &ends.input, &in));
  }
  if (request.stdout && has_pipes) {
    SKIFF_RETURN_IF_ERROR(MakePipe(/*reads=*/false, &ends.output, &out));
  }
  if (request.stderr && has_pipes) {
    SKIFF_RETURN_IF_ERROR(MakePipe(/*reads=*/false, &ends.error, &err));
  }
  SKIFF_ASSIGN_OR_RETURN(Entered entered,
                         Enter(pod_uid, container, request.command, request.tty,
                               {in.get(), out.get(), err.get()}, kLongestStart, call));
  ends.keeper = std::move(entered.keeper);
  if (entered.terminal.valid()) {
    if (request.stdin) ends.input.Reset(fcntl(entered.terminal.get(), F_DUPFD_CLOEXEC, 0));
    ends.output.Reset(fcntl(entered.terminal.get(), F_DUPFD_CLOEXEC, 0));
    ends.terminal = std::move(entered.terminal);
  }
  return ends;
}

// The head sends what the container writes on to pipes of ours, and gives us the way to its stdin.
absl::StatusOr<StreamEnds> SandboxRuntime::Attach(const std::string& pod_uid,
                                                  const std::string& container,
                                                  const ProcessRequest& request) {
  const std::string dir = Dir(pod_uid);
  if (LivingHead(dir) == 0) return NotRunning(container);
  StreamEnds ends;
  SKIFF_ASSIGN_OR_RETURN(ends.reserved, ReserveDescriptors(kProcessDescriptors));
  UniqueFd out, err, channel;
  const UniqueFd null(open("/dev/null", O_RDWR | O_CLOEXEC));
  if (request.stdout) SKIFF_RETURN_IF_ERROR(MakePipe(/*reads=*/false, &ends.output, &out));
  if (request.stderr) SKIFF_RETURN_IF_ERROR(MakePipe(/*reads=*/false, &ends.error, &err));
  SKIFF_RETURN_IF_ERROR(MakeSocketPair(&ends.keeper, &channel));
  UniqueFd input;
  SKIFF_ASSIGN_OR_RETURN(
      const std::string answer,
      OrderHead(dir, {"attach", container, request.stdin ? "1" : "0"}, kLongestStart,
                {out.valid() ? out.get() : null.get(), err.valid() ? err.get() : null.get(),
                 channel.get()},
                &input));
  if (answer == "gone") return NotRunning(container);
  if (answer == kUnknownOrder) {
    return absl::FailedPreconditionError(
        "the pod was started by an earlier version of Skiff, which could not attach to containers: "
        "recreate the pod");
  }
  if (absl::StartsWith(answer, "err ")) {
    return absl::UnavailableError(absl::StrCat("the pod's head: ", answer.substr(4)));
  }
  if (answer == "stdin") ends.input = std::move(input);
  if (absl::StartsWith(answer, "terminal")) ends.terminal = std::move(input);
  if (answer == "terminal stdin" && request.stdin) {
    ends.input.Reset(fcntl(ends.terminal.get(), F_DUPFD_CLOEXEC, 0));
  }
  ends.ends_with_input = request.ends_with_input && ends.input.valid();
  return ends;
}

void SandboxRuntime::OpenProcess(const std::string& pod_uid, const std::string& container,
                                 const ProcessRequest& request, Executor* executor,
                                 ProcessSink sink, ProcessStarted started) {
  OpenOrFail(streams_.get(),
             request.command.empty() ? Attach(pod_uid, container, request)
                                     : StartProcess(pod_uid, container, request),
             executor, std::move(sink), std::move(started));
}

absl::StatusOr<StreamEnds> SandboxRuntime::Connect(const std::string& pod_uid,
                                                   const std::string& address, uint16_t port) {
  const std::string dir = Dir(pod_uid);
  const int64_t head = LivingHead(dir);
  const UniqueFd network(
      open(absl::StrCat("/proc/", head, "/ns/net").c_str(), O_RDONLY | O_CLOEXEC));
  // Asked again: a number that was given to another meanwhile would lead to another's network.
  if (head == 0 || !network.valid() || LivingHead(dir) != head) {
    return absl::NotFoundError(absl::StrCat("pod ", pod_uid, " has no living sandbox"));
  }
  StreamEnds ends;
  SKIFF_ASSIGN_OR_RETURN(ends.reserved, ReserveDescriptors(kPortDescriptors));
  SKIFF_ASSIGN_OR_RETURN(PodSockets sockets, SocketsIn(network));
  SKIFF_ASSIGN_OR_RETURN(ends.output, address.empty()
                                          ? ConnectToLocalhost(std::move(sockets), port)
                                          : ConnectToAddress(std::move(sockets), address, port));
  const int now = 1;
  setsockopt(ends.output.get(), IPPROTO_TCP, TCP_NODELAY, &now, sizeof now);
  ends.input.Reset(fcntl(ends.output.get(), F_DUPFD_CLOEXEC, 0));
  return ends;
}

void SandboxRuntime::OpenPort(const std::string& pod_uid, const std::string& address, uint16_t port,
                              Executor* executor, ProcessSink sink, ProcessStarted started) {
  OpenOrFail(streams_.get(), Connect(pod_uid, address, port), executor, std::move(sink),
             std::move(started));
}

}  // namespace skiff::runtime
