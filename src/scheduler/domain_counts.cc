#include "scheduler/domain_counts.h"

namespace skiff::scheduler {
namespace {

// Bounds the cost of counting one pod.
constexpr size_t kMaxCachedDomainCounts = 16;

}  // namespace

DomainCounts::DomainCounts(LabelIndex::Column column, const RowSet* eligible,
                           const absl::flat_hash_map<NodeRow, int>& by_row)
    : column_(std::move(column)), version_(column_->version()) {
  if (eligible != nullptr) {
    eligible_ = *eligible;
    domains_ = column_->CountDomains(*eligible);
  }
  for (const auto& [row, count] : by_row) {
    if (!Includes(row)) continue;
    counts_[column_->DomainOf(row)] += count;
    total_ += count;
  }
  for (const auto& [domain, count] : counts_) Move(domain, 0, count);
}

bool DomainCounts::IsFor(const LabelIndex::Column& column, const RowSet* eligible) const {
  if (column != column_ || eligible_.has_value() != (eligible != nullptr)) return false;
  return !eligible_ || eligible_->IsCopyOf(*eligible);
}

void DomainCounts::Move(int domain, int from, int to) {
  const RowList& rows = column_->RowsOf(domain);
  if (from == 0) {
    occupied_.Add(rows);
  } else if (const auto level = levels_.find(from); --level->second.domains == 0) {
    levels_.erase(level);
  } else {
    level->second.rows.Drop(rows);
  }
  if (to == 0) return occupied_.Drop(rows);
  Level& level = levels_[to];
  level.rows.Add(rows);
  ++level.domains;
}

void DomainCounts::Add(NodeRow row, int change) {
  if (!Includes(row)) return;
  const int domain = column_->DomainOf(row);
  int& count = counts_[domain];
  Move(domain, count, count + change);
  count += change;
  total_ += change;
  if (count == 0) counts_.erase(domain);
}

int DomainCounts::At(NodeRow row) const {
  const auto count = counts_.find(column_->DomainOf(row));
  return count == counts_.end() ? 0 : count->second;
}

int DomainCounts::Least() const {
  return counts_.size() < domains_ || levels_.empty() ? 0 : levels_.begin()->first;
}

int DomainCounts::LeastAfter(NodeRow row, int change) const {
  const int own = At(row);
  if (domains_ - counts_.size() > (own == 0 ? 1U : 0U)) return 0;  // Another domain is empty.
  for (const auto& [count, level] : levels_) {
    if (level.domains > (count == own ? 1U : 0U)) return std::min(count, own + change);
  }
  return own + change;
}

void PodCounts::Add(NodeRow row, int change) {
  if ((by_row_[row] += change) == 0) by_row_.erase(row);
  std::erase_if(cached_, [](const auto& counts) { return !counts->IsCurrent(); });
  for (const auto& counts : cached_) counts->Add(row, change);
}

std::shared_ptr<const DomainCounts> PodCounts::ByDomain(const LabelIndex::Column& column,
                                                        const RowSet* eligible, bool* built) {
  for (const auto& counts : cached_) {
    if (counts->IsCurrent() && counts->IsFor(column, eligible)) return counts;
  }
  if (cached_.size() >= kMaxCachedDomainCounts) cached_.erase(cached_.begin());
  *built = true;
  return cached_.emplace_back(std::make_shared<DomainCounts>(column, eligible, by_row_));
}

}  // namespace skiff::scheduler
