#include "network/wake/waker.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/status.h"

namespace skiff::network {
namespace {

using api::SleepPhase;

// A first packet that has met the rules from before the phase kIdle is counted by then.
constexpr absl::Duration kIdleSettleTime = absl::Milliseconds(20);
constexpr absl::Duration kKernelTickSlack = absl::Milliseconds(12);
constexpr absl::Duration kWakeWarningPause = absl::Seconds(5);

absl::Duration CheckPeriodOf(const Sleeper& service) {
  return std::min(service.settings.idle_after / 4, absl::Seconds(5));
}

std::string HoldFailureText(ServiceGate::Signal signal, const Sleeper& service,
                            const std::string& node) {
  if (signal == ServiceGate::Signal::kFull) {
    return absl::StrCat("Node ", node, " has refused a connection, because it holds ",
                        service.settings.max_held, " for this Service or has no more open files ",
                        "to spare; raise ", api::kMaxHeldAnnotation, " or the limit of open files");
  }
  return absl::StrCat("Node ", node,
                      " has given up a connection, because no pod accepted it within ",
                      absl::FormatDuration(service.settings.wake_timeout),
                      "; check the pods, or raise ", api::kWakeTimeoutAnnotation);
}

}  // namespace

Waker::Waker(const NodeNamespace* node, NetlinkSocket* netfilter, ServiceProxy* proxy,
             std::function<PolicyVerdict(const PolicyQuery&)> check_policy, client::Client* client,
             UvExecutor* loop, client::EventRecorder* events, Logger logger)
    : netfilter_(netfilter),
      proxy_(proxy),
      client_(client),
      loop_(loop),
      events_(events),
      logger_(std::move(logger)),
      context_{node, loop, std::move(check_policy),
               std::bind_front(&ServiceProxy::RememberAffinity, proxy)} {
  proxy->SetSteering(std::bind_front(&Waker::Steer, this));
}

Waker::~Waker() {
  *alive_ = false;
  loop_->Cancel(check_timer_);
  for (const auto& [key, weak] : gates_) {
    if (const auto gate = weak.lock()) gate->Detach();
  }
}

absl::Status Waker::Start() {
  if (lease_ != nullptr) return absl::OkStatus();
  const NodeNamespace& node = *context_.node;
  for (const NodeLayout& layout : node.layouts()) {
    if (context_.listeners.contains(layout.family())) continue;
    SKIFF_ASSIGN_OR_RETURN(auto listener,
                           WakeListener::Open(&node, &layout, netfilter_, loop_,
                                              std::bind_front(&Waker::OnArrival, this)));
    context_.listeners[layout.family()] = std::move(listener);
    meters_.emplace_back(netfilter_, layout.family());
  }
  lease_ = std::make_unique<ActivityLease>(node.layout().node_name, client_, loop_, logger_);
  return absl::OkStatus();
}

ServiceProxy::Steering Waker::Steer(const std::string& key, const api::ObjectPtr& service,
                                    std::vector<api::ObjectPtr>* slices) {
  if (service == nullptr ||
      !api::HoldsConnections(api::SleepPhaseOf(service->As<corev1::Service>()))) {
    Retire(key);
    return {};
  }
  if (const absl::Status status = Start(); !status.ok()) {
    logger_.Error("cannot hold connections for %s: %s", key, status.message());
    return {.retry = true};
  }
  if (changed_.empty()) {
    for (const auto& [family, listener] : context_.listeners) listener->ReadDatagrams();
  }
  const Record& record = *Update(key, Sleeper::Of(service, *slices));
  *slices = record.service.slices;
  ServiceProxy::Steering steering{.sleeper = record.number};
  for (const NodeLayout& layout : context_.node->layouts()) {
    const auto& ports = record.service.spec().ports();
    for (int index = 0; index < ports.size(); ++index) {
      if (!record.service.Backends(ports[index], layout, /*only_local=*/false).empty()) continue;
      steering.held_ports[layout.family()].insert(index);
    }
  }
  return steering;
}

Waker::Record* Waker::Update(const std::string& key, Sleeper service) {
  if (const auto known = records_.find(key);
      known != records_.end() &&
      known->second->service.object->meta().uid() != service.object->meta().uid()) {
    Retire(key);
  }
  std::unique_ptr<Record>& slot = records_[key];
  const bool is_new = slot == nullptr;
  if (is_new) slot = std::make_unique<Record>();
  Record* const record = slot.get();
  record->service = std::move(service);
  const SleepPhase phase = record->service.phase;
  if (is_new) {
    record->number = ++last_number_;
    record->last_check = record->last_active = Now();
    record->next_check = absl::InfiniteDuration();
    by_number_[record->number] = record;
    if (const auto gate = gates_.find(key); gate != gates_.end()) record->gate = gate->second;
    // The node knows nothing about the time before, in which a connection may have been open.
    record->was_open = phase != SleepPhase::kAsleep;
    SetBusy(record, record->was_open);
  }
  changed_.insert(record->number);
  lease_->Confirm(api::ActivityIdOf(record->service.object->meta()), 0);
  UpdateGate(*record);
  if (phase != SleepPhase::kAsleep) CheckAt(record, Now() + CheckPeriodOf(record->service));
  return record;
}

void Waker::Retire(const std::string& key) {
  if (records_.empty()) return;
  auto node = records_.extract(key);
  if (node.empty()) return;
  std::unique_ptr<Record> record = std::move(node.mapped());
  const std::string id = api::ActivityIdOf(record->service.object->meta());
  lease_->SetBusy(id, false);
  lease_->Confirm(id, 0);
  by_number_.erase(record->number);
  watched_.erase(record->number);
  if (const auto gate = record->gate.lock()) gate->Set({});
  std::erase_if(retired_, [](const auto& other) { return other->queue->empty(); });
  if (record->queue == nullptr) return;
  record->queue->DropWaiting();
  if (!record->queue->empty()) retired_.push_back(std::move(record));
}

void Waker::OnProgrammed() {
  if (changed_.empty() || !proxy_->InForce()) return;
  for (const uint32_t number : std::exchange(changed_, {})) {
    const auto found = by_number_.find(number);
    if (found == by_number_.end()) continue;
    Record* const record = found->second;
    if (record->service.phase == SleepPhase::kIdle) {
      record->next_check = absl::InfiniteDuration();
      CheckAt(record, Now() + kIdleSettleTime);
    }
    if (record->queue != nullptr) record->queue->Advance();
  }
}

std::shared_ptr<ServiceGate> Waker::GateOf(const std::string& key) {
  if (gates_.size() > 2 * gates_after_sweep_) {
    std::erase_if(gates_, [](const auto& entry) { return entry.second.expired(); });
    gates_after_sweep_ = gates_.size();
  }
  std::weak_ptr<ServiceGate>& slot = gates_[key];
  if (std::shared_ptr<ServiceGate> known = slot.lock()) return known;
  auto gate = std::make_shared<ServiceGate>([this, key](ServiceGate::Signal signal) {
    loop_->Post([this, alive = alive_, key, signal] {
      if (!*alive) return;
      if (const auto found = records_.find(key); found != records_.end()) {
        OnSignal(found->second.get(), signal);
      }
    });
  });
  slot = gate;
  if (const auto found = records_.find(key); found != records_.end()) {
    found->second->gate = gate;
    UpdateGate(*found->second);
  }
  return gate;
}

void Waker::UpdateGate(const Record& record) const {
  const std::shared_ptr<ServiceGate> gate = record.gate.lock();
  if (gate == nullptr) return;
  const Sleeper& service = record.service;
  ServiceGate::State state{.holds = true, .settings = service.settings};
  for (const corev1::ServicePort& port : service.spec().ports()) {
    // As for other Services, the proxy prefers the first family.
    for (const std::string& family : service.spec().ip_families()) {
      const NodeLayout* layout =
          context_.node->LayoutOf(family == "IPv6" ? IpFamily::kIpv6 : IpFamily::kIpv4);
      if (layout == nullptr) continue;
      std::vector<Backend> backends = service.Backends(port, *layout, /*only_local=*/false);
      if (!backends.empty()) state.backends.try_emplace(port.name(), std::move(backends));
    }
  }
  gate->Set(std::move(state));
}

Waker::Record* Waker::RecordAt(const Frontend& frontend) {
  const Balancing* const balancing = proxy_->Programmed(frontend);
  const auto found = by_number_.find(balancing == nullptr ? 0 : balancing->sleeper);
  return found == by_number_.end() ? nullptr : found->second;
}

void Waker::OnArrival(const FlowTuple& flow, UniqueFd socket, std::string datagram) {
  const Frontend frontend{flow.destination, flow.protocol, flow.destination_port};
  Record* const record = RecordAt(frontend);
  if (record == nullptr) return;
  const int index = proxy_->Programmed(frontend)->port_index;
  if (index >= record->service.spec().ports_size()) return;
  if (record->queue == nullptr) {
    record->queue = std::make_unique<HoldQueue>(&context_, &record->service,
                                                std::bind_front(&Waker::OnSignal, this, record));
  }
  record->queue->Add(record->service.spec().ports(index), flow, std::move(socket),
                     std::move(datagram));
}

void Waker::OnSignal(Record* record, ServiceGate::Signal signal) {
  if (signal != ServiceGate::Signal::kTimedOut) {
    record->last_active = Now();
    SetBusy(record, true);
    CheckAt(record, Now() + CheckPeriodOf(record->service));
  }
  if (signal == ServiceGate::Signal::kHeld) return;
  if (Now() >= record->warnings_end) {
    record->recent_warnings = 0;
    record->warnings_end = Now() + kWakeWarningPause;
  }
  const int bit = 1 << static_cast<int>(signal);
  if ((std::exchange(record->recent_warnings, record->recent_warnings | bit) & bit) != 0) return;
  events_->Record(*record->service.object, "Warning",
                  signal == ServiceGate::Signal::kFull ? "TooManyHeldConnections" : "WakeTimeout",
                  HoldFailureText(signal, record->service, context_.node->layout().node_name));
}

void Waker::SetBusy(Record* record, bool busy) {
  if (std::exchange(record->busy, busy) == busy) return;
  lease_->SetBusy(api::ActivityIdOf(record->service.object->meta()), busy);
}

void Waker::CheckAt(Record* record, absl::Duration time) {
  watched_.insert(record->number);
  record->next_check = std::min(record->next_check, time);
  ScheduleCheck(record->next_check);
}

void Waker::ScheduleCheck(absl::Duration time) {
  if (time >= check_due_) return;
  loop_->Cancel(check_timer_);
  check_due_ = time;
  check_timer_ = loop_->PostAfter(time - Now(), [this] { Check(); });
}

// Adds those to `active` that had a new connection since their last check.
absl::Status Waker::ReadKernel(const std::vector<Record*>& due, std::set<const Record*>* active,
                               std::set<const Record*>* open) {
  for (const ActivityMeter& meter : meters_) {
    SKIFF_ASSIGN_OR_RETURN(const auto recent, meter.RecentFrontends());
    for (const auto& [frontend, age] : recent) {
      const Record* const record = RecordAt(frontend);
      if (record != nullptr && age <= Now() - record->last_check + kKernelTickSlack) {
        active->insert(record);
      }
    }
  }
  // Connection tracking is slow to read, and most checks are decided without it.
  if (std::ranges::none_of(due, [&](const Record* record) {
        return !active->contains(record) && !record->service.slices.empty() &&
               (record->was_open || record->service.phase == SleepPhase::kIdle);
      })) {
    return absl::OkStatus();
  }
  const bool confirms = std::ranges::any_of(
      due, [](const Record* record) { return record->service.phase == SleepPhase::kIdle; });
  for (ActivityMeter& meter : meters_) {
    SKIFF_ASSIGN_OR_RETURN(const auto connections, meter.OpenConnections(Now(), confirms));
    for (const auto& [frontend, backend] : connections) {
      const Record* const record = RecordAt(frontend);
      if (record == nullptr || open->contains(record)) continue;
      // The entry of a connection to a pod that is gone stays for days.
      if (record->service.HasEndpointAt(backend)) open->insert(record);
    }
  }
  return absl::OkStatus();
}

void Waker::Check() {
  check_due_ = absl::InfiniteDuration();
  const absl::Duration now = Now();
  std::vector<Record*> due;
  for (const uint32_t number : watched_) {
    Record* const record = by_number_.at(number);
    // Checks that are nearly due share this reading of the kernel.
    const absl::Duration early = record->service.phase == SleepPhase::kIdle
                                     ? kIdleSettleTime / 2
                                     : CheckPeriodOf(record->service) / 2;
    if (record->next_check <= now + early) due.push_back(record);
  }
  std::set<const Record*> active;
  std::set<const Record*> open;
  const absl::Status read = due.empty() ? absl::OkStatus() : ReadKernel(due, &active, &open);
  if (!read.ok()) logger_.Error("cannot read the connections of Services: %s", read.message());
  for (Record* record : due) {
    const Sleeper& service = record->service;
    const auto gate = record->gate.lock();
    // A connection that was new or open at one check has ended at some time before the next.
    bool is_open = !read.ok() || active.contains(record) || open.contains(record);
    // The flow of a held datagram continues in the kernel.
    is_open |= record->queue != nullptr && record->queue->TakeActivity();
    bool used = std::exchange(record->was_open, is_open) || is_open;
    used |= gate != nullptr && gate->TakeActivity();
    if (used) record->last_active = now;
    SetBusy(record,
            used || (record->busy && now < record->last_active + service.settings.idle_after));
    if (service.phase == SleepPhase::kIdle && !record->busy && proxy_->InForce()) {
      lease_->Confirm(api::ActivityIdOf(service.object->meta()), service.object->revision());
    }
    if (record->queue != nullptr && record->queue->empty()) record->queue.reset();
    record->last_check = now;
    record->next_check = now + CheckPeriodOf(service);
    if (record->busy) {
      record->next_check =
          std::min(record->next_check, record->last_active + service.settings.idle_after);
    }
    if (service.phase == SleepPhase::kAsleep && !record->busy) {
      record->next_check = absl::InfiniteDuration();
      watched_.erase(record->number);
    }
  }
  for (const uint32_t number : watched_) ScheduleCheck(by_number_.at(number)->next_check);
}

}  // namespace skiff::network
