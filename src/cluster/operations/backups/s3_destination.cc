// Backups in S3-compatible storage. Requests are signed here with Signature Version 4, because
// Debian 12's libcurl does not put the query string into its canonical form.
#include <openssl/hmac.h>

#include <algorithm>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "base/clock.h"
#include "base/percent_encode.h"
#include "base/status.h"
#include "cluster/operations/backups/backup_manifest.h"
#include "cluster/operations/backups/destination.h"
#include "runtime/image/digest.h"
#include "runtime/image/staging.h"

namespace skiff::cluster {
namespace {

constexpr int kS3Attempts = 5;
constexpr int kMostS3Parts = 10000;

std::string S3Hmac(absl::string_view key, absl::string_view text) {
  unsigned char out[32] = {};
  HMAC(EVP_sha256(), key.data(), static_cast<int>(key.size()),
       reinterpret_cast<const unsigned char*>(text.data()), text.size(), out, nullptr);
  return {reinterpret_cast<const char*>(out), sizeof out};
}

std::string S3Hash(absl::string_view bytes) { return runtime::DigestHex(runtime::DigestOf(bytes)); }

// Returns the text of each element of that name. S3's elements have no attributes below the root.
std::vector<std::string> S3Elements(absl::string_view xml, absl::string_view name) {
  const std::vector<absl::string_view> pieces = absl::StrSplit(xml, absl::StrCat("<", name, ">"));
  std::vector<std::string> out;
  for (size_t i = 1; i < pieces.size(); ++i) {
    out.push_back(absl::StrReplaceAll(pieces[i].substr(0, pieces[i].find('<')),
                                      {{"&amp;", "&"}, {"&lt;", "<"}, {"&gt;", ">"}}));
  }
  return out;
}

std::string S3Element(absl::string_view xml, absl::string_view name) {
  const std::vector<std::string> all = S3Elements(xml, name);
  return all.empty() ? "" : all.front();
}

class S3Destination final : public BackupDestination {
 public:
  S3Destination(S3Config config, http::Cancellation* cancellation)
      : config_(std::move(config)), cancellation_(cancellation), http_(OptionsFor(config_)) {}

  absl::Status Put(const std::string& key, const runtime::ByteSource& content) override {
    std::string upload;
    absl::Status status = Upload(config_.prefix + key, content, &upload);
    if (!status.ok() && !upload.empty()) {
      Call("DELETE", config_.prefix + key, {{"uploadId", upload}}).IgnoreError();
    }
    return status;
  }

  absl::StatusOr<std::string> Read(const std::string& key, int64_t offset, size_t bytes) override {
    const std::string range =
        absl::StrCat("bytes=", offset, "-", offset + static_cast<int64_t>(bytes) - 1);
    auto response = Call("GET", config_.prefix + key, {}, "", range);
    if (absl::IsOutOfRange(response.status())) return "";
    SKIFF_RETURN_IF_ERROR(response.status());
    if (response->status == 206 || (offset == 0 && response->body.size() <= bytes)) {
      return std::move(response->body);
    }
    return absl::UnimplementedError("the S3 server does not support range requests");
  }

  absl::StatusOr<Folders> List() override {
    SKIFF_ASSIGN_OR_RETURN(const std::vector<std::string> keys, ListKeys(config_.prefix));
    Folders out;
    for (const std::string& key : keys) {
      const std::vector<std::string> parts = absl::StrSplit(key.substr(config_.prefix.size()), '/');
      if (parts.size() == 2 && BackupName::Parse(parts[0])) out[parts[0]].insert(parts[1]);
    }
    return out;
  }

