// The objects of a cluster at the end of a run, without what differs between equivalent runs:
// generated names, UIDs, revisions, times and allocated addresses. docs/test-api.md has the list.
//
// Threads: one at a time.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/time/time.h"
#include "harness/generated_values.h"
#include "store/store.h"

namespace skiff::harness {

// The values of one object by their paths: {"spec.ports[0].port", "80"}.
using FlatObject = std::map<std::string, std::string>;
// By "RESOURCE NAMESPACE/NAME". Objects with generated names may share a key.
using EndState = std::map<std::string, std::vector<std::shared_ptr<const FlatObject>>>;

// A cluster at the end of a run.
struct RunEnd {
  std::shared_ptr<const store::Snapshot> snapshot;
  std::map<std::string, NameLog::Names> logged;
  std::vector<absl::Time> now;  // A bare number near one of these is taken to be a timestamp.
};

class EndStateReader {
 public:
  // Objects that are still those of `start` are normalized only once.
  explicit EndStateReader(std::shared_ptr<const store::Snapshot> start)
      : start_(std::move(start)) {}

  EndState Read(const RunEnd& run, const RandomNames& random);
  // Returns the names that are random, judging by two undisturbed runs.
  RandomNames FindRandomNames(const RunEnd& first, const RunEnd& second);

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
  std::vector<std::string> patterns;  // "RESOURCE" or "RESOURCE:FIELD.PATH"
  enum class Varies : uint8_t { kValue, kPresence };
  std::map<std::pair<std::string, std::string>, Varies> fields;  // By key and path.
};

std::vector<ObjectDifference> CompareEndStates(const EndState& expected, const EndState& actual,
                                               const IgnoreRules& ignore);

}  // namespace skiff::harness
