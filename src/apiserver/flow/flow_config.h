// The FlowSchemas and PriorityLevelConfigurations of one snapshot, and the classification of
// requests by them.
//
// Threads: any; immutable.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "api/object.h"
#include "apiserver/auth/authorizer.h"
#include "apiserver/flow/seat_pool.h"
#include "store/store.h"

namespace skiff::apiserver {

class FlowConfig {
 public:
  enum class Distinguisher { kNone, kUser, kNamespace };

  // A FlowSchema whose priority level exists.
  struct Schema {
    api::ObjectPtr object;
    api::ObjectPtr level;
    bool exempt = false;
    Distinguisher distinguisher = Distinguisher::kNone;

    // Identifies the flow of a request that matches the schema.
    uint64_t FlowOf(const Attributes& request) const;
  };

  explicit FlowConfig(const store::Snapshot& snapshot);

  // Whether `snapshot` holds the same objects.
  bool IsCurrent(const store::Snapshot& snapshot) const;

  // Returns the matching schema of the lowest matchingPrecedence. It is null only while the
  // catch-all objects are missing.
  const Schema* Classify(const Attributes& request) const;

  std::vector<LevelLimits> Levels() const;

 private:
  std::vector<api::ObjectPtr> objects_;  // Of both kinds, by key.
  std::vector<Schema> schemas_;          // In matching order.
};

}  // namespace skiff::apiserver
