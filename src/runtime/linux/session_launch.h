// The runtime's part in opening a sandbox session, which head/session.c then serves.
//
// Threads: any.
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "runtime/image/image_store.h"
#include "runtime/linux/cgroup.h"
#include "runtime/linux/descriptor_stream.h"
#include "runtime/linux/script.h"

namespace skiff::runtime {

// Returns the shim's end of the session: the request's own socket, or else one whose other end goes
// into `ends`. kNotFound: the request is for another pod of the same name. kFailedPrecondition: the
// pod's shim is too old.
absl::StatusOr<UniqueFd> TakeSessionSocket(const std::string& pod_uid, int shim_version,
                                           const ProcessRequest& request, StreamEnds* ends);

// Adds the step that begins a session's script. `leaf` is the container's directory in the pod's,
// `group` its cgroup, and `process` the directory in /proc of its first process.
void AddSessionStep(const Cgroups& cgroups, const std::string& leaf, const std::string& group,
                    const UniqueFd& process, Script* script);

// For a sandbox of a pool: records which entry of the image index the shim is to find when the
// sandbox is claimed (head/session_pool.c). Does nothing for other containers.
absl::Status RecordImageNameForPool(const ContainerSpec& container, const ImageStore& images,
                                    const Image& image, const std::string& attempt_dir);

}  // namespace skiff::runtime