  absl::Status Remove(const std::string& backup) override {
    const std::string folder = config_.prefix + backup + "/";
    SKIFF_ASSIGN_OR_RETURN(std::vector<std::string> keys, ListKeys(folder));
    std::partition(keys.begin(), keys.end(),
                   [&](const std::string& key) { return key == folder + kBackupManifestFile; });
    // A killed process leaves its upload open. The credentials need not permit this listing.
    if (const auto open = Call("GET", "", {{"uploads", ""}, {"prefix", folder}}); open.ok()) {
      const std::vector<std::string> names = S3Elements(open->body, "Key");
      const std::vector<std::string> ids = S3Elements(open->body, "UploadId");
      for (size_t i = 0; i < std::min(names.size(), ids.size()); ++i) {
        if (!names[i].starts_with(folder)) continue;
        Call("DELETE", names[i], {{"uploadId", ids[i]}}).IgnoreError();
      }
    }
    for (const std::string& key : keys) {
      const absl::Status deleted = Call("DELETE", key, {}).status();
      if (!absl::IsNotFound(deleted)) SKIFF_RETURN_IF_ERROR(deleted);
    }
    return absl::OkStatus();
  }

 private:
  using Fields = std::map<std::string, std::string>;

  static http::ClientOptions OptionsFor(const S3Config& config) {
    http::ClientOptions options;
    options.tls.ca_pem = config.ca_pem;
    options.proxy_from_environment = true;
    return options;
  }

  // Content that fits one part is stored by a single request.
  absl::Status Upload(const std::string& key, const runtime::ByteSource& content,
                      std::string* upload) {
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
      if (number == 1 && ended) return Call("PUT", key, {}, part).status();
      if (number > kMostS3Parts) {
        return absl::OutOfRangeError(key + " needs more than 10000 parts: raise s3.partSizeMiB");
      }
      if (number == 1) {
        SKIFF_ASSIGN_OR_RETURN(const auto begun, Call("POST", key, {{"uploads", ""}}));
        *upload = S3Element(begun.body, "UploadId");
        if (upload->empty()) return absl::UnavailableError("the S3 server sent no UploadId");
      }
      const Fields query = {{"partNumber", absl::StrCat(number)}, {"uploadId", *upload}};
      SKIFF_ASSIGN_OR_RETURN(const auto stored, Call("PUT", key, query, part));
      absl::StrAppend(&parts_xml, "<Part><PartNumber>", number, "</PartNumber><ETag>",
                      stored.Header("ETag"), "</ETag></Part>");
    }
    parts_xml = "<CompleteMultipartUpload>" + parts_xml + "</CompleteMultipartUpload>";
    SKIFF_ASSIGN_OR_RETURN(const auto done, Call("POST", key, {{"uploadId", *upload}}, parts_xml));
    // This request can fail after its status 200 was sent.
    if (absl::StrContains(done.body, "<CompleteMultipartUploadResult")) return absl::OkStatus();
    return absl::UnavailableError(absl::StrCat("the S3 server did not complete the upload of ", key,
                                               ": ", S3Element(done.body, "Message")));
  }

  absl::StatusOr<std::vector<std::string>> ListKeys(const std::string& prefix) {
    std::vector<std::string> keys;
    for (Fields query = {{"list-type", "2"}, {"prefix", prefix}};;) {
      SKIFF_ASSIGN_OR_RETURN(const auto page, Call("GET", "", query));
      if (!absl::StrContains(page.body, "<ListBucketResult")) {
        return absl::UnavailableError(config_.endpoint + " did not answer as an S3 server");
      }
      for (std::string& key : S3Elements(page.body, "Key")) {
        if (key.starts_with(prefix)) keys.push_back(std::move(key));
      }
      if (S3Element(page.body, "IsTruncated") != "true") return keys;
      const std::string token = S3Element(page.body, "NextContinuationToken");
      if (token.empty() || std::exchange(query["continuation-token"], token) == token) {
        return absl::UnavailableError("the S3 server's listing does not continue");
      }
    }
  }

