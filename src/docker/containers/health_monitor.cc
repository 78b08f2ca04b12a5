#include "docker/containers/health_monitor.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/run_on_loop.h"
#include "docker/containers/container_record.h"

namespace skiff::docker {
namespace {

constexpr size_t kKeptResults = 5;
constexpr size_t kKeptOutputBytes = 4096;

}  // namespace

std::optional<HealthCheck> HealthCheckOf(const ContainerRecord& record) {
  const Json& config = MemberOf(record.config, "Healthcheck");
  const std::vector<std::string> test = StringsOf(config, "Test");
  if (test.size() < 2 || test[0] == "NONE") return std::nullopt;
  HealthCheck check;
  if (test[0] == "CMD-SHELL") {
    check.command = StringsOf(record.config, "Shell");
    if (check.command.empty()) check.command = {"/bin/sh", "-c"};
  }
  check.command.insert(check.command.end(), test.begin() + 1, test.end());
  const auto duration = [&config](const char* name, int default_seconds) {
    const int64_t nanos = IntOf(config, name);
    return nanos > 0 ? absl::Nanoseconds(nanos) : absl::Seconds(default_seconds);
  };
  check.interval = duration("Interval", 30);
  check.timeout = duration("Timeout", 30);
  check.start_period = duration("StartPeriod", 0);
  check.start_interval = duration("StartInterval", 5);
  check.retries = IntOf(config, "Retries") > 0 ? IntOf(config, "Retries") : 3;
  return check;
}

void AddHealthResult(const HealthCheck& check, HealthResult result, absl::Duration age,
                     Health* health) {
  if (result.exit_code == 0) {
    health->failing_streak = 0;
    health->status = "healthy";
  } else if (health->status != "starting" || age >= check.start_period) {
    if (++health->failing_streak >= check.retries) health->status = "unhealthy";
  }
  if (health->log.size() == kKeptResults) health->log.erase(health->log.begin());
  health->log.push_back(std::move(result));
}

// Checks one run of a container. Lives on the loop.
class HealthMonitor::Prober : public std::enable_shared_from_this<Prober> {
 public:
  Prober(const Context& context, ContainerTable* table, EntryPtr entry, HealthCheck check)
      : context_(context), table_(table), entry_(std::move(entry)), check_(std::move(check)) {}
  ~Prober() { CancelTimer(); }

  void Schedule() {
    const ContainerPtr container = table_->Snapshot(entry_);
    const bool starting = container->health && container->health->status == "starting";
    absl::Duration delay = check_.interval;
    if (starting && Now() - container->started_at < check_.start_period) {
      delay = std::min(delay, check_.start_interval);
    }
    // A container that the daemon has adopted is overdue.
    if (std::exchange(is_first_, false)) {
      delay = std::clamp(container->started_at + delay - Now(), absl::ZeroDuration(), delay);
    }
    SetTimer(delay, [this] { Probe(); });
  }

 private:
  void SetTimer(absl::Duration delay, std::function<void()> task) {
    CancelTimer();
    timer_ = context_.loop->PostAfter(delay, [this, task = std::move(task)] {
      timer_ = 0;
      task();
    });
  }

  void CancelTimer() {
    if (timer_ != 0) context_.loop->Cancel(std::exchange(timer_, 0));
  }

  // Returns a callback that does nothing once the current probe is over.
  template <typename Callback>
  auto WhileCurrent(Callback callback) {
    return [weak = weak_from_this(), serial = serial_, callback](auto... arguments) {
      const std::shared_ptr<Prober> self = weak.lock();
      if (self != nullptr && self->serial_ == serial) callback(std::move(arguments)...);
    };
  }

  void Probe() {
    const ContainerPtr container = table_->Snapshot(entry_);
    client::NodeApi* node = context_.nodes->Find(container->pod().spec().node_name());
    if (container->status != ContainerStatus::kRunning || node == nullptr) return Schedule();
    result_ = HealthResult{Now(), Now(), 0, ""};
    SetTimer(check_.timeout, [this] {
      Finish(absl::DeadlineExceededError(absl::StrCat("Health check exceeded timeout (",
                                                      absl::FormatDuration(check_.timeout), ")")));
    });
    ProcessSink sink;
    sink.on_output = WhileCurrent([this](Output, const std::string& data) {
      result_.output.append(data, 0, kKeptOutputBytes - result_.output.size());
    });
    sink.on_output_end = sink.on_drained = [] {};
    sink.on_end = WhileCurrent([this](const absl::StatusOr<int>& code) { Finish(code); });
    node->OpenProcess(context_.name_space, container->pod_name(), kMainContainer,
                      ProcessRequest{check_.command}, context_.loop, std::move(sink),
                      WhileCurrent([this](absl::StatusOr<std::unique_ptr<ProcessStream>> stream) {
                        if (!stream.ok()) return Finish(stream.status());
                        stream_ = *std::move(stream);
                      }));
  }

  void Finish(const absl::StatusOr<int>& exit_code) {
    ++serial_;
    // This may run in one of the stream's callbacks. Destroying the stream ends its command.
    context_.loop->Post([stream = std::move(stream_)] {});
    result_.end = Now();
    result_.exit_code = exit_code.value_or(-1);
    if (!exit_code.ok()) result_.output = std::string(exit_code.status().message());
    bool changed = false;
    const ContainerPtr container = table_->EditSnapshot(entry_, [&](Container* next) {
      if (next->status != ContainerStatus::kRunning || !next->health) return;
      const std::string before = next->health->status;
      AddHealthResult(check_, result_, result_.start - next->started_at, &*next->health);
      changed = next->health->status != before;
    });
    if (changed) {
      PublishContainerEvent(context_, *container, "health_status: " + container->health->status);
    }
    Schedule();
  }

  const Context& context_;
  ContainerTable* const table_;
  const EntryPtr entry_;
  const HealthCheck check_;
  bool is_first_ = true;
  Executor::TimerId timer_ = 0;
  int64_t serial_ = 0;
  HealthResult result_;
  std::unique_ptr<ProcessStream> stream_;
};

HealthMonitor::HealthMonitor(const Context& context, ContainerTable* table)
    : context_(context), table_(table) {}

HealthMonitor::~HealthMonitor() = default;

void HealthMonitor::Begin(const EntryPtr& entry) {
  const std::optional<HealthCheck> check = HealthCheckOf(*table_->Snapshot(entry));
  if (!check) return;
  RunOnLoop(context_.loop, [&] {
    table_->EditSnapshot(entry, [](Container* container) {
      Health& health = container->health ? *container->health : container->health.emplace();
      health.status = "starting";
      health.failing_streak = 0;
    });
    probers_[entry] = std::make_shared<Prober>(context_, table_, entry, *check);
    probers_[entry]->Schedule();
  });
}

void HealthMonitor::End(const EntryPtr& entry) {
  if (!table_->Snapshot(entry)->health) return;
  RunOnLoop(context_.loop, [&] {
    probers_.erase(entry);
    table_->EditSnapshot(entry,
                         [](Container* container) { container->health->status = "unhealthy"; });
  });
}

void HealthMonitor::Stop() {
  RunOnLoop(context_.loop, [this] { probers_.clear(); });
}

}  // namespace skiff::docker
