#include "client/remote/watch_cursor.h"

#include <utility>

#include "client/informer.h"

namespace skiff::client {

uint64_t WatchCursor::Restart() {
  initial_.clear();
  return complete_;
}

void WatchCursor::Take(WatchEvent event, std::vector<WatchEvent>* out) {
  const bool bookmark = event.type == EventType::kBookmark;
  if (complete_ == 0 && !bookmark) {
    initial_.push_back(std::move(event));
    return;
  }
  if (event.revision <= complete_) return;
  if (bookmark) {
    for (WatchEvent& listed : std::exchange(initial_, {})) out->push_back(std::move(listed));
    complete_ = event.revision;
  } else {
    if (std::exchange(partial_, event.revision) != event.revision) passed_.clear();
    complete_ = event.revision - 1;
    if (!passed_.insert(Informer::KeyOf(*event.object)).second) return;
  }
  out->push_back(std::move(event));
}

}  // namespace skiff::client
