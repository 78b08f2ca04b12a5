#include "http/http_server.h"

#include <sys/resource.h>

#include "base/run_on_loop.h"
#include "base/status.h"
#include "http/bind.h"
#include "http/http2_connection.h"

namespace skiff::http {
namespace {

// The other half of the process's files is for all else that it does.
size_t HalfOfFiles() {
  rlimit files{};
  getrlimit(RLIMIT_NOFILE, &files);
  return static_cast<size_t>(files.rlim_cur / 2);
}

}  // namespace

HttpServer::HttpServer(UvExecutor* executor, ConnectionLimits limits, Handler handler,
                       std::optional<TlsContext> tls)
    : executor_(executor),
      limits_(limits),
      handler_([executor, handler = std::move(handler)](std::shared_ptr<Exchange> exchange) {
        // A copy: the exchange may be all that keeps the connection, and so this handler.
        executor->PostInTurn(
            [handler, exchange = std::move(exchange)]() mutable { handler(std::move(exchange)); });
      }),
      tls_(std::move(tls)),
      guests_(executor, HalfOfFiles() / limits.servers, limits.held_bytes / limits.servers),
      listener_(executor, [this](UniqueFd connection) { Take(std::move(connection)); }) {}

HttpServer::~HttpServer() { Close(); }

absl::StatusOr<std::string> HttpServer::Listen(const std::string& address) {
  SKIFF_ASSIGN_OR_RETURN(Bound bound, Bind(address));
  SKIFF_RETURN_IF_ERROR(listener_.ListenOn(std::move(bound.socket)));
  return bound.address;
}

void HttpServer::Take(UniqueFd connection) {
  ++count_;  // Now: whoever chooses among servers takes more than one at a time.
  executor_->Post([this, connection = std::move(connection)]() mutable {
    if (!closed_) Accept(std::move(connection));
  });
}

void HttpServer::Accept(UniqueFd connection) {
  guests_.MakeRoom();
  const auto socket = std::make_shared<Socket>(executor_->uv_loop(), std::move(connection),
                                               executor_, tls_ ? &*tls_ : nullptr, &guests_);
  opening_.insert(socket);
  socket->Begin(
      limits_.header_time, [this, socket = socket.get()] { Opened(socket->shared_from_this()); },
      [this, socket = socket.get()] {
        opening_.erase(socket->shared_from_this());
        --count_;
      });
}

void HttpServer::Opened(const std::shared_ptr<Socket>& socket) {
  opening_.erase(socket);
  const auto closed = [this](SocketUser* gone) {
    connections_.erase(gone);
    --count_;
  };
  std::shared_ptr<SocketUser> made;
  if (socket->tls() != nullptr && socket->tls()->protocol() == kHttp2) {
    made = Http2Connection::Begin(socket, executor_, limits_, handler_, closed);
  } else {
    made = Connection::Begin(socket, executor_, limits_, handler_, closed);
  }
  connections_[made.get()] = {made, socket};
}

void HttpServer::Disconnect(const std::function<bool(const TlsSession&)>& matches) {
  for (const auto& [key, connection] : std::map(connections_)) {
    const std::shared_ptr<Socket> socket = connection.second.lock();
    if (socket != nullptr && socket->tls() != nullptr && matches(*socket->tls())) {
      connection.first->Stop();
    }
  }
}

void HttpServer::Close() {
  listener_.Close();
  RunOnLoop(executor_, [this] { CloseOnLoop(); });
  // One turn of the loop later every close callback has run.
  RunOnLoop(executor_, [] {});
}

void HttpServer::CloseOnLoop() {
  closed_ = true;
  for (const auto& socket : std::set(opening_)) socket->Close();
  for (const auto& [key, connection] : std::map(connections_)) connection.first->Stop();
}

}  // namespace skiff::http
