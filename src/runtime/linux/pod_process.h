// A process of a pod, held by its directory in /proc. The kernel ties that descriptor to the
// process as it does a pidfd, so a signal cannot reach another process that was given the same PID.
//
// Threads: any.
#pragma once

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "base/unique_fd.h"

namespace skiff::runtime {

class PodProcess {
 public:
  // Both return kNotFound if the process has been reaped, or if its PID now belongs to another.
  // `group` is the container's cgroup, or empty on a host without cgroups.
  static absl::StatusOr<PodProcess> OfContainer(int64_t pid, const std::string& pod_dir,
                                                const std::string& group);
  static absl::StatusOr<PodProcess> OfShim(const std::string& pod_dir);

  // kNotFound: the process has been reaped.
  absl::Status Signal(int signal) const;
  // Sends SIGKILL and waits for the exit, for at most 5 seconds. OK if it has exited already.
  absl::Status Kill() const;

 private:
  PodProcess(int64_t pid, UniqueFd directory) : pid_(pid), directory_(std::move(directory)) {}
  static absl::StatusOr<PodProcess> Open(int64_t pid);

  int64_t pid_;
  UniqueFd directory_;
};

// Kills the shim of the pod in `pod_dir`, if it has one, and waits for its exit.
absl::Status KillShim(const std::string& pod_dir);

}  // namespace skiff::runtime
