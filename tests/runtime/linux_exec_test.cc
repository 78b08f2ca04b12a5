// Programs that enter real containers, and connections to their ports.
#include <netinet/in.h>
#include <sched.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/un.h>

#include <thread>

#include "absl/cleanup/cleanup.h"
#include "runtime/linux/descriptor_stream.h"
#include "tests/runtime/pod_fixture.h"
#include "tests/runtime/stream_client.h"

namespace skiff::runtime {
namespace {

StreamClient::Opener Run(Machine& machine, std::vector<std::string> command, bool tty = false) {
  ProcessRequest request;
  request.command = std::move(command);
  request.stdin = true;
  request.tty = tty;
  return [&machine, request](Executor* executor, ProcessSink sink, ProcessStarted started) {
    machine.runtime().OpenProcess("pod-1", "main", request, executor, std::move(sink),
                                  std::move(started));
  };
}

StreamClient::Opener Sh(Machine& machine, const std::string& command, bool tty = false) {
  return Run(machine, {"/bin/sh", "-c", command}, tty);
}

StreamClient::Opener Connect(Machine& machine, uint16_t port, const std::string& address = "") {
  return [&machine, port, address](Executor* executor, ProcessSink sink, ProcessStarted started) {
    machine.runtime().OpenPort("pod-1", address, port, executor, std::move(sink),
                               std::move(started));
  };
}

void StartSleeper(Machine& machine) {
  REQUIRE(machine.runtime().StartPod(machine.Pod()).ok());
  machine.Start(Machine::Sleeper());
}

// How many processes of the machine have `word` among their arguments.
int Running(const std::string& word) {
  int count = 0;
  std::error_code error;
  for (const auto& process : std::filesystem::directory_iterator("/proc", error)) {
    const std::string line = ReadText(process.path().string() + "/cmdline");
    if (absl::StrContains(line, std::string(1, '\0') + word)) ++count;
  }
  return count;
}

bool AwaitNone(const std::string& word) {
  for (int i = 0; i < 3000; ++i) {
    if (Running(word) == 0) return true;
    poll(nullptr, 0, 10);
  }
  return false;
}

// What this process has open, and its children.
std::pair<int, std::string> Held() {
  int count = 0;
  std::error_code error;
  for (const auto& fd : std::filesystem::directory_iterator("/proc/self/fd", error)) {
    count += fd.path().empty() ? 0 : 1;
  }
  return {count, ReadText(absl::StrCat("/proc/self/task/", getpid(), "/children"))};
}

TEST_CASE("AProgramsStreamsAndExitCodeArrive") {
  if (!IsRoot()) return;
  Machine machine;
  StartSleeper(machine);
  StreamClient client(Sh(machine, "cat; echo done >&2; exit 7"));
  REQUIRE(client.status() == absl::OkStatus());
  client.Write("one\n");
  CHECK(client.AwaitOutput("one\n"));
  client.Write("two\n");
  client.CloseInput();
  CHECK(client.AwaitEnd().value() == 7);
  CHECK(client.out() == "one\ntwo\n");
  CHECK(client.err() == "done\n");
}

TEST_CASE("ASignalIsAnExitCodeAndWhatStaysBehindIsHeardOut") {
  if (!IsRoot()) return;
  Machine machine;
  StartSleeper(machine);
  StreamClient killed(Sh(machine, "kill -9 $$"));
  CHECK(killed.AwaitEnd().value() == 137);
  StreamClient left(
      Sh(machine, "{ while kill -0 $$ 2>&-; do :; done; echo late; } & echo now; exit 3"));
  CHECK(left.AwaitEnd().value() == 3);
  CHECK(left.out() == "now\nlate\n");
  // Who has nothing to say any more holds nothing up.
  StreamClient silent(Sh(machine, "sleep 1000 >&- 2>&- & echo started"));
  CHECK(silent.AwaitEnd().value() == 0);
  CHECK(silent.out() == "started\n");
}

TEST_CASE("ATerminalIsTheContainersOwnAndHasASize") {
  if (!IsRoot()) return;
  Machine machine;
  REQUIRE(machine.runtime().StartPod(machine.Pod()).ok());
  ContainerSpec spec = Machine::Sleeper();
  spec.uid = 1000;
  spec.env = {{"TERM", "dumb"}};
  machine.Start(spec);
  StreamClient client(Sh(
      machine, "echo $TERM; readlink /proc/self/fd/0; read x; stty size; echo x >/dev/tty", true));
  REQUIRE(client.status() == absl::OkStatus());
  CHECK(client.AwaitOutput("xterm\r\n/dev/pts/0\r\n"));
  client.Do([](ProcessStream& stream) { stream.Resize(100, 40); });
  client.Write("\n");
  CHECK(client.AwaitEnd().value() == 0);
  CHECK(absl::EndsWith(client.out(), "40 100\r\nx\r\n"));
  // ^C is a signal there.
  StreamClient interrupted(Sh(machine, "echo ready; sleep 1000", true));
  CHECK(interrupted.AwaitOutput("ready"));
  interrupted.Write("\x03");
  CHECK(interrupted.AwaitEnd().value() == 130);
}

TEST_CASE("WhoHangsUpEndsWhatItStarted") {
  if (!IsRoot()) return;
  Machine machine;
  StartSleeper(machine);
  for (const bool tty : {false, true}) {
    const std::string mark = absl::StrCat("4242", getpid() % 10000, tty ? 1 : 2);
    {
      StreamClient client(Sh(machine, absl::StrCat("echo ready; sleep ", mark, "; true"), tty));
      REQUIRE(client.AwaitOutput("ready"));
    }
    CHECK(AwaitNone(mark));
  }
}

TEST_CASE("ASlowReaderAndASlowProgramHoldTheOtherSideBack") {
  if (!IsRoot()) return;
  Machine machine;
  StartSleeper(machine);
  StreamClient reader(Sh(machine, "read x; head -c 5000000 /dev/zero; echo end"));
  reader.Do([](ProcessStream& stream) {
    stream.PauseOutput(true);
    stream.Write("\n");
  });
  poll(nullptr, 0, 50);
  CHECK(reader.out().empty());
  reader.Do([](ProcessStream& stream) { stream.PauseOutput(false); });
  CHECK(reader.AwaitEnd().value() == 0);
  CHECK(reader.out().size() == 5000004);
  StreamClient writer(Sh(machine, "read x; cat >/dev/null"));
  int chunks = 0;
  while (writer.Write(std::string(50000, 'x')) && chunks < 100) ++chunks;
  CHECK(chunks < 100);
  writer.Write("\n");
  CHECK(writer.AwaitDrained());
  writer.CloseInput();
  CHECK(writer.AwaitEnd().value() == 0);
}

TEST_CASE("WhatCannotStartSaysWhy") {
  if (!IsRoot()) return;
  Machine machine;
  StartSleeper(machine);
  StreamClient missing(Run(machine, {"nosuch"}));
  CHECK(missing.status() ==
        absl::FailedPreconditionError(
            "OCI runtime exec failed: exec failed: unable to start container process: exec: "
            "\"nosuch\": executable file not found in $PATH: unknown"));
  REQUIRE(machine.runtime().KillContainer("pod-1", "main").ok());
  machine.AwaitEnd();
  StreamClient ended(Run(machine, {"true"}));
  CHECK(absl::IsNotFound(ended.status()));
}

// Gets the orders for the head of this pod directory.
UniqueFd ListenAsHead(const std::string& dir) {
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  absl::StrCat(dir, "/head.sock").copy(address.sun_path, sizeof address.sun_path - 1);
  unlink(address.sun_path);
  UniqueFd out(socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0));
  REQUIRE(bind(out.get(), reinterpret_cast<sockaddr*>(&address), sizeof address) == 0);
  REQUIRE(listen(out.get(), 0) == 0);
  return out;
}

TEST_CASE("AHeadThatIsSilentIsNotWaitedForForEver") {
  char dir[] = "/tmp/skiff-head-test.XXXXXX";
  REQUIRE(mkdtemp(dir) != nullptr);
  const UniqueFd silent = ListenAsHead(dir);
  // The first is not answered, the second not even let in.
  for (int i = 0; i < 2; ++i) {
    CHECK(absl::IsDeadlineExceeded(OrderHead(dir, {"enter"}, absl::Milliseconds(1)).status()));
  }
  std::filesystem::remove_all(dir);
}

TEST_CASE("APodWhoseHeadIsOlderThanTheOrderIsEntered") {
  if (!IsRoot()) return;
  Machine machine;
  StartSleeper(machine);
  const UniqueFd orders = ListenAsHead(machine.dir() + "/pods/pod-1");
  std::thread head([&orders] {
    while (true) {
      const UniqueFd client(accept(orders.get(), nullptr, nullptr));
      if (!client.valid()) return;
      char order[64];
      recv(client.get(), order, sizeof order, 0);
      const std::string answer = "err an order that this head does not know";
      send(client.get(), answer.data(), answer.size(), MSG_NOSIGNAL);
    }
  });
  const absl::Cleanup end = [&] {
    shutdown(orders.get(), SHUT_RDWR);
    head.join();
  };
  const auto result =
      machine.runtime().Exec("pod-1", "main", {"sh", "-c", "hostname; exit 3"}, absl::Seconds(20));
  REQUIRE(result.status() == absl::OkStatus());
  CHECK(result->output == "box\n");
  CHECK(result->exit_code == 3);
  StreamClient client(Sh(machine, "read x; tty", /*tty=*/true));
  client.Write("\n");
  CHECK(client.AwaitEnd().value() == 0);
  CHECK(absl::EndsWith(client.out(), "/dev/pts/0\r\n"));
  // What a container reads and writes is that head's, which keeps it to itself.
  const absl::Status attached = StreamClient(Run(machine, {})).status();
  CHECK(absl::IsFailedPrecondition(attached));
  CHECK(absl::StrContains(attached.message(), "recreate the pod"));
  ContainerSpec beside = Machine::Sleeper();
  beside.name = "beside";
  beside.target = "main";
  const absl::Status refused = machine.runtime().StartContainer("pod-1", beside).status();
  CHECK_THAT(std::string(refused.message()), Catch::Contains("recreate the pod"));
}

TEST_CASE("StreamsEndWithTheContainerAndWithTheRuntime") {
  if (!IsRoot()) return;
  Machine machine;
  StartSleeper(machine);
  StreamClient with_container(Run(machine, {"cat"}));
  REQUIRE(machine.runtime().KillContainer("pod-1", "main").ok());
  CHECK(with_container.AwaitEnd().value() == 137);
  machine.AwaitEnd();
  ContainerSpec again = Machine::Sleeper();
  again.attempt = 1;
  machine.Start(again);
  StreamClient with_runtime(Run(machine, {"cat"}));
  machine.Open();
  CHECK(absl::IsUnavailable(with_runtime.AwaitEnd().status()));
}

TEST_CASE("NothingStaysOpenInTheManager") {
  if (!IsRoot()) return;
  Machine machine;
  StartSleeper(machine);
  StreamClient(Run(machine, {"true"})).AwaitEnd().IgnoreError();
  machine.Open();
  const auto before = Held();
  for (int i = 0; i < 3; ++i) {
    StreamClient(Sh(machine, "echo x; exit 3")).AwaitEnd().IgnoreError();
    StreamClient(Sh(machine, "cat", /*tty=*/true)).HangUp();
    StreamClient(Run(machine, {"nosuch"})).status().IgnoreError();
    StreamClient(Connect(machine, 8080)).status().IgnoreError();
    machine.runtime().Exec("pod-1", "main", {"true"}, absl::Seconds(20)).IgnoreError();
  }
  machine.Open();
  CHECK(Held() == before);
}

TEST_CASE("StreamsHaveAQuarterOfTheProcesssFiles") {
  if (!IsRoot()) return;
  Machine machine;
  StartSleeper(machine);
  rlimit before{};
  REQUIRE(getrlimit(RLIMIT_NOFILE, &before) == 0);
  const absl::Cleanup restore = [&] { setrlimit(RLIMIT_NOFILE, &before); };
  const rlimit few{256, before.rlim_max};
  REQUIRE(setrlimit(RLIMIT_NOFILE, &few) == 0);
  std::vector<std::unique_ptr<StreamClient>> clients;
  for (int i = 0; i < 16; ++i) {
    clients.push_back(std::make_unique<StreamClient>(Run(machine, {"cat"})));
    REQUIRE(clients.back()->status() == absl::OkStatus());
  }
  CHECK(StreamClient(Run(machine, {"true"})).status() ==
        absl::ResourceExhaustedError(
            "too many commands and ports of pods are open: they may have 64 of the 256 files that "
            "this process may open; close some, or raise its limit (ulimit -n)"));
  CHECK(absl::IsResourceExhausted(StreamClient(Connect(machine, 8080)).status()));
  clients.back()->CloseInput();
  CHECK(clients.back()->AwaitEnd().value() == 0);
  CHECK(StreamClient(Run(machine, {"true"})).status() == absl::OkStatus());
}

// CVE-2024-21626, CVE-2019-5736.
TEST_CASE("NothingOfTheMachineIsOpenInAContainer") {
  if (!IsRoot()) return;
  Machine machine;
  StartSleeper(machine);
  StreamClient client(
      Sh(machine, "for n in 2 3 4 5 6 7 8 9; do [ -e /proc/$$/fd/$n ] && echo $n; done; true"));
  CHECK(client.AwaitEnd().value() == 0);
  CHECK(client.out() == "2\n");
  for (int fd = 3; fd < 16; ++fd) {
    ContainerSpec spec = Machine::Shell("ls ..", absl::StrCat("out", fd));
    spec.working_dir = absl::StrCat("/proc/self/fd/", fd);
    CHECK(!machine.runtime().StartContainer("pod-1", spec).ok());
  }
  const auto head = LoadHead();
  REQUIRE(head.ok());
  const UniqueFd writable(open(absl::StrCat("/proc/self/fd/", head->get()).c_str(), O_RDWR));
  CHECK((!writable.valid() || write(writable.get(), "x", 1) < 0));
}

// A socket that listens on the pod's own localhost, port 8080.
UniqueFd ListenInPod(Machine& machine, bool v6) {
  const int64_t head = machine.runtime().State("pod-1")->head_pid;
  UniqueFd out;
  std::thread([&] {  // Its own, for it stays in the pod's network.
    const UniqueFd network(open(absl::StrCat("/proc/", head, "/ns/net").c_str(), O_RDONLY));
    if (setns(network.get(), CLONE_NEWNET) != 0) return;
    out.Reset(socket(v6 ? AF_INET6 : AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
    sockaddr_in v4_address{};
    v4_address.sin_family = AF_INET;
    v4_address.sin_port = htons(8080);
    v4_address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    sockaddr_in6 v6_address{};
    v6_address.sin6_family = AF_INET6;
    v6_address.sin6_port = htons(8080);
    v6_address.sin6_addr = in6addr_loopback;
    const int bound =
        v6 ? bind(out.get(), reinterpret_cast<sockaddr*>(&v6_address), sizeof v6_address)
           : bind(out.get(), reinterpret_cast<sockaddr*>(&v4_address), sizeof v4_address);
    if (bound != 0 || listen(out.get(), 1) != 0) out.Reset();
  })
      .join();
  return out;
}

TEST_CASE("APortOfThePodIsReachedOnItsLocalhostOrAddress") {
  if (!IsRoot()) return;
  Machine machine;
  StartSleeper(machine);
  StreamClient nobody(Connect(machine, 8080));
  CHECK(absl::IsUnavailable(nobody.status()));
  // Whatever address is said to be the pod's, no other machine is reached by it.
  StreamClient elsewhere(Connect(machine, 8080, "10.9.9.9"));
  CHECK(elsewhere.status() == absl::UnavailableError("dial tcp 10.9.9.9:8080: connect: cannot "
                                                     "assign requested address"));
  const bool by_address = GENERATE(false, true);
  for (const bool v6 : {false, true}) {
    const UniqueFd listener = ListenInPod(machine, v6);
    REQUIRE(listener.valid());
    const std::string address = v6 ? "::1" : "127.0.0.1";
    StreamClient client(Connect(machine, 8080, by_address ? address : ""));
    REQUIRE(client.status() == absl::OkStatus());
    const UniqueFd server(accept(listener.get(), nullptr, nullptr));
    client.Write("ping");
    client.CloseInput();
    char text[8] = {};
    CHECK(recv(server.get(), text, sizeof text, MSG_WAITALL) == 4);
    CHECK(std::string(text) == "ping");
    // What comes after the client has said all that it had to say.
    CHECK(send(server.get(), "pong", 4, 0) == 4);
    shutdown(server.get(), SHUT_WR);
    CHECK(client.AwaitOutputEnd());
    CHECK(client.out() == "pong");
    CHECK(client.AwaitEnd().value() == 0);
  }
}

TEST_CASE("a connection's output is delivered although a write has failed") {
  int pair[2];
  REQUIRE(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) == 0);
  UniqueFd server(pair[0]);
  StreamEnds ends;
  ends.output.Reset(pair[1]);
  // A write to this fails with ENOTCONN, which is handled like ECONNRESET.
  ends.input.Reset(socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0));
  UvExecutor loop("streams");
  DescriptorStreams streams(&loop);
  StreamClient client([&](Executor* executor, ProcessSink sink, ProcessStarted started) {
    streams.Open(std::move(ends), executor, std::move(sink), std::move(started));
  });
  REQUIRE((client.Write(std::string(8 << 20, 'x')) || client.AwaitDrained()));
  CHECK(send(server.get(), "denied", 6, MSG_NOSIGNAL) == 6);
  server.Reset();
  CHECK(absl::IsUnavailable(client.AwaitEnd().status()));
  CHECK(client.out() == "denied");
}

}  // namespace
}  // namespace skiff::runtime
