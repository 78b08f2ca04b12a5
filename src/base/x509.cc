#include "base/x509.h"

#include <openssl/ec.h>
#include <openssl/sha.h>

#include <ctime>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "base/openssl.h"

namespace skiff {
namespace {

constexpr size_t kPemLineLength = 64;

using GeneralNamesPtr = std::unique_ptr<GENERAL_NAMES, OpensslFree<GENERAL_NAMES_free>>;
using ConstraintsPtr = std::unique_ptr<BASIC_CONSTRAINTS, OpensslFree<BASIC_CONSTRAINTS_free>>;
using Pkcs8Ptr = std::unique_ptr<PKCS8_PRIV_KEY_INFO, OpensslFree<PKCS8_PRIV_KEY_INFO_free>>;

// Returns null unless `decode`, one of OpenSSL's d2i functions, consumes all of `der`.
template <typename Ptr, typename Decode>
Ptr DecodeDer(absl::string_view der, Decode decode) {
  const auto* const begin = reinterpret_cast<const unsigned char*>(der.data());
  const unsigned char* at = begin;
  Ptr out(decode(nullptr, &at, static_cast<long>(der.size())));
  if (at != begin + der.size()) out.reset();
  return out;
}

// Returns "" if `encode`, one of OpenSSL's i2d functions, fails.
template <typename T, typename Encode>
std::string EncodeDer(T* object, Encode encode) {
  unsigned char* bytes = nullptr;
  const int size = object == nullptr ? 0 : encode(object, &bytes);
  if (size <= 0) return "";
  std::string out(reinterpret_cast<char*>(bytes), static_cast<size_t>(size));
  OPENSSL_free(bytes);
  return out;
}

bool ReadAsn1Time(const ASN1_TIME* time, absl::Time* out) {
  std::tm parts{};
  if (ASN1_TIME_to_tm(time, &parts) != 1) return false;
  *out = absl::FromTM(parts, absl::UTCTimeZone());
  return true;
}

void ReadAlternativeNames(const X509* certificate, X509Summary* out) {
  const GeneralNamesPtr names(static_cast<GENERAL_NAMES*>(
      X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr)));
  for (int i = 0; i < sk_GENERAL_NAME_num(names.get()); ++i) {
    int type = 0;
    const auto* text = static_cast<const ASN1_STRING*>(
        GENERAL_NAME_get0_value(sk_GENERAL_NAME_value(names.get(), i), &type));
    if (type != GEN_DNS && type != GEN_EMAIL) continue;
    (type == GEN_DNS ? out->dns_names : out->email_addresses)
        .emplace_back(reinterpret_cast<const char*>(ASN1_STRING_get0_data(text)),
                      static_cast<size_t>(ASN1_STRING_length(text)));
  }
}

std::string CurveOfKey(const EVP_PKEY* key) {
  char group[80] = "";
  if (EVP_PKEY_get_group_name(key, group, sizeof group, nullptr) != 1) return "";
  const char* const nist = EC_curve_nid2nist(OBJ_sn2nid(group));
  return nist != nullptr ? nist : group;
}

}  // namespace

absl::StatusOr<std::vector<PemBlock>> DecodePem(absl::string_view text) {
  std::vector<PemBlock> out;
  if (text.empty()) return out;
  const BioPtr reader(BIO_new_mem_buf(text.data(), static_cast<int>(text.size())));
  ERR_clear_error();
  char* type = nullptr;
  char* headers = nullptr;
  unsigned char* bytes = nullptr;
  long size = 0;
  while (PEM_read_bio(reader.get(), &type, &headers, &bytes, &size) == 1) {
    out.push_back({type, headers[0] != '\0',
                   std::string(reinterpret_cast<char*>(bytes), static_cast<size_t>(size))});
    OPENSSL_free(type);
    OPENSSL_free(headers);
    OPENSSL_free(bytes);
  }
  const bool at_end = ERR_GET_REASON(ERR_peek_last_error()) == PEM_R_NO_START_LINE;
  ERR_clear_error();
  if (at_end) return out;
  return absl::InvalidArgumentError(absl::StrCat("entry ", out.size(), " is not valid PEM"));
}

std::string EncodePem(absl::string_view type, absl::string_view der) {
  const std::string base64 = absl::Base64Escape(der);
  std::string out = absl::StrCat("-----BEGIN ", type, "-----\n");
  for (size_t at = 0; at < base64.size(); at += kPemLineLength) {
    absl::StrAppend(&out, base64.substr(at, kPemLineLength), "\n");
  }
  return absl::StrCat(out, "-----END ", type, "-----\n");
}

