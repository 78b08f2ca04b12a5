// Deletes the files of removed pods in the background, because that can take long.
//
// Threads: any.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "base/executor.h"
#include "base/log.h"
#include "base/mutex.h"

namespace skiff::runtime {

class DiscardedFiles : public std::enable_shared_from_this<DiscardedFiles> {
 public:
  // Files wait in `dir`. With a null `pool`, they are deleted by the caller of Add. The pool and
  // the loop must exist until Close returns.
  DiscardedFiles(std::string dir, WorkPool* pool, Executor* loop, Logger logger)
      : dir_(std::move(dir)), pool_(pool), loop_(loop), logger_(std::move(logger)) {}

  const std::string& dir() const { return dir_; }
  // Deletes what an earlier process left in the directory.
  void DeleteLeftovers();
  // Frees the name `path` at once. OK if it does not exist.
  absl::Status Add(const std::string& path);
  // Waits for the deletions that are in progress. Those that failed are left to the next process.
  void Close();

 private:
  void DeleteLater(const std::string& path, absl::Duration retry_delay);

  const std::string dir_;
  WorkPool* const pool_;
  Executor* const loop_;
  const Logger logger_;
  Mutex mutex_;
  CondVar finished_;
  int64_t last_name_ ABSL_GUARDED_BY(mutex_) = 0;
  int in_progress_ ABSL_GUARDED_BY(mutex_) = 0;
  bool closed_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace skiff::runtime
