// The controllers of ClusterTrustBundles and PodCertificateRequests. See controller.h.
#pragma once

#include <memory>

#include "controllers/controller.h"

namespace skiff::controllers {

// Deletes each PodCertificateRequest 15 minutes after its creation, answered or not.
std::unique_ptr<Reconciler> MakePodCertificateRequestCleaner(const ControllerContext& context);

// Publishes the API server's CA certificate as the ClusterTrustBundle of the signer
// kubernetes.io/kube-apiserver-serving, once the cluster has another bundle or a pod that projects
// one. Until then the store holds no object of this kind, which earlier versions cannot read.
std::unique_ptr<Reconciler> MakeServingBundlePublisher(const ControllerContext& context);

}  // namespace skiff::controllers
