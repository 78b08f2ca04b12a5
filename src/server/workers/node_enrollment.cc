#include "server/workers/node_enrollment.h"

#include <algorithm>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "api/time.h"
#include "api/validation/addresses.h"
#include "api/validation/names.h"
#include "apiserver/auth/node_identity.h"
#include "base/public_key.h"
#include "base/status.h"
#include "server/workers/node_address.h"

namespace skiff::server {
namespace {

constexpr absl::Duration kMaxNodeCertificateLifetime = absl::Hours(24 * 365);
constexpr absl::Duration kMinNodeCertificateLifetime = absl::Seconds(2);
constexpr size_t kNodeKeyIdDigits = 32;

}  // namespace

absl::StatusOr<TlsIdentity> KubeletAuthority(const TlsIdentity& api_authority) {
  return DeriveAuthority(api_authority, "kubelet-ca");
}

absl::StatusOr<std::string> IssueReportCertificate(const TlsIdentity& api_authority,
                                                   const client::EnrollRequest& request,
                                                   absl::Time expires) {
  return CertifyPublicKey(api_authority, request.public_key_pem,
                          {.common_name = kReportServerName,
                           .usage = LeafCertificate::Usage::kServer,
                           .not_after = expires,
                           .ip_address = request.address});
}

absl::StatusOr<std::string> NodeKeyId(const std::string& public_key_pem) {
  SKIFF_ASSIGN_OR_RETURN(const std::string hash, HashOfPublicKey(public_key_pem));
  return hash.substr(0, kNodeKeyIdDigits);
}

absl::Status CheckNodeFamily(const client::EnrollRequest& request,
                             const api::ClusterNetwork& network) {
  if (absl::StrContains(request.address, ':') == network.IsIpv6Primary()) return absl::OkStatus();
  const std::string family = network.Families().front();
  return absl::InvalidArgumentError(
      absl::StrCat("the node IP ", request.address, " is not of the cluster's primary family, ",
                   family, ": give --server and --node-ip with ", family, " addresses"));
}

absl::Status CheckWorkerClock(const client::EnrollRequest& request, absl::Time now) {
  if (absl::AbsDuration(request.now - now) <= client::kMaxClockSkew) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat("the worker's clock shows ", api::FormatTime(request.now), " and the server's ",
                   api::FormatTime(now), ": set the clock that is wrong, for example with NTP"));
}

absl::StatusOr<api::MessagePtr> PlanNode(const store::Snapshot& state,
                                         const client::EnrollRequest& request,
                                         const std::string& key_id) {
  const api::ResourceInfo& nodes = api::ResourceOf<corev1::Node>();
  const api::ObjectPtr existing = state.Get(store::Key(nodes, "", request.name));
  if (existing != nullptr && apiserver::KeyIdOf(*existing) != key_id) {
    return absl::AlreadyExistsError(absl::StrCat(
        "the node name \"", request.name, "\" is in use by another machine: choose another with ",
        "--name, or run `kubectl delete node ", request.name, "` if that machine is gone"));
  }
  if (const api::ObjectPtr other = HolderOfAddress(state, request.address, request.name)) {
    const std::string& holder = other->meta().name();
    return absl::AlreadyExistsError(
        absl::StrCat("the address ", request.address, " is in use by node \"", holder,
                     "\": choose another with ", "--node-ip, or run `kubectl delete node ", holder,
                     "` if that node is gone"));
  }
  if (existing != nullptr) return api::MessagePtr();
  auto node = std::make_unique<corev1::Node>();
  metav1::ObjectMeta* meta = node->mutable_metadata();
  meta->set_name(request.name);
  meta->mutable_labels()->insert(request.labels.begin(), request.labels.end());
  (*meta->mutable_annotations())[apiserver::kNodeKeyAnnotation] = key_id;
  corev1::NodeAddress* address = node->mutable_status()->add_addresses();
  address->set_type("InternalIP");
  address->set_address(request.address);
  return api::MessagePtr(std::move(node));
}

std::optional<client::Write> PlanKeyRecord(const store::Snapshot& state, const std::string& name,
                                           const std::string& key_id) {
  const api::ObjectPtr stored = apiserver::FindKeyRecord(state, name);
  auto record = stored != nullptr ? stored->CopyAs<corev1::ConfigMap>()
                                  : std::make_unique<corev1::ConfigMap>();
  if (std::exchange((*record->mutable_data())[apiserver::kKeyRecordField], key_id) == key_id) {
    return std::nullopt;
  }
  if (stored != nullptr) return client::Write::Update(std::move(record));
  record->mutable_metadata()->set_namespace_("kube-system");
  record->mutable_metadata()->set_name(apiserver::kKeyRecordPrefix + name);
  return client::Write::Create(std::move(record));
}

absl::StatusOr<client::Enrollment> IssueNodeCertificates(const TlsIdentity& api_authority,
                                                         const TlsIdentity& kubelet_authority,
                                                         const client::EnrollRequest& request,
                                                         absl::Time now) {
  SKIFF_ASSIGN_OR_RETURN(const std::string key_id, NodeKeyId(request.public_key_pem));
  client::Enrollment out;
  out.issued = now;
  out.expires = now + (request.lifetime <= absl::ZeroDuration()
                           ? kMaxNodeCertificateLifetime
                           : std::clamp(request.lifetime, kMinNodeCertificateLifetime,
                                        kMaxNodeCertificateLifetime));
  out.kubelet_ca_pem = kubelet_authority.certificate_pem;
  LeafCertificate leaf;
  leaf.common_name = apiserver::kNodeUserPrefix + request.name;
  leaf.organizations = {apiserver::kNodesGroup, apiserver::kNodeKeyGroupPrefix + key_id};
  leaf.not_after = out.expires;
  SKIFF_ASSIGN_OR_RETURN(out.client_certificate_pem,
                         CertifyPublicKey(api_authority, request.public_key_pem, leaf));
  leaf.usage = LeafCertificate::Usage::kServer;
  SKIFF_ASSIGN_OR_RETURN(out.serving_certificate_pem,
                         CertifyPublicKey(kubelet_authority, request.public_key_pem, leaf));
  return out;
}

}  // namespace skiff::server
