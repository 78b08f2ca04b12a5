// What a replica does while its disk is full and its log goes to the reserve (raft/reserve_log.h).
#include "absl/strings/str_cat.h"
#include "raft/rocksdb_storage.h"
#include "store/replica.h"
#include "store/reserve_policy.h"

namespace skiff::store {
namespace {

constexpr absl::Duration kReserveAllocationPeriod = absl::Seconds(10);

}  // namespace

bool Replica::OnReserve() const { return database_ != nullptr && database_->ReserveUse(); }

// Takes out the proposals that may not use the reserve. They wait for TendReserve.
void Replica::HoldBackForSpace(std::vector<Proposal*>* proposals) const {
  const std::optional<double> use = database_ == nullptr ? std::nullopt : database_->ReserveUse();
  if (!use) return;
  const auto state = snapshot_.load();
  std::erase_if(*proposals, [&](const Proposal* proposal) {
    return proposal->term == 0 && ReserveShareFor(proposal->txn, *state) <= *use;
  });
}

void Replica::TendReserve() {
  if (database_ == nullptr || tending_reserve_ || staging_) return;
  if (!OnReserve()) {
    if (std::exchange(told_full_, false)) logger_.Info("the disk has room again");
    offered_leadership_.clear();
    if (has_reserve_ || Now() - reserve_tried_ < kReserveAllocationPeriod) return;
    reserve_tried_ = Now();
    return writer_.Run([this] { return database_->AllocateReserve(); },
                       [this](const absl::Status& status) {
                         has_reserve_ = status.ok();
                         if (!closed_) Pump();
                       });
  }
  if (!std::exchange(told_full_, true)) {
    logger_.Error("the disk of %s is full: new objects are refused until space is freed",
                  options_.data_dir);
  }
  tending_reserve_ = true;
  writer_.Run([this] { return database_->LeaveReserve(); },
              [this](const absl::Status& status) {
                if (closed_) return;
                if (!status.ok()) OnDiskStillFull(status);
                Pause(&tending_reserve_, [this] { Pump(); });
                Pump();
              });
}

void Replica::OnDiskStillFull(const absl::Status& why) {
  if (core_->role() != raft::Role::kLeader) return;
  // Each follower is tried once, so that leadership comes to rest when all disks are full.
  for (const auto& [member, follower] : core_->followers()) {
    if (!follower.active || !offered_leadership_.insert(member).second) continue;
    if (core_->TransferTo(member).ok()) {
      offered_at_ = Now();
      return;
    }
  }
  if (Now() < offered_at_ + 12 * options_.membership->tick) return;
  const double use = database_->ReserveUse().value_or(0);
  const auto state = snapshot_.load();
  const absl::Status refusal(
      why.code(), absl::StrCat(why.message(), use < 0.9 ? "; objects can still be deleted" : ""));
  std::vector<uint64_t> refused;
  for (const Proposal* proposal : proposals_.ToGive(-absl::InfiniteDuration())) {
    if (proposal->term == 0 && ReserveShareFor(proposal->txn, *state) <= use) {
      refused.push_back(proposal->number);
    }
  }
  for (const uint64_t number : refused) {
    if (auto own = proposals_.Take(number)) std::move(own->done)(refusal);
  }
}

}  // namespace skiff::store
