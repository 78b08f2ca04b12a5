#include "apiserver/flow/fair_scheduler.h"

#include <algorithm>
#include <utility>

#include "base/thread.h"

namespace skiff::apiserver {
namespace {

// How long tasks run before the loop polls again. A GET waits for several slices.
constexpr absl::Duration kSchedulerSlice = absl::Milliseconds(1);
// A request also costs parsing, authentication and a write, none of which is a task.
constexpr absl::Duration kMinimumTaskCost = absl::Microseconds(20);
// The time to compress, encrypt and write a large response.
constexpr absl::Duration kCostPerResponseByte = absl::Nanoseconds(4);
constexpr size_t kLargeResponseBytes = 32 << 10;
// After a long task, its client pauses for a fraction of the task's time. That lets another client
// receive its response and send the next request.
constexpr absl::Duration kLongClientTask = absl::Milliseconds(4);
constexpr int kPauseDivisor = 4;
// Timers have a resolution of one millisecond, so shorter pauses add up first.
constexpr absl::Duration kMinimumClientPause = absl::Milliseconds(2);

}  // namespace

FairScheduler::FairScheduler(Executor* loop, std::function<void(Executor::Task)> post_in_turn)
    : loop_(loop), post_in_turn_(std::move(post_in_turn)) {}

FairScheduler::~FairScheduler() = default;

FairScheduler::Client& FairScheduler::ClientOf(ClientId id) {
  Client& client = clients_[id];
  client.id = id;
  return client;
}

void FairScheduler::Submit(ClientId id, Executor::Task task) {
  if (!loop_->InLoop()) {
    return loop_->Post([self = shared_from_this(), id, task = std::move(task)]() mutable {
      self->Submit(id, std::move(task));
    });
  }
  if (stopped_) return;
  Client& client = ClientOf(id);
  client.tasks.push_back(std::move(task));
  if (!client.scheduled && client.offloaded == 0) MakeReady(&client);
}

void FairScheduler::MakeReady(Client* client) {
  client->scheduled = true;
  client->used = std::max(client->used, virtual_time_);  // Idle time earns no credit.
  ready_.emplace(client->used, client);
  if (std::exchange(run_posted_, true)) return;
  post_in_turn_([self = shared_from_this()] { self->Run(); });
}

void FairScheduler::Run() {
  absl::Duration spent;
  absl::Duration now = loop_->clock().Monotonic();
  while (!ready_.empty() && spent < kSchedulerSlice) {
    Client* const client = ready_.begin()->second;
    ready_.erase(ready_.begin());
    if (client->not_before - now < kMinimumClientPause) {
      RunTask(client, &now, &spent);
      continue;
    }
    loop_->PostAfter(client->not_before - now, [self = shared_from_this(), id = client->id] {
      if (!self->stopped_) self->MakeReady(&self->ClientOf(id));
    });
  }
  run_posted_ = !ready_.empty();
  if (!run_posted_) return;
  // In two steps, so that requests which arrive meanwhile are queued before the next slice.
  loop_->Post([self = shared_from_this()] { self->post_in_turn_([self] { self->Run(); }); });
}

void FairScheduler::RunTask(Client* client, absl::Duration* now, absl::Duration* spent) {
  virtual_time_ = client->used;
  {
    Executor::Task task = std::move(client->tasks.front());
    client->tasks.pop_front();
    std::move(task)();
  }
  const absl::Duration began = std::exchange(*now, loop_->clock().Monotonic());
  const absl::Duration cost = std::max(*now - began, kMinimumTaskCost);
  *spent += cost;
  client->used += cost;
  if (cost > kLongClientTask) {
    client->not_before = std::max(client->not_before, *now) + cost / kPauseDivisor;
  }
  if (client->offloaded > 0) {
    client->scheduled = false;
  } else if (client->tasks.empty()) {
    const ClientId id = client->id;
    clients_.erase(id);  // So a client that sends one request at a time never pauses.
  } else {
    MakeReady(client);
  }
}

void FairScheduler::ChargeResponse(ClientId id, size_t bytes) {
  if (bytes < kLargeResponseBytes) return;
  const auto found = clients_.find(id);
  if (found == clients_.end()) return;
  absl::Duration& not_before = found->second.not_before;
  not_before = std::max(not_before, loop_->clock().Monotonic()) +
               kCostPerResponseByte * static_cast<int64_t>(bytes);
}

void FairScheduler::Offload(ClientId id, Executor::Task work, Executor::Task done) {
  if (stopped_) return;
  ++ClientOf(id).offloaded;
  jobs_.push_back({id, std::move(work), std::move(done)});
  if (jobs_.size() == 1) StartJob();
}

void FairScheduler::StartJob() {
  Executor::Task body = [work = &jobs_.front().work, loop = loop_, weak = weak_from_this()] {
    std::move (*work)();
    loop->Post([weak] {
      if (const auto self = weak.lock()) self->FinishJob();
    });
  };
  auto thread = TaskThread::Start(&body);
  if (!thread.ok()) return std::move(body)();
  job_thread_ = *std::move(thread);
}

void FairScheduler::FinishJob() {
  if (stopped_) return;
  job_thread_ = nullptr;
  Client& client = ClientOf(jobs_.front().id);
  client.tasks.push_front(std::move(jobs_.front().done));
  jobs_.pop_front();
  if (--client.offloaded == 0 && !client.scheduled) MakeReady(&client);
  if (!jobs_.empty()) StartJob();
}

void FairScheduler::Stop() {
  stopped_ = true;
  job_thread_ = nullptr;
  ready_.clear();
  jobs_.clear();
  clients_.clear();
}

}  // namespace skiff::apiserver
