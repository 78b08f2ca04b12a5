#include "store/etcd/etcd_store.h"

#include <atomic>
#include <optional>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "api/shared_parts.h"
#include "base/notification.h"
#include "base/run_on_loop.h"
#include "base/shared_slot.h"
#include "base/status.h"
#include "store/etcd/election.h"
#include "store/etcd/read_barriers.h"
#include "store/etcd/write_queue.h"
#include "store/history.h"
#include "store/member_note.h"
#include "store/txn_codec.h"

namespace skiff::store::etcd {
namespace {

constexpr absl::Duration kEtcdTick = absl::Milliseconds(200);
constexpr absl::Duration kResignTimeout = absl::Seconds(1);
constexpr absl::Duration kWatchStall = absl::Seconds(5);
// The first load fails after this many attempts on each endpoint.
constexpr size_t kLoadAttempts = 5;

absl::Status EtcdStoreClosing() { return absl::UnavailableError("the store is closing"); }

absl::Status NoMembersInEtcd() {
  return absl::FailedPreconditionError(
      "this cluster is stored in etcd, so it has no members to change: start or stop servers with "
      "the same --datastore");
}

raft::MemberId IdOfServer(const std::string& name) { return std::hash<std::string>()(name) | 1; }

class EtcdStore final : public Store, private Mirror::Listener {
 public:
  EtcdStore(EtcdStoreOptions options, UvExecutor* loop, Logger logger, Metrics* metrics)
      : options_(std::move(options)),
        loop_(loop),
        commits_(metrics->Counter("skiff_store_transactions_total", "Transactions applied.")),
        revision_gauge_(metrics->Gauge("skiff_store_revision", "The latest revision.")),
        objects_gauge_(metrics->Gauge("skiff_store_objects", "Objects stored.")),
        history_(loop, {options_.store.history_events, options_.store.history_time,
                        options_.store.history_bytes}),
        writes_(loop, options_.where, options_.revision_offset, options_.store.keys,
                [this] { PumpSoon(); }),
        barriers_(options_.where.HeadKey(), [this] { PumpSoon(); }),
        election_(this, loop, options_.server),
        mirror_(std::make_unique<Mirror>(loop, options_.where, std::move(logger),
                                         static_cast<Listener*>(this))) {}
  ~EtcdStore() override { Close(); }
  EtcdStore(const EtcdStore&) = delete;
  EtcdStore& operator=(const EtcdStore&) = delete;

  absl::Status Load() {
    Post([this] {
      mirror_->Connect();
      Tick();
    });
    opened_.WaitForNotification();
    return *open_status_;
  }

  void Close() override {
    if (closing_.exchange(true)) return;
    if (loop_->InLoop()) return CloseOnLoop();
    Notification resigned;
    RunOnLoop(loop_, [&] {
      auto finish = [this, &resigned, done = std::make_shared<bool>(false)] {
        if (!std::exchange(*done, true)) loop_->Post([&resigned] { resigned.Notify(); });
      };
      loop_->PostAfter(kResignTimeout, finish);
      if (!leadership_) return finish();
      election_.Resign(finish);
    });
    resigned.WaitForNotification();
    RunOnLoop(loop_, [this] { CloseOnLoop(); });
    RunOnLoop(loop_, [] {});  // A write of the election may have been posted in between.
  }

  void Commit(Txn txn, CommitDone done) override {
    absl::StatusOr<PendingWrite> write = writes_.Prepare(std::move(txn));
    if (closed_) return std::move(done)(EtcdStoreClosing());
    loop_->Post([this, alive = alive_, write = std::move(write), done = std::move(done)]() mutable {
      if (!*alive) return std::move(done)(EtcdStoreClosing());
      if (!write.ok()) return std::move(done)(write.status());
      write->done = std::move(done);
      writes_.Add(*std::move(write));
      PumpSoon();
    });
  }

  void Barrier(absl::AnyInvocable<void(absl::Status) &&> done) override {
    loop_->Post([this, alive = alive_, done = std::move(done)]() mutable {
      if (!*alive) return std::move(done)(EtcdStoreClosing());
      barriers_.Add(std::move(done), loop_->clock().Monotonic());
      PumpSoon();
    });
  }

  std::shared_ptr<const Snapshot> snapshot() const override { return snapshot_.load(); }
  absl::StatusOr<std::shared_ptr<const Snapshot>> SnapshotAt(uint64_t revision) const override {
    return history_.SnapshotAt(revision);
  }
  absl::StatusOr<std::unique_ptr<Watch>> StartWatch(std::string prefix, uint64_t after,
                                                    WatchSink sink) override {
    return history_.StartWatch(std::move(prefix), after, std::move(sink));
  }
  bool alone() const override { return false; }

  void OnLeadership(std::function<void(bool leads)> listener) override {
    Post([this, listener = std::move(listener)]() mutable {
      leadership_ = std::move(listener);
      leadership_(false);
      election_.Tick();
    });
  }

