#include "grpc/unix_server.h"

#include <fcntl.h>

#include <cerrno>
#include <filesystem>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "grpc/socket_session.h"
#include "http/bind.h"

namespace skiff::grpc {
namespace {

// Beyond this the oldest connection is closed, so that a plugin that leaks them blocks no other.
constexpr size_t kMaxConnections = 64;

}  // namespace

UnixServer::UnixServer(UvExecutor* loop, std::map<std::string, Handler> handlers)
    : loop_(loop),
      handlers_(std::move(handlers)),
      listener_(loop, [this](UniqueFd socket) { Accept(std::move(socket)); }) {}

absl::Status UnixServer::Listen(const std::string& path) {
  // The path may be longer than sockaddr_un allows.
  const std::filesystem::path file(path);
  const UniqueFd dir(open(file.parent_path().c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC));
  if (!dir.valid()) return ErrnoStatus(errno, "listen on " + path);
  absl::StatusOr<http::Bound> bound =
      http::Bind(absl::StrCat("unix:/proc/self/fd/", dir.get(), "/", file.filename().string()));
  if (!bound.ok()) return Annotate(bound.status(), "listen on " + path);
  return listener_.ListenOn(std::move(bound->socket));
}

void UnixServer::Accept(UniqueFd socket) {
  const uint64_t id = ++accepted_;
  auto transport = SocketSession::Open(SocketSession::Role::kServer, std::move(socket), loop_,
                                       [this, id] { Serve(id); });
  if (!transport.ok()) return;  // The client sees the connection close.
  if (connections_.size() >= kMaxConnections) connections_.erase(connections_.begin());
  connections_[id] = *std::move(transport);
}

void UnixServer::Serve(uint64_t connection) {
  const std::shared_ptr<SocketSession> transport = connections_.at(connection);
  for (auto& [id, stream] : transport->session().streams()) {
    if (!stream.input_ended || std::exchange(stream.dispatched, true)) continue;
    const Reply reply = [weak = std::weak_ptr(transport),
                         id = id](const absl::StatusOr<std::string>& response) {
      const auto open = weak.lock();
      if (open == nullptr) return;
      open->session().SendResponse(id, response);
      open->Flush();
    };
    const std::string& method = stream.method;
    const auto handler = handlers_.find(method);
    const auto request = stream.TakeMessage();
    if (handler == handlers_.end()) {
      reply(absl::UnimplementedError("unknown method " + method));
    } else if (!request.ok()) {
      reply(request.status());
    } else if (!request->has_value()) {
      reply(absl::InternalError("the gRPC request has no message"));
    } else {
      handler->second(std::string(**request), reply);
    }
  }
  if (!transport->session().failure().empty()) connections_.erase(connection);
}

}  // namespace skiff::grpc
