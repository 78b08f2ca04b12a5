// The requests and watch events of one client, numbered so that a fault can be aimed at each.
//
// Threads: a plain value.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "apiserver/testing/fault_point.h"

namespace skiff::apiserver {

struct RecordEntry {
  enum class Type { kRead, kWrite, kWatch, kEvent, kFault };
  Type type = Type::kRead;
  std::string verb = {};      // "create", "update status", "MODIFIED"; of a fault, a clause.
  std::string resource = {};  // "deployments.apps"
  std::string name_space = {};
  std::string name = {};
  int code = 0;           // The HTTP status of a request.
  uint64_t revision = 0;  // Of an event, or of the object that a write returned.
  bool cached = false;    // A read or watch that a cache may answer.
  bool stale = false;     // A read or watch that was answered from an old state.
  int number = 0;         // Among the writes, or the events of the resource; 0: it does not count.

  // "write 2: create configmaps default/web (201)"
  std::string Text() const;
  absl::string_view TypeName() const;
};

// Whether faults, records and end states leave the resource out. Leases and Events follow timers,
// and reviews store nothing.
bool IsBackgroundResource(absl::string_view resource);

class ClientRecord {
 public:
  static constexpr size_t kMaxEntries = 20'000;

  void Add(RecordEntry entry);
  // These two return the number that the entry gets. An event that a second watch delivers keeps
  // its number, and is not added again.
  int AddWrite(RecordEntry entry);
  int AddEvent(RecordEntry entry);

  int writes() const { return writes_; }
  const std::vector<RecordEntry>& entries() const { return entries_; }
  // Whether entries beyond kMaxEntries were dropped.
  bool truncated() const { return truncated_; }

  // Returns every point at which a fault could have had an effect on this run. The faults take
  // turns in the result, so that any prefix of it covers all of them.
  std::vector<FaultPoint> Points() const;

 private:
  struct Events {
    int count = 0;
    std::map<std::pair<uint64_t, std::string>, int> numbers;  // By revision and object.
  };

  std::vector<RecordEntry> entries_;
  std::map<std::string, Events> events_;  // By resource.
  int writes_ = 0;
  bool truncated_ = false;
};

}  // namespace skiff::apiserver
