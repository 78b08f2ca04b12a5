// Listens, accepts, and hands every request to one handler.
//
// Threads: Listen and Close from any but the loop's; they block until the loop has done it. The
// handler runs on the loop. Close before the loop is stopped.
#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "absl/status/statusor.h"
#include "base/tls.h"
#include "base/unique_fd.h"
#include "base/uv_executor.h"
#include "http/connection.h"
#include "http/listener.h"
#include "http/socket.h"

namespace skiff::http {

// What a server may offer by ALPN, best first.
inline constexpr char kHttp2[] = "h2";
inline constexpr char kHttp1[] = "http/1.1";

class HttpServer {
 public:
  // `executor` outlives it. Without `tls` it speaks in the clear, and HTTP/1.1 only; with it, what
  // ALPN agrees on. It takes as many connections as half of the files that the process may open, or
  // its part of them; for one more, and where they have it hold too much, one of them goes
  // (guests.h).
  HttpServer(UvExecutor* executor, ConnectionLimits limits, Handler handler,
             std::optional<TlsContext> tls = std::nullopt);
  ~HttpServer();

  // Binds the address, as Bind has it, and listens there. The address that clients can reach.
  absl::StatusOr<std::string> Listen(const std::string& address);

  // Serves a connection that somebody else accepted. Any thread; does not block.
  void Take(UniqueFd connection);
  // Replaces the certificates for later connections. On the loop. The old context must not offer
  // ALPN protocols, because handshakes under way would still refer to them.
  void SetTls(TlsContext tls) { tls_ = std::move(tls); }
  // Closes the TLS connections that match, with their streams. On the loop.
  void Disconnect(const std::function<bool(const TlsSession&)>& matches);
  // How many it serves. Any thread.
  size_t connections() const { return count_.load(std::memory_order_relaxed); }

  // Stops listening, ends streamed answers and closes every connection. Idempotent.
  void Close();

 private:
  void Accept(UniqueFd connection);
  void Opened(const std::shared_ptr<Socket>& socket);
  void CloseOnLoop();

  UvExecutor* const executor_;
  const ConnectionLimits limits_;
  const Handler handler_;
  std::optional<TlsContext> tls_;
  Guests guests_;
  Listener listener_;
  bool closed_ = false;
  std::atomic<size_t> count_ = 0;              // Of the following.
  std::set<std::shared_ptr<Socket>> opening_;  // Their TLS is not established yet.
  std::map<SocketUser*, std::pair<std::shared_ptr<SocketUser>, std::weak_ptr<Socket>>> connections_;
};

}  // namespace skiff::http
