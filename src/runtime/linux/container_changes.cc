// Finds what a container has written, so that it can be saved as an image layer.
#include <unistd.h>

#include "absl/strings/str_cat.h"
#include "runtime/linux/records.h"
#include "runtime/linux/sandbox_runtime.h"

namespace skiff::runtime {

absl::StatusOr<ContainerChanges> SandboxRuntime::FilesOf(const std::string& pod_uid,
                                                         const std::string& container) {
  if (!UsesImages()) return Runtime::FilesOf(pod_uid, container);
  const auto attempts = LatestAttempts(Dir(pod_uid));
  const auto latest = attempts.find(container);
  const std::string dir = latest == attempts.end()
                              ? ""
                              : absl::StrCat(Dir(pod_uid), "/", container, ".", latest->second);
  const std::string record = dir.empty() ? "" : ReadRecord(dir + "/image");
  if (record.empty()) return absl::FailedPreconditionError("it has not started");
  ContainerChanges files{record.substr(0, record.find('\n')), dir + "/upper"};
  if (access(files.changes_dir.c_str(), F_OK) != 0) {
    return absl::FailedPreconditionError(absl::StrCat(
        "its files were deleted when its pod ended: create the pod with the annotation ",
        kKeepFilesPodAnnotation, ": \"true\""));
  }
  return files;
}

}  // namespace skiff::runtime