std::string Sha256Of(absl::string_view bytes) {
  std::string digest(SHA256_DIGEST_LENGTH, '\0');
  SHA256(reinterpret_cast<const unsigned char*>(bytes.data()), bytes.size(),
         reinterpret_cast<unsigned char*>(digest.data()));
  return digest;
}

absl::StatusOr<X509Summary> SummarizeCertificate(absl::string_view der) {
  const absl::Cleanup clear_errors = [] { ERR_clear_error(); };
  const auto certificate = DecodeDer<X509Ptr>(der, d2i_X509);
  X509Summary out;
  if (certificate == nullptr ||
      !ReadAsn1Time(X509_get0_notBefore(certificate.get()), &out.not_before) ||
      !ReadAsn1Time(X509_get0_notAfter(certificate.get()), &out.not_after)) {
    return absl::InvalidArgumentError("not an X.509 certificate");
  }
  const ConstraintsPtr constraints(static_cast<BASIC_CONSTRAINTS*>(
      X509_get_ext_d2i(certificate.get(), NID_basic_constraints, nullptr, nullptr)));
  out.is_ca = constraints != nullptr && constraints->ca != 0;
  out.public_key = EncodeDer(X509_get0_pubkey(certificate.get()), i2d_PUBKEY);
  ReadAlternativeNames(certificate.get(), &out);
  return out;
}

absl::StatusOr<Pkcs10Summary> SummarizeRequest(absl::string_view der) {
  const absl::Cleanup clear_errors = [] { ERR_clear_error(); };
  const auto request = DecodeDer<RequestPtr>(der, d2i_X509_REQ);
  if (request == nullptr) return absl::InvalidArgumentError("not a PKCS #10 request");
  Pkcs10Summary out;
  EVP_PKEY* const key = X509_REQ_get0_pubkey(request.get());
  if (key == nullptr) return out;
  const int type = EVP_PKEY_get_base_id(key);
  if (type == EVP_PKEY_RSA) out.algorithm = Pkcs10Summary::Algorithm::kRsa;
  if (type == EVP_PKEY_ED25519) out.algorithm = Pkcs10Summary::Algorithm::kEd25519;
  if (type == EVP_PKEY_EC) {
    out.algorithm = Pkcs10Summary::Algorithm::kEcdsa;
    out.curve = CurveOfKey(key);
  }
  out.bits = EVP_PKEY_get_bits(key);
  out.public_key = EncodeDer(key, i2d_PUBKEY);
  out.signature_valid = X509_REQ_verify(request.get(), key) == 1;
  return out;
}

absl::StatusOr<KeyAndRequest> GenerateKeyAndRequest(absl::string_view key_type) {
  KeyPtr key;
  const EVP_MD* digest = EVP_sha256();
  if (key_type == "RSA3072" || key_type == "RSA4096") {
    const size_t bits = key_type == "RSA3072" ? 3072 : 4096;
    key.reset(EVP_PKEY_Q_keygen(nullptr, nullptr, "RSA", bits));
  } else if (key_type == "ECDSAP256" || key_type == "ECDSAP384" || key_type == "ECDSAP521") {
    const std::string curve = absl::StrCat("P-", key_type.substr(key_type.size() - 3));
    key.reset(EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", curve.c_str()));
  } else if (key_type == "ED25519") {
    key.reset(EVP_PKEY_Q_keygen(nullptr, nullptr, "ED25519"));
    digest = nullptr;  // Ed25519 signs the message itself (RFC 8410).
  } else {
    return absl::InvalidArgumentError(absl::StrCat("unknown key type \"", key_type, "\""));
  }
  const RequestPtr request(X509_REQ_new());
  if (key == nullptr || request == nullptr || X509_REQ_set_version(request.get(), 0) != 1 ||
      X509_REQ_set_pubkey(request.get(), key.get()) != 1 ||
      X509_REQ_sign(request.get(), key.get(), digest) <= 0) {
    return OpensslStatus(absl::StatusCode::kInternal, "generate a key");
  }
  const Pkcs8Ptr pkcs8(EVP_PKEY2PKCS8(key.get()));
  const std::string key_der = EncodeDer(pkcs8.get(), i2d_PKCS8_PRIV_KEY_INFO);
  KeyAndRequest out{EncodePem("PRIVATE KEY", key_der), EncodeDer(request.get(), i2d_X509_REQ)};
  if (key_der.empty() || out.request_der.empty()) {
    return OpensslStatus(absl::StatusCode::kInternal, "encode a key");
  }
  return out;
}

}  // namespace skiff
