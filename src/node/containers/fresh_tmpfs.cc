#include "node/containers/fresh_tmpfs.h"

#include <sys/mount.h>

#include <set>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "api/container_annotations.h"
#include "api/fresh_tmpfs.h"
#include "api/quantity.h"
#include "base/status.h"
#include "node/volumes/tmpfs_options.h"

namespace skiff::node {

absl::Status UseFreshTmpfs(const corev1::Pod& pod, bool on_host, runtime::ContainerSpec* spec) {
  const std::set<std::string> names =
      absl::StrSplit(api::PodAnnotation(pod, api::kFreshTmpfsAnnotation), ',', absl::SkipEmpty());
  for (const corev1::Volume& volume : pod.spec().volumes()) {
    if (!names.contains(volume.name())) continue;
    const corev1::EmptyDirVolumeSource& source = volume.volume_source().empty_dir();
    if (source.medium() != "Memory" || on_host) {
      return absl::InvalidArgumentError(
          absl::StrCat("annotation ", api::kFreshTmpfsAnnotation, ": \"", volume.name(),
                       "\" is not an emptyDir with medium Memory of a pod with an image"));
    }
    SKIFF_ASSIGN_OR_RETURN(const TmpfsOptions options, TmpfsOptionsOf(pod, volume.name(), on_host));
    SKIFF_ASSIGN_OR_RETURN(const api::Quantity size, api::Quantity::FromProto(source.size_limit()));
    for (runtime::Mount& mount : spec->mounts) {
      if (mount.volume != volume.name() || mount.read_only) continue;
      mount.source.clear();
      mount.size_bytes = size.Value();
      mount.tmpfs_data = options.MountData();
      mount.no_exec = (options.flags & MS_NOEXEC) != 0;
    }
  }
  return absl::OkStatus();
}

}  // namespace skiff::node
