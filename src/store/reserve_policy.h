// Decides which transactions may use the store's reserve while the disk is full. The reserve is
// for what frees space, and for what reports the state of nodes and pods until then.
//
// Threads: any; the function is pure.
#pragma once

#include "store/store.h"

namespace skiff::store {

// Returns the share of the reserve, from 0 to 1, up to which `txn` is accepted. 0: not at all.
double ReserveShareFor(const Txn& txn, const Snapshot& state);

}  // namespace skiff::store
