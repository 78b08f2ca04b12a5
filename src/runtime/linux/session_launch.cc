#include "runtime/linux/session_launch.h"

#include <fcntl.h>
#include <sys/socket.h>

#include <cerrno>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/image_reference.h"
#include "base/sandbox_words.h"
#include "base/status.h"
#include "runtime/linux/records.h"

namespace skiff::runtime {
namespace {

constexpr int kFirstShimWithSessions = 5;

std::string OomCounterFile(const Cgroups& cgroups, const std::string& group) {
  for (const std::string& tasks : cgroups.V1Tasks(group)) {
    std::string file = tasks.substr(0, tasks.rfind('/')) + "/memory.oom_control";
    if (access(file.c_str(), F_OK) == 0) return file;
  }
  return cgroups.usable() ? cgroups.V2(group) + "/memory.events" : "";
}

}  // namespace

absl::StatusOr<UniqueFd> TakeSessionSocket(const std::string& pod_uid, int shim_version,
                                           const ProcessRequest& request, StreamEnds* ends) {
  if (request.command[1] != pod_uid) {
    return absl::NotFoundError("the pod has been replaced by another of the same name");
  }
  if (request.tty) return absl::InvalidArgumentError("a session cannot have a terminal");
  if (shim_version < kFirstShimWithSessions) {
    return absl::FailedPreconditionError(
        "the pod was started by an earlier version of Skiff, which could not serve files: recreate "
        "the pod");
  }
  if (request.session_socket != nullptr) return std::move(*request.session_socket);
  int pair[2];
  if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) != 0) {
    return ErrnoStatus(errno, "socketpair");
  }
  UniqueFd theirs(pair[1]);
  ends->output.Reset(pair[0]);
  ends->input.Reset(fcntl(pair[0], F_DUPFD_CLOEXEC, 0));
  if (!ends->input.valid()) return ErrnoStatus(errno, "open a session");
  return theirs;
}

absl::Status RecordImageNameForPool(const ContainerSpec& container, const ImageStore& images,
                                    const Image& image, const std::string& attempt_dir) {
  if (!IsSandboxInit(container.command) || !absl::StrContains(container.command[1], ',')) {
    return absl::OkStatus();
  }
  const absl::StatusOr<ImageReference> name = ParseReference(container.image);
  if (!name.ok() || !absl::c_linear_search(image.references, name->Key())) return absl::OkStatus();
  return WriteNewRecord(attempt_dir + "/image-name",
                        absl::StrCat(name->Key(), " ", image.id, "\n", images.dir(), "/images"));
}

void AddSessionStep(const Cgroups& cgroups, const std::string& leaf, const std::string& group,
                    const UniqueFd& process, Script* script) {
  const std::string stat = ReadRecord(absl::StrCat("/proc/self/fd/", process.get(), "/stat"));
  // The directory is relative to the shim's own, because the path of a socket must be short.
  script->Step({"session", leaf + "/commands", cgroups.V2(group), OomCounterFile(cgroups, group),
                stat.substr(0, stat.find(' '))});
}

}  // namespace skiff::runtime
