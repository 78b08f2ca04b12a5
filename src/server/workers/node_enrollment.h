// The server's decisions about a worker that joins or renews its certificates.
//
// Threads: any.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "api/cluster_network.h"
#include "api/object.h"
#include "base/certificate.h"
#include "client/client.h"
#include "client/remote/worker_protocol.h"
#include "store/store.h"

namespace skiff::server {

// The CA of kubelets' serving certificates and of the API servers' certificate for calling them. It
// is derived from the API's CA but separate from it, so that no worker can pose as an API server.
absl::StatusOr<TlsIdentity> KubeletAuthority(const TlsIdentity& api_authority);

// The common name of the certificates that kubelets show to clients other than API servers.
inline constexpr char kReportServerName[] = "skiff:kubelet";

// Returns that certificate, which the API's CA signs for the request's address and no other name.
// The caller has checked that the worker has the address, and that no API server is reached there.
absl::StatusOr<std::string> IssueReportCertificate(const TlsIdentity& api_authority,
                                                   const client::EnrollRequest& request,
                                                   absl::Time expires);

// Returns the short form of a public key's hash that names the key in certificates and Nodes.
absl::StatusOr<std::string> NodeKeyId(const std::string& public_key_pem);

// Pods reach the Service `kubernetes`, which has the primary family, at the worker's server. So a
// worker must join in that family. kInvalidArgument.
absl::Status CheckNodeFamily(const client::EnrollRequest& request,
                             const api::ClusterNetwork& network);

// kFailedPrecondition, with both times: the worker's clock is far from `now`.
absl::Status CheckWorkerClock(const client::EnrollRequest& request, absl::Time now);

// Returns the Node to create, or null if the key's Node exists. kAlreadyExists: another node has
// the name or the address.
absl::StatusOr<api::MessagePtr> PlanNode(const store::Snapshot& state,
                                         const client::EnrollRequest& request,
                                         const std::string& key_id);

absl::StatusOr<client::Enrollment> IssueNodeCertificates(const TlsIdentity& api_authority,
                                                         const TlsIdentity& kubelet_authority,
                                                         const client::EnrollRequest& request,
                                                         absl::Time now);

// Returns the write that makes `key_id` the only accepted key of a node name, unless it is already.
std::optional<client::Write> PlanKeyRecord(const store::Snapshot& state, const std::string& name,
                                           const std::string& key_id);

}  // namespace skiff::server
