#include "apiserver/testing/test_client.h"

#include <algorithm>
#include <utility>

namespace skiff::apiserver {
namespace {

// A client that retries until it sees its own write would otherwise never become idle.
constexpr int kMaxRequestsWhileStale = 50;

}  // namespace

TestClient::TestClient(std::string name, bool in_process, store::Store* store, Executor* timers)
    : name_(std::move(name)), in_process_(in_process), store_(store), timers_(timers) {
  settings_.cached_reads = in_process;
}

ClientSettings TestClient::settings() const {
  MutexLock lock(&mutex_);
  return settings_;
}

void TestClient::Configure(ClientSettings settings) {
  MutexLock lock(&mutex_);
  settings_ = std::move(settings);
}

TestClient::State TestClient::state() const {
  MutexLock lock(&mutex_);
  State out = state_;
  out.behind = out.behind || hold_.has_value();
  return out;
}

ClientRecord TestClient::record() const {
  MutexLock lock(&mutex_);
  return record_;
}

void TestClient::Arm(std::optional<FaultPoint> fault) {
  MutexLock lock(&mutex_);
  EndHold();
  target_.reset();
  rewind_to_ = nullptr;
  record_ = {};
  state_.fault = std::move(fault);
  state_.fired = state_.behind = false;
}

void TestClient::Reset(std::optional<FaultPoint> fault) {
  Arm(std::move(fault));
  MutexLock lock(&mutex_);
  state_.crashed = stopped_ = false;
}

void TestClient::Stop() {
  MutexLock lock(&mutex_);
  stopped_ = true;
}

void TestClient::Restart() {
  MutexLock lock(&mutex_);
  if (!record_.entries().empty()) Note("the client restarts");
  state_.crashed = stopped_ = false;
  ++state_.restarts;
  settings_.pid = 0;
  activity_.Restart(Now());
}

bool TestClient::Down(int restarts) const {
  return state_.crashed || stopped_ || restarts != state_.restarts;
}

bool TestClient::Armed(ClientFault fault, const std::string& resource) const {
  return !state_.fired && state_.fault && state_.fault->fault == fault &&
         state_.fault->resource == resource;
}

void TestClient::Note(std::string text) {
  record_.Add({.type = RecordEntry::Type::kFault, .verb = std::move(text)});
}

void TestClient::Fire() {
  state_.fired = true;
  Note(state_.fault->Describe());
}

// ---- holding events back ------------------------------------------------------------------------

void TestClient::BeginHold(Hold hold) {
  hold_ = std::move(hold);
  hold_renewed_ = Now();
  CheckHoldAfter(settings_.hold);
}

bool TestClient::EndHold() {
  if (!hold_) return false;
  if (state_.fired) Note("the client catches up with " + hold_->resource);
  hold_.reset();
  timers_->Cancel(std::exchange(hold_timer_, 0));
  activity_.Touch(Now());
  for (const WatchLink* watch : watches_) watch->on_release();
  return true;
}

void TestClient::CheckHoldAfter(absl::Duration delay) {
  hold_timer_ = timers_->PostAfter(delay, [weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->CheckHold();
  });
}

// Ends a hold for a test that waits for the client's reaction to the held events.
void TestClient::CheckHold() {
  MutexLock lock(&mutex_);
  if (!hold_) return;
  if (settling_ > 0) return CheckHoldAfter(std::max(settings_.hold, absl::Milliseconds(10)));
  const absl::Duration left = hold_renewed_ + settings_.hold - Now();
  if (left > absl::ZeroDuration()) return CheckHoldAfter(left);
  EndHold();
}

void TestClient::SetSettling(bool settling) {
  MutexLock lock(&mutex_);
  settling_ += settling ? 1 : -1;
  hold_renewed_ = Now();
  if (!settling && hold_ && hold_->stale == nullptr) state_.behind = true;
}

bool TestClient::ReleaseEvents() {
  MutexLock lock(&mutex_);
  if (state_.fault && state_.fault->fault == ClientFault::kMissedEvent && !state_.fired) {
    state_.fault.reset();  // No later event may begin another hold.
  }
  return EndHold();
}

bool TestClient::EndStaleReads() {
  MutexLock lock(&mutex_);
  return hold_ && hold_->stale != nullptr && !state_.crashed && EndHold();
}

bool TestClient::Rewind() {
  MutexLock lock(&mutex_);
  if (rewind_to_ == nullptr) return false;
  Fire();
  state_.crashed = true;
  const uint64_t revision = rewind_to_->revision();
  BeginHold({state_.fault->resource, revision, std::exchange(rewind_to_, nullptr)});
  return true;
}

// ---- activity -----------------------------------------------------------------------------------

std::string TestClient::Busy(bool supervised, bool exited) const {
  MutexLock lock(&mutex_);
  if (state_.crashed) return supervised ? "has crashed and was not restarted" : "";
  ClientSettings limits = settings_;
  if (exited) limits.start = absl::ZeroDuration();
  return stopped_ ? "" : activity_.Busy(Now(), limits);
}

absl::Duration TestClient::SilentFor() const {
  MutexLock lock(&mutex_);
  return Now() - activity_.last_active();
}

void TestClient::Touch() {
  MutexLock lock(&mutex_);
  activity_.Touch(Now());
}

void TestClient::MarkIdle() {
  MutexLock lock(&mutex_);
  if (!state_.crashed) activity_.MarkIdle();
}

// ---- requests -----------------------------------------------------------------------------------

std::optional<TestClient::Ticket> TestClient::BeginRequest(const RecordEntry& request) {
  MutexLock lock(&mutex_);
  if (Down(state_.restarts)) return std::nullopt;
  const std::shared_ptr<const store::Snapshot> now = store_->snapshot();
  // An accepted watch is recorded by OpenWatch.
  const bool recorded =
      !IsBackgroundResource(request.resource) && request.type != RecordEntry::Type::kWatch;
  Ticket ticket{state_.restarts, now->revision(), recorded};
  activity_.BeginRequest(Now(), !recorded);
  if (!recorded || request.resource.empty()) return ticket;
  if (hold_ && hold_->stale != nullptr && ++hold_->requests > kMaxRequestsWhileStale) EndHold();
  // The write's event can overtake its response, so the hold must begin before the write.
  if (request.type == RecordEntry::Type::kWrite && Armed(ClientFault::kStaleRead, "") && !hold_ &&
      record_.writes() + 1 >= state_.fault->number) {
    ticket.begins_lag = true;
    BeginHold({request.resource, now->revision(), now});
  }
  return ticket;
}

TestClient::Reply TestClient::EndRequest(const Ticket& ticket, RecordEntry request) {
  MutexLock lock(&mutex_);
  if (ticket.recorded && ticket.restarts == state_.restarts) activity_.EndRequest(Now());
  const Reply usual = Down(ticket.restarts) ? Reply::kNone : Reply::kSend;
  if (!ticket.recorded || request.resource.empty()) return usual;
  const bool unchanged = request.revision != 0 && request.revision <= ticket.revision;
  if (request.type != RecordEntry::Type::kWrite || request.code / 100 != 2 || unchanged) {
    if (request.type == RecordEntry::Type::kRead) {
      request.stale = IsStale(request.resource, request.cached);
      request.cached = request.cached || settings_.cached_reads;
    }
    record_.Add(std::move(request));
    if (ticket.begins_lag) EndHold();
    return usual;
  }
  const int number = record_.AddWrite(std::move(request));
  if (ticket.begins_lag && Armed(ClientFault::kStaleRead, "")) Fire();
  const bool crashes = Armed(ClientFault::kCrash, "");
  if ((!crashes && !Armed(ClientFault::kLostReply, "")) || number != state_.fault->number) {
    return usual;
  }
  Fire();
  if (crashes) {
    state_.crashed = true;
    return Reply::kNone;
  }
  activity_.ExpectRequest(Now());
  return Reply::kTimeout;
}

bool TestClient::IsStale(const std::string& resource, bool from_cache) const {
  return hold_ && hold_->stale != nullptr && hold_->resource == resource &&
         (from_cache || settings_.cached_reads);
}

std::shared_ptr<const store::Snapshot> TestClient::StaleState(const std::string& resource,
                                                              bool from_cache) {
  MutexLock lock(&mutex_);
  return IsStale(resource, from_cache) ? hold_->stale : nullptr;
}

// ---- watches ------------------------------------------------------------------------------------

bool TestClient::OpenWatch(WatchLink* link, RecordEntry request) {
  MutexLock lock(&mutex_);
  link->restarts = state_.restarts;
  watches_.insert(link);
  const bool expired = target_ && state_.fault &&
                       state_.fault->fault == ClientFault::kExpiredWatch &&
                       target_->resource == link->resource && request.revision != 0 &&
                       request.revision < target_->revision;
  request.code = expired ? 410 : 200;
  request.stale = request.revision == 0 && IsStale(request.resource, request.cached);
  request.cached = request.revision == 0 && (request.cached || settings_.cached_reads);
  if (!expired) activity_.OpenWatch(Now(), link->resource);
  record_.Add(std::move(request));
  return !expired;
}

void TestClient::CloseWatch(WatchLink* link) {
  MutexLock lock(&mutex_);
  watches_.erase(link);
}

void TestClient::ExpectWatch(const std::string& resource) {
  MutexLock lock(&mutex_);
  activity_.ExpectWatch(Now(), resource);
}

void TestClient::TriggerAt(const RecordEntry& event) {
  if (Armed(ClientFault::kMissedEvent, event.resource)) {
    BeginHold({event.resource, event.revision - 1});
    Note("events of " + event.resource + " are held back");
  } else if (Armed(ClientFault::kExpiredWatch, event.resource)) {
    Fire();
    activity_.ExpectWatch(Now(), event.resource);
  } else if (Armed(ClientFault::kStaleRead, event.resource)) {
    rewind_to_ = store_->SnapshotAt(event.revision).value_or(nullptr);
  } else {
    return;
  }
  target_ = event;
}

bool TestClient::OnEvent(const WatchLink& link, RecordEntry event) {
  MutexLock lock(&mutex_);
  if (Down(link.restarts)) return true;
  activity_.Touch(Now());
  const int number = record_.AddEvent(event);
  if (!state_.fault) return true;
  if (!target_ && number == state_.fault->number) TriggerAt(event);
  if (!target_ || target_->resource != event.resource) return true;
  if (state_.fault->fault == ClientFault::kExpiredWatch) return event.revision != target_->revision;
  if (hold_ && Armed(ClientFault::kMissedEvent, event.resource) && event.name == target_->name &&
      event.name_space == target_->name_space && event.revision > target_->revision) {
    Fire();
    EndHold();
  }
  return true;
}

TestClient::Delivery TestClient::DeliveryFor(const WatchLink& link) const {
  MutexLock lock(&mutex_);
  Delivery out;
  out.silent = Down(link.restarts);
  if (hold_ && hold_->resource == link.resource) out.held_after = hold_->after;
  if (state_.fired && state_.fault->fault == ClientFault::kMissedEvent &&
      target_->resource == link.resource) {
    out.missed = target_;
  }
  return out;
}

}  // namespace skiff::apiserver
