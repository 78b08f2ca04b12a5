#include "scheduler/commit_batcher.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/status.h"
#include "client/commit_in_steps.h"

namespace skiff::scheduler {
namespace {

// A burst neither waits for one giant transaction nor pays an fsync for each write.
constexpr size_t kWritesPerTransaction = 256;
// A rejected transaction is split into this many, so that a write is tried at most three times.
constexpr size_t kSplitInto = 16;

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
  if (requests.size() == 1 && requests[0].writes.size() == 1) {
    writes = std::move(requests[0].writes);
  } else {
    writes.reserve(requests.size());
    for (Request& request : requests) {
      for (const client::Write& write : request.writes)
        writes.push_back(client::CopyOfWrite(write));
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
  if (requests.size() == 1) {
    Request& request = requests[0];
    if (request.writes.empty() || !client::IsTooLarge(result.status())) {
      return std::move(request.done)(std::move(result));
    }
    return client::CommitInSteps(
        client_, loop_, std::move(request.writes), {.wanted = [alive = alive_] { return *alive; }},
        [done = std::move(request.done)](absl::Status status, client::WriteResult written) mutable {
          if (!status.ok()) return std::move(done)(std::move(status));
          std::move(done)(std::move(written));
        });
  }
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
