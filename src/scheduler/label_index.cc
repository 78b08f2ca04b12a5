#include "scheduler/label_index.h"

#include "absl/strings/numbers.h"
#include "api/same.h"

namespace skiff::scheduler {
namespace {

// Bounds the memory and the cost of a node update if pods refer to ever new keys.
constexpr size_t kMaxLabelColumns = 256;

}  // namespace

void LabelColumn::Set(NodeRow row, const std::string* value) {
  const int old = DomainOf(row);
  if (old == kNoDomain ? value == nullptr : value != nullptr && domains_[old].value == *value) {
    return;
  }
  ++version_;
  if (by_row_.size() <= row) by_row_.resize(row + 1, kNoDomain);
  if (old != kNoDomain) {
    --labelled_count_;
    EraseRow(row, &domains_[old].rows);
    if (domains_[old].rows.empty()) {
      ids_.erase(domains_[old].value);
      free_ids_.push_back(old);
    }
  }
  by_row_[row] = kNoDomain;
  labelled_.Set(row, value != nullptr);
  if (value == nullptr) return;
  ++labelled_count_;
  const auto [entry, is_new] = ids_.try_emplace(*value, static_cast<int>(domains_.size()));
  if (is_new) {
    if (free_ids_.empty()) {
      domains_.emplace_back();
    } else {
      entry->second = free_ids_.back();
      free_ids_.pop_back();
    }
    domains_[entry->second].value = *value;
  }
  by_row_[row] = entry->second;
  InsertRow(row, &domains_[entry->second].rows);
}

size_t LabelColumn::CountDomains(const RowSet& rows) const {
  if (ids_.size() == labelled_count_) {  // Each domain is one node.
    RowSet both = rows;
    both.Keep(labelled_);
    return both.Count();
  }
  return std::count_if(domains_.begin(), domains_.end(),
                       [&rows](const Domain& domain) { return rows.Intersects(domain.rows); });
}

void LabelColumn::AddRowsWith(const std::string& value, RowSet* rows) const {
  if (const auto id = ids_.find(value); id != ids_.end()) rows->Add(RowsOf(id->second));
}

void LabelColumn::Keep(const corev1::NodeSelectorRequirement& requirement, RowSet* rows) const {
  const std::string& op = requirement.operator_();
  if (op == "Exists") return rows->Keep(labelled_);
  if (op == "DoesNotExist") return rows->Drop(labelled_);
  RowSet matching;
  int64_t bound = 0;
  if (op == "In" || op == "NotIn") {
    for (const std::string& value : requirement.values()) AddRowsWith(value, &matching);
    if (op == "NotIn") return rows->Drop(matching);
  } else if ((op == "Gt" || op == "Lt") && requirement.values_size() == 1 &&
             absl::SimpleAtoi(requirement.values(0), &bound)) {
    const bool greater = op == "Gt";
    for (const Domain& domain : domains_) {
      int64_t number = 0;
      if (absl::SimpleAtoi(domain.value, &number) && (greater ? number > bound : number < bound)) {
        matching.Add(domain.rows);
      }
    }
  }
  rows->Keep(matching);
}

const std::string* LabelIndex::ValueOf(NodeRow row, const std::string& key) const {
  const auto entry = nodes_[row].labels.find(key);
  return entry == nodes_[row].labels.end() ? nullptr : &entry->second;
}

bool LabelIndex::Set(NodeRow row, const std::string& name, const Labels& labels) {
  if (nodes_.size() <= row) nodes_.resize(row + 1);
  Node& node = nodes_[row];
  if (live_.Contains(row) && node.name == name && api::SameEntries(node.labels, labels)) {
    return false;
  }
  node.name = name;
  node.labels = labels;
  live_.Set(row, true);
  for (const auto& [key, column] : columns_) column->Set(row, ValueOf(row, key));
  if (names_ != nullptr) names_->Set(row, &name);
  return true;
}

void LabelIndex::Remove(NodeRow row) {
  nodes_[row].name.clear();
  nodes_[row].labels.clear();
  live_.Set(row, false);
  for (const auto& [key, column] : columns_) column->Set(row, nullptr);
  if (names_ != nullptr) names_->Set(row, nullptr);
}

LabelIndex::Column LabelIndex::Key(const std::string& key) {
  if (const auto known = columns_.find(key); known != columns_.end()) return known->second;
  if (columns_.size() >= kMaxLabelColumns) {
    for (const auto& [name, column] : columns_) column->Retire();
    columns_.clear();
  }
  auto column = std::make_shared<LabelColumn>();
  live_.ForEach([&](NodeRow row) { column->Set(row, ValueOf(row, key)); });
  columns_[key] = column;
  return column;
}

LabelIndex::Column LabelIndex::Names() {
  if (names_ == nullptr) {
    names_ = std::make_shared<LabelColumn>();
    live_.ForEach([this](NodeRow row) { names_->Set(row, &nodes_[row].name); });
  }
  return names_;
}

void LabelIndex::KeepMatching(const corev1::NodeSelectorTerm& term, RowSet* rows) {
  if (term.match_expressions().empty() && term.match_fields().empty()) *rows = RowSet();
  for (const auto& requirement : term.match_expressions()) {
    Key(requirement.key())->Keep(requirement, rows);
  }
  for (const auto& requirement : term.match_fields()) {
    if (requirement.key() != "metadata.name") *rows = RowSet();
    Names()->Keep(requirement, rows);
  }
}

void LabelIndex::KeepSelected(const corev1::PodSpec& pod, RowSet* rows) {
  for (const auto& [key, value] : pod.node_selector()) {
    RowSet matching;
    Key(key)->AddRowsWith(value, &matching);
    rows->Keep(matching);
  }
  const auto& affinity = pod.affinity().node_affinity();
  if (!affinity.has_required_during_scheduling_ignored_during_execution()) return;
  RowSet any;
  for (const corev1::NodeSelectorTerm& term :
       affinity.required_during_scheduling_ignored_during_execution().node_selector_terms()) {
    RowSet matching = *rows;
    KeepMatching(term, &matching);
    any.Add(matching);
  }
  *rows = std::move(any);
}

}  // namespace skiff::scheduler
