#include "base/fork_safety.h"

#include <dirent.h>
#include <pthread.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <filesystem>
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "base/close_on_fork.h"
#include "base/exit_pause.h"
#include "base/exit_status.h"
#include "base/mutex.h"
#include "base/uv_executor.h"

namespace skiff {
namespace {

// A loop may be in a callback that waits for the forking thread, as for Python's interpreter lock.
constexpr absl::Duration kLongestWaitForLoops = absl::Milliseconds(100);

// Holds the loops during one fork, so that none is inside OpenSSL or another library whose locks
// the child needs, or has a descriptor that is not marked yet.
class ForkPause {
 public:
  void Enter() {
    const MutexLock lock(&mutex_);
    ++paused_;
    changed_.NotifyAll();
    changed_.Await(&mutex_, [this]() ABSL_NO_THREAD_SAFETY_ANALYSIS { return ended_; });
  }
  void AwaitLoops(int count) {
    const MutexLock lock(&mutex_);
    changed_.AwaitFor(&mutex_, kLongestWaitForLoops,
                      [&]() ABSL_NO_THREAD_SAFETY_ANALYSIS { return paused_ == count; });
  }
  void End() {
    const MutexLock lock(&mutex_);
    ended_ = true;
    changed_.NotifyAll();
  }

 private:
  Mutex mutex_;
  CondVar changed_;
  int paused_ ABSL_GUARDED_BY(mutex_) = 0;
  bool ended_ ABSL_GUARDED_BY(mutex_) = false;
};

struct ForkedLoops {
  Mutex mutex;  // Locked during a fork.
  std::vector<UvExecutor*> loops ABSL_GUARDED_BY(mutex);
  std::shared_ptr<ForkPause> pause ABSL_GUARDED_BY(mutex);
};

std::atomic<int> fork_generation = 0;

// Never destroyed. A child abandons its parent's.
ForkedLoops*& LoopsOfProcess() {
  static auto* loops = new ForkedLoops();
  return loops;
}

void PauseLoopsForFork() ABSL_NO_THREAD_SAFETY_ANALYSIS {
  ForkedLoops& all = *LoopsOfProcess();
  all.mutex.Lock();
  all.pause = std::make_shared<ForkPause>();
  int count = 0;
  for (UvExecutor* loop : all.loops) {
    if (loop->InLoop()) continue;
    ++count;
    loop->Post([loop, pause = all.pause] {
      MarkForFork(loop->uv_loop()->emfile_fd);  // libuv opens it with the loop's first stream.
      pause->Enter();
    });
  }
  all.pause->AwaitLoops(count);
}

void ResumeLoopsAfterFork() ABSL_NO_THREAD_SAFETY_ANALYSIS {
  ForkedLoops& all = *LoopsOfProcess();
  all.pause->End();
  all.mutex.Unlock();
}

// The result omits the standard streams, and may have numbers that are not open.
std::vector<int> DescriptorsOfProcess() {
  std::vector<int> out;
  DIR* const table = opendir("/proc/self/fd");
  if (table == nullptr) {  // No descriptor is free.
    for (int fd = STDERR_FILENO + 1, end = getdtablesize(); fd < end; ++fd) out.push_back(fd);
    return out;
  }
  while (const dirent* entry = readdir(table)) {
    if (int fd = 0; absl::SimpleAtoi(entry->d_name, &fd) && fd > STDERR_FILENO) out.push_back(fd);
  }
  closedir(table);
  return out;
}

// Ends with a slash, so that a directory is a prefix of itself and of what is below it.
std::string PathPrefixOf(int fd) {
  std::error_code error;
  return std::filesystem::read_symlink(absl::StrCat("/proc/self/fd/", fd), error).string() + "/";
}

std::vector<int> UnmarkedRings() {
  std::vector<int> out = DescriptorsOfProcess();
  std::erase_if(out, [](int fd) {
    return fcntl(fd, F_GETSIG) != 0 || PathPrefixOf(fd) != "anon_inode:[io_uring]/";
  });
  return out;
}

void CloseMarkedDescriptors() {
  std::vector<int> unmarked, replaced;
  std::vector<std::string> trees;
  for (const int fd : DescriptorsOfProcess()) {
    // A file with an owner is the host's, which really uses the signal.
    const auto mark = static_cast<OnFork>(fcntl(fd, F_GETOWN) == 0 ? fcntl(fd, F_GETSIG) : 0);
    if (mark == OnFork::kCloseTree) trees.push_back(PathPrefixOf(fd));
    if (mark == OnFork::kClose || mark == OnFork::kCloseTree) {
      close(fd);
    } else {
      (mark == OnFork::kReplace ? replaced : unmarked).push_back(fd);
    }
  }
  std::erase(trees, "/");  // The link could not be read.
  for (const int fd : trees.empty() ? std::vector<int>() : unmarked) {
    const std::string path = PathPrefixOf(fd);
    const auto contains = [&path](const std::string& tree) { return path.starts_with(tree); };
    if (std::any_of(trees.begin(), trees.end(), contains)) close(fd);
  }
  const int null = replaced.empty() ? -1 : open("/dev/null", O_RDWR | O_CLOEXEC);
  if (null < 0) return;
  for (const int fd : replaced) dup3(null, fd, O_CLOEXEC);
  close(null);
}

void DetachForkedChild() {
  const int error = errno;
  ++fork_generation;
  LoopsOfProcess() = new ForkedLoops();
  CloseMarkedDescriptors();
  errno = error;
}

}  // namespace

// Late in exit, handles are as unusable as in a forked child, and must not be destroyed either.
int ForkGeneration() {
  return fork_generation.load(std::memory_order_relaxed) + (DependenciesAreDestroyed() ? 1 : 0);
}

absl::Status InheritedHandleError() {
  if (DependenciesAreDestroyed()) return CheckDependenciesExist();
  return absl::FailedPreconditionError(
      "this handle belongs to the parent process and cannot be used in a forked child: connect to "
      "the cluster with its kubeconfig, or open another cluster");
}

ProcessBound::ProcessBound() {
  PrepareOpensslForExit();
  [[maybe_unused]] static const int kInstalled =
      pthread_atfork(PauseLoopsForFork, ResumeLoopsAfterFork, DetachForkedChild);
}

void ProcessBound::operator delete(ProcessBound* object, std::destroying_delete_t) {
  if (object->inherited()) return;
  void* const memory = dynamic_cast<void*>(object);
  object->~ProcessBound();
  ::operator delete(memory);
}

void* ProcessBound::operator new(std::size_t size) { return ::operator new(size); }

void ProcessBound::operator delete(void* memory) { ::operator delete(memory); }

int InitLoopForFork(uv_loop_s* loop) {
  // Since 1.45, libuv opens an io_uring for each loop, and does not expose its descriptor.
  if (uv_version() < 0x012d00) return uv_loop_init(loop);
  const std::vector<int> before = UnmarkedRings();
  const int error = uv_loop_init(loop);
  for (const int fd : UnmarkedRings()) {
    if (std::find(before.begin(), before.end(), fd) == before.end()) MarkForFork(fd);
  }
  return error;
}

void AddLoopForFork(UvExecutor* loop) {
  const uv_loop_t& uv = *loop->uv_loop();
  for (const int fd :
       {uv.backend_fd, uv.async_io_watcher.fd, uv.signal_pipefd[0], uv.signal_pipefd[1]}) {
    MarkForFork(fd);
  }
  ForkedLoops& all = *LoopsOfProcess();
  const MutexLock lock(&all.mutex);
  all.loops.push_back(loop);
}

void RemoveLoopForFork(UvExecutor* loop) {
  ForkedLoops& all = *LoopsOfProcess();
  const MutexLock lock(&all.mutex);
  std::erase(all.loops, loop);
}

}  // namespace skiff
