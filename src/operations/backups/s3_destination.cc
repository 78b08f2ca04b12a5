// Backups in S3-compatible storage.
#include <algorithm>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "operations/backups/backup_manifest.h"
#include "operations/backups/destination.h"
#include "operations/backups/s3_client.h"
#include "operations/backups/s3_document.h"

namespace skiff::operations {
namespace {

constexpr int kMostS3Parts = 10000;

class S3Destination final : public BackupDestination {
 public:
  S3Destination(S3Config config, http::Cancellation* cancellation)
      : config_(std::move(config)), client_(config_, cancellation) {}

  absl::Status Put(const std::string& key, const runtime::ByteSource& content) override {
    std::string upload;
    absl::Status status = Upload(key, content, &upload);
    if (!status.ok() && !upload.empty()) AbortUpload(config_.prefix + key, upload);
    return status;
  }

  absl::StatusOr<std::string> Read(const std::string& key, int64_t offset, size_t bytes) override {
    const std::string range =
        absl::StrCat("bytes=", offset, "-", offset + static_cast<int64_t>(bytes) - 1);
    auto response = client_.Call({.key = config_.prefix + key, .range = range});
    if (absl::IsOutOfRange(response.status())) return "";
    SKIFF_RETURN_IF_ERROR(response.status());
    if (response->status == 206 || (offset == 0 && response->body.size() <= bytes)) {
      return std::move(response->body);
    }
    return absl::UnimplementedError("the S3 server does not support range requests");
  }

  absl::StatusOr<Folders> List() override {
    SKIFF_ASSIGN_OR_RETURN(const std::set<std::string> names, ListBackupNames());
    Folders out;
    for (const std::string& name : names) {
      const std::string folder = config_.prefix + name + "/";
      SKIFF_ASSIGN_OR_RETURN(const std::vector<std::string> keys, ListNames(folder, ""));
      for (const std::string& key : keys) {
        if (key.find('/', folder.size()) == key.npos) out[name].insert(key.substr(folder.size()));
      }
    }
    return out;
  }

  absl::Status Remove(const std::string& backup) override {
    const std::string folder = config_.prefix + backup + "/";
    SKIFF_ASSIGN_OR_RETURN(std::vector<std::string> keys, ListNames(folder, ""));
    std::partition(keys.begin(), keys.end(),
                   [&](const std::string& key) { return key == folder + kBackupManifestFile; });
    // A killed process leaves its upload open. The credentials need not permit this listing.
    const auto open = client_.Call({.query = {{"uploads", ""}, {"prefix", folder}}});
    if (open.ok()) {
      const S3Document uploads(open->body);
      const std::vector<std::string> names = uploads.All("Key");
      const std::vector<std::string> ids = uploads.All("UploadId");
      for (size_t i = 0; i < std::min(names.size(), ids.size()); ++i) {
        if (names[i].starts_with(folder)) AbortUpload(names[i], ids[i]);
      }
    }
    for (const std::string& key : keys) {
      const absl::Status deleted = client_.Call({.method = "DELETE", .key = key}).status();
      if (!absl::IsNotFound(deleted)) SKIFF_RETURN_IF_ERROR(deleted);
    }
    return absl::OkStatus();
  }

 private:
  void AbortUpload(const std::string& key, const std::string& upload) {
    client_.Call({.method = "DELETE", .key = key, .query = {{"uploadId", upload}}}).IgnoreError();
  }

