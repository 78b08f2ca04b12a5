#include "store/etcd/election.h"

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "api/time.h"

namespace skiff::store::etcd {
namespace {

constexpr char kLeaderLeaseNamespace[] = "kube-system";
constexpr char kLeaderLeaseName[] = "skiff-leader";
constexpr int kLeaseSeconds = 10;
constexpr absl::Duration kRenewDeadline = absl::Seconds(8);
constexpr absl::Duration kRenewPeriod = absl::Seconds(2);

std::string HolderOf(const api::ObjectPtr& lease) {
  return lease == nullptr ? "" : lease->As<coordinationv1::Lease>().spec().holder_identity();
}

}  // namespace

Election::Election(Store* store, Executor* loop, const std::string& server)
    : store_(store),
      loop_(loop),
      key_(Key(api::ResourceOf<coordinationv1::Lease>(), kLeaderLeaseNamespace, kLeaderLeaseName)),
      server_(server + "_"),
      identity_(server_ + Rng::FromSystem().NameSuffix(8)) {}

bool Election::leads() const {
  return !resigned_ && loop_->clock().Monotonic() < renewed_at_ + kRenewDeadline &&
         HolderOf(store_->snapshot()->Get(key_)) == identity_;
}

std::string Election::LeaderName() const {
  const std::string holder = HolderOf(store_->snapshot()->Get(key_));
  return holder.substr(0, holder.find('_'));
}

void Election::Tick() {
  if (writing_ || resigned_) return;
  const absl::Duration now = loop_->clock().Monotonic();
  const api::ObjectPtr lease = store_->snapshot()->Get(key_);
  const std::string holder = HolderOf(lease);
  if (lease != nullptr && lease->revision() != observed_revision_) {
    observed_revision_ = lease->revision();
    observed_at_ = now;
  }
  const bool own_before_restart =
      std::exchange(first_look_, false) && absl::StartsWith(holder, server_);
  // A Lease that somebody has deleted may still have a leader, which creates it again.
  const bool expired = now >= observed_at_ + absl::Seconds(kLeaseSeconds);
  const bool free = lease != nullptr
                        ? holder.empty()
                        : observed_revision_ == 0 || now < renewed_at_ + kRenewDeadline;
  const bool due = holder == identity_ ? now >= renewed_at_ + kRenewPeriod
                                       : free || own_before_restart || expired;
  if (!due) return;
  writing_ = true;
  Write(lease, identity_, [this] { writing_ = false; });
}

void Election::Resign(std::function<void()> done) {
  resigned_ = true;
  const api::ObjectPtr lease = store_->snapshot()->Get(key_);
  if (HolderOf(lease) != identity_) return done();
  Write(lease, "", std::move(done));
}

void Election::Write(const api::ObjectPtr& old, const std::string& holder,
                     std::function<void()> done) {
  const absl::Time now = loop_->clock().Now();
  auto lease = old == nullptr ? std::make_unique<coordinationv1::Lease>()
                              : old->CopyAs<coordinationv1::Lease>();
  if (old == nullptr) {
    lease->mutable_metadata()->set_namespace_(kLeaderLeaseNamespace);
    lease->mutable_metadata()->set_name(kLeaderLeaseName);
    lease->mutable_metadata()->set_uid(loop_->rng().Uuid());
    api::SetTime(now, lease->mutable_metadata()->mutable_creation_timestamp());
  }
  coordinationv1::LeaseSpec& spec = *lease->mutable_spec();
  if (!holder.empty() && spec.holder_identity() != holder) {
    api::SetTime(now, spec.mutable_acquire_time());
    spec.set_lease_transitions(old == nullptr ? 0 : spec.lease_transitions() + 1);
  }
  spec.set_holder_identity(holder);
  spec.set_lease_duration_seconds(kLeaseSeconds);
  api::SetTime(now, spec.mutable_renew_time());
  Txn txn;
  txn.preconditions.push_back(old == nullptr ? Precondition::Absent(key_)
                                             : Precondition::AtRevision(key_, old->revision()));
  txn.ops.push_back(Op::Put(key_, std::move(lease)));
  store_->Commit(std::move(txn), [this, sent = loop_->clock().Monotonic(),
                                  done = std::move(done)](const absl::StatusOr<TxnResult>& result) {
    if (result.ok() && result->applied) renewed_at_ = sent;
    done();
  });
}

}  // namespace skiff::store::etcd
