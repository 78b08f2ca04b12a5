#include "runtime/linux/shim_launcher.h"

#include "base/socket_pair.h"
#include "runtime/linux/head_process.h"

namespace skiff::runtime {
namespace {

// A shim shows its request as its command line, for which the launcher's own reserves the space.
constexpr size_t kLongestLaunchRequest = 1024;
// As in head/launcher.c.
constexpr size_t kFlagsWord = 3;
constexpr size_t kIdsWord = 6;

}  // namespace

bool ShimLauncher::Launch(const UniqueFd& program, const std::vector<std::string>& words,
                          const UniqueFd& out) {
  std::string request;
  for (const std::string& word : words) request.append(word).push_back('\0');
  if (request.size() > kLongestLaunchRequest) return false;
  const MutexLock lock(&mutex_);
  UniqueFd& socket = sockets_[words[kFlagsWord] + (words.size() > kIdsWord ? " users" : "")];
  if (socket.valid() && SendWith(socket, request, {out.get()}) >= 0) return true;
  UniqueFd theirs;
  if (!MakeSocketPair(&socket, &theirs).ok()) return false;
  LimitWaits(socket, absl::Seconds(1));
  const absl::StatusOr<int> code =
      RunHead(program, {"skiff-head", "launcher", std::string(kLongestLaunchRequest, ' ')}, theirs);
  theirs.Reset();
  return code.value_or(1) == 0 && SendWith(socket, request, {out.get()}) >= 0;
}

}  // namespace skiff::runtime
