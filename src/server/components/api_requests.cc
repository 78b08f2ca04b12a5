// ApiComponent::Request: the host program's own HTTP requests, which need no listener.
#include <sys/socket.h>

#include <cerrno>

#include "base/status.h"
#include "sdk/transport/api_request.h"
#include "server/components/api_component.h"

namespace skiff::server {

absl::Status ApiComponent::ServeWithoutListener() {
  const MutexLock lock(&late_start_);
  if (threads_ != nullptr) return absl::OkStatus();
  SKIFF_RETURN_IF_ERROR(MakeAccess());
  SKIFF_RETURN_IF_ERROR(MakeThreads(std::nullopt));
  ServeMembers("localhost");
  return absl::OkStatus();
}

absl::StatusOr<ApiResponse> ApiComponent::Request(const ApiRequest& request,
                                                  const client::User* user) {
  SKIFF_ASSIGN_OR_RETURN(const sdk::ApiCall call, sdk::CallOfRequest(request));
  SKIFF_RETURN_IF_ERROR(ServeWithoutListener());
  int pair[2];
  if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, pair) != 0) {
    return ErrnoStatus(errno, "open a connection to the API server");
  }
  const UniqueFd ours(pair[0]);
  threads_->Take(UniqueFd(pair[1]));

  http::ClientRequest sent;
  sent.method = call.method;
  sent.url = (certificates_ ? "https://127.0.0.1" : "http://127.0.0.1") + call.path;
  sent.body = call.body;
  sent.timeout = call.timeout;
  sent.connected_fd = ours.get();
  sent.headers = {{"Accept", call.accept}};
  if (!call.body.empty()) sent.headers.emplace_back("Content-Type", call.content_type);
  if (user != nullptr) {
    sent.headers.emplace_back("Impersonate-User", user->name);
    for (const std::string& group : user->groups) {
      sent.headers.emplace_back("Impersonate-Group", group);
    }
  }
  if (certificates_) {
    const auto ca = base_.credentials.client_ca()->current();
    // Only this process has the other end, so there is no server to verify.
    sent.tls = {.insecure = true,
                .identity = ca != nullptr && ca->number != 0 ? ca->admin : certificates_->admin};
  }
  http::Cancellation cancellation(&closing_);
  auto response = http::Client().Do(std::move(sent), {}, &cancellation);
  if (absl::IsCancelled(response.status())) return absl::UnavailableError("the cluster is closed");
  return sdk::ResponseOfCall(std::move(response));
}

}  // namespace skiff::server
