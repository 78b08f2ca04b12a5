// A CSI volume as the API describes it, whether persistent or inline, and the parts of the driver's
// requests that follow from that description.
//
// Threads: any but an event loop; the functions that take a job block on the API.
#pragma once

#include <string>

#include "k8s.io/api/storage/v1/generated.pb.h"
#include "node/csi/csi.pb.h"
#include "node/csi/csi_operations.h"

namespace skiff::node {

using CsiStrings = google::protobuf::Map<std::string, std::string>;

struct CsiSource {
  // For an inline volume, the spec of an equivalent PersistentVolume.
  corev1::PersistentVolumeSpec volume;
  storagev1::CSIDriverSpec settings;  // The defaults if there is no CSIDriver object.
  bool read_only = false;

  const corev1::CSIPersistentVolumeSource& csi() const {
    return volume.persistent_volume_source().csi();
  }
};

// Fails if the CSIDriver does not allow the volume's lifecycle mode.
absl::StatusOr<CsiSource> FetchCsiSource(const CsiJob& job);

// Leaves `out` unchanged if the reference is empty.
absl::Status FetchCsiSecret(const CsiJob& job, const corev1::SecretReference& reference,
                            CsiStrings* out);

// Adds what the CSIDriver asks to know of the pod: podInfoOnMount and tokenRequests.
absl::Status AddCsiPodContext(const CsiJob& job, const CsiSource& source,
                              csi::PublishRequest* request);

csi::VolumeCapability CsiCapabilityOf(const CsiJob& job, const CsiSource& source);

// Returns whether the node, and not the driver, applies a pod's fsGroup (fsGroupPolicy).
bool CsiNeedsFsGroup(const CsiJob& job, const CsiSource& source);

}  // namespace skiff::node
