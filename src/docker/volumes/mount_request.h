// The mounts that a create request asks for, in any of Docker's notations.
//
// Threads: any; pure.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "docker/containers/container.h"
#include "docker/http/json.h"

namespace skiff::docker {

struct MountRequest {
  std::string type;    // "bind", "volume" or "tmpfs".
  std::string source;  // A path of the host, or a volume's name; empty for an anonymous volume.
  std::string target;
  bool read_only = false;
  std::string mode;    // The options of a Binds entry, as written.
  bool listed = true;  // Inspect does not list Tmpfs and /dev/shm under Mounts.

  // Of a bind.
  std::string propagation;
  bool creates_source = false;

  // Of a volume. The labels and options apply if it is created.
  bool no_copy = false;
  bool removable = false;  // It is anonymous, so removing the container may remove it.
  std::string sub_path;
  StringMap labels;
  StringMap driver_options;

  // Of a tmpfs. The options are those of api::kTmpfsOptionsAnnotation.
  int64_t size_bytes = 0;
  std::vector<std::string> tmpfs_options;
};

struct MountRequests {
  std::vector<MountRequest> mounts;        // Each has a target of its own.
  std::vector<std::string> volumes_from;   // Each "CONTAINER" or "CONTAINER:MODE".
  std::vector<std::string> image_volumes;  // These get anonymous volumes, unless they are mounted.
};

// Reads Binds, Mounts, Tmpfs, ShmSize, VolumesFrom, VolumeDriver and Config.Volumes.
absl::StatusOr<MountRequests> ParseMountRequests(const ContainerRecord& container);

// The form in which a pod's annotation keeps a mount, and its inverse.
Json MountToJson(const MountRequest& mount);
MountRequest MountFromJson(const Json& json);

}  // namespace skiff::docker
