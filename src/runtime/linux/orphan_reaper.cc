#include "runtime/linux/orphan_reaper.h"

#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <filesystem>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "runtime/linux/records.h"
#include "runtime/linux/sandbox_watch.h"

namespace skiff::runtime {
namespace {

bool AdoptsOrphans() {
  int subreaper = 0;
  return getpid() == 1 || (prctl(PR_GET_CHILD_SUBREAPER, &subreaper) == 0 && subreaper != 0);
}

}  // namespace

OrphanReaper::OrphanReaper(std::string group, absl::FunctionRef<PodState()> read_state)
    : adopts_orphans_(AdoptsOrphans()), group_(std::move(group)) {
  if (!adopts_orphans_) return;
  const PodState pod = read_state();
  pids_.push_back(pod.head_pid);
  for (const ContainerState& container : pod.containers) pids_.push_back(container.pid);
}

void OrphanReaper::Reap() const {
  if (!adopts_orphans_) return;
  const std::string own_child = absl::StrCat("\nPPid:\t", getpid(), "\n");
  std::error_code error;
  for (auto entry = std::filesystem::directory_iterator("/proc", error);
       !error && entry != std::filesystem::directory_iterator(); entry.increment(error)) {
    pid_t pid = 0;
    if (!absl::SimpleAtoi(entry->path().filename().string(), &pid)) continue;
    const std::string status = ReadRecord(entry->path() / "status");
    if (!absl::StrContains(status, own_child)) continue;
    // A zombie still shows its v2 cgroup.
    const bool of_pod = absl::c_linear_search(pids_, pid) ||
                        absl::StrContains(ReadRecord(entry->path() / "cgroup"), group_);
    if (of_pod) AwaitExit(pid);
    // The name also matches launchers, and shims that exited before their pod was removed.
    if (of_pod || absl::StartsWith(status, "Name:\tskiff-head\n")) waitpid(pid, nullptr, WNOHANG);
  }
}

}  // namespace skiff::runtime
