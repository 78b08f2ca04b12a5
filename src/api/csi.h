// Names and rules about CSI volumes that the attach/detach controller and the kubelet share.
//
// Threads: any. All functions are pure.
#pragma once

#include <string>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "api/object.h"
#include "api/types.h"
#include "base/x509.h"

namespace skiff::api {

// On a Node whose volumes the controller attaches. A node sets it when its first driver registers.
inline constexpr char kManagedAttachAnnotation[] =
    "volumes.kubernetes.io/controller-managed-attach-detach";

inline std::string CsiDigest(absl::string_view text) {
  return absl::BytesToHexString(Sha256Of(text));
}

// Returns the volume's name in a Node's status.volumesInUse and status.volumesAttached.
inline std::string CsiUniqueName(absl::string_view driver, absl::string_view handle) {
  return absl::StrCat("kubernetes.io/csi/", driver, "^", handle);
}

inline std::string CsiAttachmentName(const corev1::CSIPersistentVolumeSource& source,
                                     absl::string_view node) {
  return "csi-" + CsiDigest(absl::StrCat(source.volume_handle(), source.driver(), node));
}

}  // namespace skiff::api
