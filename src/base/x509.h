// PEM blocks, X.509 certificates and PKCS #10 requests of any signer and key type: what
// ClusterTrustBundles and pod certificates need.
//
// Threads: any.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"

namespace skiff {

inline constexpr char kCertificateBlock[] = "CERTIFICATE";

struct PemBlock {
  std::string type;
  bool has_headers = false;
  std::string der;
};

// Returns the blocks of `text`, and ignores what is between them. kInvalidArgument: a block is
// malformed.
absl::StatusOr<std::vector<PemBlock>> DecodePem(absl::string_view text);
// Returns one block in the strict form of RFC 7468.
std::string EncodePem(absl::string_view type, absl::string_view der);

// Returns the 32 bytes of the SHA-256 digest.
std::string Sha256Of(absl::string_view bytes);

struct X509Summary {
  bool is_ca = false;
  absl::Time not_before;
  absl::Time not_after;
  std::string public_key;  // A SubjectPublicKeyInfo in DER.
  std::vector<std::string> dns_names;
  std::vector<std::string> email_addresses;
};

// kInvalidArgument: `der` is not exactly one certificate.
absl::StatusOr<X509Summary> SummarizeCertificate(absl::string_view der);

struct Pkcs10Summary {
  enum class Algorithm { kOther, kRsa, kEcdsa, kEd25519 };
  Algorithm algorithm = Algorithm::kOther;
  int bits = 0;
  std::string curve;       // For ECDSA, the NIST name ("P-256") if the curve has one.
  std::string public_key;  // As in X509Summary.
  bool signature_valid = false;
};

// kInvalidArgument: `der` is not exactly one request.
absl::StatusOr<Pkcs10Summary> SummarizeRequest(absl::string_view der);

struct KeyAndRequest {
  std::string key_pem;      // PKCS #8, not encrypted.
  std::string request_der;  // Signed by the key, with an empty subject.
};

// Generates a key of the type RSA3072, RSA4096, ECDSAP256, ECDSAP384, ECDSAP521 or ED25519. An RSA
// key can take seconds. kInvalidArgument: any other type.
absl::StatusOr<KeyAndRequest> GenerateKeyAndRequest(absl::string_view key_type);

}  // namespace skiff
