// Sends requests to one S3 bucket: signs them, repeats them after temporary failures, and reads
// renewed credentials. It signs with Signature Version 4 itself, because Debian 12's libcurl does
// not put the query string into its canonical form.
//
// Threads: a connection from any, also several at once; a client from one at a time. Every call
// blocks.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "base/mutex.h"
#include "blobs/s3/s3_config.h"
#include "http/client.h"

namespace skiff::blobs {

using S3Fields = std::map<std::string, std::string>;

struct S3Request {
  std::string method = "GET";
  std::string key;  // Empty for the bucket itself.
  S3Fields query;
  absl::string_view body;
  std::string range;   // The Range header. Every request for an object's content has one.
  std::string result;  // The root element of a successful response, if it has a document.
  absl::Duration timeout = absl::InfiniteDuration();
};

// How long a request is tried. The delays between 8 attempts add up to 16 seconds.
struct S3Patience {
  int attempts = 8;
  absl::Duration stall_timeout = absl::Seconds(60);
};

// What the clients of a bucket share: TCP connections, credentials and the server's time.
class S3Connection {
 public:
  explicit S3Connection(S3Config config, S3Patience patience = {});

  // Its credentials are those of the start.
  const S3Config& config() const { return config_; }
  const S3Patience& patience() const { return patience_; }
  // Makes one attempt, and returns a response of any status.
  absl::StatusOr<http::ClientResponse> Send(const S3Request& request, std::string* signed_by,
                                            http::Cancellation* cancellation);
  // Corrects what the response objects to, and returns its error. `signed_by` is from Send.
  absl::Status HandleRejection(const http::ClientResponse& response, const std::string& signed_by);

 private:
  struct Signer {
    std::string access_key_id;
    std::string secret_access_key;
    std::string session_token;
    absl::Duration clock_offset;  // The server's time minus this machine's.

    std::string Credentials() const;
  };

  http::ClientRequest Signed(const S3Request& call, const Signer& signer) const;
  Signer CurrentSigner();
  // After an error the former credentials stay in use.
  absl::Status ReloadCredentials();

  const S3Config config_;
  const S3Patience patience_;
  http::Client http_;
  Mutex mutex_;
  Signer signer_ ABSL_GUARDED_BY(mutex_);
};

class S3Client {
 public:
  // Both arguments outlive the client. `cancellation` may be null.
  S3Client(S3Connection* connection, http::Cancellation* cancellation)
      : connection_(connection), cancellation_(cancellation) {}

  const S3Config& config() const { return connection_->config(); }
  // Returns a successful response. The errors are those of S3Error and of http::Client, except
  // that a timeout is kUnavailable.
  absl::StatusOr<http::ClientResponse> Call(const S3Request& request);
  bool cancelled() const { return cancellation_.cancelled(); }
  // Makes one short attempt even if the client is cancelled, for a clean-up.
  void SendRegardless(S3Request request);

 private:
  S3Connection* const connection_;
  http::Cancellation cancellation_;
  // The last call used up its attempts, so the clean-up that follows does not wait as long again.
  bool exhausted_ = false;
};

// Returns the time in a response's Date header minus this machine's, or nothing without one.
std::optional<absl::Duration> S3ClockOffset(const http::ClientResponse& response);

}  // namespace skiff::blobs
