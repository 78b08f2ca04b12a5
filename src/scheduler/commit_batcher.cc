#include "scheduler/commit_batcher.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/status.h"

namespace skiff::scheduler {
namespace {

// A burst neither waits for one giant transaction nor pays an fsync for each write.
constexpr size_t kWritesPerTransaction = 256;
// A rejected transaction is split into this many, so that a write is tried at most three times.
constexpr size_t kSplitInto = 16;

client::Write CopyOfWrite(const client::Write& write) {
  api::MessagePtr object;
  if (write.object != nullptr) {
    object.reset(write.object->New());
    object->CopyFrom(*write.object);
  }
  return {write.verb,
          write.resource,
          write.name_space,
          write.name,
          write.subresource,
          std::move(object),
          write.uid,
          write.if_revision,
          write.grace_period_seconds,
          write.propagation_policy,
          write.admitted,
          write.manager,
          write.user};
}

}  // namespace

void CommitBatcher::Commit(std::vector<client::Write> writes, Executor* reply_on,
                           client::Callback<client::WriteResult> done) {
  SKIFF_CHECK(reply_on == loop_);
  if (collected_.empty()) {
    loop_->Post([this, alive = alive_] {
      if (*alive) Flush();
    });
  }
  collected_writes_ += writes.size();
  collected_.push_back({std::move(writes), std::move(done)});
  if (collected_writes_ >= kWritesPerTransaction) Flush();
}

void CommitBatcher::Flush() {
  collected_writes_ = 0;
  if (!collected_.empty()) Send(std::exchange(collected_, {}));
}

void CommitBatcher::Cancel() {
  *std::exchange(alive_, std::make_shared<bool>(true)) = false;
  collected_.clear();
  collected_writes_ = 0;
}

void CommitBatcher::Send(std::vector<Request> requests) {
  std::vector<client::Write> writes;
  if (requests.size() == 1) {
    writes = std::move(requests[0].writes);
  } else {
    writes.reserve(requests.size());
    for (Request& request : requests) {
      for (const client::Write& write : request.writes) writes.push_back(CopyOfWrite(write));
    }
  }
  client_->Commit(std::move(writes), loop_,
                  [this, alive = alive_, requests = std::move(requests)](
                      absl::StatusOr<client::WriteResult> result) mutable {
                    if (*alive) OnCommitted(std::move(requests), std::move(result));
                  });
}

void CommitBatcher::OnCommitted(std::vector<Request> requests,
                                absl::StatusOr<client::WriteResult> result) {
  if (requests.size() == 1) return std::move(requests[0].done)(std::move(result));
  if (result.ok()) {
    auto objects = std::make_move_iterator(result->objects.begin());
    for (Request& request : requests) {
      const auto end = objects + std::ssize(request.writes);
      std::move(request.done)(client::WriteResult{result->revision, {objects, end}});
      objects = end;
    }
  } else if (absl::IsUnavailable(result.status())) {
    // No single write is at fault, and the transaction may yet be applied.
    for (Request& request : requests) std::move(request.done)(result.status());
  } else {
    const auto part = static_cast<ptrdiff_t>((requests.size() + kSplitInto - 1) / kSplitInto);
    const auto all = std::make_move_iterator(requests.begin());
    for (ptrdiff_t i = 0; i < std::ssize(requests); i += part) {
      Send({all + i, all + std::min(i + part, std::ssize(requests))});
    }
  }
}

}  // namespace skiff::scheduler
