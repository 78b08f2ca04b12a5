// Tokens of service accounts, as Kubernetes makes them: JSON Web Tokens that name the account and
// what else they are bound to. One is good while all of that is there and still the same.
//
// Threads: any.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_map.h"
#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "api/object.h"
#include "apiserver/auth/user.h"
#include "base/clock.h"
#include "base/jwt.h"
#include "base/mutex.h"

namespace skiff::apiserver {

// Who signs tokens; and the API as their audience: of whoever names none, the one that is meant.
// This is the issuer in the default cluster domain; see AccountTokens::issuer.
inline constexpr char kTokenIssuer[] = "https://kubernetes.default.svc.cluster.local";

// How long a token that a pod gets by itself says that it lasts.
inline constexpr int64_t kPodTokenSeconds = 60 * 60 + 7;

struct TokenClaims {
  struct Bound {
    std::string name;
    std::string uid;
  };
  std::string id;
  std::vector<std::string> audiences;
  absl::Time issued;
  // Never: it is the token of a Secret, which has no id, audiences or times, and is good for as
  // long as that Secret holds it.
  absl::Time expires = absl::InfiniteFuture();
  std::optional<absl::Time> warn_after;  // When its owner ought to have had a newer one.
  std::string name_space;
  Bound account;
  std::optional<Bound> pod;
  std::optional<Bound> secret;
  std::optional<Bound> node;  // With a pod: where that runs.
};

class AccountTokens {
 public:
  // The object of that resource, namespace and name; null if there is none.
  using Find = absl::FunctionRef<api::ObjectPtr(
      const api::ResourceInfo& resource, absl::string_view name_space, absl::string_view name)>;

  // With a key that it makes itself when it needs one.
  explicit AccountTokens(std::string issuer = kTokenIssuer) : issuer_(std::move(issuer)) {}
  // Members of one control plane have the same. `authority_pem`: the certificate by which clients
  // in pods know the API; empty where it is not served with TLS.
  AccountTokens(JwtKey key, std::string authority_pem, std::string issuer = kTokenIssuer)
      : issuer_(std::move(issuer)),
        authority_pem_(std::move(authority_pem)),
        key_(std::move(key)) {}

  // Makes tokens last by the machine's clock, whatever the cluster's shows. Call before any use.
  void UseMachineClock() { machine_clock_ = true; }
  // Returns the time by which tokens are issued and expire, given the cluster's.
  absl::Time TokenTime(absl::Time now) const { return machine_clock_ ? SystemClock().Now() : now; }

  absl::StatusOr<std::string> Issue(const TokenClaims& claims) const;

  // Whose a token is. `audiences`: who asks; none: the API. kUnauthenticated: nobody's, or why it
  // is not good any more.
  absl::StatusOr<TokenOwner> Authenticate(absl::string_view token,
                                          const std::vector<std::string>& audiences, absl::Time now,
                                          Find find) const;

  // The keys by which others verify tokens: a JSON Web Key Set (RFC 7517).
  absl::StatusOr<std::string> KeySet() const;
  const std::string& authority_pem() const { return authority_pem_; }
  const std::string& issuer() const { return issuer_; }

 private:
  // A token with the right signature.
  struct Signed {
    TokenClaims claims;
    UserPtr user;
  };
  absl::StatusOr<JwtKey> Key() const;
  absl::StatusOr<std::shared_ptr<const Signed>> Read(absl::string_view token) const;

  const std::string issuer_;
  const std::string authority_pem_;
  bool machine_clock_ = false;
  mutable Mutex mutex_;
  mutable std::optional<JwtKey> key_ ABSL_GUARDED_BY(mutex_);
  // Those that came lately, by their SHA-256: signatures take long to verify.
  mutable absl::flat_hash_map<std::string, std::shared_ptr<const Signed>> read_
      ABSL_GUARDED_BY(mutex_);
};

}  // namespace skiff::apiserver
