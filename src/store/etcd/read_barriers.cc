#include "store/etcd/read_barriers.h"

namespace skiff::store::etcd {
namespace {

constexpr absl::Duration kBarrierTimeout = absl::Seconds(8);

}  // namespace

void ReadBarriers::Add(Done done, absl::Duration now) {
  waiting_.push_back({std::move(done), now + kBarrierTimeout, ++last_number_});
}

void ReadBarriers::Advance(Mirror* mirror) {
  if (mirror->connection() == nullptr) return;
  while (!waiting_.empty() && waiting_.front().head != 0 &&
         waiting_.front().head <= mirror->head_revision()) {
    answers_.emplace_back(std::move(waiting_.front().done), absl::OkStatus());
    waiting_.pop_front();
  }
  if (reading_ || waiting_.empty() || waiting_.back().head != 0) return;
  reading_ = true;
  const auto on_head = [this, mirror,
                        last = last_number_](const absl::StatusOr<std::string>& reply) {
    reading_ = false;
    const auto response = reply.ok() ? ParseRangeResponse(*reply) : reply.status();
    if (!response.ok()) return mirror->Disconnect(response.status());
    if (response->values.empty()) return mirror->Disconnect(absl::NotFoundError("no head key"));
    for (Waiting& each : waiting_) {
      if (each.head == 0 && each.number <= last) each.head = response->values[0].mod_revision;
    }
    on_reply_();
  };
  mirror->connection()->Call(kRangeMethod, GetRequest(head_key_), on_head);
}

void ReadBarriers::OnDisconnected() {
  reading_ = false;
  for (Waiting& each : waiting_) each.head = 0;
}

bool ReadBarriers::Expire(absl::Duration now, const absl::Status& why) {
  bool stalled = false;
  while (!waiting_.empty() && waiting_.front().deadline < now) {
    stalled = stalled || waiting_.front().head != 0;
    answers_.emplace_back(std::move(waiting_.front().done), why);
    waiting_.pop_front();
  }
  return stalled;
}

}  // namespace skiff::store::etcd
