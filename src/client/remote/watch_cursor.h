// Tracks how far a watch has come, so that a broken stream resumes without a gap or a repeat.
//
// The events of one transaction share a revision, and a stream can break between them. The cursor
// therefore resumes before the last revision it has seen, and drops what it has already passed on.
// It holds the initial objects back until their bookmark, because a partial list cannot be resumed.
//
// Threads: one at a time.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "client/client.h"

namespace skiff::client {

class WatchCursor {
 public:
  // `after_revision` as in WatchOptions.
  explicit WatchCursor(uint64_t after_revision) : complete_(after_revision) {}

  // Begins a stream. Returns the revision to watch from; 0 asks for the initial objects.
  uint64_t Restart();
  // Appends to `out` the events that the caller has not seen yet.
  void Take(WatchEvent event, std::vector<WatchEvent>* out);

 private:
  uint64_t complete_;             // Every event up to this revision was passed on.
  uint64_t partial_ = 0;          // The latest revision with events,
  std::set<std::string> passed_;  // and their keys.
  std::vector<WatchEvent> initial_;
};

}  // namespace skiff::client