  void Status(absl::AnyInvocable<void(StoreStatus) &&> done) override {
    loop_->Post([this, alive = alive_, done = std::move(done)]() mutable {
      StoreStatus status;
      status.disk = EtcdStoreClosing();
      std::move(done)(*alive ? CurrentStatus() : status);
    });
  }
  void ChangeMembers(MemberChange /*change*/,
                     absl::AnyInvocable<void(absl::Status) &&> done) override {
    std::move(done)(NoMembersInEtcd());
  }
  void TransferLeadership(raft::MemberId /*to*/,
                          absl::AnyInvocable<void(absl::Status) &&> done) override {
    std::move(done)(NoMembersInEtcd());
  }
  void Restore(const std::shared_ptr<const Snapshot>& /*saved*/) override {
    CheckFailed(__FILE__, __LINE__, "only a store in memory can be restored");
  }

 private:
  void Post(Executor::Task task) {
    loop_->Post([task = std::move(task), alive = alive_]() mutable {
      if (*alive) std::move(task)();
    });
  }

  void PumpSoon() {
    if (!std::exchange(pump_posted_, true)) Post([this] { Pump(); });
  }

  // Watch sinks and callbacks may close the store, so they run here and not inside the mirror.
  void Pump() {
    pump_posted_ = false;
    writes_.Advance(mirror_.get(), machine_);
    barriers_.Advance(mirror_.get());
    Publish();
    RunCallbacks();
    if (*alive_ && leadership_ && leads_ != election_.leads()) {
      leads_ = !leads_;
      leadership_(leads_);
    }
  }

  void Publish() {
    if (!std::exchange(changed_, false)) return;
    const auto state = machine_.snapshot();
    if (loaded_state_ != nullptr) {
      // Clients whose watch ends list again, and must find the new state.
      snapshot_.store(loaded_state_);
      history_.Begin(std::exchange(loaded_state_, nullptr));
    }
    const History::Forgotten forgotten =
        history_.Append(std::exchange(events_, {}), std::exchange(event_bytes_, 0), state);
    for (const Event& event : forgotten.events) event.object->ForgetEncodings();
    snapshot_.store(state);
    revision_gauge_.Set(static_cast<double>(state->revision()));
    objects_gauge_.Set(static_cast<double>(state->tree().size()));
    history_.Deliver();
    FinishOpening(absl::OkStatus());
  }

  void RunCallbacks() {
    WriteQueue::Answers applied = std::exchange(applied_, {});
    commits_.Increment(static_cast<double>(applied.size()));
    for (auto& [done, result] : applied) std::move(done)(std::move(result));
    for (auto& [done, result] : writes_.TakeAnswers()) std::move(done)(std::move(result));
    for (auto& [done, status] : barriers_.TakeAnswers()) std::move(done)(std::move(status));
  }

  void FinishOpening(absl::Status status) {
    if (open_status_) return;
    open_status_ = std::move(status);
    opened_.Notify();
  }

  absl::Status Unreachable() const {
    if (mirror_->connection() != nullptr) {
      return absl::UnavailableError("etcd has not responded in time");
    }
    return absl::UnavailableError(absl::StrCat("cannot reach etcd: ", mirror_->error().message()));
  }

  void Tick() {
    tick_ = loop_->PostAfter(kEtcdTick, [this] { Tick(); });
    const absl::Duration now = loop_->clock().Monotonic();
    const absl::Status why = Unreachable();
    writes_.Expire(now, why);
    if (barriers_.Expire(now, why) && now > last_progress_ + kWatchStall) {
      mirror_->Disconnect(absl::UnavailableError("the watch has stalled"));
    }
    if (leadership_) election_.Tick();
    CompactIfDue(now);
    PumpSoon();
  }

  void CompactIfDue(absl::Duration now) {
    const absl::Duration interval = options_.compaction_interval;
    if (!leads_ || interval <= absl::ZeroDuration() || mirror_->connection() == nullptr) return;
    if (compact_to_ != 0 && now < compacted_at_ + interval) return;
    compacted_at_ = now;
    const uint64_t revision = std::exchange(compact_to_, mirror_->head_revision());
    if (revision == 0) return;
    // The usual error is that somebody else has compacted further.
    mirror_->connection()->Call(kCompactMethod, CompactRequest(revision),
                                [](const absl::StatusOr<std::string>&) {});
  }

  StoreStatus CurrentStatus() const {
    StoreStatus out;
    out.id = IdOfServer(options_.server.substr(0, options_.server.find('_')));
    out.revision = snapshot()->revision();
    if (const std::string name = election_.LeaderName(); !name.empty()) {
      out.leader = IdOfServer(name);
    }
    if (!options_.servers) return out;
    for (const auto& [name, address] : options_.servers(*snapshot())) {
      out.members.push_back(
          {.id = IdOfServer(name), .note = MemberNote(name, address), .voter = true});
    }
    return out;
  }

  void CloseOnLoop() {
    closed_ = true;
    *alive_ = false;
    loop_->Cancel(tick_);
    mirror_.reset();
    writes_.Expire(absl::InfiniteDuration(), EtcdStoreClosing());
    barriers_.Expire(absl::InfiniteDuration(), EtcdStoreClosing());
    Publish();
    RunCallbacks();
    history_.Close(EtcdStoreClosing());
  }

