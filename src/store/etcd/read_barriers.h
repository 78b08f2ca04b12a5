// Linearizable reads. Every write sets the head key, so a mirror that has reached the head's
// current revision shows every acknowledged write. Barriers that wait together share one read.
//
// Threads: the loop's.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "store/etcd/mirror.h"

namespace skiff::store::etcd {

class ReadBarriers {
 public:
  using Done = absl::AnyInvocable<void(absl::Status) &&>;

  // `on_reply` is called when Advance may have more to do.
  ReadBarriers(std::string head_key, std::function<void()> on_reply)
      : head_key_(std::move(head_key)), on_reply_(std::move(on_reply)) {}

  void Add(Done done, absl::Duration now);
  void Advance(Mirror* mirror);
  void OnDisconnected();
  // Fails the barriers whose deadline is before `now`. Returns whether one of them was waiting for
  // the watch rather than for its read.
  bool Expire(absl::Duration now, const absl::Status& why);

  using Answers = std::vector<std::pair<Done, absl::Status>>;
  Answers TakeAnswers() { return std::exchange(answers_, {}); }

 private:
  struct Waiting {
    Done done;
    absl::Duration deadline;
    uint64_t number = 0;
    uint64_t head = 0;  // The revision to reach; 0 until it has been read.
  };

  const std::string head_key_;
  const std::function<void()> on_reply_;
  std::deque<Waiting> waiting_;
  uint64_t last_number_ = 0;
  bool reading_ = false;
  Answers answers_;
};

}  // namespace skiff::store::etcd
