// The objects of a cluster at the end of a run, without what differs between equivalent runs:
// generated names, UIDs, revisions, times and allocated addresses. docs/test-api.md has the list.
//
// Threads: one at a time, except for NameLog::Add.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_map.h"
#include "absl/time/time.h"
#include "base/mutex.h"
#include "store/store.h"

namespace skiff::cluster {

// The values of one object by their paths: {"spec.ports[0].port", "80"}.
using FlatObject = std::map<std::string, std::string>;
// By "RESOURCE NAMESPACE/NAME". Objects with generated names may share a key.
using EndState = std::map<std::string, std::vector<std::shared_ptr<const FlatObject>>>;

// The UIDs and generated names of the objects of a run. Deleted ones stay, because other objects
// may still refer to them.
class NameLog {
 public:
  struct Names {
    std::string name;
    std::string prefix;  // metadata.generateName, if the name was generated from it.
  };
  void Add(const api::Object& object);
  std::map<std::string, Names> ByUid() const;

 private:
  mutable Mutex mutex_;
  std::map<std::string, Names> by_uid_ ABSL_GUARDED_BY(mutex_);
};

class EndStateReader {
 public:
  // Objects that are still those of `start` are normalized only once.
  explicit EndStateReader(std::shared_ptr<const store::Snapshot> start)
      : start_(std::move(start)) {}

  // `now` holds the times near which a bare number is taken to be a timestamp.
  EndState Read(const store::Snapshot& snapshot, const NameLog& log, std::vector<absl::Time> now);

 private:
  const std::shared_ptr<const store::Snapshot> start_;
  absl::flat_hash_map<const api::Object*, std::shared_ptr<const FlatObject>> unchanged_;
};

struct ObjectDifference {
  std::string key;
  // Objects of that key. If the counts are equal, `fields` is not empty.
  size_t expected_count = 0;
  size_t actual_count = 0;
  struct Field {
    std::string path;
    std::string expected;  // JSON; empty if the field is absent.
    std::string actual;
  };
  std::vector<Field> fields = {};

  // "RESOURCE NAMESPACE/NAME: ...", one line for the count or for each of the first fields.
  std::vector<std::string> Lines() const;
};

// What a comparison leaves out.
struct IgnoreRules {
  std::vector<std::string> patterns;                     // "RESOURCE" or "RESOURCE:FIELD.PATH"
  std::set<std::pair<std::string, std::string>> fields;  // Keys and paths.
};

std::vector<ObjectDifference> CompareEndStates(const EndState& expected, const EndState& actual,
                                               const IgnoreRules& ignore);

}  // namespace skiff::cluster
