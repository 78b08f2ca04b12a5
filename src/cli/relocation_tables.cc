#include "cli/relocation_tables.h"

#include <link.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cstddef>
#include <cstdint>
#include <span>

namespace skiff::cli {
namespace {

void ReleaseRelocationTable(uintptr_t base, uintptr_t dynamic_section) {
  uintptr_t begin = 0;
  size_t size = 0;
  for (const auto* entry = reinterpret_cast<const ElfW(Dyn)*>(dynamic_section);
       entry->d_tag != DT_NULL; ++entry) {
    if (entry->d_tag == DT_RELA) begin = entry->d_un.d_ptr;
    if (entry->d_tag == DT_RELASZ) size = entry->d_un.d_val;
  }
  if (begin < base) begin += base;  // Not every loader relocates the dynamic section.
  const auto page = static_cast<uintptr_t>(sysconf(_SC_PAGESIZE));
  const uintptr_t first = (begin + page - 1) / page * page;
  const uintptr_t end = (begin + size) / page * page;
  if (first < end) madvise(reinterpret_cast<void*>(first), end - first, MADV_DONTNEED);
}

}  // namespace

void ReleaseRelocationTables() {
  dl_iterate_phdr(
      [](dl_phdr_info* object, size_t /*size*/, void* /*data*/) {
        for (const auto& segment : std::span(object->dlpi_phdr, object->dlpi_phnum)) {
          if (segment.p_type != PT_DYNAMIC) continue;
          ReleaseRelocationTable(object->dlpi_addr, object->dlpi_addr + segment.p_vaddr);
        }
        return 0;
      },
      nullptr);
}

}  // namespace skiff::cli
