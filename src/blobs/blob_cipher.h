// Encrypts blobs with AES-256-GCM in chunks of 256 KiB, each followed by its tag, so that any range
// can be read. The nonce is the chunk's number, so every stored object needs a key of its own.
//
// Threads: one at a time for each object.
#pragma once

#include <memory>
#include <string>

#include "blobs/archive.h"
#include "blobs/blob_store.h"

namespace skiff::blobs {

// The key of the object with that random token.
std::string ObjectKey(absl::string_view cluster_key, absl::string_view token);
int64_t EncryptedSize(int64_t size);

class BlobEncryptor {
 public:
  BlobEncryptor(std::string key, ByteSink sink) : key_(std::move(key)), sink_(std::move(sink)) {}

  absl::Status Write(absl::string_view data);
  // Encrypts what is pending as one chunk. Call it once, after the last Write.
  absl::Status Flush();

 private:
  const std::string key_;
  const ByteSink sink_;
  std::string pending_;
  uint64_t chunks_ = 0;
};

// `size` is that of the plain blob. Reads fail with kDataLoss if a chunk is not authentic.
std::unique_ptr<BlobReader> Decrypt(std::unique_ptr<BlobReader> encrypted, std::string key,
                                    int64_t size);

}  // namespace skiff::blobs
