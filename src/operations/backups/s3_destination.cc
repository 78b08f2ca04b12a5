// Backups in S3-compatible storage.
#include <algorithm>
#include <vector>

#include "base/status.h"
#include "blobs/s3/s3_objects.h"
#include "operations/backups/backup_manifest.h"
#include "operations/backups/destination.h"

namespace skiff::operations {
namespace {

class S3Destination final : public BackupDestination {
 public:
  S3Destination(blobs::S3Config config, http::Cancellation* cancellation)
      : prefix_(config.prefix),
        connection_(std::move(config)),
        client_(&connection_, cancellation) {}

  absl::Status Put(const std::string& key, const runtime::ByteSource& content) override {
    return blobs::PutS3Object(client_, prefix_ + key, content, client_.config().part_bytes);
  }

  absl::StatusOr<std::string> Read(const std::string& key, int64_t offset, size_t bytes) override {
    return blobs::ReadS3Object(client_, prefix_ + key, offset, bytes);
  }

  absl::StatusOr<Folders> List() override {
    SKIFF_ASSIGN_OR_RETURN(const std::set<std::string> names, ListBackupNames());
    Folders out;
    for (const std::string& name : names) {
      const std::string folder = prefix_ + name + "/";
      SKIFF_ASSIGN_OR_RETURN(const auto files, blobs::ListS3Objects(client_, folder));
      for (const blobs::S3Entry& file : files) {
        const std::string file_name = file.key.substr(folder.size());
        if (file_name.find('/') == std::string::npos) out[name].insert(file_name);
      }
    }
    return out;
  }

  absl::Status Remove(const std::string& backup) override {
    const std::string folder = prefix_ + backup + "/";
    SKIFF_ASSIGN_OR_RETURN(auto files, blobs::ListS3Objects(client_, folder));
    std::partition(files.begin(), files.end(), [&](const blobs::S3Entry& file) {
      return file.key == folder + kBackupManifestFile;
    });
    // A killed process leaves its upload open. The credentials need not permit this listing.
    if (const auto open = blobs::ListS3Uploads(client_, folder); open.ok()) {
      for (const blobs::S3Entry& upload : *open) {
        blobs::AbortS3Upload(client_, upload.key, upload.upload_id).IgnoreError();
      }
    }
    for (const blobs::S3Entry& file : files) {
      SKIFF_RETURN_IF_ERROR(blobs::DeleteS3Object(client_, file.key));
    }
    return absl::OkStatus();
  }

 private:
  absl::StatusOr<std::set<std::string>> ListBackupNames() {
    bool truncated = false;
    SKIFF_ASSIGN_OR_RETURN(auto found, blobs::ListS3Objects(client_, prefix_, "/", &truncated));
    if (truncated) {
      // A backup's name begins with its year, which rules out most other objects of the folder.
      for (const char* century : {"19", "20", "21"}) {
        SKIFF_ASSIGN_OR_RETURN(const auto more,
                               blobs::ListS3Objects(client_, prefix_ + century, "/"));
        found.insert(found.end(), more.begin(), more.end());
      }
    }
    std::set<std::string> names;
    for (const blobs::S3Entry& entry : found) {
      const size_t start = prefix_.size();
      const std::string name = entry.key.substr(start, entry.key.find('/', start) - start);
      if (BackupName::Parse(name)) names.insert(name);
    }
    return names;
  }

  const std::string prefix_;
  blobs::S3Connection connection_;
  blobs::S3Client client_;
};

}  // namespace

std::unique_ptr<BackupDestination> OpenS3Destination(blobs::S3Config config,
                                                     http::Cancellation* cancellation) {
  return std::make_unique<S3Destination>(std::move(config), cancellation);
}

}  // namespace skiff::operations