  http::ClientRequest Signed(const std::string& method, const std::string& key, const Fields& query,
                             absl::string_view body) const {
    const size_t host_at = config_.endpoint.find("//") + 2;
    const std::string host =
        (config_.virtual_hosted ? config_.bucket + "." : "") + config_.endpoint.substr(host_at);
    const std::string path = absl::StrCat(config_.virtual_hosted ? "" : "/" + config_.bucket, "/",
                                          PercentEncode(key, "-._~/"));
    const std::string parameters = absl::StrJoin(query, "&", [](std::string* out, const auto& one) {
      absl::StrAppend(out, one.first, "=", PercentEncode(one.second, "-._~"));
    });
    const std::string time =
        absl::FormatTime("%Y%m%dT%H%M%SZ", SystemClock().Now(), absl::UTCTimeZone());
    const std::string body_hash = S3Hash(body);
    Fields headers = {{"host", host}, {"x-amz-content-sha256", body_hash}, {"x-amz-date", time}};
    if (!config_.session_token.empty()) headers["x-amz-security-token"] = config_.session_token;
    const std::string names =
        absl::StrJoin(headers, ";", [](std::string* out, const auto& one) { *out += one.first; });
    const std::string canonical = absl::StrCat(
        method, "\n", path, "\n", parameters, "\n",
        absl::StrJoin(headers, "\n", absl::PairFormatter(":")), "\n\n", names, "\n", body_hash);
    const std::string scope = time.substr(0, 8) + "/" + config_.region + "/s3/aws4_request";
    std::string secret = "AWS4" + config_.secret_access_key;
    for (const absl::string_view step : absl::StrSplit(scope, '/')) secret = S3Hmac(secret, step);
    const std::string signature = absl::BytesToHexString(S3Hmac(
        secret, absl::StrCat("AWS4-HMAC-SHA256\n", time, "\n", scope, "\n", S3Hash(canonical))));
    http::ClientRequest request;
    request.method = method;
    request.url = absl::StrCat(config_.endpoint.substr(0, host_at), host, path,
                               parameters.empty() ? "" : "?", parameters);
    request.headers = {headers.begin(), headers.end()};
    request.headers.emplace_back(
        "Authorization", absl::StrCat("AWS4-HMAC-SHA256 Credential=", config_.access_key_id, "/",
                                      scope, ", SignedHeaders=", names, ", Signature=", signature));
    request.borrowed_body = body;
    // The upload counts as a stall, so it gets a second for each 16 KiB.
    request.stall_timeout = absl::Seconds(60 + static_cast<int64_t>(body.size() >> 14));
    request.max_body_bytes = 64 << 20;
    return request;
  }

  // Repeats a request after a network error or a status that means "try again".
  absl::StatusOr<http::ClientResponse> Call(const std::string& method, const std::string& key,
                                            const Fields& query, absl::string_view body = "",
                                            const std::string& range = "") {
    for (int attempt = 1;; ++attempt) {
      http::ClientRequest request = Signed(method, key, query, body);
      if (!range.empty()) request.headers.emplace_back("Range", range);
      auto response = http_.Do(std::move(request), {}, &cancellation_);
      if (response.ok() && response->status / 100 == 2) return response;
      const absl::Status error = response.ok() ? ErrorOf(*response) : response.status();
      if (attempt == kS3Attempts ||
          !(absl::IsUnavailable(error) || absl::IsDeadlineExceeded(error)) ||
          !cancellation_.Sleep(absl::Milliseconds(125 << attempt))) {
        return Annotate(error,
                        absl::StrCat(method, " ", config_.endpoint, "/", config_.bucket, "/", key));
      }
    }
  }

  static absl::Status ErrorOf(const http::ClientResponse& response) {
    const int status = response.status;
    const std::string text = absl::StrCat("status ", status, " ", S3Element(response.body, "Code"),
                                          ": ", S3Element(response.body, "Message"));
    if (status == 404) return absl::NotFoundError(text);
    if (status == 416) return absl::OutOfRangeError(text);
    if (status >= 500 || status == 429 || status == 408) return absl::UnavailableError(text);
    return absl::FailedPreconditionError(text);
  }

  const S3Config config_;
  http::Cancellation cancellation_;
  http::Client http_;
};

}  // namespace

std::unique_ptr<BackupDestination> OpenS3Destination(S3Config config,
                                                     http::Cancellation* cancellation) {
  return std::make_unique<S3Destination>(std::move(config), cancellation);
}

}  // namespace skiff::cluster
