// Watches of the pods of one node. Every kubelet has one, so the store routes pod events by
// spec.nodeName, and an event costs the same with one node as with 50,000.
//
// Threads: the functions from any; the index is guarded by its owner.
#pragma once

#include <cstdint>
#include <set>
#include <string>

#include "absl/container/flat_hash_map.h"
#include "store/store.h"

namespace skiff::store {

// Returns a prefix for Store::StartWatch that selects the events of pods, in all namespaces, that
// are or were bound to the node. No key begins with it.
std::string PodsOfNodePrefix(absl::string_view node);
bool IsPodsOfNodePrefix(absl::string_view prefix);
// Returns the PodsOfNodePrefix of a bound pod; "" for null and for any other object.
std::string NodePrefixOf(const api::ObjectPtr& object);

// Pass as `after` with such a prefix. The watch then begins with a put for each of the node's pods,
// followed by an event without an object that carries the revision of that list.
inline constexpr uint64_t kAfterInitialList = UINT64_MAX;

class PodsByNode {
 public:
  explicit PodsByNode(const Snapshot& snapshot);
  void Apply(const Event& event);
  // Returns the events that kAfterInitialList promises. `snapshot` is the state that is indexed.
  std::vector<Event> InitialList(const std::string& prefix, const Snapshot& snapshot) const;

 private:
  absl::flat_hash_map<std::string, std::set<std::string>> keys_;  // By PodsOfNodePrefix.
};

}  // namespace skiff::store
