#include "store/etcd/write_queue.h"

#include <algorithm>
#include <tuple>

#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "api/errors.h"
#include "base/status.h"
#include "store/txn_codec.h"

namespace skiff::store::etcd {
namespace {

using WriteState = PendingWrite::State;

constexpr char kLockValue[] = "locked";
constexpr absl::Duration kLockTimeout = absl::Seconds(2);
constexpr absl::Duration kWriteTimeout = absl::Seconds(10);
constexpr size_t kMaxQueuedBytes = 64 << 20;
// Only this many of the oldest writes are active. etcd's HTTP/2 server allows 250 streams.
constexpr size_t kActiveWrites = 200;

bool ChangesNothing(const Txn& txn, const StateMachine& machine) {
  return std::none_of(txn.ops.begin(), txn.ops.end(), [&machine](const Op& op) {
    return op.object != nullptr || machine.Contains(op.key);
  });
}

bool TouchesAny(const Txn& txn, const absl::flat_hash_set<absl::string_view>& keys) {
  const auto listed = [&keys](const auto& each) { return keys.contains(each.key); };
  return std::any_of(txn.ops.begin(), txn.ops.end(), listed) ||
         std::any_of(txn.preconditions.begin(), txn.preconditions.end(), listed);
}

absl::Status UnknownOutcome(absl::string_view why) {
  return absl::DeadlineExceededError(
      absl::StrCat("etcd has not confirmed the write, and it may yet be done: ", why));
}

}  // namespace

WriteQueue::WriteQueue(UvExecutor* loop, const Location& where, uint64_t revision_offset,
                       SecretKeys keys, std::function<void()> on_reply)
    : loop_(loop),
      head_key_(where.HeadKey()),
      object_prefix_(where.ObjectPrefix()),
      revision_offset_(revision_offset),
      keys_(std::move(keys)),
      head_prefix_(absl::StrCat(absl::Hex(Rng::FromSystem().Next()), ":")),
      on_reply_(std::move(on_reply)) {}

wire::Compare WriteQueue::CompareOf(const Precondition& precondition) const {
  const std::string key = object_prefix_ + precondition.key;
  if (precondition.kind == Precondition::Kind::kAbsent) return IfAbsent(key);
  if (precondition.kind == Precondition::Kind::kExists) return IfPresent(key);
  // An absent key compares as modified at revision 0, and no key was modified at revision 1.
  const uint64_t revision = std::max(precondition.revision, revision_offset_ + 1);
  return IfModifiedAt(key, revision - revision_offset_);
}

absl::StatusOr<PendingWrite> WriteQueue::Prepare(Txn txn) const {
  absl::flat_hash_map<absl::string_view, const Op*> last;
  for (const Op& op : txn.ops) {
    SKIFF_RETURN_IF_ERROR(CheckKeyOf(op));
    last[op.key] = &op;
  }
  std::vector<wire::RequestOp> ops;
  for (const Op& op : txn.ops) {
    if (last.at(op.key) != &op) continue;
    const std::string key = object_prefix_ + op.key;
    ops.push_back(op.object == nullptr ? DeleteOp(key)
                                       : PutOp(key, EncodeValue(op.key, *op.object, keys_)));
  }
  std::vector<wire::Compare> compares;
  absl::flat_hash_set<std::tuple<Precondition::Kind, absl::string_view, uint64_t>> seen;
  for (const Precondition& each : txn.preconditions) {
    if (seen.emplace(each.kind, each.key, each.revision).second) {
      compares.push_back(CompareOf(each));
    }
  }

  PendingWrite out;
  out.repeats_keys = ops.size() != txn.ops.size();
  out.large = std::max(ops.size(), compares.size()) >= kMaxTxnOps;  // The head key takes one.
  if (out.large) {
    compares.clear();
    ops = NestOps(std::move(ops));
  }
  TxnRequest request;
  for (wire::Compare& compare : compares) request.If(std::move(compare));
  for (wire::RequestOp& op : ops) request.Then(std::move(op));
  out.request = request.Serialize();
  out.txn = std::move(txn);
  return out;
}

void WriteQueue::Add(PendingWrite write) {
  if (bytes_ >= kMaxQueuedBytes) {
    answers_.emplace_back(
        std::move(write.done),
        api::TooManyRequests(absl::StrCat(kMaxQueuedBytes >> 20,
                                          " MiB of writes wait for etcd; this one was not done: "
                                          "try again in a moment"),
                             /*retry_after_seconds=*/1));
    return;
  }
  bytes_ += write.request.size();
  write.deadline = loop_->clock().Monotonic() + kWriteTimeout;
  writes_.emplace(next_number_++, std::move(write));
}

WriteQueue::Writes::iterator WriteQueue::Answer(Writes::iterator write,
                                                absl::StatusOr<TxnResult> result) {
  bytes_ -= write->second.request.size();
  answers_.emplace_back(std::move(write->second.done), std::move(result));
  return writes_.erase(write);
}

std::string WriteQueue::HeadValue(uint64_t number) const {
  return absl::StrCat(head_prefix_, number);
}

bool WriteQueue::MustWaitForLock(const Mirror& mirror) {
  if (mirror.head() != kLockValue) return false;
  const absl::Duration now = loop_->clock().Monotonic();
  if (lock_revision_ != mirror.head_revision()) lock_seen_ = now;
  lock_revision_ = mirror.head_revision();
  return now < lock_seen_ + kLockTimeout;
}

// etcd may reorder concurrent calls, so a write waits for the earlier writes of its keys.
void WriteQueue::Advance(Mirror* mirror, const StateMachine& machine) {
  if (mirror->connection() == nullptr) return;
  const bool locked = MustWaitForLock(*mirror);
  absl::flat_hash_set<absl::string_view> busy;
  size_t active = 0;
  for (auto it = writes_.begin(); it != writes_.end() && active < kActiveWrites;) {
    auto& [number, write] = *it;
    const bool checks = write.state == WriteState::kChecking || write.state == WriteState::kLocked;
    if (checks && mirror->head_revision() >= write.head) {
      if (std::optional<TxnResult> result = Check(number, &write, mirror, machine)) {
        it = Answer(it, *std::move(result));
        continue;
      }
    }
    const bool blocked = write.large ? active > 0 : TouchesAny(write.txn, busy);
    if (write.state == WriteState::kQueued && !locked && !blocked) {
      Start(number, &write, mirror, machine);
    }
    if (write.large) return;
    for (const Op& op : write.txn.ops) busy.insert(op.key);
    ++active;
    ++it;
  }
}

// The mirror has reached a revision that was current during the write, so its state decides.
std::optional<TxnResult> WriteQueue::Check(uint64_t number, PendingWrite* write, Mirror* mirror,
                                           const StateMachine& machine) {
  const bool locked = write->state == WriteState::kLocked;
  const std::optional<size_t> failed = machine.FailedPrecondition(write->txn);
  if (!failed && !ChangesNothing(write->txn, machine)) {
    write->state = locked ? WriteState::kSent : WriteState::kQueued;
    if (!locked) return std::nullopt;
    TxnRequest request;
    request.If(IfModifiedAt(head_key_, write->head)).Then(PutOp(head_key_, HeadValue(number)));
    Send(number, write->request, std::move(request), mirror);
    return std::nullopt;
  }
  if (locked) Unlock(*write, mirror);
  TxnResult result;
  result.applied = !failed;
  result.failed_precondition = failed.value_or(0);
  result.revision = machine.revision();
  if (result.applied) result.objects.resize(write->txn.ops.size());
  return result;
}

void WriteQueue::Unlock(const PendingWrite& write, Mirror* mirror) const {
  TxnRequest request;
  request.If(IfModifiedAt(head_key_, write.head)).Then(PutOp(head_key_, ""));
  mirror->connection()->Call(kTxnMethod, request.Serialize(),
                             [](const absl::StatusOr<std::string>&) {});
}

void WriteQueue::Start(uint64_t number, PendingWrite* write, Mirror* mirror,
                       const StateMachine& machine) {
  TxnRequest request;
  write->state = write->large ? WriteState::kLocking : WriteState::kSent;
  if (ChangesNothing(write->txn, machine)) {
    // This condition is false, so the call only reads the head and takes no revision.
    request.If(IfModifiedAt(head_key_, 1));
    return Send(number, "", std::move(request), mirror);
  }
  const bool lock_expired = mirror->head() == kLockValue;
  request.If(lock_expired ? IfModifiedAt(head_key_, mirror->head_revision())
                          : IfPresentWithout(head_key_, kLockValue));
  request.Then(PutOp(head_key_, write->large ? kLockValue : HeadValue(number)));
  Send(number, write->large ? absl::string_view() : write->request, std::move(request), mirror);
}

void WriteQueue::Send(uint64_t number, absl::string_view prepared, TxnRequest request,
                      Mirror* mirror) {
  request.Else(GetOp(head_key_));
  mirror->connection()->Call(kTxnMethod, absl::StrCat(prepared, request.Serialize()),
                             [this, number, mirror](const absl::StatusOr<std::string>& reply) {
                               OnReply(number, reply, mirror);
                             });
}

void WriteQueue::OnReply(uint64_t number, const absl::StatusOr<std::string>& reply,
                         Mirror* mirror) {
  const auto found = writes_.find(number);
  if (found == writes_.end()) return;
  PendingWrite& write = found->second;
  const bool locking = write.state == WriteState::kLocking;
  const absl::StatusOr<Response> response = reply.ok() ? ParseTxnResponse(*reply) : reply.status();
  if (response.ok() && response->succeeded) {
    write.state = locking ? WriteState::kLocked : WriteState::kCommitted;
    write.head = response->revision;
    if (!locking) return;
  } else if (response.ok()) {
    write.state = WriteState::kChecking;
    write.head = response->values.empty() ? response->revision : response->values[0].mod_revision;
  } else if (const absl::Status refusal = RefusalOf(response.status()); !refusal.ok()) {
    if (write.large && !locking && mirror->connection() != nullptr) Unlock(write, mirror);
    Answer(found, refusal);
  } else if (locking) {
    write.state = WriteState::kQueued;
    return;  // The next tick retries, so that an etcd without a leader is not flooded.
  } else {
    Answer(found, UnknownOutcome(response.status().message()));
  }
  on_reply_();
}

std::optional<PendingWrite> WriteQueue::TakeApplied(absl::string_view head) {
  uint64_t number = 0;
  if (!absl::ConsumePrefix(&head, head_prefix_) || !absl::SimpleAtoi(head, &number)) {
    return std::nullopt;
  }
  auto node = writes_.extract(number);
  if (node.empty()) return std::nullopt;
  bytes_ -= node.mapped().request.size();
  return std::move(node.mapped());
}

void WriteQueue::OnDisconnected(const absl::Status& why) {
  for (auto it = writes_.begin(); it != writes_.end();) {
    WriteState& state = it->second.state;
    if (state == WriteState::kLocking) state = WriteState::kQueued;
    it = state == WriteState::kSent ? Answer(it, UnknownOutcome(why.message())) : std::next(it);
  }
}

void WriteQueue::OnReloaded() {
  for (auto it = writes_.begin(); it != writes_.end();) {
    if (it->second.state == WriteState::kCommitted) {
      it = Answer(it, UnknownOutcome("this server had to load all objects again"));
    } else {
      (it++)->second.state = WriteState::kQueued;
    }
  }
}

void WriteQueue::Expire(absl::Duration now, const absl::Status& why) {
  while (!writes_.empty() && writes_.begin()->second.deadline < now) {
    const WriteState state = writes_.begin()->second.state;
    const bool sent = state == WriteState::kSent || state == WriteState::kCommitted;
    Answer(writes_.begin(), sent ? UnknownOutcome(why.message()) : why);
  }
}

}  // namespace skiff::store::etcd
