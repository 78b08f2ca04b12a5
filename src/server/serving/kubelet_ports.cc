#include "server/serving/kubelet_ports.h"

#include <utility>

#include "base/status.h"
#include "base/user_namespace.h"
#include "http/client.h"
#include "node/volumes/host_paths.h"
#include "server/credentials/client_ca.h"
#include "server/workers/node_enrollment.h"

namespace skiff::server {
namespace {

absl::Status AuthorizeKubeletClient(const apiserver::http::Access& access,
                                    const ClientCa& client_ca,
                                    const streaming::KubeletAccessRequest& request) {
  client::User user = request.user;
  if (!request.token.empty()) {
    const auto owner = access.authenticator.FindToken(request.token);
    if (absl::IsUnavailable(owner.status())) return owner.status();
    if (!owner.ok()) return absl::UnauthenticatedError("");
    user = *owner->user;
  } else if (client_ca.current()->number != 0) {
    const client::UserPtr certified = client_ca.UserOf(request.certificate);
    user = certified != nullptr ? *certified : client::User();
  }
  if (user.name.empty()) return absl::UnauthenticatedError("");
  for (const std::string& subresource : request.subresources) {
    const apiserver::Attributes asked{.user = &user,
                                      .verb = "get",
                                      .version = "v1",
                                      .resource = "nodes",
                                      .subresource = subresource,
                                      .name = request.node};
    if (access.authorizer->Authorize(asked).allowed()) return absl::OkStatus();
  }
  return streaming::KubeletAccessDenied(user.name, request);
}

}  // namespace

int KubeletPorts::Assign(const node::NodeOptions& node) {
  const bool shares_port = member_ != nullptr && ports_.empty() && member_->ListensAt(node.host_ip);
  // Simulated nodes have no address of their own.
  if (!shares_port && node.host_paths == nullptr) return 0;
  // These nodes have the machine's address, which is served only if the API is on the network too.
  if ((shares_port || Rootless()) && http::IsLoopbackHost(api_host_) &&
      !http::IsLoopbackHost(node.host_ip)) {
    logger_.Info("node %s has no kubelet port, because the API does not listen on its address %s",
                 node.name, node.host_ip);
    return 0;
  }
  if (shares_port) {
    ports_.push_back({node.name, node.host_ip});
    return member_->port();
  }
  // A kubelet that restarts needs the standard port on every address.
  absl::StatusOr<streaming::KubeletSocket> bound =
      streaming::BindKubeletSocket(node.host_ip, /*standard=*/!node::MachineHasKubelet());
  if (!bound.ok()) {
    logger_.Warning("node %s has no kubelet port: %s", node.name, bound.status().message());
    return 0;
  }
  ports_.push_back({node.name, node.host_ip, std::move(bound->socket)});
  return bound->port;
}

absl::Status KubeletPorts::Serve(UvExecutor* accepting, client::NodeDirectory* nodes,
                                 std::shared_ptr<const ClientCa> client_ca,
                                 const apiserver::http::Access& access, apiserver::Server* server) {
  nodes_ = nodes;
  authority_ = client_ca->root();
  authorize_ = [whole = apiserver::http::WithAccounts(access, server), client_ca](
                   const streaming::KubeletAccessRequest& request,
                   const std::function<void(absl::Status)>& done) {
    done(AuthorizeKubeletClient(*whole, *client_ca, request));
  };
  for (Port& port : ports_) {
    if (!port.socket.valid()) {
      SKIFF_ASSIGN_OR_RETURN(streaming::ReportServerOptions options, OptionsOf(port));
      SKIFF_RETURN_IF_ERROR(member_->ServeReports(std::move(options)));
      continue;
    }
    port.listener = std::make_unique<http::Listener>(accepting, [this, &port](UniqueFd connection) {
      if (const absl::Status taken = Take(&port, std::move(connection)); !taken.ok()) {
        logger_.Error("cannot serve the kubelet port of node %s: %s", port.node, taken.message());
      }
    });
    SKIFF_RETURN_IF_ERROR(port.listener->ListenOn(std::move(port.socket)));
  }
  return absl::OkStatus();
}

absl::StatusOr<streaming::ReportServerOptions> KubeletPorts::OptionsOf(const Port& port) const {
  SKIFF_ASSIGN_OR_RETURN(TlsIdentity identity, IssueCertificate(authority_,
                                                                {.common_name = kReportServerName,
                                                                 .subject_alt_names = {port.ip}},
                                                                absl::UnixEpoch()));
  return streaming::ReportServerOptions{port.node, std::move(identity), authority_.certificate_pem,
                                        authorize_};
}

// On the accepting loop.
absl::Status KubeletPorts::Take(Port* port, UniqueFd connection) {
  if (loop_ == nullptr) loop_ = std::make_unique<UvExecutor>("skiff-kubelet");
  if (port->server == nullptr) {
    SKIFF_ASSIGN_OR_RETURN(streaming::ReportServerOptions options, OptionsOf(*port));
    SKIFF_ASSIGN_OR_RETURN(port->server,
                           streaming::ReportServer::Make(loop_.get(), nodes_, std::move(options)));
  }
  port->server->Take(std::move(connection));
  return absl::OkStatus();
}

void KubeletPorts::Close() {
  for (Port& port : ports_) port.listener.reset();
  ports_.clear();
}

}  // namespace skiff::server
