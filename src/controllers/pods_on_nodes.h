// An index of a pod informer by spec.nodeName. It is built when it is first read while there are
// pods, so a cluster whose nodes stay the same and healthy does not pay for it.
//
// Threads: the informer's.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "client/informer.h"

namespace skiff::controllers {

class PodsOnNodes {
 public:
  // Call before the informer starts, and before adding a handler that reads the index.
  static std::shared_ptr<PodsOnNodes> Follow(client::Informer& pods) {
    auto index = std::make_shared<PodsOnNodes>(&pods);
    pods.AddHandler([index](const api::ObjectPtr& before, const api::ObjectPtr& now) {
      if (!index->built_) return;
      if (before != nullptr && now != nullptr && NodeOf(*before) == NodeOf(*now)) return;
      if (before != nullptr) index->Remove(*before);
      if (now != nullptr) index->Add(*now);
    });
    return index;
  }
  explicit PodsOnNodes(const client::Informer* pods) : pods_(pods) {}

  // Returns the pods in key order.
  std::vector<api::ObjectPtr> On(const std::string& node) {
    if (!pods_->objects().empty() && !std::exchange(built_, true)) {
      for (const auto& [key, pod] : pods_->objects()) Add(*pod);
    }
    std::vector<api::ObjectPtr> out;
    if (const auto known = keys_.find(node); known != keys_.end()) {
      for (const std::string& key : known->second) out.push_back(pods_->Get(key));
    }
    return out;
  }

 private:
  static const std::string& NodeOf(const api::Object& pod) {
    return pod.As<corev1::Pod>().spec().node_name();
  }
  void Add(const api::Object& pod) { keys_[NodeOf(pod)].insert(client::Informer::KeyOf(pod)); }
  void Remove(const api::Object& pod) {
    const auto known = keys_.find(NodeOf(pod));
    if (known == keys_.end()) return;
    known->second.erase(client::Informer::KeyOf(pod));
    if (known->second.empty()) keys_.erase(known);
  }

  const client::Informer* const pods_;
  std::map<std::string, std::set<std::string>> keys_;
  bool built_ = false;
};

}  // namespace skiff::controllers
