// Sends requests to one S3 bucket: signs them, repeats them after temporary failures, and reads
// renewed credentials. It signs with Signature Version 4 itself, because Debian 12's libcurl does
// not put the query string into its canonical form.
//
// Threads: one at a time; every call blocks.
#pragma once

#include <map>
#include <string>

#include "absl/status/statusor.h"
#include "http/client.h"
#include "operations/backups/backup_config.h"

namespace skiff::operations {

using S3Fields = std::map<std::string, std::string>;

struct S3Request {
  std::string method = "GET";
  std::string key;  // Empty for the bucket itself.
  S3Fields query;
  absl::string_view body;
  std::string range;   // The Range header. Every request for an object's content has one.
  std::string result;  // The root element of a successful response, if it has a document.
};

class S3Client {
 public:
  // `cancellation` may be null, and otherwise outlives the client.
  S3Client(S3Config config, http::Cancellation* cancellation);

  // Returns a successful response. The errors are those of S3Error and of http::Client, except
  // that a timeout is kUnavailable.
  absl::StatusOr<http::ClientResponse> Call(const S3Request& request);

 private:
  http::ClientRequest Signed(const S3Request& call) const;
  // Returns whether the credentials have changed. After an error the former ones stay in use.
  absl::StatusOr<bool> ReloadCredentials();
  // Corrects what the response objects to, and returns its error.
  absl::Status HandleRejection(const http::ClientResponse& response);

  S3Config config_;
  http::Cancellation cancellation_;
  http::Client http_;
  absl::Duration clock_offset_;  // The server's time minus this machine's.
  // The last call used up its attempts, so the clean-up that follows does not wait as long again.
  bool exhausted_ = false;
};

}  // namespace skiff::operations
