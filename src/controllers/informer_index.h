// An index of an informer's objects by one value of each. It is built when it is first read while
// there are objects, so a cluster that never reads it does not pay for it.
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

class InformerIndex {
 public:
  using ValueOf = std::string (*)(const api::Object& object);

  // Call before the informer starts, and before adding a handler that reads the index.
  static std::shared_ptr<InformerIndex> Follow(client::Informer& informer, ValueOf value_of) {
    auto index = std::make_shared<InformerIndex>(&informer, value_of);
    informer.AddHandler([index](const api::ObjectPtr& before, const api::ObjectPtr& now) {
      if (index->built_) index->Update(before.get(), now.get());
    });
    return index;
  }
  InformerIndex(const client::Informer* informer, ValueOf value_of)
      : informer_(informer), value_of_(value_of) {}

  // Returns the objects that have this value, in key order.
  std::vector<api::ObjectPtr> With(const std::string& value) {
    if (!informer_->objects().empty() && !std::exchange(built_, true)) {
      for (const auto& [key, object] : informer_->objects()) Update(nullptr, object.get());
    }
    std::vector<api::ObjectPtr> out;
    if (const auto known = keys_.find(value); known != keys_.end()) {
      for (const std::string& key : known->second) out.push_back(informer_->Get(key));
    }
    return out;
  }

 private:
  void Update(const api::Object* before, const api::Object* now) {
    if (before != nullptr && now != nullptr && value_of_(*before) == value_of_(*now)) return;
    if (before != nullptr) Remove(*before);
    if (now != nullptr) keys_[value_of_(*now)].insert(client::Informer::KeyOf(*now));
  }
  void Remove(const api::Object& object) {
    const auto known = keys_.find(value_of_(object));
    if (known == keys_.end()) return;
    known->second.erase(client::Informer::KeyOf(object));
    if (known->second.empty()) keys_.erase(known);
  }

  const client::Informer* const informer_;
  const ValueOf value_of_;
  std::map<std::string, std::set<std::string>> keys_;
  bool built_ = false;
};

inline std::shared_ptr<InformerIndex> IndexPodsByNode(client::Informer& pods) {
  return InformerIndex::Follow(
      pods, [](const api::Object& pod) { return pod.As<corev1::Pod>().spec().node_name(); });
}

}  // namespace skiff::controllers
