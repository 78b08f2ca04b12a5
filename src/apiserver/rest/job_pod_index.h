// Finds the pods of a Job without reading the other pods. A back end that keeps its finished Jobs
// would otherwise pay for all of them each time that it reads a result.
//
// Like ClaimIndex, it answers for exactly the snapshot that it is given, by comparing that with the
// last one. It is built by its first use, and keeps the pods of the last snapshot alive.
//
// Threads: any.
#pragma once

#include <atomic>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "api/selector.h"
#include "base/mutex.h"
#include "store/object_tree.h"
#include "store/store.h"

namespace skiff::apiserver {

// Returns the Job's UID that the selector demands of a pod's labels, if it demands one.
std::optional<std::string> SelectedJobUid(const api::LabelSelector& selector);

class JobPodIndex {
 public:
  // Returns the keys of the pods that are labelled with the Job's UID, sorted.
  std::vector<std::string> KeysOf(const store::Snapshot& snapshot, const std::string& job_uid);
  // Frees an index that has not been used for many revisions, and the old pods with it.
  void Expire(uint64_t revision);

 private:
  Mutex mutex_;
  std::atomic<uint64_t> revision_ = 0;  // Of the last use; 0 without an index.
  store::ObjectTree pods_ ABSL_GUARDED_BY(mutex_);
  // By the Job's UID. The pointers are into `pods_`.
  absl::flat_hash_map<std::string, absl::flat_hash_set<const api::Object*>> by_job_
      ABSL_GUARDED_BY(mutex_);
};

}  // namespace skiff::apiserver
