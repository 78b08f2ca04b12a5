// Downloads the layers of an image, several at once. Each is hashed, decompressed and unpacked as
// it arrives; the compressed blob never touches the disk.
//
// Threads: any; blocks, and starts up to nine threads that end before it returns.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "runtime/image/registry_session.h"
#include "runtime/image/staging.h"

namespace skiff::runtime {

struct LayerToFetch {
  Descriptor blob;
  std::string diff_id;
};

struct LayerProgress {
  std::string digest;
  int64_t received_bytes = 0;
  int64_t total_bytes = 0;
  bool complete = false;  // Verified and unpacked.
};
// Is called on the downloading threads, several at once.
using PullProgress = std::function<void(const LayerProgress&)>;

// Returns a PullProgress that calls `report` with a text such as "downloaded 1.5 of 20.0 MiB", one
// call at a time and at most once in `interval`.
PullProgress SummarizedProgress(absl::Duration interval,
                                std::function<void(const std::string&)> report);

// kResourceExhausted if the file system of `dir` has no room left for images.
absl::Status CheckDiskReserve(const std::string& dir);

// Unpacks the layers into `staging`. The first failure stops the others. `progress` may be empty.
// kResourceExhausted: the disk is full, or nearly; kOutOfRange: a layer expands beyond its limit;
// and the errors of RegistrySession and Staging.
absl::Status FetchLayers(RegistrySession* session, std::vector<LayerToFetch> layers,
                         const Staging& staging, const PullProgress& progress,
                         http::Cancellation* cancellation);

}  // namespace skiff::runtime
