#include "loops/loops.h"

#include <fcntl.h>

#include <vector>

#include "absl/strings/str_cat.h"
#include "base/thread.h"
#include "base/unique_fd.h"

namespace skiff {
namespace {

// Those of a control plane and of one node that runs nothing.
constexpr int kDescriptors = 72;
constexpr int kSimulatedDescriptors = 16;
constexpr int kStartThreads = 16;

}  // namespace

absl::Status CheckDescriptors(bool simulated) {
  const int wanted = simulated ? kSimulatedDescriptors : kDescriptors;
  std::vector<UniqueFd> held;
  while (static_cast<int>(held.size()) < wanted) {
    held.emplace_back(held.empty() ? open("/", O_PATH | O_CLOEXEC)
                                   : fcntl(held.front().get(), F_DUPFD_CLOEXEC, 0));
    if (held.back().valid()) continue;
    return absl::ResourceExhaustedError(absl::StrCat("this process may open only ", held.size() - 1,
                                                     " more files, a cluster takes ", wanted,
                                                     " at its start: raise its limit (ulimit -n)"));
  }
  return CheckSpareResources(simulated ? 1 : kStartThreads, /*descriptors=*/0);
}

}  // namespace skiff
