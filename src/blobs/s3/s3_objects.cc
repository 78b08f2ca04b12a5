#include "blobs/s3/s3_objects.h"

#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "blobs/s3/s3_document.h"

namespace skiff::blobs {
namespace {

// Content that fits one part is stored by a single request.
absl::Status UploadS3Parts(S3Client& client, const std::string& key,
                           const runtime::ByteSource& content, size_t part_bytes,
                           std::string* upload) {
  int64_t bytes = 0;
  std::string part;
  part.reserve(part_bytes);
  std::string parts_xml;
  absl::string_view rest;
  bool ended = false;
  for (int number = 1; !ended; ++number) {
    for (part.clear(); !ended && (part.size() < part_bytes || rest.empty());) {
      const absl::string_view taken = rest.substr(0, part_bytes - part.size());
      absl::StrAppend(&part, taken);
      rest.remove_prefix(taken.size());
      if (!rest.empty()) continue;
      SKIFF_ASSIGN_OR_RETURN(rest, content());
      ended = rest.empty();
    }
    if (number == 1 && ended) {
      return client.Call({.method = "PUT", .key = key, .body = part}).status();
    }
    if (number > kMostS3Parts) {
      return absl::OutOfRangeError(key + " needs more than 10000 parts: raise s3.partSizeMiB");
    }
    if (number == 1) {
      SKIFF_ASSIGN_OR_RETURN(const auto begun,
                             client.Call({.method = "POST",
                                          .key = key,
                                          .query = {{"uploads", ""}},
                                          .result = "InitiateMultipartUploadResult"}));
      *upload = S3Document(begun.body).First("UploadId");
      if (upload->empty()) return absl::UnavailableError("the S3 server sent no UploadId");
    }
    const S3Fields query = {{"partNumber", absl::StrCat(number)}, {"uploadId", *upload}};
    SKIFF_ASSIGN_OR_RETURN(
        const auto stored,
        client.Call({.method = "PUT", .key = key, .query = query, .body = part}));
    bytes += static_cast<int64_t>(part.size());
    absl::StrAppend(&parts_xml, "<Part><PartNumber>", number, "</PartNumber><ETag>",
                    stored.Header("ETag"), "</ETag></Part>");
  }
  parts_xml = "<CompleteMultipartUpload>" + parts_xml + "</CompleteMultipartUpload>";
  const auto done = client.Call({.method = "POST",
                                 .key = key,
                                 .query = {{"uploadId", *upload}},
                                 .body = parts_xml,
                                 .result = "CompleteMultipartUploadResult"});
  if (!absl::IsNotFound(done.status())) return done.status();
  // An attempt whose response was lost may have completed the upload. Keys are never reused, so
  // an object of the right length is this one.
  const absl::StatusOr<std::string> tail = ReadS3Object(client, key, bytes - 1, 2);
  return tail.ok() && tail->size() == 1 ? absl::OkStatus() : done.status();
}

// Returns an entry for each key of a page. Some servers leave out the times.
std::vector<S3Entry> S3PageEntries(const http::ClientResponse& response, const S3Document& page,
                                   absl::string_view time_element) {
  std::vector<std::string> keys = page.ListedNames("Key");
  const std::vector<std::string> times = page.All(time_element);
  const std::vector<std::string> ids = page.All("UploadId");
  const absl::Duration offset = S3ClockOffset(response).value_or(absl::ZeroDuration());
  std::vector<S3Entry> entries(keys.size());
  for (size_t i = 0; i < keys.size(); ++i) {
    entries[i].key = std::move(keys[i]);
    if (ids.size() == keys.size()) entries[i].upload_id = ids[i];
    if (absl::Time time; times.size() == keys.size() &&
                         absl::ParseTime(absl::RFC3339_full, times[i], &time, nullptr)) {
      entries[i].time = time - offset;
    }
  }
  return entries;
}

absl::Status S3ListingStalls() {
  return absl::UnavailableError("the S3 server's listing does not continue");
}

}  // namespace

absl::Status PutS3Object(S3Client& client, const std::string& key,
                         const runtime::ByteSource& content, size_t part_bytes) {
  std::string upload;
  absl::Status status = UploadS3Parts(client, key, content, part_bytes, &upload);
  if (status.ok() || upload.empty()) return status;
  if (client.cancelled()) {
    client.SendRegardless({.method = "DELETE", .key = key, .query = {{"uploadId", upload}}});
  } else {
    AbortS3Upload(client, key, upload).IgnoreError();
  }
  return status;
}

absl::StatusOr<std::string> ReadS3Object(S3Client& client, const std::string& key, int64_t offset,
                                         size_t bytes) {
  const std::string range =
      absl::StrCat("bytes=", offset, "-", offset + static_cast<int64_t>(bytes) - 1);
  auto response = client.Call({.key = key, .range = range});
  if (absl::IsOutOfRange(response.status())) return "";
  SKIFF_RETURN_IF_ERROR(response.status());
  if (response->status == 206 || (offset == 0 && response->body.size() <= bytes)) {
    return std::move(response->body);
  }
  return absl::UnimplementedError("the S3 server does not support range requests");
}

absl::Status DeleteS3Object(S3Client& client, const std::string& key) {
  const absl::Status deleted = client.Call({.method = "DELETE", .key = key}).status();
  return absl::IsNotFound(deleted) ? absl::OkStatus() : deleted;
}

absl::StatusOr<std::vector<S3Entry>> ListS3Objects(S3Client& client, const std::string& prefix,
                                                   const std::string& delimiter, bool* truncated) {
  // Without the encoding, a key may hold characters that XML 1.0 cannot represent.
  S3Fields query = {{"list-type", "2"}, {"prefix", prefix}, {"encoding-type", "url"}};
  if (!delimiter.empty()) query["delimiter"] = delimiter;
  std::vector<S3Entry> entries;
  for (std::set<std::string> tokens;;) {
    SKIFF_ASSIGN_OR_RETURN(const auto response,
                           client.Call({.query = query, .result = "ListBucketResult"}));
    const S3Document page(response.body);
    for (S3Entry& entry : S3PageEntries(response, page, "LastModified")) {
      if (entry.key.starts_with(prefix)) entries.push_back(std::move(entry));
    }
    for (const std::string& folder : page.ListedNames("Prefix")) {
      if (folder.starts_with(prefix) && folder != prefix) entries.push_back({folder, "", {}});
    }
    const bool more = page.First("IsTruncated") == "true";
    if (truncated != nullptr) *truncated = more;
    if (truncated != nullptr || !more) return entries;
    const std::string token = page.First("NextContinuationToken");
    if (token.empty() || !tokens.insert(token).second) return S3ListingStalls();
    query["continuation-token"] = token;
  }
}

absl::StatusOr<std::vector<S3Entry>> ListS3Uploads(S3Client& client, const std::string& prefix) {
  S3Fields query = {{"uploads", ""}, {"prefix", prefix}};
  std::vector<S3Entry> entries;
  for (std::set<S3Fields> asked; asked.insert(query).second;) {
    SKIFF_ASSIGN_OR_RETURN(const auto response, client.Call({.query = query}));
    const S3Document page(response.body);
    for (S3Entry& entry : S3PageEntries(response, page, "Initiated")) {
      // A DELETE without an upload's ID would remove the object.
      if (entry.key.starts_with(prefix) && !entry.upload_id.empty()) {
        entries.push_back(std::move(entry));
      }
    }
    if (page.First("IsTruncated") != "true") return entries;
    query["key-marker"] = page.First("NextKeyMarker");
    query["upload-id-marker"] = page.First("NextUploadIdMarker");
  }
  return S3ListingStalls();
}

absl::Status AbortS3Upload(S3Client& client, const std::string& key, const std::string& upload_id) {
  const absl::Status aborted =
      client.Call({.method = "DELETE", .key = key, .query = {{"uploadId", upload_id}}}).status();
  return absl::IsNotFound(aborted) ? absl::OkStatus() : aborted;
}

}  // namespace skiff::blobs
