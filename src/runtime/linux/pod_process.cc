#include "runtime/linux/pod_process.h"

#include <fcntl.h>
#include <signal.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cerrno>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "runtime/linux/records.h"
#include "runtime/linux/sandbox_watch.h"

namespace skiff::runtime {
namespace {

absl::Status ProcessGone(int64_t pid) {
  return absl::NotFoundError(absl::StrCat("process ", pid, " has exited"));
}

}  // namespace

absl::StatusOr<PodProcess> PodProcess::Open(int64_t pid) {
  const std::string path = absl::StrCat("/proc/", pid);
  UniqueFd directory(open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (directory.valid()) return PodProcess(pid, std::move(directory));
  return errno == ENOENT || errno == ESRCH ? ProcessGone(pid) : ErrnoStatus(errno, path);
}

absl::StatusOr<PodProcess> PodProcess::OfContainer(int64_t pid, const std::string& pod_dir,
                                                   const std::string& group) {
  SKIFF_ASSIGN_OR_RETURN(PodProcess process, Open(pid));
  const std::string held = absl::StrCat("/proc/self/fd/", process.directory_.get());
  absl::Status error;
  if (!group.empty() && absl::StrContains(ReadRecord(held + "/cgroup", &error), group)) {
    return process;
  }
  // A privileged container may have left its cgroup.
  const int64_t shim = LivingHead(pod_dir, &error);
  const std::string status = ReadRecord(held + "/status", &error);
  if (shim != 0 && absl::StrContains(status, absl::StrCat("\nPPid:\t", shim, "\n"))) return process;
  return error.ok() ? ProcessGone(pid) : error;
}

absl::StatusOr<PodProcess> PodProcess::OfShim(const std::string& pod_dir) {
  absl::Status error;
  const int64_t pid = LivingHead(pod_dir, &error);
  if (pid == 0) return error.ok() ? ProcessGone(pid) : error;
  SKIFF_ASSIGN_OR_RETURN(PodProcess process, Open(pid));
  // The shim existed before and after the open, so the descriptor is the shim's.
  if (LivingHead(pod_dir, &error) == pid) return process;
  return error.ok() ? ProcessGone(pid) : error;
}

absl::Status PodProcess::Signal(int signal) const {
  if (syscall(SYS_pidfd_send_signal, directory_.get(), signal, nullptr, 0) == 0) {
    return absl::OkStatus();
  }
  if (errno == ESRCH) return ProcessGone(pid_);
  return ErrnoStatus(errno, absl::StrCat("signal process ", pid_));
}

absl::Status PodProcess::Kill() const {
  const absl::Status sent = Signal(SIGKILL);
  if (sent.ok()) AwaitExit(static_cast<pid_t>(pid_));
  return absl::IsNotFound(sent) ? absl::OkStatus() : sent;
}

absl::Status KillShim(const std::string& pod_dir) {
  const absl::StatusOr<PodProcess> shim = PodProcess::OfShim(pod_dir);
  if (shim.ok()) return shim->Kill();
  return absl::IsNotFound(shim.status()) ? absl::OkStatus() : shim.status();
}

}  // namespace skiff::runtime
