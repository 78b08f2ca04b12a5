// What the scheduler keeps about one pod that has not finished.
//
// Threads: belongs to the scheduler's loop.
#pragma once

#include <cstdint>
#include <string>
#include <utility>

#include "absl/container/btree_map.h"
#include "absl/time/time.h"
#include "api/object.h"
#include "scheduler/pod_info.h"
#include "scheduler/row_set.h"

namespace skiff::scheduler {

struct OfferQueue;

enum class GangRole { kNone, kPending, kPlaced };

struct PodState {
  // Sorts pods by descending priority, then by age.
  using Position = std::pair<int64_t, uint64_t>;
  Position position() const { return {-int64_t{info.priority}, order}; }

  api::ObjectPtr object;
  PodInfo info;
  std::string node;        // Accounted to it; empty: to none.
  NodeRow row = 0;         // The row of `node`.
  bool in_table = false;   // False while a nomination yields to a more important pod.
  bool assumed = false;    // Placed here, the binding not yet seen in the watch.
  bool nominated = false;  // The node is only kept for it, while others go.
  uint64_t order = 0;      // Of its first sight.
  std::string why_not;     // The last reason it could not be placed,
  std::string told_node;   // the node that was kept for it then, and when it was told.
  absl::Time told_at = absl::InfinitePast();
  int failed_bindings = 0;     // In a row.
  std::string failed_because;  // The last of them.
  bool has_claims = false;

  OfferQueue* external = nullptr;  // Null if a built-in scheduler places it.
  std::string accepted_node;       // Chosen by the external scheduler, and not yet assumed.

  // Maintained by Gangs.
  std::string gang;
  GangRole gang_role = GangRole::kNone;
  bool told_gang_ignored = false;

  // Maintained by SchedulingQueue.
  bool parked = false;
  std::string wait_class;  // The class that it is parked in, or was woken from.
};

using PodsInOrder = absl::btree_map<PodState::Position, PodState*>;

}  // namespace skiff::scheduler
