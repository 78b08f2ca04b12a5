#include "apiserver/flow/seat_pool.h"

#include <algorithm>
#include <list>
#include <set>
#include <tuple>
#include <unordered_map>
#include <utility>

namespace skiff::apiserver {
namespace {

// How often levels lend and borrow seats, as in Kubernetes.
constexpr absl::Duration kBorrowingPeriod = absl::Seconds(10);
// This fraction of a level is kept for flows that occupy no seat. Otherwise one flow's requests to
// a slow webhook would block the level for as long as they take.
constexpr int64_t kReserveDivisor = 10;
// One request occupies at most this fraction of its level.
constexpr int64_t kWidthDivisor = 4;

int64_t PercentOfSeats(int64_t seats, int64_t percent) { return (seats * percent + 50) / 100; }

}  // namespace

class SeatPool::Level {
 public:
  LevelLimits limits;
  int64_t nominal = 0;
  int64_t limit = 0;        // The nominal seats and the borrowed ones.
  int64_t peak_demand = 0;  // Seats, occupied or waited for, in this period.
  int64_t last_demand = 0;  // The same in the previous period.
  prometheus::Gauge* nominal_gauge = nullptr;
  prometheus::Gauge* limit_gauge = nullptr;

  int64_t demand() const { return occupied_ + waiting_seats_; }

  Outcome Add(Ticket* ticket) {
    ticket->seats = std::min(ticket->seats, std::max<int64_t>(1, limit / kWidthDivisor));
    Change(ticket->flow, [&](Flow& flow) { flow.waiting.push_back(ticket); });
    ++waiting_;
    waiting_seats_ += ticket->seats;
    Dispatch(ticket);
    const bool fits =
        ticket->granted || (waiting_ <= limits.level_queue_length &&
                            flows_[ticket->flow].waiting.size() <= limits.flow_queue_length);
    if (!fits) {
      Remove(ticket);
      return limits.level_queue_length == 0 ? Outcome::kConcurrencyLimit : Outcome::kQueueFull;
    }
    peak_demand = std::max(peak_demand, demand());
    return ticket->granted ? Outcome::kGranted : Outcome::kQueued;
  }

  void Remove(Ticket* ticket) {
    Change(ticket->flow, [&](Flow& flow) {
      if (ticket->granted) {
        flow.seats -= ticket->seats;
        occupied_ -= ticket->seats;
        return;
      }
      flow.waiting.remove(ticket);
      --waiting_;
      waiting_seats_ -= ticket->seats;
    });
    Dispatch();
  }

  // Grants seats while they last. The caller of `arriving` needs no callback.
  void Dispatch(const Ticket* arriving = nullptr) {
    while (!order_.empty()) {
      const uint64_t id = std::get<2>(*order_.begin());
      Ticket* const ticket = flows_[id].waiting.front();
      if (!HasRoom(flows_[id], *ticket)) return;
      Change(id, [&](Flow& flow) {
        flow.waiting.pop_front();
        flow.seats += ticket->seats;
        flow.sequence = ++sequence_;
      });
      --waiting_;
      waiting_seats_ -= ticket->seats;
      occupied_ += ticket->seats;
      ticket->granted = true;
      if (ticket != arriving) ticket->on_granted();
    }
  }

 private:
  struct Flow {
    std::list<Ticket*> waiting;
    int64_t seats = 0;
    uint64_t sequence = 0;  // When it appeared or was last served. It breaks ties.
  };

  // As in Kubernetes, a level without seats still runs one request at a time.
  bool HasRoom(const Flow& flow, const Ticket& ticket) const {
    if (limits.exempt || occupied_ == 0) return true;
    const bool reserves = flow.seats > 0 && ticket.distinguished;
    return occupied_ + ticket.seats <= limit - (reserves ? limit / kReserveDivisor : 0);
  }

  // Changes a flow, and keeps order_ and flows_ consistent with it.
  void Change(uint64_t id, absl::FunctionRef<void(Flow&)> change) {
    const auto [entry, added] = flows_.try_emplace(id);
    Flow& flow = entry->second;
    if (added) flow.sequence = ++sequence_;
    if (!flow.waiting.empty()) order_.erase({flow.seats, flow.sequence, id});
    change(flow);
    if (!flow.waiting.empty()) {
      order_.emplace(flow.seats, flow.sequence, id);
    } else if (flow.seats == 0) {
      flows_.erase(entry);
    }
  }

