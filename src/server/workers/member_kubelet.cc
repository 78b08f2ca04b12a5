#include "server/workers/member_kubelet.h"

#include <utility>

#include "base/status.h"
#include "client/remote/worker_protocol.h"
#include "server/workers/cluster_nodes.h"
#include "server/workers/node_enrollment.h"

namespace skiff::server {

absl::StatusOr<std::unique_ptr<MemberKubelet>> MemberKubelet::Bind(
    const std::string& peer_listen, const std::string& peer_address) {
  SKIFF_ASSIGN_OR_RETURN(streaming::KubeletSocket bound,
                         streaming::BindKubeletSocket(client::HostOfAddress(peer_listen)));
  std::unique_ptr<MemberKubelet> out(new MemberKubelet());
  out->address_ = client::JoinHostPort(client::HostOfAddress(peer_address), bound.port);
  out->host_ = client::HostOfAddress(peer_listen);
  out->port_ = bound.port;
  out->socket_ = std::move(bound.socket);
  return out;
}

absl::Status MemberKubelet::Serve(const TlsIdentity& api_authority, const std::string& origin,
                                  client::NodeDirectory* nodes) {
  SKIFF_ASSIGN_OR_RETURN(const TlsIdentity authority, KubeletAuthority(api_authority));
  SKIFF_ASSIGN_OR_RETURN(
      const TlsIdentity identity,
      IssueCertificate(authority, {.common_name = client::kMemberKubeletName}, absl::UnixEpoch()));
  const auto check = [origin](const streaming::KubeletCaller& caller, const auto& done) {
    done(streaming::IsOwnCluster(caller, origin, /*sole_server=*/false));
  };
  SKIFF_ASSIGN_OR_RETURN(server_,
                         streaming::KubeletServer::Start(&loop_, std::move(socket_), identity,
                                                         authority.certificate_pem, nodes, check));
  return absl::OkStatus();
}

}  // namespace skiff::server
