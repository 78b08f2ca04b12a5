// Where one server keeps blobs: its data directory, and the cluster's bucket if there is one.
//
// A blob is stored as an object "NAMESPACE/ID.TOKEN", with ".enc" appended if it is encrypted. The
// token is random, so a deletion that is late never hits an object that was stored again.
//
// Threads: any, also several at once; a StagedBlob from one at a time. The calls block.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/unique_fd.h"
#include "blobs/blob_cipher.h"
#include "blobs/blob_records.h"
#include "blobs/bucket.h"
#include "blobs/file_sink.h"
#include "runtime/image/digest.h"

namespace skiff::blobs {

struct StoredObject {
  BlobRef blob;
  std::string token;
  bool encrypted = false;
  bool in_bucket = false;
  std::string earlier_folder = {};  // Set if it is in the bucket, but belongs to another cluster.
  bool verified = false;            // This process has computed its digest.
  uint64_t use = 0;                 // Of a local object: grows whenever a writer relies on it.

  std::string Key() const;
  static std::optional<StoredObject> Parse(absl::string_view key);
};

// A blob in a temporary file, which is deleted unless it is committed.
class StagedBlob {
 public:
  // An empty `cluster_key` leaves the blob unencrypted.
  StagedBlob(std::string name_space, UniqueFd fd, std::string path, const std::string& cluster_key);
  ~StagedBlob();

  absl::Status Write(absl::string_view data);
  // Call it once, after the last Write.
  absl::StatusOr<BlobRef> Seal();
  int64_t size() const { return size_; }

 private:
  friend class BlobObjects;

  StoredObject object_;
  const UniqueFd fd_;
  const std::string path_;
  FileSink file_;
  std::optional<BlobEncryptor> encryptor_;
  runtime::Sha256 hash_;
  int64_t size_ = 0;
};

class BlobObjects {
 public:
  // `bucket` may be null. `records` and `closing` outlive this object.
  BlobObjects(std::string data_dir, std::unique_ptr<Bucket> bucket, bool encrypts,
              BlobRecords* records, http::Cancellation* closing);

  // Reads the names of the local objects, and deletes the temporary files of an earlier process.
  absl::Status Load();

  // kResourceExhausted: `size` more bytes would not fit the disk.
  absl::StatusOr<std::unique_ptr<StagedBlob>> Stage(const std::string& name_space, int64_t size);
  // Stores a sealed blob durably, in the bucket if there is one. It replaces a local object.
  absl::Status Commit(StagedBlob* staged, http::Cancellation* cancellation);
  // Stores the content of `source`, which must be that blob's.
  absl::Status CopyFrom(const BlobRef& blob, BlobReader* source, http::Cancellation* cancellation);

  // Returns whether the blob is on this disk, and keeps a sweep that is under way from deleting it.
  bool KeepLocal(const BlobRef& blob);
  // Looks on this disk first. Another server may have deleted an object that is `remembered`.
  // kNotFound.
  absl::StatusOr<StoredObject> Find(const BlobRef& blob, bool remembered = false);
  // Returns the stored bytes, or the blob's own.
  absl::StatusOr<std::unique_ptr<BlobReader>> OpenStored(const StoredObject& object);
  absl::StatusOr<std::unique_ptr<BlobReader>> Open(const StoredObject& object);

  std::vector<StoredObject> ListLocal();
  // Of the objects of one blob, the newest comes last.
  absl::StatusOr<std::vector<StoredObject>> ListBucket(const std::string& prefix,
                                                       const std::string& earlier_folder = "");
  // Leaves a local object that a writer has relied on since it was listed.
  absl::Status Remove(const StoredObject& object);
  absl::Status AbortStaleBucketUploads();

  bool has_bucket() const { return bucket_ != nullptr; }
  bool encrypts() const { return encrypts_; }
  // Whether Load has found that this data directory has held blobs.
  bool was_used() const { return was_used_; }
  // After a restore, moves the cluster to a new folder of the bucket.
  absl::Status FinishRestore();

 private:
  absl::StatusOr<std::string> Folder();
  absl::Status CommitLocally(StagedBlob* staged);
  absl::StatusOr<std::string> ReadBucket(const StoredObject& object, int64_t offset, size_t bytes);
  std::string PathOf(const StoredObject& object) const;

  const std::string data_dir_;
  const std::unique_ptr<Bucket> bucket_;
  const bool encrypts_;
  BlobRecords* const records_;
  http::Cancellation* const closing_;
  bool was_used_ = false;
  Mutex restore_mutex_;
  bool restored_ ABSL_GUARDED_BY(restore_mutex_) = false;
  Mutex mutex_;
  std::map<BlobRef, StoredObject> local_ ABSL_GUARDED_BY(mutex_);
  std::map<BlobRef, StoredObject> seen_in_bucket_ ABSL_GUARDED_BY(mutex_);  // A cache.
  uint64_t uses_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace skiff::blobs