  std::unordered_map<uint64_t, Flow> flows_;
  std::set<std::tuple<int64_t, uint64_t, uint64_t>> order_;  // Waiting flows: seats, sequence, ID.
  int64_t occupied_ = 0;
  size_t waiting_ = 0;
  int64_t waiting_seats_ = 0;
  uint64_t sequence_ = 0;
};

void SeatPool::Configure(absl::FunctionRef<std::vector<LevelLimits>()> read) {
  const MutexLock lock(&mutex_);
  const std::vector<LevelLimits> all = read();
  int64_t shares = 0;
  for (const LevelLimits& limits : all) shares += limits.shares;
  shares = std::max<int64_t>(shares, 1);
  auto previous = std::exchange(levels_, {});
  for (const LevelLimits& limits : all) {
    auto known = previous.extract(limits.name);
    const auto level = known.empty() ? std::make_shared<Level>() : known.mapped();
    level->limits = limits;
    level->nominal = (kServerSeats * limits.shares + shares - 1) / shares;
    level->nominal_gauge = &metrics_->Gauge("apiserver_flowcontrol_nominal_limit_seats",
                                            "Seats of a priority level before borrowing.",
                                            {{"priority_level", limits.name}});
    level->limit_gauge = &metrics_->Gauge("apiserver_flowcontrol_current_limit_seats",
                                          "Seats of a priority level, including borrowed ones.",
                                          {{"priority_level", limits.name}});
    level->nominal_gauge->Set(static_cast<double>(level->nominal));
    levels_[limits.name] = level;
  }
  for (const auto& [name, deleted] : previous) {
    deleted->nominal_gauge->Set(0);
    deleted->limit_gauge->Set(0);
  }
  Rebalance();
}

// Levels that needed more than their nominal seats in the previous period share the lendable seats
// that the others did not need. A lender keeps its limit, so it never waits to get seats back.
void SeatPool::Rebalance() {
  const auto shortfall = [](const Level& level) {
    const int64_t missing = std::max<int64_t>(0, level.last_demand - level.nominal);
    const std::optional<int64_t>& percent = level.limits.borrowing_percent;
    return percent ? std::min(missing, PercentOfSeats(level.nominal, *percent)) : missing;
  };
  int64_t offered = 0;
  int64_t wanted = 0;
  for (const auto& [name, level] : levels_) {
    offered += std::clamp<int64_t>(level->nominal - level->last_demand, 0,
                                   PercentOfSeats(level->nominal, level->limits.lendable_percent));
    wanted += shortfall(*level);
  }
  for (const auto& [name, level] : levels_) {
    const int64_t missing = shortfall(*level);
    level->limit = level->nominal + (wanted <= offered ? missing : missing * offered / wanted);
    level->limit_gauge->Set(static_cast<double>(level->limit));
    level->Dispatch();
  }
}

SeatPool::Outcome SeatPool::Acquire(const std::string& level_name, absl::Duration now,
                                    Ticket* ticket) {
  const MutexLock lock(&mutex_);
  // Arrivals end a period, so an idle server needs no timer.
  if (now - period_start_ >= kBorrowingPeriod) {
    const bool was_idle = now - period_start_ >= 2 * kBorrowingPeriod;
    period_start_ = now;
    for (const auto& [name, level] : levels_) {
      level->last_demand = was_idle ? level->demand() : level->peak_demand;
      level->peak_demand = level->demand();
    }
    Rebalance();
  }
  const auto found = levels_.find(level_name);
  if (found == levels_.end()) return Outcome::kGranted;
  const Outcome outcome = found->second->Add(ticket);
  if (outcome == Outcome::kGranted || outcome == Outcome::kQueued) ticket->level = found->second;
  return outcome;
}

void SeatPool::Release(Ticket* ticket) {
  if (ticket->level == nullptr) return;
  const MutexLock lock(&mutex_);
  std::exchange(ticket->level, nullptr)->Remove(ticket);
}

}  // namespace skiff::apiserver
