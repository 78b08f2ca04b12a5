#include "http/async_client.h"

#include <algorithm>
#include <atomic>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "base/exit_pause.h"
#include "base/status.h"
#include "base/thread.h"
#include "base/uv_executor.h"
#include "http/client_transfer.h"

namespace skiff::http {

class AsyncClient::Engine : public std::enable_shared_from_this<Engine> {
 public:
  Engine(ClientOptions options, int max_connections_per_host, int max_kept_connections)
      : options_(std::move(options)),
        max_connections_per_host_(max_connections_per_host),
        max_kept_connections_(max_kept_connections) {}
  ~Engine() {
    if (multi_ != nullptr) curl_multi_cleanup(multi_);
  }

  RequestId Start(ClientRequest request, AsyncHandlers handlers) {
    const auto call = std::make_shared<Call>();
    call->request = std::move(request);
    call->handlers = std::move(handlers);
    absl::Status ready = StoppedError();
    {
      const MutexLock lock(&mutex_);
      call->id = ++last_id_;
      calls_[call->id] = call;
      if (!stopped_) ready = thread_ == nullptr ? StartThread() : absl::OkStatus();
      if (ready.ok()) {
        waiting_.push_back(call);
        curl_multi_wakeup(multi_);
        return call->id;
      }
    }
    Complete(call, std::move(ready));
    return call->id;
  }

  void Cancel(RequestId id) {
    std::shared_ptr<Call> call;  // Its callbacks are destroyed outside the lock.
    const MutexLock lock(&mutex_);
    const auto found = calls_.find(id);
    if (found == calls_.end()) return;
    call = std::move(found->second);
    calls_.erase(found);
    call->dropped = true;
    WakeLocked();
  }

  void SetPaused(RequestId id, bool paused) {
    const MutexLock lock(&mutex_);
    if (const auto found = calls_.find(id); found != calls_.end()) found->second->paused = paused;
    WakeLocked();
  }

  void CancelAll() {
    const MutexLock lock(&mutex_);
    cancelled_up_to_ = last_id_;
    WakeLocked();
  }

  void Stop() {
    std::unique_ptr<TaskThread> thread;  // Joins outside the lock.
    const MutexLock lock(&mutex_);
    stopped_ = true;
    cancelled_up_to_ = last_id_;
    WakeLocked();
    thread = std::move(thread_);
  }

 private:
  static constexpr size_t kMaxBacklogBytes = 1 << 20;

  struct Call {
    RequestId id = 0;
    ClientRequest request;
    AsyncHandlers handlers;
    std::atomic<bool> dropped = false;
    std::atomic<bool> paused = false;
    std::atomic<size_t> backlog_bytes = 0;  // Posted to the loop and not yet consumed.
  };
  struct Active {
    std::shared_ptr<Call> call;
    std::unique_ptr<ClientTransfer> transfer;
  };

  static absl::Status StoppedError() { return absl::CancelledError("the client has stopped"); }

  absl::Status StartThread() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    // Without its pair of wake-up descriptors, a multi handle would never notice new calls.
    absl::Status status = CheckSpareResources(/*threads=*/0, /*descriptors=*/2);
    if (status.ok()) {
      multi_ = NewMulti();
      curl_multi_setopt(multi_, CURLMOPT_MAX_HOST_CONNECTIONS, long{max_connections_per_host_});
      if (max_kept_connections_ > 0) {
        curl_multi_setopt(multi_, CURLMOPT_MAXCONNECTS, long{max_kept_connections_});
      }
      Executor::Task run = [this] { Run(); };
      auto started = TaskThread::Start(&run);
      status = started.status();
      if (started.ok()) thread_ = *std::move(started);
      if (!status.ok()) curl_multi_cleanup(std::exchange(multi_, nullptr));
    }
    return status.ok() ? status : absl::UnavailableError(status.message());
  }