  // Content that fits one part is stored by a single request.
  absl::Status Upload(const std::string& file, const runtime::ByteSource& content,
                      std::string* upload) {
    const std::string key = config_.prefix + file;
    int64_t bytes = 0;
    std::string part;
    std::string parts_xml;
    absl::string_view rest;
    bool ended = false;
    for (int number = 1; !ended; ++number) {
      for (part.clear(); !ended && (part.size() < config_.part_bytes || rest.empty());) {
        const absl::string_view taken = rest.substr(0, config_.part_bytes - part.size());
        absl::StrAppend(&part, taken);
        rest.remove_prefix(taken.size());
        if (!rest.empty()) continue;
        SKIFF_ASSIGN_OR_RETURN(rest, content());
        ended = rest.empty();
      }
      if (number == 1 && ended) {
        return client_.Call({.method = "PUT", .key = key, .body = part}).status();
      }
      if (number > kMostS3Parts) {
        return absl::OutOfRangeError(key + " needs more than 10000 parts: raise s3.partSizeMiB");
      }
      if (number == 1) {
        SKIFF_ASSIGN_OR_RETURN(const auto begun,
                               client_.Call({.method = "POST",
                                             .key = key,
                                             .query = {{"uploads", ""}},
                                             .result = "InitiateMultipartUploadResult"}));
        *upload = S3Document(begun.body).First("UploadId");
        if (upload->empty()) return absl::UnavailableError("the S3 server sent no UploadId");
      }
      const S3Fields query = {{"partNumber", absl::StrCat(number)}, {"uploadId", *upload}};
      SKIFF_ASSIGN_OR_RETURN(
          const auto stored,
          client_.Call({.method = "PUT", .key = key, .query = query, .body = part}));
      bytes += static_cast<int64_t>(part.size());
      absl::StrAppend(&parts_xml, "<Part><PartNumber>", number, "</PartNumber><ETag>",
                      stored.Header("ETag"), "</ETag></Part>");
    }
    parts_xml = "<CompleteMultipartUpload>" + parts_xml + "</CompleteMultipartUpload>";
    const auto done = client_.Call({.method = "POST",
                                    .key = key,
                                    .query = {{"uploadId", *upload}},
                                    .body = parts_xml,
                                    .result = "CompleteMultipartUploadResult"});
    if (!absl::IsNotFound(done.status())) return done.status();
    // An attempt whose response was lost may have completed the upload. Keys are never reused, so
    // an object of the right length is this one.
    const absl::StatusOr<std::string> tail = Read(file, bytes - 1, 2);
    return tail.ok() && tail->size() == 1 ? absl::OkStatus() : done.status();
  }

  absl::StatusOr<std::set<std::string>> ListBackupNames() {
    bool truncated = false;
    SKIFF_ASSIGN_OR_RETURN(std::vector<std::string> found,
                           ListNames(config_.prefix, "/", &truncated));
    if (truncated) {
      // A backup's name begins with its year, which rules out most other objects of the folder.
      for (const char* century : {"19", "20", "21"}) {
        SKIFF_ASSIGN_OR_RETURN(const auto more, ListNames(config_.prefix + century, "/"));
        found.insert(found.end(), more.begin(), more.end());
      }
    }
    std::set<std::string> names;
    for (const std::string& path : found) {
      const size_t start = config_.prefix.size();
      const std::string name = path.substr(start, path.find('/', start) - start);
      if (BackupName::Parse(name)) names.insert(name);
    }
    return names;
  }

  // Returns the keys that begin with `prefix`, and with a `delimiter` the folders in place of their
  // keys. If `truncated` is given, reads only the first page and sets whether there are more.
  absl::StatusOr<std::vector<std::string>> ListNames(const std::string& prefix,
                                                     const std::string& delimiter,
                                                     bool* truncated = nullptr) {
    // Without the encoding, a key may hold characters that XML 1.0 cannot represent.
    S3Fields query = {{"list-type", "2"}, {"prefix", prefix}, {"encoding-type", "url"}};
    if (!delimiter.empty()) query["delimiter"] = delimiter;
    std::vector<std::string> names;
    for (std::set<std::string> tokens;;) {
      SKIFF_ASSIGN_OR_RETURN(const auto response,
                             client_.Call({.query = query, .result = "ListBucketResult"}));
      const S3Document page(response.body);
      for (std::string& key : page.ListedNames("Key")) {
        if (key.starts_with(prefix)) names.push_back(std::move(key));
      }
      for (std::string& folder : page.ListedNames("Prefix")) {
        if (folder.starts_with(prefix) && folder != prefix) names.push_back(std::move(folder));
      }
      const bool more = page.First("IsTruncated") == "true";
      if (truncated != nullptr) *truncated = more;
      if (truncated != nullptr || !more) return names;
      const std::string token = page.First("NextContinuationToken");
      if (token.empty() || !tokens.insert(token).second) {
        return absl::UnavailableError("the S3 server's listing does not continue");
      }
      query["continuation-token"] = token;
    }
  }

  const S3Config config_;
  S3Client client_;
};

}  // namespace

std::unique_ptr<BackupDestination> OpenS3Destination(S3Config config,
                                                     http::Cancellation* cancellation) {
  return std::make_unique<S3Destination>(std::move(config), cancellation);
}

}  // namespace skiff::operations
