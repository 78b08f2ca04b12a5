// One client under test. It records the client's requests and events, and decides at which of them
// the armed fault happens. The transports (test_hooks.h, test_watch.h) carry out the decisions.
//
// Threads: any. Nothing blocks.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "apiserver/testing/client_activity.h"
#include "apiserver/testing/client_record.h"
#include "base/executor.h"
#include "base/mutex.h"
#include "store/store.h"

namespace skiff::apiserver {

class TestClient : public std::enable_shared_from_this<TestClient> {
 public:
  // `timers` runs in real time. `store` must stay open while the client has watches or requests.
  TestClient(std::string name, bool in_process, store::Store* store, Executor* timers);

  const std::string& name() const { return name_; }
  bool in_process() const { return in_process_; }
  ClientSettings settings() const;
  void Configure(ClientSettings settings);

  // ---- for the test ----

  struct State {
    bool crashed = false;
    int restarts = 0;
    std::optional<FaultPoint> fault;
    bool fired = false;
    bool behind = false;  // Events are held back now, or were when a settle returned.
  };
  State state() const;
  ClientRecord record() const;
  // Ends the current fault, clears the record and arms `fault`.
  void Arm(std::optional<FaultPoint> fault);
  // The same for a cluster that is restored, where a crash is forgotten too.
  void Reset(std::optional<FaultPoint> fault);
  // Leaves every request unanswered until Restart or Reset.
  void Stop();
  // The program starts again. The requests and watches of its predecessor get no more answers.
  void Restart();
  // These return whether they had anything to do. The first delivers all held events, and the
  // second only those of a stale read. The third crashes the client for stale-read:RESOURCE:N.
  bool ReleaseEvents();
  bool EndStaleReads();
  bool Rewind();
  // Held events have no time limit while the test waits for the cluster to settle.
  void SetSettling(bool settling);
  // See ClientActivity. A crashed client is busy if it is `supervised`, and so will be restarted.
  // One that has `exited` is not starting any more.
  std::string Busy(bool supervised, bool exited) const;
  absl::Duration SilentFor() const;
  void Touch();
  void MarkIdle();

  // ---- for requests ----

  struct Ticket {
    int restarts = 0;
    uint64_t revision = 0;    // Of the store when the request arrived.
    bool recorded = false;    // It is not a background request.
    bool begins_lag = false;  // It is the write of a stale-read fault, if it succeeds.
  };
  enum class Reply { kSend, kTimeout, kNone };
  // Returns nothing if the client has crashed. `request` has no resource for paths such as /apis.
  std::optional<Ticket> BeginRequest(const RecordEntry& request);
  // Call it once for each ticket, with the code set, or 0 if there was no response.
  Reply EndRequest(const Ticket& ticket, RecordEntry request);
  // Returns the old state from which to answer a read, or null for the current one. `from_cache`:
  // the request has resourceVersion=0.
  std::shared_ptr<const store::Snapshot> StaleState(const std::string& resource, bool from_cache);

  // ---- for watches ----

  struct WatchLink {
    std::string resource;
    std::function<void()> on_release;  // Called on any thread, under this object's lock.
    int restarts = 0;
  };
  // Returns false if the revision has expired. `link` stays valid until CloseWatch.
  bool OpenWatch(WatchLink* link, RecordEntry request);
  void CloseWatch(WatchLink* link);
  // A watch of the resource was ended on purpose, so the client is busy until it has a new one.
  void ExpectWatch(const std::string& resource);
  // Records an event. Returns false if the watch must expire instead of delivering it.
  bool OnEvent(const WatchLink& link, RecordEntry event);
  struct Delivery {
    bool silent = false;                 // The client has crashed.
    std::optional<uint64_t> held_after;  // Later revisions must wait.
    std::optional<RecordEntry> missed;   // This event is to be merged into the next of its object.
  };
  Delivery DeliveryFor(const WatchLink& link) const;

 private:
  // Holds back the events of one resource.
  struct Hold {
    std::string resource;
    uint64_t after = 0;
    std::shared_ptr<const store::Snapshot> stale = nullptr;  // Null for a missed event.
    int requests = 0;
  };

  bool Down(int restarts) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  bool Armed(ClientFault fault, const std::string& resource) const
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  bool IsStale(const std::string& resource, bool from_cache) const
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Fire() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Note(std::string text) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void BeginHold(Hold hold) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  bool EndHold() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void CheckHoldAfter(absl::Duration delay) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void CheckHold();
  void TriggerAt(const RecordEntry& event) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  absl::Duration Now() const { return timers_->clock().Monotonic(); }

  const std::string name_;
  const bool in_process_;
  store::Store* const store_;
  Executor* const timers_;

  mutable Mutex mutex_;
  ClientSettings settings_ ABSL_GUARDED_BY(mutex_);
  ClientRecord record_ ABSL_GUARDED_BY(mutex_);
  ClientActivity activity_ ABSL_GUARDED_BY(mutex_);
  State state_ ABSL_GUARDED_BY(mutex_);
  bool stopped_ ABSL_GUARDED_BY(mutex_) = false;
  int settling_ ABSL_GUARDED_BY(mutex_) = 0;
  std::set<WatchLink*> watches_ ABSL_GUARDED_BY(mutex_);
  std::optional<Hold> hold_ ABSL_GUARDED_BY(mutex_);
  absl::Duration hold_renewed_ ABSL_GUARDED_BY(mutex_);
  Executor::TimerId hold_timer_ ABSL_GUARDED_BY(mutex_) = 0;
  std::optional<RecordEntry> target_ ABSL_GUARDED_BY(mutex_);  // The event of the fault's point.
  std::shared_ptr<const store::Snapshot> rewind_to_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace skiff::apiserver
