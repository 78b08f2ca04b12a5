// Tunes the allocator of a long-running `skiff`. The library leaves its host's allocator alone.
// Without tcmalloc, as in sanitizer builds, nothing here has an effect.
#pragma once

#include <cstddef>

namespace skiff::cli {

// Lets the heap grow in transparent huge pages once it is large. Call before any thread starts.
void UseHugePagesForLargeHeap();

// Returns free pages to the kernel, which tcmalloc would otherwise keep after a burst of work.
class SpareMemory {
 public:
  // Releases part of what has been free since the previous call. Call every few seconds.
  void Return();

 private:
  size_t free_ = 0;  // At the previous call.
};

}  // namespace skiff::cli
