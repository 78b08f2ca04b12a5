#include "blobs/s3/s3_client.h"

#include <curl/curl.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>

#include <algorithm>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "base/backoff.h"
#include "base/clock.h"
#include "base/percent_encode.h"
#include "base/status.h"
#include "blobs/s3/s3_document.h"
#include "blobs/s3/s3_response.h"
#include "config/document.h"
#include "runtime/image/digest.h"
#include "runtime/image/staging.h"

namespace skiff::blobs {
namespace {

constexpr Backoff kS3Backoff{absl::Milliseconds(250), absl::Seconds(4)};
constexpr int kLongestS3RetryAfterSeconds = 30;

std::string S3Hmac(absl::string_view key, absl::string_view text) {
  unsigned char out[32] = {};
  HMAC(EVP_sha256(), key.data(), static_cast<int>(key.size()),
       reinterpret_cast<const unsigned char*>(text.data()), text.size(), out, nullptr);
  return {reinterpret_cast<const char*>(out), sizeof out};
}

std::string S3Hash(absl::string_view bytes) { return runtime::DigestHex(runtime::DigestOf(bytes)); }

// Returns "" if OpenSSL has no MD5, as in FIPS mode.
std::string S3ContentMd5(absl::string_view bytes) {
  unsigned char out[16] = {};
  if (EVP_Digest(bytes.data(), bytes.size(), out, nullptr, EVP_md5(), nullptr) != 1) return "";
  return absl::Base64Escape({reinterpret_cast<const char*>(out), sizeof out});
}

http::ClientOptions S3HttpOptions(const S3Config& config) {
  http::ClientOptions options;
  options.tls.ca_pem = config.ca_pem;
  options.proxy_from_environment = true;
  return options;
}

// S3 may send the status 200 before it knows the outcome, and an error document after it.
bool S3Succeeded(const S3Request& request, const http::ClientResponse& response) {
  if (response.status / 100 != 2) return false;
  if (!request.range.empty()) return true;
  if (!request.result.empty()) return S3Document(response.body).IsWhole(request.result);
  if (!S3Document(response.body).All("Error").empty()) return false;
  if (request.method != "PUT" || !response.Header("ETag").empty()) return true;
  return response.body.empty() && !request.query.contains("partNumber");
}

absl::Duration S3RetryDelay(int attempt, const absl::StatusOr<http::ClientResponse>& response) {
  int seconds = 0;
  if (!response.ok() || !absl::SimpleAtoi(response->Header("Retry-After"), &seconds)) seconds = 0;
  return std::max(kS3Backoff.Delay(attempt - 1),
                  absl::Seconds(std::min(seconds, kLongestS3RetryAfterSeconds)));
}

}  // namespace

std::optional<absl::Duration> S3ClockOffset(const http::ClientResponse& response) {
  const time_t server_time = curl_getdate(response.Header("Date").c_str(), nullptr);
  if (server_time <= 0) return std::nullopt;
  return absl::FromTimeT(server_time) - SystemClock().Now();
}

absl::StatusOr<http::ClientResponse> S3Client::Call(const S3Request& request) {
  const int attempts = std::exchange(exhausted_, false) ? 2 : connection_->patience().attempts;
  for (int attempt = 1;; ++attempt) {
    std::string signed_by;
    auto response = connection_->Send(request, &signed_by, &cancellation_);
    if (response.ok() && S3Succeeded(request, *response)) return response;
    absl::Status error =
        response.ok() ? connection_->HandleRejection(*response, signed_by) : response.status();
    if (absl::IsDeadlineExceeded(error)) error = absl::UnavailableError(error.message());
    if (absl::IsUnavailable(error)) {
      if (attempt < attempts && cancellation_.Sleep(S3RetryDelay(attempt, response))) continue;
      exhausted_ = true;
    }
    return Annotate(error, absl::StrCat(request.method, " ", config().endpoint, "/",
                                        config().bucket, "/", request.key));
  }
}

std::string S3Connection::Signer::Credentials() const {
  return absl::StrCat(access_key_id, "\n", secret_access_key, "\n", session_token);
}

S3Connection::S3Connection(S3Config config, S3Patience patience)
    : config_(std::move(config)),
      patience_(patience),
      http_(S3HttpOptions(config_)),
      signer_{config_.access_key_id, config_.secret_access_key, config_.session_token, {}} {
  ReloadCredentials().IgnoreError();  // It is reported if the former credentials are rejected.
}

S3Connection::Signer S3Connection::CurrentSigner() {
  const MutexLock lock(&mutex_);
  return signer_;
}

absl::StatusOr<http::ClientResponse> S3Connection::Send(const S3Request& request,
                                                        std::string* signed_by,
                                                        http::Cancellation* cancellation) {
  const Signer signer = CurrentSigner();
  *signed_by = signer.Credentials();
  return http_.Do(Signed(request, signer), {}, cancellation);
}

absl::Status S3Connection::HandleRejection(const http::ClientResponse& response,
                                           const std::string& signed_by) {
  const std::optional<absl::Duration> offset = S3ClockOffset(response);
  if (offset && S3Document(response.body).First("Code") == "RequestTimeTooSkewed") {
    const MutexLock lock(&mutex_);
    signer_.clock_offset = *offset;
  }
  absl::Status error = S3Error(response);
  // Servers differ in the codes that they use for expired and revoked credentials.
  if (response.status != 400 && response.status != 401 && response.status != 403) return error;
  if (const absl::Status reloaded = ReloadCredentials(); !reloaded.ok()) {
    return {
        error.code(),
        absl::StrCat(error.message(), "; cannot read the credentials again: ", reloaded.message())};
  }
  const bool renewed = CurrentSigner().Credentials() != signed_by;
  return renewed ? absl::UnavailableError(error.message()) : error;
}

absl::Status S3Connection::ReloadCredentials() {
  const std::string& file = config_.source_file;
  if (file.empty()) return absl::OkStatus();
  const absl::StatusOr<api::JsonValue> document = config::ReadDocument(file);
  SKIFF_RETURN_IF_ERROR(Annotate(document.status(), file));
  const absl::StatusOr<S3Config> current = ReadS3Section(config::Field(&*document, ""), file);
  SKIFF_RETURN_IF_ERROR(Annotate(current.status(), file));
  if (current->endpoint != config_.endpoint || current->bucket != config_.bucket) {
    return absl::FailedPreconditionError(file +
                                         " now names another destination; restart Skiff to use it");
  }
  const MutexLock lock(&mutex_);
  signer_ = {current->access_key_id, current->secret_access_key, current->session_token,
             signer_.clock_offset};
  return absl::OkStatus();
}

http::ClientRequest S3Connection::Signed(const S3Request& call, const Signer& signer) const {
  const size_t host_at = config_.endpoint.find("//") + 2;
  const std::string host =
      (config_.virtual_hosted ? config_.bucket + "." : "") + config_.endpoint.substr(host_at);
  const std::string path = absl::StrCat(config_.virtual_hosted ? "" : "/" + config_.bucket, "/",
                                        PercentEncode(call.key, "-._~/"));
  const std::string parameters =
      absl::StrJoin(call.query, "&", [](std::string* out, const auto& one) {
        absl::StrAppend(out, one.first, "=", PercentEncode(one.second, "-._~"));
      });
  const std::string time = absl::FormatTime(
      "%Y%m%dT%H%M%SZ", SystemClock().Now() + signer.clock_offset, absl::UTCTimeZone());
  const std::string body_hash = S3Hash(call.body);
  S3Fields headers = {{"host", host}, {"x-amz-content-sha256", body_hash}, {"x-amz-date", time}};
  if (!signer.session_token.empty()) headers["x-amz-security-token"] = signer.session_token;
  // A bucket with Object Lock rejects an upload without a checksum. Unlike x-amz-checksum-*, this
  // header is known to every S3-compatible server.
  if (const std::string md5 = call.method == "PUT" ? S3ContentMd5(call.body) : ""; !md5.empty()) {
    headers["content-md5"] = md5;
  }
  const std::string names =
      absl::StrJoin(headers, ";", [](std::string* out, const auto& one) { *out += one.first; });
  const std::string canonical = absl::StrCat(call.method, "\n", path, "\n", parameters, "\n",
                                             absl::StrJoin(headers, "\n", absl::PairFormatter(":")),
                                             "\n\n", names, "\n", body_hash);
  const std::string scope = time.substr(0, 8) + "/" + config_.region + "/s3/aws4_request";
  std::string secret = "AWS4" + signer.secret_access_key;
  for (const absl::string_view step : absl::StrSplit(scope, '/')) secret = S3Hmac(secret, step);
  const std::string signature = absl::BytesToHexString(S3Hmac(
      secret, absl::StrCat("AWS4-HMAC-SHA256\n", time, "\n", scope, "\n", S3Hash(canonical))));
  http::ClientRequest request;
  request.method = call.method;
  request.url = absl::StrCat(config_.endpoint.substr(0, host_at), host, path,
                             parameters.empty() ? "" : "?", parameters);
  request.headers = {headers.begin(), headers.end()};
  request.headers.emplace_back(
      "Authorization", absl::StrCat("AWS4-HMAC-SHA256 Credential=", signer.access_key_id, "/",
                                    scope, ", SignedHeaders=", names, ", Signature=", signature));
  if (!call.range.empty()) request.headers.emplace_back("Range", call.range);
  request.borrowed_body = call.body;
  request.timeout = call.timeout;
  // The upload counts as a stall, so it gets a second for each 16 KiB.
  request.stall_timeout =
      patience_.stall_timeout + absl::Seconds(static_cast<int64_t>(call.body.size() >> 14));
  request.max_body_bytes = 64 << 20;
  return request;
}

void S3Client::SendRegardless(S3Request request) {
  request.timeout = absl::Seconds(2);
  std::string signed_by;
  connection_->Send(request, &signed_by, nullptr).IgnoreError();
}

}  // namespace skiff::blobs
