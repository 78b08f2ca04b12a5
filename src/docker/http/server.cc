#include "docker/http/server.h"

#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <cerrno>
#include <limits>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "http/bind.h"

namespace skiff::docker {
namespace {

constexpr uint64_t kListenerKey = 0;

// http::Bind replaces whatever is at the path.
absl::Status CheckPathIsFree(const std::string& path) {
  struct stat info {};
  if (lstat(path.c_str(), &info) != 0) return absl::OkStatus();
  if (!S_ISSOCK(info.st_mode)) {
    return absl::AlreadyExistsError(absl::StrCat(path, " exists and is not a socket"));
  }
  const UniqueFd probe(socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  if (!probe.valid()) return ErrnoStatus(errno, path);
  sockaddr_un address{.sun_family = AF_UNIX};
  path.copy(address.sun_path, sizeof address.sun_path - 1);
  if (connect(probe.get(), reinterpret_cast<sockaddr*>(&address), sizeof address) == 0 ||
      errno == EAGAIN) {
    return absl::AlreadyExistsError(absl::StrCat("another process listens on ", path));
  }
  return errno == ECONNREFUSED || errno == ENOENT ? absl::OkStatus() : ErrnoStatus(errno, path);
}

}  // namespace

absl::Status Server::Listen(const std::string& path) {
  SKIFF_RETURN_IF_ERROR(CheckPathIsFree(path));
  SKIFF_ASSIGN_OR_RETURN(http::Bound bound, http::Bind("unix:" + path));
  listener_ = std::move(bound.socket);
  struct stat info {};
  if (lstat(path.c_str(), &info) != 0) return ErrnoStatus(errno, path);
  path_ = path;
  inode_ = info.st_ino;
  if (listen(listener_.get(), SOMAXCONN) != 0) return ErrnoStatus(errno, path);
  return absl::OkStatus();
}

absl::Status Server::Start() {
  epoll_.Reset(epoll_create1(EPOLL_CLOEXEC));
  epoll_event event{.events = EPOLLIN, .data = {.u64 = kListenerKey}};
  if (!epoll_.valid() || epoll_ctl(epoll_.get(), EPOLL_CTL_ADD, listener_.get(), &event) != 0) {
    return ErrnoStatus(errno, "epoll");
  }
  pool_ = std::make_unique<ElasticPool>(std::numeric_limits<int>::max());
  Executor::Task poll = [this] { Poll(); };
  SKIFF_ASSIGN_OR_RETURN(poller_, TaskThread::Start(&poll));
  return absl::OkStatus();
}

void Server::Interrupt() {
  if (!listener_.valid()) return;
  struct stat info {};
  if (lstat(path_.c_str(), &info) == 0 && info.st_ino == inode_) unlink(path_.c_str());
  interrupted_.Cancel();
  shutdown(listener_.get(), SHUT_RDWR);  // Wakes the poller.
  poller_.reset();
  listener_.Reset();
  std::map<uint64_t, std::shared_ptr<Connection>> open;
  {
    MutexLock lock(&mutex_);
    open.swap(connections_);
  }
  for (const auto& [key, connection] : open) connection->Close();
}

void Server::Stop() {
  Interrupt();
  pool_.reset();
}

void Server::Poll() {
  while (!interrupted_.cancelled()) {
    epoll_event event{};
    if (epoll_wait(epoll_.get(), &event, 1, -1) != 1) continue;
    if (event.data.u64 == kListenerKey) {
      Accept();
    } else if (const std::shared_ptr<Connection> connection = Take(event.data.u64)) {
      connection->Close();
    }
  }
}

std::shared_ptr<Connection> Server::Take(uint64_t key) {
  MutexLock lock(&mutex_);
  auto node = connections_.extract(key);
  return node.empty() ? nullptr : std::move(node.mapped());
}

void Server::Accept() {
  UniqueFd socket(accept4(listener_.get(), nullptr, nullptr, SOCK_CLOEXEC));
  if (!socket.valid()) {
    // Without a free descriptor the listener stays readable.
    if (errno != EAGAIN) interrupted_.Sleep(absl::Milliseconds(50));
    return;
  }
  auto connection = std::make_shared<Connection>(std::move(socket));
  uint64_t key = 0;
  {
    MutexLock lock(&mutex_);
    key = ++last_key_;
    connections_[key] = connection;
  }
  // EPOLLHUP is always reported. A client that closes only its sending half does not cause it.
  epoll_event event{.events = EPOLLONESHOT, .data = {.u64 = key}};
  Executor::Task serve = [this, connection, key] {
    Serve(connection.get());
    connection->Close();
    Take(key);
  };
  if (epoll_ctl(epoll_.get(), EPOLL_CTL_ADD, connection->fd(), &event) != 0 ||
      !pool_->TryRun(&serve)) {
    log_.Warning("closed a connection: the host has no memory or thread for it");
    Take(key);
  }
}

void Server::Serve(Connection* connection) {
  while (!interrupted_.cancelled()) {
    absl::StatusOr<http::Request> head = connection->ReadHead();
    if (!head.ok()) {
      if (!absl::IsCancelled(head.status())) Exchange(connection, {}).Finish(head.status());
      return;
    }
    Exchange exchange(connection, *std::move(head));
    const absl::Status result = router_->Dispatch(exchange);
    log_.Debug("%s %s: %s", exchange.request().method, exchange.request().path, result.ToString());
    if (!exchange.Finish(result)) return;
  }
}

}  // namespace skiff::docker
