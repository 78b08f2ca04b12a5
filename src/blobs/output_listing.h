// Loads the archive of a Job's outputs into memory, as far as it fits the limits of a result.
//
// Threads: any; blocks as the reader does.
#pragma once

#include <vector>

#include "blobs/blob_store.h"
#include "client/run_protocol.h"

namespace skiff::blobs {

// Returns the files, up to client::kMaxRunBytes and client::kMaxRunFiles, and an error for each
// other output but directories.
absl::StatusOr<std::vector<client::BundleEntry>> LoadOutputs(BlobReader* archive);

}  // namespace skiff::blobs
