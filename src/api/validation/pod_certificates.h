// Validation of ClusterTrustBundles, PodCertificateRequests and their projections into volumes.
//
// Threads: any.
#pragma once

#include "absl/time/time.h"
#include "api/validation/kinds.h"
#include "k8s.io/api/certificates/v1/generated.pb.h"

namespace skiff::api {

// Defined in certificates.cc.
void CheckSignerName(const std::string& name, const Path& path, ErrorList* errors);

void CheckTrustBundle(const certificatesv1::ClusterTrustBundle& bundle, ErrorList* errors);
void CheckTrustBundleUpdate(const certificatesv1::ClusterTrustBundle& now,
                            const certificatesv1::ClusterTrustBundle& old, ErrorList* errors);

void CheckPodCertificateRequest(const certificatesv1::PodCertificateRequest& request,
                                ErrorList* errors);
void CheckPodCertificateRequestUpdate(const certificatesv1::PodCertificateRequest& now,
                                      const certificatesv1::PodCertificateRequest& old,
                                      ErrorList* errors);
void CheckPodCertificateRequestStatus(const certificatesv1::PodCertificateRequest& now,
                                      const certificatesv1::PodCertificateRequest& old,
                                      ErrorList* errors);
// The rule of a status update that needs a clock: a new certificate begins near `time`. Returns
// nothing for other kinds.
std::vector<FieldError> ValidateIssueTime(const google::protobuf::Message& now,
                                          const google::protobuf::Message& old, absl::Time time);

// These check everything but the file paths.
void CheckTrustBundleProjection(const corev1::ClusterTrustBundleProjection& source,
                                const Path& path, ErrorList* errors);
void CheckPodCertificateProjection(const corev1::PodCertificateProjection& source, const Path& path,
                                   ErrorList* errors);

}  // namespace skiff::api
