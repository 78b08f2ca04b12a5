// The public keys of an OIDC provider (RFC 7517), and the signatures that they verify: RS, PS and
// ES with SHA-256, SHA-384 or SHA-512 (RFC 7518). "none" and HMAC are never accepted.
//
// Threads: any; immutable.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "client/oidc.h"

struct evp_pkey_st;  // OpenSSL's EVP_PKEY.

namespace skiff::apiserver {

// kUnauthenticated if the header names another algorithm, or a critical extension.
absl::Status CheckSignatureHeader(const client::IdToken& token);

class JsonWebKeys {
 public:
  // Skips keys of other types or uses, and RSA keys below 2048 bits. kInvalidArgument: no key is
  // left.
  static absl::StatusOr<JsonWebKeys> Parse(absl::string_view json);

  bool Verify(const client::IdToken& token) const;
  // Whether the token names the ID of one of the keys.
  bool HasKeyOf(const client::IdToken& token) const;

 private:
  struct Key {
    std::string id;
    std::string algorithm;  // Empty: any that suits the key.
    std::string curve;      // Empty for RSA.
    std::shared_ptr<evp_pkey_st> key;
  };
  std::vector<Key> keys_;
};

}  // namespace skiff::apiserver
