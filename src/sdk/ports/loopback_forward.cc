#include "sdk/ports/loopback_forward.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>

#include <atomic>
#include <cerrno>
#include <list>
#include <string>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/strings/str_cat.h"
#include "base/fork_safety.h"
#include "base/mutex.h"
#include "base/poll_for.h"
#include "base/status.h"
#include "base/thread.h"

namespace skiff::sdk {
namespace {

constexpr size_t kMostForwardedConnections = 256;
constexpr size_t kForwardBufferBytes = 64 << 10;
constexpr int kForwardRetryMillis = 20;

// One direction of a relayed connection.
struct ForwardDirection {
  // What the direction waits for; nothing after its end.
  pollfd Wait() const {
    if (ended) return {-1, 0, 0};
    return sent < size ? pollfd{to, POLLOUT, 0} : pollfd{from, POLLIN, 0};
  }

  void Move() {
    if (sent == size) {
      const ssize_t n = recv(from, buffer.data(), buffer.size(), MSG_DONTWAIT);
      if (n < 0 && errno == EAGAIN) return;
      ended = n <= 0;
      failed = n < 0;
      if (ended) return static_cast<void>(shutdown(to, SHUT_WR));
      sent = 0;
      size = static_cast<size_t>(n);
    }
    const ssize_t n = send(to, &buffer[sent], size - sent, MSG_DONTWAIT | MSG_NOSIGNAL);
    if (n >= 0) sent += static_cast<size_t>(n);
    ended = failed = n < 0 && errno != EAGAIN;
  }

  int from;
  int to;
  std::string buffer = std::string(kForwardBufferBytes, '\0');
  size_t size = 0;
  size_t sent = 0;
  bool ended = false;
  bool failed = false;
};

// Returns when the connection has ended or `stop` is readable. A server may stop reading and still
// send its response, but a client that cannot be written to is gone.
void RelayForwarded(int client, int server, int stop) {
  ForwardDirection up{client, server};
  ForwardDirection down{server, client};
  while (!down.failed && !(up.ended && down.ended)) {
    pollfd waits[] = {up.Wait(), down.Wait(), {stop, POLLIN, 0}};
    if (poll(waits, 3, -1) < 0 && errno != EINTR) return;
    if (waits[2].revents != 0) return;
    if (waits[0].revents != 0) up.Move();
    if (waits[1].revents != 0) down.Move();
  }
}

class LoopbackForward final : public ProcessBound, public PortForward {
 public:
  explicit LoopbackForward(std::function<absl::StatusOr<UniqueFd>()> connect)
      : connect_(std::move(connect)) {}

  ~LoopbackForward() override {
    if (stop_.valid()) eventfd_write(stop_.get(), 1);
    acceptor_.reset();
    connections_.clear();
  }

  absl::Status Listen(const Ip& ip, uint16_t port) {
    stop_.Reset(eventfd(0, EFD_CLOEXEC));
    if (!stop_.valid()) return ErrnoStatus(errno, "eventfd");
    listener_.Reset(
        socket(SocketFamily(ip.family()), SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
    sockaddr_storage address{};
    auto* const generic = reinterpret_cast<sockaddr*>(&address);
    socklen_t size = ip.ToSocketAddress(port, &address);
    const int on = 1;
    if (!listener_.valid() ||
        setsockopt(listener_.get(), SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) != 0 ||
        bind(listener_.get(), generic, size) != 0 || listen(listener_.get(), SOMAXCONN) != 0 ||
        getsockname(listener_.get(), generic, &size) != 0) {
      const int error = errno;
      const std::string what = absl::StrCat("cannot listen on ", ip.WithPort(port));
      return error == EADDRINUSE ? absl::AlreadyExistsError(what + ": the port is in use")
                                 : ErrnoStatus(error, what);
    }
    port_ = ntohs(reinterpret_cast<sockaddr_in*>(generic)->sin_port);  // Also that of IPv6.
    Executor::Task accept = [this] { AcceptAll(); };
    SKIFF_ASSIGN_OR_RETURN(acceptor_, TaskThread::Start(&accept));
    return absl::OkStatus();
  }

  uint16_t port() const override { return port_; }

  absl::Status last_error() const override {
    if (inherited()) return InheritedHandleError();
    const MutexLock lock(&mutex_);
    return last_error_;
  }

 private:
  struct Connection {
    UniqueFd client;
    std::atomic<bool> done = false;
    std::unique_ptr<TaskThread> thread;
  };

  // Beyond the limit, and without descriptors, connections wait in the listener's queue.
  void AcceptAll() {
    for (bool pauses = false;;) {
      pollfd waits[] = {{stop_.get(), POLLIN, 0}, {pauses ? -1 : listener_.get(), POLLIN, 0}};
      PollFor(waits, 2, pauses ? kForwardRetryMillis : 1000);
      if (waits[0].revents != 0) return;
      connections_.remove_if([](const Connection& each) { return each.done.load(); });
      pauses = connections_.size() >= kMostForwardedConnections || !AcceptOne();
    }
  }

  bool AcceptOne() {
    UniqueFd client(accept4(listener_.get(), nullptr, nullptr, SOCK_CLOEXEC));
    if (!client.valid()) return errno == EAGAIN;
    Connection& connection = connections_.emplace_back();
    connection.client = std::move(client);
    Executor::Task serve = [this, &connection] {
      Serve(std::move(connection.client));
      connection.done = true;
    };
    auto thread = TaskThread::Start(&serve);
    if (thread.ok()) {
      connection.thread = *std::move(thread);
      return true;
    }
    Report(connection.client, thread.status());
    connections_.pop_back();
    return false;
  }

  void Serve(const UniqueFd client) {
    const absl::StatusOr<UniqueFd> server = connect_();
    Report(client, server.status());
    if (!server.ok()) return;
    const int on = 1;
    setsockopt(client.get(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    RelayForwarded(client.get(), server->get(), stop_.get());
  }

  // After an error, closing the socket resets the connection.
  void Report(const UniqueFd& client, const absl::Status& status) {
    const linger reset{1, 0};
    if (!status.ok()) setsockopt(client.get(), SOL_SOCKET, SO_LINGER, &reset, sizeof reset);
    const MutexLock lock(&mutex_);
    last_error_ = status;
  }

  const std::function<absl::StatusOr<UniqueFd>()> connect_;
  UniqueFd stop_;  // Readable once the destructor has begun.
  UniqueFd listener_;
  uint16_t port_ = 0;
  mutable Mutex mutex_;
  absl::Status last_error_ ABSL_GUARDED_BY(mutex_);
  std::list<Connection> connections_;  // Belongs to the accepting thread while that runs.
  std::unique_ptr<TaskThread> acceptor_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<PortForward>> ForwardFromLoopback(
    uint16_t local_port, std::function<absl::StatusOr<UniqueFd>()> connect) {
  return ForwardFromAddress(Ip::V4(INADDR_LOOPBACK), local_port, std::move(connect));
}

absl::StatusOr<std::unique_ptr<PortForward>> ForwardFromAddress(
    const Ip& address, uint16_t local_port, std::function<absl::StatusOr<UniqueFd>()> connect) {
  auto forward = std::make_unique<LoopbackForward>(std::move(connect));
  SKIFF_RETURN_IF_ERROR(forward->Listen(address, local_port));
  return forward;
}

}  // namespace skiff::sdk
