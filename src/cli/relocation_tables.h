// The dynamic loader reads the relocation tables of the program and its libraries once, and leaves
// their pages mapped.
#pragma once

namespace skiff::cli {

// Unmaps those pages, a few MiB in all. The kernel reads them again if they are ever accessed.
void ReleaseRelocationTables();

}  // namespace skiff::cli
