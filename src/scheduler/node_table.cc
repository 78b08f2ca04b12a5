#include "scheduler/node_table.h"

#include <algorithm>
#include <limits>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/status.h"

namespace skiff::scheduler {

namespace {

// The lowest priority of a node without pods.
constexpr int64_t kAboveAllPriorities = std::numeric_limits<int64_t>::max();

std::string Histogram(size_t nodes, const std::map<std::string, int>& reasons) {
  std::vector<std::string> parts;
  for (const auto& [reason, count] : reasons) parts.push_back(absl::StrCat(count, " ", reason));
  std::sort(parts.begin(), parts.end());
  return absl::StrCat("0/", nodes, " nodes are available: ", absl::StrJoin(parts, ", "), ".");
}

}  // namespace

std::string Placement::Message(size_t nodes) const {
  if (nodes == 0) return "no nodes available to schedule pods";
  const std::string out = Histogram(nodes, reasons);
  if (ineligible.empty() && preemption.empty()) return out;
  // As those have it who also ask whether another pod could leave its devices to this one.
  return absl::StrCat(out, " no new claims to deallocate, preemption: ",
                      ineligible.empty() ? Histogram(nodes, preemption) : ineligible);
}

size_t NodeTable::ColumnOf(const std::string& resource) {
  const auto [it, fresh] = column_ids_.try_emplace(resource, columns_.size());
  if (fresh) {
    columns_.push_back(
        {resource, resource == "pods" ? "Too many pods" : "Insufficient " + resource, {}, {}});
  }
  return it->second;
}

bool NodeTable::SetTaints(NodeRow row, std::vector<Taint> taints) {
  std::vector<Taint>& known = nodes_[row].taints;
  if (known == taints) return false;
  for (const Taint& taint : known) {
    RowList& rows = taints_[taint];
    EraseRow(row, &rows);
    if (rows.empty()) taints_.erase(taint);
  }
  known = std::move(taints);
  for (const Taint& taint : known) InsertRow(row, &taints_[taint]);
  return true;
}

bool NodeTable::SetAllocatable(NodeRow row, const Amounts& amounts) {
  const auto amount_of = [&amounts](const std::string& resource) {
    const auto entry = amounts.find(resource);
    return entry == amounts.end() ? 0 : entry->second;
  };
  for (const auto& [resource, amount] : amounts) ColumnOf(resource);
  bool changed = false;
  for (Column& column : columns_) {
    const int64_t amount = amount_of(column.resource);
    if (amount == column.allocatable[row]) continue;
    changed = true;
    column.free.Set(row, column.free[row] - column.allocatable[row] + amount);
    column.allocatable.Set(row, amount);
  }
  nodes_[row].capacity = {amount_of("cpu"), amount_of("memory")};
  return changed;
}

bool NodeTable::SetLackedFeatures(NodeRow row, client::NodeFeatureSet lacked) {
  if (std::exchange(nodes_[row].lacked, lacked) == lacked) return false;
  for (size_t i = 0; i < client::NodeFeatures().size(); ++i) {
    lacking_[i].Set(row, lacked[i]);
    if (lacking_[i].empty()) lacking_.erase(i);
  }
  return true;
}

bool NodeTable::SetNode(const corev1::Node& node) {
  const std::string& name = node.metadata().name();
  auto [it, fresh] = rows_.try_emplace(name, 0);
  if (fresh) {
    if (free_rows_.empty()) {
      it->second = nodes_.size();
      nodes_.emplace_back();
    } else {
      it->second = free_rows_.back();
      free_rows_.pop_back();
    }
    lowest_priority_.Set(it->second, kAboveAllPriorities);
  }
  const NodeRow row = it->second;
  bool changed = labels_.Set(row, name, node.metadata().labels());
  changed |= unschedulable_.Contains(row) != node.spec().unschedulable();
  unschedulable_.Set(row, node.spec().unschedulable());
  std::vector<Taint> taints;
  for (const corev1::Taint& taint : node.spec().taints()) {
    taints.push_back({taint.key(), taint.value(), taint.effect()});
  }
  changed |= SetTaints(row, std::move(taints));
  changed |= SetAllocatable(row, ToAmounts(api::AmountsOf(node.status().allocatable())));
  changed |= SetLackedFeatures(row, client::FeaturesLackedBy(node));
  if (changed) Rank(row);
  return changed;
}

void NodeTable::RemoveNode(const std::string& name) {
  const auto it = rows_.find(name);
  if (it == rows_.end()) return;
  const NodeRow row = it->second;
  rows_.erase(it);
  while (!pods(row).empty()) RemovePod(row, *pods(row).back().info);
  SetTaints(row, {});
  SetAllocatable(row, {});
  SetLackedFeatures(row, {});
  labels_.Remove(row);
  free_rows_.push_back(row);
}

std::optional<NodeRow> NodeTable::Find(const std::string& name) const {
  const auto it = rows_.find(name);
  if (it == rows_.end()) return std::nullopt;
  return it->second;
}

std::vector<NodeRow> NodeTable::rows() const {
  std::vector<NodeRow> out;
  live().ForEach([&out](NodeRow row) { out.push_back(row); });
  return out;
}

std::map<std::string, int64_t> NodeTable::Free(NodeRow row) const {
  std::map<std::string, int64_t> out;
  for (const Column& column : columns_) {
    if (column.allocatable[row] > 0) out[column.resource] = std::max<int64_t>(0, column.free[row]);
  }
  return out;
}

NodeTable::Load NodeTable::LoadOf(const PodInfo& pod) {
  const auto amount = [&pod](const char* resource, int64_t least) {
    const auto asked = pod.requests.find(resource);
    return asked == pod.requests.end() || asked->second == 0 ? least : asked->second;
  };
  return {amount("cpu", 100), amount("memory", int64_t{200} << 20)};
}

NodeTable::Demand NodeTable::DemandOf(const PodInfo& pod, std::vector<std::string>* missing) const {
  Demand demand;
  if (const auto pods = column_ids_.find("pods"); pods != column_ids_.end()) {
    demand.emplace_back(pods->second, 1);
  }
  for (const auto& [resource, amount] : pod.requests) {
    if (amount == 0) continue;
    if (const auto id = column_ids_.find(resource); id != column_ids_.end()) {
      demand.emplace_back(id->second, amount);
    } else {
      missing->push_back(resource);
    }
  }
  return demand;
}

void NodeTable::Rank(NodeRow row) {
  const Node& node = nodes_[row];
  ranking_.Set(row, node.capacity, node.load, node.pods.size());
}

void NodeTable::Use(NodeRow row, const Resident& pod, int sign) {
  Node& node = nodes_[row];
  const Load load = LoadOf(*pod.info);
  for (size_t i = 0; i < load.size(); ++i) node.load[i] += sign * load[i];
  for (const auto& [column, amount] : pod.demand) {
    ThresholdColumn& free = columns_[column].free;
    free.Set(row, free[row] - sign * amount);
  }
  if (pod.nominated) {
    node.nominated += sign;
    with_nominated_.Set(row, node.nominated > 0);
  }
  if (pod.info->controller.empty()) return;
  PodIndex::Counts& siblings = siblings_[pod.info->controller];
  if (siblings == nullptr) siblings = std::make_shared<PodCounts>();
  siblings->Add(row, sign);
  if (siblings->empty()) siblings_.erase(pod.info->controller);
}

void NodeTable::AddPod(NodeRow row, const PodInfo& pod, bool nominated) {
  Node& node = nodes_[row];
  Demand demand = {{ColumnOf("pods"), 1}};
  for (const auto& [resource, amount] : pod.requests) {
    if (amount != 0) demand.emplace_back(ColumnOf(resource), amount);
  }
  node.pods.push_back({&pod, pod.priority, nominated, StartSeconds(pod), std::move(demand)});
  Use(row, node.pods.back(), 1);
  Rank(row);
  if (pod.priority < lowest_priority_[row]) lowest_priority_.Set(row, pod.priority);
  if (!nominated) pod_index_.Add(pod, row);
  for (const HostPort& port : pod.host_ports) {
    node.ports.push_back(port);
    InsertRow(row, &ports_[port]);
  }
}

void NodeTable::RemovePod(NodeRow row, const PodInfo& pod) {
  Node& node = nodes_[row];
  const auto known = std::find_if(node.pods.begin(), node.pods.end(),
                                  [&pod](const Resident& each) { return each.info == &pod; });
  SKIFF_CHECK(known != node.pods.end());
  Use(row, *known, -1);
  if (!known->nominated) pod_index_.Remove(pod, row);
  std::swap(*known, node.pods.back());
  node.pods.pop_back();
  Rank(row);
  int64_t lowest = kAboveAllPriorities;
  for (const Resident& each : node.pods) lowest = std::min<int64_t>(lowest, each.priority);
  lowest_priority_.Set(row, lowest);
  for (const HostPort& port : pod.host_ports) {
    node.ports.erase(std::find(node.ports.begin(), node.ports.end(), port));
    if (std::find(node.ports.begin(), node.ports.end(), port) != node.ports.end()) continue;
    RowList& rows = ports_[port];
    EraseRow(row, &rows);
    if (rows.empty()) ports_.erase(port);
  }
}

void NodeTable::UpdateStartTime(NodeRow row, const PodInfo& pod) {
  for (Resident& each : nodes_[row].pods) {
    if (each.info == &pod) each.start = StartSeconds(pod);
  }
}

}  // namespace skiff::scheduler
