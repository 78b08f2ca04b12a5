#include "runtime/linux/shim_launcher.h"

#include "base/socket_pair.h"
#include "runtime/linux/head_process.h"

namespace skiff::runtime {
namespace {

// A shim shows its request as its command line, for which the launcher's own reserves the space.
constexpr size_t kLongestLaunchRequest = 1024;

}  // namespace

bool ShimLauncher::Launch(const UniqueFd& program, const std::vector<std::string>& words,
                          const UniqueFd& out) {
  std::string request;
  for (const std::string& word : words) request.append(word).push_back('\0');
  if (request.size() > kLongestLaunchRequest) return false;
  const MutexLock lock(&mutex_);
  if (socket_.valid() && SendWith(socket_, request, {out.get()}) >= 0) return true;
  UniqueFd theirs;
  if (!MakeSocketPair(&socket_, &theirs).ok()) return false;
  LimitWaits(socket_, absl::Seconds(1));
  const absl::StatusOr<int> code =
      RunHead(program, {"skiff-head", "launcher", std::string(kLongestLaunchRequest, ' ')}, theirs);
  theirs.Reset();
  return code.value_or(1) == 0 && SendWith(socket_, request, {out.get()}) >= 0;
}

}  // namespace skiff::runtime
