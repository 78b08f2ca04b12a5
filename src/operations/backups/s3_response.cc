#include "operations/backups/s3_response.h"

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "http/parser.h"

namespace skiff::operations {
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

// Returns the ASCII character of a reference such as "amp" or "#x26", or 0.
char XmlReference(absl::string_view name) {
  if (name == "amp") return '&';
  if (name == "lt") return '<';
  if (name == "gt") return '>';
  if (name == "quot") return '"';
  if (name == "apos") return '\'';
  uint32_t code = 0;
  const bool parsed = absl::ConsumePrefix(&name, "#x")
                          ? absl::SimpleHexAtoi(name, &code)
                          : absl::ConsumePrefix(&name, "#") && absl::SimpleAtoi(name, &code);
  return parsed && code < 128 ? static_cast<char>(code) : '\0';
}

std::string UnescapeXml(absl::string_view text) {
  constexpr size_t kLongestReference = 12;
  std::string out;
  while (!text.empty()) {
    const size_t end = text[0] == '&' ? text.substr(0, kLongestReference).find(';') : text.npos;
    const char meant = end == text.npos ? '\0' : XmlReference(text.substr(1, end - 1));
    out += meant == '\0' ? text[0] : meant;
    text.remove_prefix(meant == '\0' ? 1 : end + 1);
  }
  return out;
}

std::string S3Remedy(const http::ClientResponse& response, const std::string& code) {
  if (code == "ExpiredToken" || code == "TokenRefreshRequired") {
    return " (write new credentials to the backup configuration or to its s3.credentialsFile)";
  }
  if (code == "InvalidObjectState") return " (restore it from the archive storage class first)";
  if (response.status / 100 != 3 && code != "AuthorizationHeaderMalformed") return "";
  std::string region = response.Header("x-amz-bucket-region");
  if (region.empty()) region = S3Element(response.body, "Region");
  return absl::StrCat(" (set s3.endpoint and s3.region for the bucket's region",
                      region.empty() ? "" : ", ", region, ")");
}

}  // namespace

std::vector<std::string> S3Elements(absl::string_view xml, absl::string_view name) {
  const std::vector<absl::string_view> pieces = absl::StrSplit(xml, absl::StrCat("<", name, ">"));
  std::vector<std::string> out;
  for (size_t i = 1; i < pieces.size(); ++i) {
    out.push_back(UnescapeXml(pieces[i].substr(0, pieces[i].find('<'))));
  }
  return out;
}

std::string S3Element(absl::string_view xml, absl::string_view name) {
  const std::vector<std::string> all = S3Elements(xml, name);
  return all.empty() ? "" : all.front();
}

std::vector<std::string> S3ListedNames(absl::string_view xml, absl::string_view name) {
  std::vector<std::string> names = S3Elements(xml, name);
  if (S3Element(xml, "EncodingType") != "url") return names;
  for (std::string& one : names) {
    std::string decoded;
    if (http::PercentDecode(one, /*plus_is_space=*/true, &decoded)) one = std::move(decoded);
  }
  return names;
}

bool IsWholeS3Document(absl::string_view xml, absl::string_view root) {
  const size_t tag_end = xml.find('>', xml.find(absl::StrCat("<", root)));
  if (tag_end == xml.npos) return false;
  return xml[tag_end - 1] == '/' || absl::StrContains(xml, absl::StrCat("</", root, ">"));
}

absl::Status S3Error(const http::ClientResponse& response) {
  const int status = response.status;
  const std::string code = S3Element(response.body, "Code");
  if (status / 100 == 2 && code.empty()) {
    return absl::UnavailableError("the response is incomplete, or is not from an S3 server");
  }
  const std::string text =
      absl::StrCat("status ", status, " ", code, ": ", S3Element(response.body, "Message"),
                   S3Remedy(response, code));
  if ((status == 404 && code != "NoSuchBucket") || code == "NoSuchUpload") {
    return absl::NotFoundError(text);
  }
  if (status == 416) return absl::OutOfRangeError(text);
  // 501 is Not Implemented, and 507 is Insufficient Storage.
  const bool temporary = (status >= 500 && status != 501 && status != 507) || status == 429 ||
                         status == 408 || absl::c_linear_search(kTemporaryS3Codes, code);
  return temporary ? absl::UnavailableError(text) : absl::FailedPreconditionError(text);
}

}  // namespace skiff::operations
