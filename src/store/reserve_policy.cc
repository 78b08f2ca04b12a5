#include "store/reserve_policy.h"

#include <algorithm>

#include "absl/strings/match.h"

namespace skiff::store {
namespace {

// The rest is for the entries that Raft itself writes at each start and election.
constexpr double kShareForDeletions = 0.95;
constexpr double kShareForUpdates = 0.5;
constexpr double kShareForEvents = 0.125;

bool IsPartOfDeletion(const Op& op) {
  return op.object == nullptr || api::MetaOf(*op.object)->has_deletion_timestamp();
}

double ReserveShareOfPut(const Op& op, const Snapshot& state) {
  const auto is = [&op](absl::string_view prefix) { return absl::StartsWith(op.key, prefix); };
  if (is("/events/")) return kShareForEvents;
  if (is("/nodes/") || is("coordination.k8s.io/leases/")) return kShareForUpdates;
  if (is("/configmaps/") || is("/secrets/")) return 0;
  return state.Get(op.key) != nullptr ? kShareForUpdates : 0;
}

}  // namespace

double ReserveShareFor(const Txn& txn, const Snapshot& state) {
  // A deletion may come with the status of a quota, a budget or an owner.
  if (std::any_of(txn.ops.begin(), txn.ops.end(), IsPartOfDeletion)) return kShareForDeletions;
  double share = kShareForUpdates;
  for (const Op& op : txn.ops) share = std::min(share, ReserveShareOfPut(op, state));
  return share;
}

}  // namespace skiff::store
