#include "cli/heap.h"

#ifdef SKIFF_TCMALLOC
#include <gperftools/malloc_extension.h>
#include <sys/mman.h>

#include <algorithm>
#include <utility>
#endif

namespace skiff::cli {

#ifdef SKIFF_TCMALLOC
namespace {

// Objects are trees of small allocations, so walking a large heap is bound by TLB misses. A small
// heap keeps small pages, which keep an idle process small. tcmalloc serializes calls of Alloc.
class HugePageAllocator final : public SysAllocator {
 public:
  explicit HugePageAllocator(SysAllocator* system) : system_(system) {}

  void* Alloc(size_t size, size_t* actual_size, size_t alignment) override {
    total_bytes_ += size;
    if (total_bytes_ < kSmallHeapBytes || actual_size == nullptr) {
      return system_->Alloc(size, actual_size, alignment);
    }
    // The previous region is already populated. MADV_NOHUGEPAGE keeps its huge pages, and stops
    // khugepaged from refilling the ranges that SpareMemory releases.
    if (latest_ != nullptr) madvise(latest_, latest_bytes_, MADV_NOHUGEPAGE);
    const size_t whole_pages = (size + kHugePageBytes - 1) / kHugePageBytes * kHugePageBytes;
    latest_ = whole_pages < size
                  ? nullptr
                  : system_->Alloc(whole_pages, actual_size, std::max(alignment, kHugePageBytes));
    if (latest_ == nullptr) return nullptr;
    latest_bytes_ = *actual_size;
    madvise(latest_, latest_bytes_, MADV_HUGEPAGE);
    return latest_;
  }

 private:
  static constexpr size_t kSmallHeapBytes = size_t{32} << 20;
  static constexpr size_t kHugePageBytes = size_t{2} << 20;

  SysAllocator* const system_;
  size_t total_bytes_ = 0;
  void* latest_ = nullptr;
  size_t latest_bytes_ = 0;
};

}  // namespace

void UseHugePagesForLargeHeap() {
  MallocExtension& allocator = *MallocExtension::instance();
  // Never destroyed, because destructors of other static objects still allocate.
  static auto* const huge_pages = new HugePageAllocator(allocator.GetSystemAllocator());
  allocator.SetSystemAllocator(huge_pages);
}

// In parts, because other threads that need pages wait meanwhile.
void SpareMemory::Return() {
  constexpr size_t kKeptBytes = size_t{16} << 20;
  constexpr size_t kPartBytes = size_t{256} << 20;
  MallocExtension& allocator = *MallocExtension::instance();
  size_t free = 0;
  allocator.GetNumericProperty("tcmalloc.pageheap_free_bytes", &free);
  const size_t spare = std::min(free, std::exchange(free_, free));
  if (spare > kKeptBytes) allocator.ReleaseToSystem(std::min(spare - kKeptBytes, kPartBytes));
}
#else
void UseHugePagesForLargeHeap() {}
void SpareMemory::Return() { free_ = 0; }
#endif

}  // namespace skiff::cli
