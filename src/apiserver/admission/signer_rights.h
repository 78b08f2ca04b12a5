// Admission of ClusterTrustBundles and PodCertificateRequests, which needs a right on their signer.
// Defined in certificates.cc.
//
// Threads: any.
#pragma once

#include "apiserver/admission/admission.h"

namespace skiff::apiserver {

// ClusterTrustBundleAttest: writing a signer's bundle needs the verb `attest`.
absl::Status CheckTrustBundleAttest(const AdmissionRequest& request,
                                    const google::protobuf::Message* object);
// Changing the status of a PodCertificateRequest needs the verb `sign`.
absl::Status CheckPodCertificateSigning(const AdmissionRequest& request,
                                        const google::protobuf::Message* object);

}  // namespace skiff::apiserver
