// The content of projected clusterTrustBundle and podCertificate sources, from a pod's References.
//
// Threads: any; pure.
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "node/pods/pod_fields.h"

namespace skiff::node {

// The one reference of all trust bundle projections. Once fetched, References has this key with a
// null object, and each ClusterTrustBundle under this key followed by its name.
inline constexpr char kTrustBundlesReference[] = "clustertrustbundles/";

// Returns the selected CA certificates as PEM, without duplicates, headers or comments. kNotFound:
// nothing is selected and the source is not optional, or the bundles were not fetched.
absl::StatusOr<std::string> TrustAnchorsFor(const corev1::ClusterTrustBundleProjection& source,
                                            const References& references);

// Names the podCertificate source at `index` in a projected volume.
std::string PodCertificateReference(const std::string& volume, int index);
bool IsPodCertificateReference(absl::string_view reference);
// Returns null if the pod has no such source.
const corev1::PodCertificateProjection* FindPodCertificate(const corev1::PodSpec& spec,
                                                           const std::string& reference);

struct PodCredential {
  std::string key_pem;
  std::string chain_pem;
};

// References holds only objects. These convert a credential, or the reason why there is none, to an
// object that never leaves the kubelet, and back.
api::ObjectPtr WrapCredential(const absl::StatusOr<PodCredential>& credential);
absl::StatusOr<PodCredential> CredentialFor(const std::string& reference,
                                            const References& references);

}  // namespace skiff::node
