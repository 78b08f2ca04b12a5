// The readers of blobs in memory and in files, and copying a whole blob.
//
// Threads: one at a time for each reader; the calls block.
#pragma once

#include <memory>
#include <string>

#include "blobs/archive.h"
#include "blobs/blob_store.h"

namespace skiff::blobs {

std::unique_ptr<BlobReader> ReadMemory(std::string bytes);

// `verified` is as for BlobReader::verified_file. The file stays readable if it is deleted.
absl::StatusOr<std::unique_ptr<BlobReader>> ReadFile(const std::string& path,
                                                     bool verified = false);

// A reader of `size` bytes that `fetch` returns in ranges of at most 2 MiB. kDataLoss: it returned
// none.
using FetchRange = std::function<absl::StatusOr<std::string>(int64_t offset, size_t bytes)>;
std::unique_ptr<BlobReader> ReadRanges(int64_t size, FetchRange fetch);

// Appends the range, or what the blob has of it.
absl::Status AppendRange(BlobReader* blob, int64_t offset, int64_t bytes, std::string* out);

// Gives all bytes to `sink`. Unless `id` is empty, kDataLoss: they are not that blob's.
absl::Status CopyBlob(BlobReader* blob, const std::string& id, const ByteSink& sink);

// Returns the ID of a blob from "sha256:HEX", and the reverse.
std::string IdOfDigest(absl::string_view digest, int64_t size);
std::string DigestOfId(absl::string_view id);

}  // namespace skiff::blobs
