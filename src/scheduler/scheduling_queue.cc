#include "scheduler/scheduling_queue.h"

#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "google/protobuf/io/coded_stream.h"
#include "google/protobuf/io/zero_copy_stream_impl_lite.h"

namespace skiff::scheduler {
namespace {

constexpr size_t kSmallGroup = 64;
constexpr absl::Duration kRefreshInterval = absl::Seconds(30);

}  // namespace

std::string ConstraintsKey(const PodState& pod, bool with_neighbors) {
  const corev1::PodSpec& spec = pod.info.pod->spec();
  std::string key = absl::StrCat(pod.info.priority, " ", spec.preemption_policy(), " ",
                                 pod.nominated ? "nominated" : "");
  for (const auto& [resource, amount] : pod.info.requests) {
    absl::StrAppend(&key, " ", resource, "=", amount);
  }
  for (const HostPort& port : pod.info.host_ports) {
    absl::StrAppend(&key, " ", port.protocol, ":", port.port, "@", port.ip);
  }
  corev1::Pod rules;
  *rules.mutable_spec()->mutable_node_selector() = spec.node_selector();
  *rules.mutable_spec()->mutable_tolerations() = spec.tolerations();
  *rules.mutable_spec()->mutable_affinity() = spec.affinity();
  *rules.mutable_spec()->mutable_topology_spread_constraints() = spec.topology_spread_constraints();
  if (with_neighbors) {
    rules.mutable_metadata()->set_namespace_(pod.object->meta().namespace_());
    *rules.mutable_metadata()->mutable_labels() = pod.object->meta().labels();
  }
  {
    google::protobuf::io::StringOutputStream appender(&key);
    google::protobuf::io::CodedOutputStream out(&appender);
    out.SetSerializationDeterministic(true);
    rules.SerializePartialToCodedStream(&out);
  }
  return key;
}

bool SchedulingQueue::ShouldRefresh(const PodState& pod, size_t group_size, absl::Time now) {
  return group_size <= kSmallGroup || pod.why_not.empty() || now - pod.told_at >= kRefreshInterval;
}

void SchedulingQueue::Unpark(PodState* pod) {
  if (!std::exchange(pod->parked, false)) return;
  Classes& classes = ClassesOf(pod->wait_class);
  const auto entry = classes.find(pod->wait_class);
  entry->second.erase(pod->position());
  if (entry->second.empty()) classes.erase(entry);
}

void SchedulingQueue::Wake(PodState* pod) {
  Unpark(pod);
  active_.emplace(pod->position(), pod);
}

void SchedulingQueue::Push(PodState* pod) {
  if (pod->parked) Remove(pod);
  active_.emplace(pod->position(), pod);
}

PodState* SchedulingQueue::NextInClass(const PodState& pod) {
  if (pod.wait_class.empty()) return nullptr;
  const Classes& classes = ClassesOf(pod.wait_class);
  const auto entry = classes.find(pod.wait_class);
  if (entry == classes.end()) return nullptr;
  const auto next = entry->second.upper_bound(pod.position());
  return next == entry->second.end() ? nullptr : next->second;
}

void SchedulingQueue::Remove(PodState* pod) {
  if (pod->parked) {
    Unpark(pod);
  } else {
    active_.erase(pod->position());
    if (PodState* next = NextInClass(*pod)) Wake(next);
  }
  pod->wait_class = std::string();
}

void SchedulingQueue::Park(PodState* pod, const std::string& key, Changes changes, absl::Time now) {
  std::string wait_class = static_cast<char>(changes | kRoomChanged) + key;
  if (pod->parked || wait_class != pod->wait_class) {
    Remove(pod);
    pod->wait_class = std::move(wait_class);
  } else {
    active_.erase(pod->position());
    PodState* next = NextInClass(*pod);
    if (next != nullptr && next->why_not != pod->why_not &&
        ShouldRefresh(*next, ClassesOf(wait_class).at(wait_class).size(), now)) {
      Wake(next);
    }
  }
  pod->parked = true;
  ClassesOf(pod->wait_class)[pod->wait_class].emplace(pod->position(), pod);
}

void SchedulingQueue::Notify(Changes changes) {
  for (size_t i = 0; i < parked_.size(); ++i) {
    if (!parked_[i].empty()) noted_ |= changes & static_cast<Changes>(i * 2 + kRoomChanged);
  }
}

void SchedulingQueue::WakeAll() {
  for (Classes& classes : parked_) {
    while (!classes.empty()) Push(classes.begin()->second.begin()->second);
  }
}

void SchedulingQueue::WakeForChanges() {
  std::vector<PodState*> firsts;
  for (size_t i = 0; i < parked_.size(); ++i) {
    if ((noted_ & (i * 2 + kRoomChanged)) == 0) continue;
    for (const auto& [name, pods] : parked_[i]) firsts.push_back(pods.begin()->second);
  }
  noted_ = 0;
  for (PodState* pod : firsts) Wake(pod);
  // At least half of all attempts go to other pods, however often the cluster changes.
  pops_until_wake_ = 2 * firsts.size();
}

PodState* SchedulingQueue::Pop() {
  if (active_.empty()) pops_until_wake_ = 0;
  if (noted_ != 0 && pops_until_wake_ == 0) WakeForChanges();
  if (active_.empty()) return nullptr;
  PodState* pod = active_.begin()->second;
  active_.erase(active_.begin());
  pops_until_wake_ = active_.empty() || pops_until_wake_ == 0 ? 0 : pops_until_wake_ - 1;
  return pod;
}

}  // namespace skiff::scheduler
