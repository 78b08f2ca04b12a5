// The pods that wait for a scheduling attempt (active) or for a change of the cluster (parked).
//
// Parked pods with equal constraints form a class. A change wakes only the first pod of each class,
// and a woken pod wakes the next one unless it fails as before. The cost of a change therefore does
// not grow with the number of replicas that wait.
//
// Threads: belongs to one loop. A pod must be removed before it is destroyed.
#pragma once

#include <array>
#include <cstddef>
#include <map>
#include <string>

#include "scheduler/pod_state.h"

namespace skiff::scheduler {

// Changes that can help a parked pod, as bits.
using Changes = unsigned;
constexpr Changes kRoomChanged = 1;  // A node changed or a pod left. It concerns every parked pod.
constexpr Changes kNeighborsChanged = 2;
constexpr Changes kVolumesChanged = 4;
constexpr Changes kOfferedPodsChanged = 8;

// Returns a key that is equal for pods that fit the same nodes. `with_neighbors` adds what
// affinity and spread rules read.
std::string ConstraintsKey(const PodState& pod, bool with_neighbors);

class SchedulingQueue {
 public:
  // Whether to replace a parked pod's stale failure message. In a large group of pods, messages are
  // refreshed at most twice a minute, because each is a write.
  static bool ShouldRefresh(const PodState& pod, size_t group_size, absl::Time now);

  // Makes a pod active, also if it is parked.
  void Push(PodState* pod);
  // Returns the first active pod, or null. Park or Remove must follow.
  PodState* Pop();
  // Parks a pod among those with the same `key` until one of `changes` or kRoomChanged is noted.
  void Park(PodState* pod, const std::string& key, Changes changes, absl::Time now);
  // Takes a pod out of the queue, if it is there.
  void Remove(PodState* pod);

  // Notes a change. Pop wakes the pods that it concerns.
  void Notify(Changes changes);
  void WakeAll();

  bool HasWork() const { return !active_.empty() || noted_ != 0; }
  const PodsInOrder& active() const { return active_; }

 private:
  using Classes = std::map<std::string, PodsInOrder>;

  Classes& ClassesOf(const std::string& wait_class) { return parked_[wait_class[0] / 2]; }
  void Unpark(PodState* pod);
  void Wake(PodState* pod);
  // Returns the parked pod that follows `pod` in its class, or null.
  PodState* NextInClass(const PodState& pod);
  void WakeForChanges();

  PodsInOrder active_;
  // By the changes that they wait for, which are also the first byte of each class's name.
  std::array<Classes, 8> parked_;
  Changes noted_ = 0;
  size_t pops_until_wake_ = 0;
};

}  // namespace skiff::scheduler
