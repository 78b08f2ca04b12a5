// The features that the nodes of one process lack, and the first request for each. The host program
// reads it with Cluster::HostLimitations.
//
// Threads: any.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "base/missing_feature.h"
#include "base/mutex.h"

namespace skiff::node {

class LimitationLog {
 public:
  struct Entry {
    MissingFeature missing;
    std::string request;  // Empty until an object has asked for the feature.
  };

  // Returns true if `request` is the first for this feature.
  bool Add(const MissingFeature& missing, const std::string& request = "") {
    MutexLock lock(&mutex_);
    Entry& entry = entries_[missing.feature];
    if (!entry.request.empty()) return false;
    entry = {missing, request};
    return !request.empty();
  }

  // Sorted by feature.
  std::vector<Entry> List() const {
    MutexLock lock(&mutex_);
    std::vector<Entry> out;
    out.reserve(entries_.size());
    for (const auto& [feature, entry] : entries_) out.push_back(entry);
    return out;
  }

 private:
  mutable Mutex mutex_;
  std::map<std::string, Entry> entries_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace skiff::node
