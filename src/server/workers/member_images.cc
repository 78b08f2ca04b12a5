#include "server/workers/member_images.h"

#include "base/status.h"
#include "client/remote/worker_protocol.h"
#include "server/control_plane/server_leases.h"
#include "worker/nodes/image_fetch.h"

namespace skiff::server {

runtime::ClusterImageSource ImagesOfOtherMembers(apiserver::Server* server, std::string member,
                                                 TlsIdentity api_authority) {
  return [server, member = std::move(member), authority = std::move(api_authority)](
             const ImageReference& image, runtime::ImageStore* store,
             http::Cancellation* cancellation) -> absl::StatusOr<runtime::Image> {
    worker::ImageServers others;
    for (const auto& [name, address] : PublishedServerAddresses(*server->snapshot())) {
      if (name != member) others.addresses.push_back(address);
    }
    others.tls.ca_pem = authority.certificate_pem;
    SKIFF_ASSIGN_OR_RETURN(others.tls.identity,
                           IssueCertificate(authority, {.common_name = client::kMemberKubeletName},
                                            absl::UnixEpoch()));
    return worker::FetchImageFromServers(others, image, store, cancellation);
  };
}

}  // namespace skiff::server
