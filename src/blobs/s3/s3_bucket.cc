// Blobs in S3-compatible storage.
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <map>
#include <utility>

#include "base/clock.h"
#include "base/mutex.h"
#include "base/status.h"
#include "blobs/bucket.h"
#include "blobs/s3/s3_objects.h"
#include "config/document.h"

namespace skiff::blobs {
namespace {

// A caller waits for these requests, so they give up sooner than those of a backup: after 8
// seconds if the server refuses connections.
constexpr S3Patience kBucketPatience{.attempts = 6, .stall_timeout = absl::Seconds(20)};
constexpr int kBucketPartMib = 8;
constexpr int64_t kBucketFileReadBytes = 256 << 10;

class S3Bucket final : public Bucket {
 public:
  explicit S3Bucket(S3Config config)
      : prefix_(config.prefix), connection_(std::move(config), kBucketPatience) {}

  absl::Status Put(const std::string& key, int fd, int64_t size,
                   http::Cancellation* cancellation) override {
    std::string buffer(static_cast<size_t>(std::min(size, kBucketFileReadBytes)), '\0');
    int64_t offset = 0;
    const auto content = [&]() -> absl::StatusOr<absl::string_view> {
      const auto wanted = static_cast<size_t>(std::min(size - offset, kBucketFileReadBytes));
      if (wanted == 0) return absl::string_view();
      const ssize_t got = TEMP_FAILURE_RETRY(pread(fd, buffer.data(), wanted, offset));
      if (got < 0) return ErrnoStatus(errno, "read the file of " + key);
      if (got == 0) return absl::DataLossError("the file of " + key + " is shorter than its size");
      offset += got;
      return absl::string_view(buffer.data(), static_cast<size_t>(got));
    };
    const auto bytes = static_cast<size_t>(size);
    const size_t part_bytes = std::max(connection_.config().part_bytes, bytes / kMostS3Parts + 1);
    S3Client client(&connection_, cancellation);
    return Annotate(PutS3Object(client, prefix_ + key, content, std::min(part_bytes, bytes + 1)),
                    "cannot write to the S3 bucket");
  }

  absl::StatusOr<std::string> Read(const std::string& key, int64_t offset, size_t bytes,
                                   http::Cancellation* cancellation) override {
    if (bytes == 0) return "";
    S3Client client(&connection_, cancellation);
    auto range = ReadS3Object(client, prefix_ + key, offset, bytes);
    SKIFF_RETURN_IF_ERROR(Annotate(range.status(), "cannot read from the S3 bucket"));
    return range;
  }

  absl::StatusOr<std::vector<BucketObject>> List(const std::string& prefix,
                                                 http::Cancellation* cancellation) override {
    S3Client client(&connection_, cancellation);
    const auto entries = ListS3Objects(client, prefix_ + prefix);
    SKIFF_RETURN_IF_ERROR(Annotate(entries.status(), "cannot list the S3 bucket"));
    std::vector<BucketObject> objects;
    for (const S3Entry& entry : *entries) {
      if (entry.key.ends_with('/')) continue;  // Some servers list folders as objects.
      if (!entry.time) {
        return absl::UnimplementedError("the S3 server lists no LastModified for " + entry.key);
      }
      objects.push_back({entry.key.substr(prefix_.size()), *entry.time});
    }
    return objects;
  }

  absl::Status Remove(const std::string& key, http::Cancellation* cancellation) override {
    S3Client client(&connection_, cancellation);
    return DeleteS3Object(client, prefix_ + key);
  }

  absl::Status AbortUploadsBefore(const std::string& prefix, absl::Time time,
                                  http::Cancellation* cancellation) override {
    S3Client client(&connection_, cancellation);
    SKIFF_ASSIGN_OR_RETURN(auto uploads, ListS3Uploads(client, prefix_ + prefix));
    FillInUploadTimes(prefix, &uploads);
    for (const S3Entry& upload : uploads) {
      if (upload.time >= time) continue;
      SKIFF_RETURN_IF_ERROR(AbortS3Upload(client, upload.key, upload.upload_id));
    }
    return absl::OkStatus();
  }

 private:
  // Where the server does not say when an upload began, the time of its first listing counts.
  void FillInUploadTimes(const std::string& prefix, std::vector<S3Entry>* uploads) {
    const MutexLock lock(&mutex_);
    auto earlier = std::exchange(first_listed_[prefix], {});
    for (S3Entry& upload : *uploads) {
      if (upload.time) continue;
      const absl::Time first =
          earlier.try_emplace(upload.upload_id, SystemClock().Now()).first->second;
      first_listed_[prefix][upload.upload_id] = first;
      upload.time = first;
    }
  }

  const std::string prefix_;
  S3Connection connection_;
  Mutex mutex_;
  // By prefix and upload ID.
  std::map<std::string, std::map<std::string, absl::Time>> first_listed_ ABSL_GUARDED_BY(mutex_);
};

absl::StatusOr<S3Config> ReadBlobConfig(const std::string& file) {
  SKIFF_ASSIGN_OR_RETURN(const api::JsonValue document, config::ReadDocument(file));
  const config::Field root(&document, "");
  SKIFF_RETURN_IF_ERROR(root.CheckKeys({"s3"}));
  if (!root.Member("s3").present()) return root.Error("needs s3");
  return ReadS3Section(root, file, kBucketPartMib);
}

}  // namespace

absl::StatusOr<std::unique_ptr<Bucket>> OpenBucket(const std::string& config_file) {
  absl::StatusOr<S3Config> config = ReadBlobConfig(config_file);
  SKIFF_RETURN_IF_ERROR(Annotate(config.status(), "blob configuration " + config_file));
  return std::make_unique<S3Bucket>(*std::move(config));
}

}  // namespace skiff::blobs
