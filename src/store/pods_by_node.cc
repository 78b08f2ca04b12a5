#include "store/pods_by_node.h"

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"

namespace skiff::store {

std::string PodsOfNodePrefix(absl::string_view node) { return absl::StrCat("@", node); }

bool IsPodsOfNodePrefix(absl::string_view prefix) { return absl::StartsWith(prefix, "@"); }

std::string NodePrefixOf(const api::ObjectPtr& object) {
  static const api::ResourceInfo& pods = api::ResourceOf<corev1::Pod>();
  if (object == nullptr || &object->resource() != &pods) return "";
  const std::string& node = object->As<corev1::Pod>().spec().node_name();
  return node.empty() ? "" : PodsOfNodePrefix(node);
}

PodsByNode::PodsByNode(const Snapshot& snapshot) {
  snapshot.Scan(Prefix(api::ResourceOf<corev1::Pod>(), ""), "",
                [this](absl::string_view key, const api::ObjectPtr& pod) {
                  const std::string prefix = NodePrefixOf(pod);
                  if (!prefix.empty()) keys_[prefix].emplace(key);
                  return true;
                });
}

void PodsByNode::Apply(const Event& event) {
  const std::string before = NodePrefixOf(event.previous);
  const std::string now = event.type == Event::Type::kDelete ? "" : NodePrefixOf(event.object);
  if (before == now) return;
  if (const auto known = keys_.find(before); known != keys_.end()) {
    known->second.erase(event.key);
    if (known->second.empty()) keys_.erase(known);
  }
  if (!now.empty()) keys_[now].insert(event.key);
}

std::vector<Event> PodsByNode::InitialList(const std::string& prefix,
                                           const Snapshot& snapshot) const {
  std::vector<Event> out;
  if (const auto known = keys_.find(prefix); known != keys_.end()) {
    for (const std::string& key : known->second) {
      const api::ObjectPtr pod = snapshot.Get(key);
      out.push_back({Event::Type::kPut, key, pod->revision(), pod, nullptr});
    }
  }
  out.push_back({Event::Type::kPut, "", snapshot.revision(), nullptr, nullptr});
  return out;
}

}  // namespace skiff::store
