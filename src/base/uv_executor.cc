#include "base/uv_executor.h"

#include <sys/eventfd.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>

#include "base/exit_pause.h"
#include "base/fork_safety.h"
#include "base/host_call.h"
#include "base/status.h"
#include "base/thread.h"

namespace skiff {
namespace {

// While a wall clock timer is pending, the loop compares the two clocks this often. A timerfd would
// cost every loop a descriptor, and would miss the clocks that libfaketime simulates.
constexpr absl::Duration kClockStepCheckPeriod = absl::Seconds(5);
constexpr absl::Duration kSmallestClockStep = absl::Seconds(1);

std::thread SpawnWithoutSignals(const std::string& name, Executor::Task body) {
  std::thread out;
  WaitForResource([&]() -> absl::Status {
    SKIFF_ASSIGN_OR_RETURN(out, TryStartThread(name, &body));
    return absl::OkStatus();
  });
  return out;
}

// Like uv_async_send. Before libuv 1.45, that marks the handle busy while it signals the loop, and
// a loop that preempts the sender then spins and yields, often for the sender's whole time slice.
void Wake(uv_async_t* handle) {
  constexpr unsigned kFirstVersionWithoutSpin = 0x012d00;
  constexpr int kSent = 2;
  if (uv_version() >= kFirstVersionWithoutSpin) {
    uv_async_send(handle);
    return;
  }
  int idle = 0;
  if (!std::atomic_ref(handle->pending).compare_exchange_strong(idle, kSent)) return;
  SKIFF_CHECK(eventfd_write(handle->loop->async_io_watcher.fd, 1) == 0);
}

}  // namespace

UvExecutor::UvExecutor(std::string name) : name_(std::move(name)), rng_(Rng::FromSystem()) {
  WaitForResource([this] {
    ReserveStandardDescriptors();
    const int error = InitLoopForFork(&loop_);
    return error == 0 ? absl::OkStatus() : ErrnoStatus(-error, "cannot start an event loop");
  });
  wake_.data = this;
  again_.data = this;
  timer_.data = this;
  SKIFF_CHECK(uv_async_init(&loop_, &wake_, [](uv_async_t* handle) {
                PauseIfExiting();
                ReserveStandardDescriptors();
                static_cast<UvExecutor*>(handle->data)->Drain();
              }) == 0);
  SKIFF_CHECK(uv_idle_init(&loop_, &again_) == 0);
  SKIFF_CHECK(uv_timer_init(&loop_, &timer_) == 0);
  thread_ = SpawnWithoutSignals(name_, [this] { Run(); });
  AddLoopForFork(this);
  AddLoopForExit(&wake_);
}

UvExecutor::~UvExecutor() { Stop(); }

void UvExecutor::Run() {
  const ActiveWork active;
  uv_run(&loop_, UV_RUN_DEFAULT);
  // libuv opens "/dev/null" with the first stream, and aborts if it has to close 0, 1 or 2.
  if (loop_.emfile_fd <= STDERR_FILENO) loop_.emfile_fd = -1;
  SKIFF_CHECK(uv_loop_close(&loop_) == 0);
}

void UvExecutor::Stop() {
  if (!thread_.joinable()) return;
  SKIFF_CHECK(!InLoop());
  RemoveLoopForFork(this);
  RemoveLoopForExit(&wake_);
  Task close_handles = [this] {
    stopping_ = true;
    // Users close their own handles before they stop the loop; what they left is closed here so
    // that no descriptor outlives it.
    uv_walk(
        &loop_,
        [](uv_handle_t* handle, void*) {
          if (!uv_is_closing(handle)) uv_close(handle, nullptr);
        },
        nullptr);
  };
  {
    // One critical section: otherwise another thread could signal wake_ after it is closed.
    MutexLock lock(&mutex_);
    stopped_ = true;
    tasks_.push_back(std::move(close_handles));
    if (!std::exchange(awake_, true)) Wake(&wake_);
  }
  thread_.join();
  in_turn_.clear();
  std::vector<Task> tasks;
  std::map<std::pair<absl::Duration, TimerId>, Task> timers;
  MutexLock lock(&mutex_);
  tasks.swap(tasks_);
  timers.swap(timers_);
  deadlines_.clear();
  wall_clock_timers_.clear();
}

void UvExecutor::Post(Task task) {
  ResumeForExitingThread();
  MutexLock lock(&mutex_);
  if (stopped_) return;
  tasks_.push_back(std::move(task));
  if (std::exchange(awake_, true)) return;
  InLoop() ? DrainNext() : Wake(&wake_);
}

void UvExecutor::PostInTurn(Task task) {
  if (!InLoop()) return Post(std::move(task));
  in_turn_.push_back(std::move(task));
  DrainNext();
}

// Without a call of the kernel.
void UvExecutor::DrainNext() {
  if (stopping_) return;
  uv_idle_start(&again_,
                [](uv_idle_t* handle) { static_cast<UvExecutor*>(handle->data)->Drain(); });
}

void UvExecutor::Drain() {
  std::vector<Task> tasks;
  {
    MutexLock lock(&mutex_);
    tasks.swap(tasks_);
  }
  do {
    for (Task& task : tasks) {
      PauseIfExiting();
      std::move(task)();
      task = nullptr;
    }
    tasks = std::exchange(in_turn_, {});
  } while (!tasks.empty() && !stopping_);
  if (stopping_) return;
  ArmTimer();
  MutexLock lock(&mutex_);
  awake_ = !tasks_.empty();
  awake_ ? DrainNext() : static_cast<void>(uv_idle_stop(&again_));
}

Executor::TimerId UvExecutor::PostAfter(absl::Duration delay, Task task) {
  return AddTimer(delay, /*by_wall_clock=*/false, std::move(task));
}

Executor::TimerId UvExecutor::PostByWallClock(absl::Time time, Task task) {
  return AddTimer(time - clock_.Now(), /*by_wall_clock=*/true, std::move(task));
}

Executor::TimerId UvExecutor::AddTimer(absl::Duration delay, bool by_wall_clock, Task task) {
  const absl::Duration deadline = clock_.Monotonic() + std::max(delay, absl::ZeroDuration());
  MutexLock lock(&mutex_);
  if (stopped_) return 0;
  const TimerId id = next_timer_++;
  const auto it = timers_.emplace(std::make_pair(deadline, id), std::move(task)).first;
  deadlines_[id] = deadline;
  const bool starts_checks = by_wall_clock && wall_clock_timers_.empty();
  if (starts_checks) wall_clock_origin_ = clock_.Now() - clock_.Monotonic();
  if (by_wall_clock) wall_clock_timers_.insert(id);
  // Only a timer that has become the earliest changes when the loop must wake.
  if (it == timers_.begin() || starts_checks) Wake(&wake_);
  return id;
}

void UvExecutor::ExpireTimersAfterClockStep() {
  MutexLock lock(&mutex_);
  if (wall_clock_timers_.empty()) return;
  const absl::Duration now = clock_.Monotonic();
  const absl::Time origin = clock_.Now() - now;
  if (absl::AbsDuration(origin - wall_clock_origin_) < kSmallestClockStep) return;
  wall_clock_origin_ = origin;
  for (const TimerId id : wall_clock_timers_) {
    auto timer = timers_.extract({std::exchange(deadlines_[id], now), id});
    timer.key().first = now;
    timers_.insert(std::move(timer));
  }
}

void UvExecutor::Cancel(TimerId timer) {
  Task dropped;  // Destroyed without the lock: a task may own anything.
  MutexLock lock(&mutex_);
  const auto it = deadlines_.find(timer);
  if (it == deadlines_.end()) return;
  const auto entry = timers_.find({it->second, timer});
  dropped = std::move(entry->second);
  timers_.erase(entry);
  deadlines_.erase(it);
  wall_clock_timers_.erase(timer);
}

void UvExecutor::ArmTimer() {
  absl::Duration next;
  {
    MutexLock lock(&mutex_);
    if (timers_.empty()) {
      uv_timer_stop(&timer_);
      return;
    }
    next = timers_.begin()->first.first;
    if (!wall_clock_timers_.empty()) next = std::min(next, next_clock_check_);
  }
  const absl::Duration wait = std::max(next - clock_.Monotonic(), absl::ZeroDuration());
  uv_update_time(&loop_);
  uv_timer_start(
      &timer_, [](uv_timer_t* handle) { static_cast<UvExecutor*>(handle->data)->FireTimers(); },
      absl::ToInt64Milliseconds(wait + absl::Milliseconds(1) - absl::Nanoseconds(1)), 0);
}

void UvExecutor::FireTimers() {
  ReserveStandardDescriptors();
  if (clock_.Monotonic() >= next_clock_check_) {
    next_clock_check_ = clock_.Monotonic() + kClockStepCheckPeriod;
    ExpireTimersAfterClockStep();
  }
  const absl::Duration now = clock_.Monotonic();
  while (!stopping_) {
    Task task;
    {
      MutexLock lock(&mutex_);
      if (timers_.empty() || timers_.begin()->first.first > now) break;
      deadlines_.erase(timers_.begin()->first.second);
      wall_clock_timers_.erase(timers_.begin()->first.second);
      task = std::move(timers_.begin()->second);
      timers_.erase(timers_.begin());
    }
    std::move(task)();
  }
  if (!stopping_) ArmTimer();
}

bool UvExecutor::InLoop() const { return std::this_thread::get_id() == thread_.get_id(); }

ThreadPool::ThreadPool(int threads) {
  for (int i = 0; i < threads; ++i) {
    threads_.push_back(SpawnWithoutSignals("skiff-work", [this] { Loop(); }));
  }
}

ThreadPool::~ThreadPool() {
  {
    MutexLock lock(&mutex_);
    closing_ = true;
    changed_.NotifyAll();
  }
  for (std::thread& thread : threads_) thread.join();
}

void ThreadPool::Run(Executor::Task work) {
  ResumeForExitingThread();
  MutexLock lock(&mutex_);
  queue_.push_back(std::move(work));
  changed_.NotifyOne();
}

void ThreadPool::Loop() {
  while (true) {
    Executor::Task work;
    {
      MutexLock lock(&mutex_);
      changed_.Await(
          &mutex_, [this]() ABSL_NO_THREAD_SAFETY_ANALYSIS { return closing_ || !queue_.empty(); });
      if (queue_.empty()) return;
      work = std::move(queue_.front());
      queue_.erase(queue_.begin());
    }
    const ActiveWork active;
    ReserveStandardDescriptors();
    std::move(work)();
  }
}

}  // namespace skiff