  absl::Status OnPage(bool first, absl::Span<const KeyValue> objects) override {
    if (first) loading_.clear();
    for (const KeyValue& stored : objects) {
      SKIFF_ASSIGN_OR_RETURN(api::MessagePtr message,
                             DecodeValue(stored.key, stored.value, options_.store.keys));
      api::MutableMetaOf(message.get())
          ->set_resource_version(absl::StrCat(stored.mod_revision + options_.revision_offset));
      loading_.emplace_back(std::string(stored.key),
                            api::Object::Packed(api::MakeWithSharedParts(std::move(message))));
    }
    return absl::OkStatus();
  }

  void OnLoaded(uint64_t revision) override {
    machine_.Restore(ObjectTree::FromSorted(std::exchange(loading_, {})),
                     revision + options_.revision_offset);
    loaded_state_ = machine_.snapshot();
    events_.clear();
    changed_ = true;
    writes_.OnReloaded();
    PumpSoon();
  }

  absl::StatusOr<Txn> DecodeChanges(absl::Span<const KeyValue> changes) const {
    Txn out;
    for (const KeyValue& change : changes) {
      Op& op = out.ops.emplace_back(Op::Delete(std::string(change.key)));
      if (change.deleted) continue;
      SKIFF_ASSIGN_OR_RETURN(op.object, DecodeValue(change.key, change.value, options_.store.keys));
    }
    return out;
  }

  absl::Status OnTransaction(uint64_t etcd_revision, absl::string_view head,
                             absl::Span<const KeyValue> changes) override {
    const uint64_t revision = etcd_revision + options_.revision_offset;
    std::optional<PendingWrite> own = writes_.TakeApplied(head);
    Txn decoded;
    if (!own || own->repeats_keys) {
      absl::StatusOr<Txn> txn = DecodeChanges(changes);
      if (!txn.ok() && own) applied_.emplace_back(std::move(own->done), txn.status());
      SKIFF_ASSIGN_OR_RETURN(decoded, std::move(txn));
    }
    machine_.SetRevision(revision - 1);
    if (own) {
      own->txn.preconditions.clear();
      // Watchers on all servers see what etcd has stored; the writer gets a result for each op.
      std::vector<Event> unused;
      TxnResult result = own->repeats_keys
                             ? StateMachine(machine_).Apply(std::move(own->txn), &unused)
                             : machine_.Apply(std::move(own->txn), &events_);
      result.revision = revision;
      applied_.emplace_back(std::move(own->done), std::move(result));
    }
    machine_.Apply(std::move(decoded), &events_);
    machine_.SetRevision(revision);
    for (const KeyValue& change : changes) {
      event_bytes_ += static_cast<int64_t>(change.key.size() + change.value.size());
    }
    changed_ = true;
    return absl::OkStatus();
  }

  void OnProgress() override {
    last_progress_ = loop_->clock().Monotonic();
    PumpSoon();
  }

  void OnDisconnected() override {
    const absl::Status& why = mirror_->error();
    writes_.OnDisconnected(why);
    barriers_.OnDisconnected();
    PumpSoon();
    if (absl::IsFailedPrecondition(why) || absl::IsDataLoss(why)) FinishOpening(why);
    if (++failures_ >= kLoadAttempts * options_.where.endpoints.size()) {
      FinishOpening(Unreachable());
    }
  }

  const EtcdStoreOptions options_;
  UvExecutor* const loop_;
  prometheus::Counter& commits_;
  prometheus::Gauge& revision_gauge_;
  prometheus::Gauge& objects_gauge_;
  StateMachine machine_;
  History history_;
  SharedSlot<Snapshot> snapshot_;
  WriteQueue writes_;
  ReadBarriers barriers_;
  Election election_;
  std::unique_ptr<Mirror> mirror_;  // Null once closed.

  std::vector<std::pair<std::string, api::ObjectPtr>> loading_;
  // What the next Pump publishes.
  bool changed_ = false;
  std::shared_ptr<const TreeSnapshot> loaded_state_;
  std::vector<Event> events_;
  int64_t event_bytes_ = 0;
  WriteQueue::Answers applied_;

  std::function<void(bool)> leadership_;
  bool leads_ = false;
  uint64_t compact_to_ = 0;
  absl::Duration compacted_at_;
  absl::Duration last_progress_;
  Executor::TimerId tick_ = 0;
  bool pump_posted_ = false;
  size_t failures_ = 0;
  std::optional<absl::Status> open_status_;
  Notification opened_;
  std::atomic<bool> closing_ = false;
  std::atomic<bool> closed_ = false;
  // Tasks on the loop check it, since they may run after this object is gone.
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace

absl::StatusOr<std::unique_ptr<Store>> OpenEtcdStore(EtcdStoreOptions options, UvExecutor* loop,
                                                     Logger logger, Metrics* metrics) {
  auto store = std::make_unique<EtcdStore>(std::move(options), loop, std::move(logger), metrics);
  SKIFF_RETURN_IF_ERROR(store->Load());
  return std::unique_ptr<Store>(std::move(store));
}

}  // namespace skiff::store::etcd