  void WakeLocked() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    if (thread_ != nullptr) curl_multi_wakeup(multi_);
  }

  static void Deliver(const std::shared_ptr<Call>& call, Executor::Task task) {
    Executor::Task guarded = [call, task = std::move(task)]() mutable {
      if (!call->dropped) std::move(task)();
    };
    if (call->handlers.loop == nullptr) return std::move(guarded)();
    call->handlers.loop->Post(std::move(guarded));
  }

  void Complete(const std::shared_ptr<Call>& call, absl::StatusOr<ClientResponse> result) {
    Deliver(call, [self = shared_from_this(), call, result = std::move(result)]() mutable {
      {
        const MutexLock lock(&self->mutex_);
        self->calls_.erase(call->id);
      }
      std::move(call->handlers.on_done)(std::move(result));
    });
  }

  BodyStream StreamOf(const std::shared_ptr<Call>& call) {
    if (!call->handlers.on_data) return {};
    BodyStream stream;
    stream.on_head = [call](const ClientResponse& head) {
      if (head.status / 100 != 2) return false;
      if (call->handlers.on_head) Deliver(call, [call, head] { call->handlers.on_head(head); });
      return true;
    };
    stream.on_data = [this, call](absl::string_view data) {
      call->backlog_bytes += data.size();
      Deliver(call, [self = shared_from_this(), call, copy = std::string(data)] {
        call->handlers.on_data(copy);
        if (call->backlog_bytes.fetch_sub(copy.size()) < kMaxBacklogBytes) return;
        const MutexLock lock(&self->mutex_);
        self->WakeLocked();
      });
      return true;
    };
    return stream;
  }

  void Begin(const std::shared_ptr<Call>& call) {
    auto transfer =
        std::make_unique<ClientTransfer>(options_, std::move(call->request), StreamOf(call));
    if (absl::Status status = transfer->Prepare(); !status.ok()) {
      return Complete(call, std::move(status));
    }
    transfer->PauseWhile(
        [call] { return call->paused || call->backlog_bytes >= kMaxBacklogBytes; });
    CURL* const handle = transfer->handle();
    SKIFF_CHECK(curl_multi_add_handle(multi_, handle) == CURLM_OK);
    active_[handle] = {call, std::move(transfer)};
  }

  void End(CURL* handle, absl::StatusOr<ClientResponse> result) {
    const auto node = active_.extract(handle);
    curl_multi_remove_handle(multi_, handle);
    Complete(node.mapped().call, std::move(result));
  }

  // Ends cancelled and stalled transfers, and resumes those whose consumer has caught up.
  void Sweep(RequestId cancelled_up_to) {
    for (auto next = active_.begin(); next != active_.end();) {
      auto& [handle, active] = *next++;
      const bool cancelled = active.call->dropped || active.call->id <= cancelled_up_to;
      if (!cancelled) active.transfer->Resume();
      absl::Status status = cancelled ? StoppedError() : active.transfer->CheckStall();
      if (!status.ok()) End(handle, std::move(status));
    }
  }

  void Run() {
    while (true) {
      std::optional<ActiveWork> working(std::in_place);
      std::vector<std::shared_ptr<Call>> begun;
      RequestId cancelled_up_to = 0;
      bool stopped = false;
      {
        const MutexLock lock(&mutex_);
        begun.swap(waiting_);
        cancelled_up_to = cancelled_up_to_;
        stopped = stopped_;
      }
      for (const std::shared_ptr<Call>& call : begun) Begin(call);
      begun.clear();
      Sweep(cancelled_up_to);
      if (stopped) return;
      int count = 0;
      curl_multi_perform(multi_, &count);
      while (const CURLMsg* message = curl_multi_info_read(multi_, &count)) {
        CURL* const handle = message->easy_handle;
        End(handle, active_.at(handle).transfer->Finish(message->data.result));
      }
      working.reset();
      int timeout_ms = 3'600'000;
      for (const auto& [handle, active] : active_) {
        timeout_ms = std::min(timeout_ms, active.transfer->PollTimeoutMs());
      }
      curl_multi_poll(multi_, nullptr, 0, timeout_ms, nullptr);
    }
  }

  const ClientOptions options_;
  const int max_connections_per_host_;
  const int max_kept_connections_;
  CURLM* multi_ = nullptr;          // Created once, before the thread.
  std::map<CURL*, Active> active_;  // On the thread.

  Mutex mutex_;
  std::map<RequestId, std::shared_ptr<Call>> calls_ ABSL_GUARDED_BY(mutex_);
  std::vector<std::shared_ptr<Call>> waiting_ ABSL_GUARDED_BY(mutex_);
  std::unique_ptr<TaskThread> thread_ ABSL_GUARDED_BY(mutex_);
  RequestId last_id_ ABSL_GUARDED_BY(mutex_) = 0;
  RequestId cancelled_up_to_ ABSL_GUARDED_BY(mutex_) = 0;
  bool stopped_ ABSL_GUARDED_BY(mutex_) = false;
};

AsyncClient::AsyncClient(ClientOptions options, int max_connections_per_host,
                         int max_kept_connections)
    : engine_(std::make_shared<Engine>(std::move(options), max_connections_per_host,
                                       max_kept_connections)) {}

AsyncClient::~AsyncClient() { Stop(); }

AsyncClient::RequestId AsyncClient::Start(ClientRequest request, AsyncHandlers handlers) {
  return engine_->Start(std::move(request), std::move(handlers));
}

void AsyncClient::Cancel(RequestId id) { engine_->Cancel(id); }

void AsyncClient::SetPaused(RequestId id, bool paused) { engine_->SetPaused(id, paused); }

void AsyncClient::CancelAll() { engine_->CancelAll(); }

void AsyncClient::Stop() { engine_->Stop(); }

}  // namespace skiff::http
