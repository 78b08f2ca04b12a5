// This server's transactions, from Commit until they are answered.
//
// A transaction is sent as one etcd transaction, and is answered when the watch delivers it. If its
// conditions fail in etcd, the state machine says which one, once it has caught up.
//
// etcd limits a transaction to 128 conditions. A larger one first sets the head key to a lock
// value, which makes other writers wait. Its conditions are then checked here, and it is sent on
// the one condition that the head is unchanged. Safety does not depend on the lock, so other
// writers ignore it after a while.
//
// Threads: the loop's, except for Prepare.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "store/etcd/mirror.h"
#include "store/proposals.h"
#include "store/state_machine.h"

namespace skiff::store::etcd {

struct PendingWrite {
  enum class State : uint8_t {
    kQueued,
    kSent,       // The outcome is unknown.
    kCommitted,  // etcd has applied it, and the watch will deliver it.
    kChecking,   // It was not applied. It is checked when the mirror has reached `head`.
    kLocking,
    kLocked,  // It has the lock, and is checked and sent when the mirror has reached `head`.
  };
  Txn txn;
  CommitDone done;
  std::string request;  // A serialized TxnRequest, without what concerns the head key.
  bool large = false;
  bool repeats_keys = false;  // etcd gets only the last operation on each key.
  State state = State::kQueued;
  uint64_t head = 0;
  absl::Duration deadline;
};

class WriteQueue {
 public:
  // `on_reply` is called when Advance may have more to do.
  WriteQueue(UvExecutor* loop, const Location& where, uint64_t revision_offset, SecretKeys keys,
             std::function<void()> on_reply);

  // Encodes a transaction. kInvalidArgument: an object does not belong under its key.
  absl::StatusOr<PendingWrite> Prepare(Txn txn) const;
  void Add(PendingWrite write);

  // Sends and checks the writes that can make progress.
  void Advance(Mirror* mirror, const StateMachine& machine);
  // Removes the write that has given this value to the head key, if it is this server's.
  std::optional<PendingWrite> TakeApplied(absl::string_view head);
  // Fails the writes that may have been applied without the watch delivering them.
  void OnDisconnected(const absl::Status& why);
  void OnReloaded();
  // Fails the writes whose deadline is before `now`.
  void Expire(absl::Duration now, const absl::Status& why);

  // The caller runs the callbacks, which may close the store.
  using Answers = std::vector<std::pair<CommitDone, absl::StatusOr<TxnResult>>>;
  Answers TakeAnswers() { return std::exchange(answers_, {}); }

 private:
  using Writes = std::map<uint64_t, PendingWrite>;
  wire::Compare CompareOf(const Precondition& precondition) const;
  std::optional<TxnResult> Check(uint64_t number, PendingWrite* write, Mirror* mirror,
                                 const StateMachine& machine);
  void Start(uint64_t number, PendingWrite* write, Mirror* mirror, const StateMachine& machine);
  // Sends the serialized request `prepared` and `request` as one transaction.
  void Send(uint64_t number, absl::string_view prepared, TxnRequest request, Mirror* mirror);
  void Unlock(const PendingWrite& write, Mirror* mirror) const;
  void OnReply(uint64_t number, const absl::StatusOr<std::string>& reply, Mirror* mirror);
  bool MustWaitForLock(const Mirror& mirror);
  std::string HeadValue(uint64_t number) const;
  Writes::iterator Answer(Writes::iterator write, absl::StatusOr<TxnResult> result);

  UvExecutor* const loop_;
  const std::string head_key_;
  const std::string object_prefix_;
  const uint64_t revision_offset_;
  const SecretKeys keys_;
  const std::string head_prefix_;  // Random, and so unique to this process.
  const std::function<void()> on_reply_;
  Writes writes_;
  uint64_t next_number_ = 1;
  size_t bytes_ = 0;
  uint64_t lock_revision_ = 0;  // Of the last lock that was seen, and when it was first seen.
  absl::Duration lock_seen_;
  Answers answers_;
};

}  // namespace skiff::store::etcd
