// Requests to one repository of one registry endpoint, by the OCI distribution protocol:
// authentication challenges, redirects, retries and resumed downloads.
//
// Errors: kNotFound (404); kPermissionDenied (401, 403); kUnavailable (no connection, 429, 5xx);
// kUnimplemented (400); kInvalidArgument (a response that makes no sense); kCancelled. Each carries
// the registry's own message.
//
// Threads: any, also several at once; calls block.
#pragma once

#include <optional>
#include <string>

#include "absl/functional/function_ref.h"
#include "base/clock.h"
#include "base/mutex.h"
#include "http/client.h"
#include "runtime/image/manifest.h"
#include "runtime/image/registry_config.h"

namespace skiff::runtime {

class RegistrySession {
 public:
  RegistrySession(RegistryEndpoint endpoint, RegistryCredential credential);

  // Resolves a tag or digest with HEAD, which does not count against Docker Hub's quota. Returns ""
  // if the registry does not tell, for whatever reason; GetManifest then does.
  absl::StatusOr<std::string> ResolveDigest(const std::string& reference,
                                            http::Cancellation* cancellation);

  // If `reference` is a digest, the content is verified.
  absl::StatusOr<std::string> GetManifest(const std::string& reference,
                                          http::Cancellation* cancellation);

  // Streams a blob to `sink`, each byte once, and resumes after a broken connection. Size and
  // digest are verified at the end, so the bytes are not to be trusted before this returns OK.
  absl::Status GetBlob(const Descriptor& blob, absl::FunctionRef<void(absl::string_view)> sink,
                       http::Cancellation* cancellation);

 private:
  using Response = absl::StatusOr<http::ClientResponse>;

  http::ClientRequest RequestFor(absl::string_view kind, const std::string& reference) const;
  // Also repeats the request after 429 and 5xx.
  Response SendWithRetries(const http::ClientRequest& request, const http::BodyStream& stream,
                           http::Cancellation* cancellation);
  // Also answers an authentication challenge.
  Response SendAuthorized(const http::ClientRequest& request, const http::BodyStream& stream,
                          http::Cancellation* cancellation);
  // Also follows redirects. `authorization` goes only to the origin of the first URL; `elsewhere`
  // tells whether the response is from another.
  Response SendFollowing(http::ClientRequest request, const std::string& authorization,
                         const http::BodyStream& stream, http::Cancellation* cancellation,
                         bool* elsewhere);
  // Returns the Authorization header that answers `challenge_`, and sets `expires_`.
  absl::StatusOr<std::string> AnswerChallenge(http::Cancellation* cancellation)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const RegistryEndpoint endpoint_;
  const RegistryCredential credential_;
  const SystemClock clock_;  // The registry's tokens expire in real time.
  http::Client client_;

  Mutex mutex_;
  std::string challenge_ ABSL_GUARDED_BY(mutex_);  // The last WWW-Authenticate header.
  std::string authorization_ ABSL_GUARDED_BY(mutex_);
  absl::Duration expires_ ABSL_GUARDED_BY(mutex_) = absl::InfiniteDuration();
};

}  // namespace skiff::runtime
