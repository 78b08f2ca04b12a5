#include "node/volumes/missing_host_paths.h"

#include <unistd.h>

#include <cerrno>

#include "absl/strings/str_cat.h"
#include "api/container_annotations.h"
#include "base/sandbox_changes.h"
#include "base/status.h"
#include "client/run_protocol.h"
#include "node/volumes/host_paths.h"

namespace skiff::node {

absl::Status CheckHostPathsExist(const corev1::Pod& pod, const PodPlaces& places) {
  if (pod.spec().volumes().empty() || places.volumes_dir.empty()) return absl::OkStatus();
  const bool must_exist = api::PodAnnotation(pod, kExistingHostPathsAnnotation) == "true";
  if (!must_exist && !client::IsRunPod(pod.metadata())) return absl::OkStatus();
  for (const corev1::Volume& volume : pod.spec().volumes()) {
    const corev1::HostPathVolumeSource& source = volume.volume_source().host_path();
    if (!volume.volume_source().has_host_path() || !source.type().empty()) continue;
    std::string path = source.path();
    if (places.host_paths != nullptr) {
      SKIFF_ASSIGN_OR_RETURN(path, places.host_paths->Resolve(path));
    }
    if (access(path.c_str(), F_OK) == 0 || errno != ENOENT) continue;
    const std::string missing =
        absl::StrCat("the path ", source.path(), " does not exist on node ", places.node_name);
    if (must_exist) return absl::InvalidArgumentError(missing);
    places.warn("HostPathCreated",
                absl::NotFoundError(missing + ", and is created as an empty directory"));
  }
  return absl::OkStatus();
}

}  // namespace skiff::node
