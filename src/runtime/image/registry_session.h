// Requests to one repository of one registry endpoint, by the OCI distribution protocol:
// authentication challenges, redirects, retries and resumed downloads.
//
// Errors: kNotFound (404); kPermissionDenied (401, 403); kUnavailable (no connection, 429, 5xx);
// kUnimplemented (400); kInvalidArgument (a response that makes no sense); kCancelled. Each carries
// the registry's own message.
//
// Threads: any, also several at once; calls block.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "base/clock.h"
#include "base/mutex.h"
#include "http/client.h"
#include "runtime/image/manifest.h"
#include "runtime/image/registry_config.h"

namespace skiff::runtime {

class RegistrySession {
 public:
  RegistrySession(RegistryEndpoint endpoint, RegistryCredential credential, bool for_push = false);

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

  // Checks that the registry accepts the credential. The endpoint needs no repository.
  absl::Status CheckLogin(http::Cancellation* cancellation);
  absl::StatusOr<std::vector<std::string>> ListTags(http::Cancellation* cancellation);

  // Uploads a blob unless the repository has it. Returns whether it was uploaded.
  absl::StatusOr<bool> PutBlob(const std::string& digest, absl::string_view content,
                               http::Cancellation* cancellation);
  absl::Status PutManifest(const std::string& reference, const std::string& media_type,
                           const std::string& manifest, http::Cancellation* cancellation);

 private:
  using Response = absl::StatusOr<http::ClientResponse>;
  // The authentication at one origin: the endpoint's, or that of a registry it redirects to.
  struct Login {
    RegistryCredential credential;
    bool has_tls = false;
    std::string challenge;  // The last WWW-Authenticate header.
    std::string authorization;
    absl::Duration expires = absl::InfiniteDuration();
  };

  http::ClientRequest RequestFor(absl::string_view kind, const std::string& reference) const;
  // Also repeats the request after 429 and 5xx.
  Response SendWithRetries(const http::ClientRequest& request, const http::BodyStream& stream,
                           http::Cancellation* cancellation);
  // Also follows redirects.
  Response SendAuthorized(const http::ClientRequest& request, const http::BodyStream& stream,
                          http::Cancellation* cancellation);
  // Sends one request, and answers an authentication challenge of its origin.
  Response SendToOrigin(const http::ClientRequest& request, const http::UrlOrigin& origin,
                        const http::BodyStream& stream, http::Cancellation* cancellation);
  Response Send(http::ClientRequest request, const std::string& authorization,
                const http::BodyStream& stream, http::Cancellation* cancellation);
  // The endpoint's credential goes to no other origin.
  Login& LoginAt(const http::UrlOrigin& origin) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Sets the login's authorization and its expiry.
  absl::Status AnswerChallenge(Login* login, http::Cancellation* cancellation)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const RegistryEndpoint endpoint_;
  const RegistryCredential credential_;
  const bool for_push_;
  const SystemClock clock_;  // The registry's tokens expire in real time.
  http::Client client_;

  Mutex mutex_;
  std::map<std::string, Login> logins_ ABSL_GUARDED_BY(mutex_);  // By origin.
};

}  // namespace skiff::runtime
