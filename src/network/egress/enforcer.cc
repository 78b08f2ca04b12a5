#include "network/egress/enforcer.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "network/kernel/conntrack.h"

namespace skiff::network::egress {
namespace {

constexpr absl::Duration kEnforcerRetry = absl::Seconds(1);
constexpr absl::Duration kAdmissionTimeout = absl::Seconds(5);
constexpr absl::Duration kLongestAttach = absl::Hours(1);
constexpr absl::Duration kReportDelay = absl::Seconds(10);
constexpr absl::Duration kLastReportDelay = absl::Seconds(1);

bool IsOpen(const api::EgressRules& rules) { return rules.mode == api::EgressRules::Mode::kAll; }

}  // namespace

Enforcer::Enforcer(EgressContext context, const PodLinks* links)
    : context_(std::move(context)),
      links_(links),
      records_(context_.node->layout().state_dir + "/egress"),
      reports_(context_.client, context_.loop, [this](FilteredPod* pod) {
        if (path_ != nullptr && pod->number != 0) path_->CollectRefusals(pod);
      }) {}

Enforcer::~Enforcer() {
  context_.loop->Cancel(retry_timer_);
  for (const auto& [uid, admission] : admissions_) context_.loop->Cancel(admission.timer);
}

absl::StatusOr<bool> Enforcer::Restore() {
  if (!records_.Exists()) return false;
  SKIFF_ASSIGN_OR_RETURN(const auto recorded, records_.Read());
  const std::map<std::string, uint32_t> numbers = links_->Numbers();
  for (const auto& [uid, rules] : recorded) {
    if (!numbers.contains(uid)) {
      records_.Remove(uid);
      continue;
    }
    const FilteredPodPtr& pod = pods_[uid] = std::make_shared<FilteredPod>();
    pod->uid = uid;
    pod->wanted = pod->rules = rules;
    SetNumber(pod, numbers.at(uid));
    restored_.insert(uid);
  }
  if (!pods_.empty()) {
    SKIFF_RETURN_IF_ERROR(UpdatePath());
    SKIFF_RETURN_IF_ERROR(path_->CloseUnfiltered(PodsToFilter()));
    return true;
  }
  SKIFF_RETURN_IF_ERROR(RemoveEgressTables(context_));
  records_.RemoveIfEmpty();
  return false;
}

void Enforcer::OnPod(const api::ObjectPtr& pod) {
  const std::string& uid = pod->meta().uid();
  if (!pods_.contains(uid) && !api::HasEgressRules(pod->meta())) return;
  FilteredPodPtr& entry = pods_[uid];
  if (entry == nullptr) entry = std::make_shared<FilteredPod>();
  const FilteredPodPtr state = entry;
  state->uid = uid;
  const bool is_new = std::exchange(state->object, pod) == nullptr;
  if (is_new) {
    const api::EgressReport earlier = api::EgressReport::Of(pod->meta());
    state->refusals.Merge(earlier);
    state->reporting.answered = earlier.request;
  }
  if (api::EgressRules wanted = api::EgressRulesOf(pod->meta()); wanted != state->wanted) {
    state->wanted = std::move(wanted);
    state->enforced = false;
    state->error.clear();
  }
  // A pod that had no rules so far has passed Admit without a state.
  if (is_new && state->number == 0) {
    const std::map<std::string, uint32_t> numbers = links_->Numbers();
    if (const auto leased = numbers.find(uid); leased != numbers.end()) {
      SetNumber(state, leased->second);
    }
  }
  Sync(state);
}

void Enforcer::OnPodGone(const std::string& uid) {
  const auto found = pods_.find(uid);
  if (found == pods_.end()) return;
  found->second->object = nullptr;
  if (found->second->released) {
    pods_.erase(found);
    return;
  }
  // Its containers may still run, and an Attach that is under way must find the rules. No Release
  // follows for the pod of a runtime that does not use this network.
  const absl::Duration now = context_.loop->clock().Monotonic();
  gone_.emplace_back(now, uid);
  for (; gone_.front().first + kLongestAttach < now; gone_.pop_front()) {
    const auto old = pods_.find(gone_.front().second);
    if (old != pods_.end() && old->second->number == 0) pods_.erase(old);
  }
}

// The number's last pod may not have been released here yet.
void Enforcer::SetNumber(const FilteredPodPtr& pod, uint32_t number) {
  if (pod->number == number) return;
  if (pod->number != 0) by_number_.erase(pod->number);
  if (const auto last = by_number_.find(number); last != by_number_.end()) {
    Release(std::string(last->second->uid));
  }
  pod->number = number;
  pod->enforced = pod->released = false;
  by_number_[number] = pod;
}

// Packets of the connections of an address's previous pod would pass as replies. One reading of the
// table serves `number` and all free addresses, and so the pods of a whole cycle of addresses.
absl::Status Enforcer::DeleteStaleFlows(uint32_t number) {
  std::set<uint32_t> leased;
  for (const auto& [uid, each] : links_->Numbers()) leased.insert(each);
  for (const NodeLayout& layout : context_.node->layouts()) {
    const absl::uint128 base = layout.pods.base.value();
    const auto is_stale = [&](const Ip& address) {
      if (address.value() < base + kFirstPodNumber ||
          address.value() >= layout.returning_address().value()) {
        return false;
      }
      const auto each = static_cast<uint32_t>(address.value() - base);
      return each == number || !leased.contains(each);
    };
    SKIFF_RETURN_IF_ERROR(DeleteFlowsOfAddresses(context_.netfilter, layout.family(), is_stale));
  }
  used_numbers_ = std::move(leased);
  return absl::OkStatus();
}

void Enforcer::Admit(const std::string& uid, uint32_t number,
                     std::function<void(absl::Status)> done) {
  const bool was_used = !used_numbers_.has_value() || !used_numbers_->insert(number).second;
  const auto found = pods_.find(uid);
  if (found == pods_.end()) {
    if (const auto last = by_number_.find(number); last != by_number_.end()) {
      Release(std::string(last->second->uid));
    }
    return done(absl::OkStatus());
  }
  const FilteredPodPtr pod = found->second;
  // A running pod is reconnected before the kubelet has started, and stays closed meanwhile.
  if (restored_.contains(uid) && pod->number == number && pod->object == nullptr) {
    return done(absl::OkStatus());
  }
  if (const absl::Status deleted = was_used ? DeleteStaleFlows(number) : absl::OkStatus();
      !deleted.ok()) {
    return done(Annotate(deleted, "cannot enforce egress rules"));
  }
  pod->connected = false;
  SetNumber(pod, number);
  const absl::Status late = absl::UnavailableError(
      "cannot enforce egress rules before the cluster's addresses are known");
  Complete(uid, late);
  admissions_[uid] = {std::move(done), context_.loop->PostAfter(
                                           kAdmissionTimeout, [=, this] { Complete(uid, late); })};
  Sync(pod);
}

void Enforcer::Complete(const std::string& uid, const absl::Status& status) {
  auto admission = admissions_.extract(uid);
  if (admission.empty()) return;
  context_.loop->Cancel(admission.mapped().timer);
  admission.mapped().done(status);
}

void Enforcer::Release(const std::string& uid) {
  const auto found = pods_.find(uid);
  if (found == pods_.end()) return;
  const FilteredPodPtr pod = found->second;
  pod->released = true;
  if (pod->object == nullptr) pods_.erase(found);
  restored_.erase(uid);
  if (pod->number == 0) return;
  by_number_.erase(pod->number);
  if (path_ != nullptr) {
    if (path_->CollectRefusals(pod.get())) reports_.Schedule(pod, kLastReportDelay);
    if (const absl::Status status = path_->Release(pod.get()); !status.ok()) ScheduleRetry(status);
  }
  pod->number = 0;
  pod->error.clear();
  records_.Remove(uid);
  reports_.Sync(pod);
}

void Enforcer::Retain(const std::set<std::string>& uids) {
  std::vector<std::string> others;
  for (const auto& [uid, pod] : pods_) {
    if (!uids.contains(uid)) others.push_back(uid);
  }
  for (const std::string& uid : others) Release(uid);
}

absl::Status Enforcer::UpdatePath() {
  if (path_ == nullptr) {
    SKIFF_RETURN_IF_ERROR(records_.Create());
    SKIFF_ASSIGN_OR_RETURN(path_, DataPath::Open(context_, this, [this] { SyncAll(); }));
  }
  return path_->Update(PodsToFilter());
}

std::vector<FilteredPodPtr> Enforcer::PodsToFilter() const {
  std::vector<FilteredPodPtr> filtered;
  for (const auto& [number, pod] : by_number_) {
    if (!IsOpen(pod->rules)) filtered.push_back(pod);
  }
  return filtered;
}

// The record changes first when it closes a pod, and last when it opens one.
absl::Status Enforcer::Enforce(FilteredPod* pod) {
  pod->rules = pod->wanted;
  if (path_ == nullptr || !path_->ready()) SKIFF_RETURN_IF_ERROR(UpdatePath());
  if (!path_->ready()) return absl::OkStatus();
  absl::Status status =
      IsOpen(pod->rules) ? absl::OkStatus() : records_.Write(pod->uid, pod->rules);
  status.Update(path_->Enforce(pod));
  SKIFF_RETURN_IF_ERROR(status);
  if (IsOpen(pod->rules)) records_.Remove(pod->uid);
  pod->enforced = pod->connected = true;
  return absl::OkStatus();
}

void Enforcer::Sync(const FilteredPodPtr& pod) {
  if (pod->number != 0 && !pod->enforced) {
    absl::Status status = Enforce(pod.get());
    if (!status.ok()) {
      status = Annotate(status, "cannot enforce egress rules");
      Complete(pod->uid, status);
      ScheduleRetry(status);
    }
    pod->error = std::string(status.message());
  }
  if (pod->enforced) Complete(pod->uid, absl::OkStatus());
  reports_.Sync(pod);
}

void Enforcer::SyncAll() {
  if (const absl::Status status = UpdatePath(); !status.ok()) ScheduleRetry(status);
  for (const auto& [number, pod] : by_number_) Sync(pod);
}

void Enforcer::ScheduleRetry(const absl::Status& cause) {
  if (retry_timer_ != 0) return;
  context_.logger.Error("egress rules: %s", cause.message());
  retry_timer_ = context_.loop->PostAfter(kEnforcerRetry, [this] {
    retry_timer_ = 0;
    SyncAll();
  });
}

FilteredPodPtr Enforcer::PodAt(const Ip& address) const {
  const NodeLayout* layout = context_.node->LayoutOf(address.family());
  if (layout == nullptr || !layout->pods.Contains(address)) return nullptr;
  const absl::uint128 number = address.value() - layout->pods.base.value();
  if (number > UINT32_MAX) return nullptr;
  const auto found = by_number_.find(static_cast<uint32_t>(number));
  return found == by_number_.end() ? nullptr : found->second;
}

void Enforcer::Refuse(const FilteredPodPtr& pod, absl::string_view kind,
                      absl::string_view destination) {
  pod->refusals.Add(kind, destination, 1, context_.loop->clock().Now());
  reports_.Schedule(pod, kReportDelay);
}

}  // namespace skiff::network::egress
