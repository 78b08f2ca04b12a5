#include "blobs/s3/s3_response.h"

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "blobs/s3/s3_document.h"

namespace skiff::blobs {
namespace {

// These codes are temporary whatever the status is.
constexpr absl::string_view kTemporaryS3Codes[] = {
    // The server is busy.
    "ConditionalRequestConflict", "InternalError", "OperationAborted", "RequestLimitExceeded",
    "ServiceUnavailable", "SlowDown", "Throttling", "ThrottlingException",
    "KMS.ThrottlingException",
    // The request was damaged or delayed in transit.
    "BadDigest", "IncompleteBody", "RequestTimeout", "XAmzContentSHA256Mismatch",
    // The next attempt has a corrected time, or may have renewed credentials.
    "ExpiredToken", "RequestTimeTooSkewed", "TokenRefreshRequired"};

std::string S3Remedy(const http::ClientResponse& response, const S3Document& body) {
  const std::string code = body.First("Code");
  if (code == "ExpiredToken" || code == "TokenRefreshRequired") {
    return " (write new credentials to the configuration file or to its s3.credentialsFile)";
  }
  if (code == "InvalidObjectState") return " (restore it from the archive storage class first)";
  if (response.status / 100 != 3 && code != "AuthorizationHeaderMalformed") return "";
  std::string region = response.Header("x-amz-bucket-region");
  if (region.empty()) region = body.First("Region");
  return absl::StrCat(" (set s3.endpoint and s3.region for the bucket's region",
                      region.empty() ? "" : ", ", region, ")");
}

}  // namespace

absl::Status S3Error(const http::ClientResponse& response) {
  const int status = response.status;
  const S3Document body(response.body);
  const std::string code = body.First("Code");
  if (status / 100 == 2 && code.empty()) {
    return absl::UnavailableError("the response is incomplete, or is not from an S3 server");
  }
  const std::string text = absl::StrCat("status ", status, " ", code, ": ", body.First("Message"),
                                        S3Remedy(response, body));
  if ((status == 404 && code != "NoSuchBucket") || code == "NoSuchUpload") {
    return absl::NotFoundError(text);
  }
  if (status == 416) return absl::OutOfRangeError(text);
  // 501 is Not Implemented, and 507 is Insufficient Storage.
  const bool temporary = (status >= 500 && status != 501 && status != 507) || status == 429 ||
                         status == 408 || absl::c_linear_search(kTemporaryS3Codes, code);
  return temporary ? absl::UnavailableError(text) : absl::FailedPreconditionError(text);
}

}  // namespace skiff::blobs
