// Certificates for a key that stays on its owner's machine: the owner sends the public key, and the
// certificate authority chooses the subject.
//
// Threads: any.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "base/certificate.h"

namespace skiff {

// Returns a new P-256 private key in PEM.
absl::StatusOr<std::string> GeneratePrivateKey();
// Returns the public half of a private key, in PEM. kInvalidArgument: it is not a key.
absl::StatusOr<std::string> PublicKeyOf(absl::string_view private_key_pem);

// Both return the SHA-256 of the SubjectPublicKeyInfo in hex (RFC 7469, section 2.4), or
// kInvalidArgument. `certificate_pem` must hold exactly one certificate.
absl::StatusOr<std::string> HashOfPublicKey(absl::string_view public_key_pem);
absl::StatusOr<std::string> HashOfCertificateKey(absl::string_view certificate_pem);

struct LeafCertificate {
  enum class Usage { kClient, kServer };
  std::string common_name;
  std::vector<std::string> organizations;
  Usage usage = Usage::kClient;
  absl::Time not_after;
  std::string ip_address;  // Its subject alternative name, if it is not empty.
};

// Returns a certificate in PEM. It is valid from 1970, so that a slow clock does not reject it.
// kInvalidArgument: the public key or the authority is malformed.
absl::StatusOr<std::string> CertifyPublicKey(const TlsIdentity& authority,
                                             absl::string_view public_key_pem,
                                             const LeafCertificate& leaf);

}  // namespace skiff
