// Events are kept for an hour after they were last seen.
#pragma once

#include <map>
#include <string>
#include <utility>

#include "controllers/plan.h"

namespace skiff::controllers {

Plan ReconcileEvent(const api::ObjectPtr& event, absl::Time now);

// Bounds the Normal events that Skiff's own components record, by deleting the oldest. Every pod
// brings several, and an hour of them would otherwise fill the memory of a busy cluster.
class EventLimit {
 public:
  static constexpr size_t kMostEvents = 10'000;
  static constexpr char kKey[] = "limit";  // In the work queue; an Event's key has a slash.

  // Takes note of a change. Returns whether there are too many events.
  bool Observe(const api::ObjectPtr& before, const api::ObjectPtr& now);
  // Deletes a few more than necessary, so that deletions come in batches.
  Plan Reconcile() const;

 private:
  std::map<std::pair<uint64_t, std::string>, api::ObjectPtr> by_age_;  // By revision and uid.
};

}  // namespace skiff::controllers
