#include "base/public_key.h"

#include <openssl/bn.h>
#include <openssl/ec.h>

#include "absl/strings/escaping.h"
#include "base/openssl.h"
#include "base/status.h"

namespace skiff {
namespace {

std::string WrittenTo(const BioPtr& bio) {
  char* bytes = nullptr;
  const auto length = static_cast<size_t>(BIO_get_mem_data(bio.get(), &bytes));
  return {bytes, length};
}

absl::StatusOr<KeyPtr> ParsePublicKey(absl::string_view pem) {
  const BioPtr bio(BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size())));
  const auto no_passphrase = [](char*, int, int, void*) { return -1; };
  KeyPtr key(PEM_read_bio_PUBKEY(bio.get(), nullptr, no_passphrase, nullptr));
  if (key) return key;
  return OpensslStatus(absl::StatusCode::kInvalidArgument, "the public key is not in PEM");
}

absl::StatusOr<std::string> HashOfKey(EVP_PKEY* key) {
  unsigned char* der = nullptr;
  const int length = key == nullptr ? -1 : i2d_PUBKEY(key, &der);
  if (length <= 0) return OpensslStatus(absl::StatusCode::kInvalidArgument, "encode a public key");
  std::string digest(SHA256_DIGEST_LENGTH, '\0');
  SHA256(der, static_cast<size_t>(length), reinterpret_cast<unsigned char*>(digest.data()));
  OPENSSL_free(der);
  return absl::BytesToHexString(digest);
}

// V_ASN1_UTF8STRING skips OpenSSL's 64-byte limit, which "system:node:" and a host name can exceed.
bool AddSubjectEntry(X509* certificate, int nid, const std::string& value) {
  return X509_NAME_add_entry_by_NID(X509_get_subject_name(certificate), nid, V_ASN1_UTF8STRING,
                                    reinterpret_cast<const unsigned char*>(value.data()),
                                    static_cast<int>(value.size()), -1, 0) == 1;
}

bool AddLeafExtension(X509* certificate, X509* issuer, int nid, const char* value) {
  X509V3_CTX context;
  X509V3_set_ctx_nodb(&context);
  X509V3_set_ctx(&context, issuer, certificate, nullptr, nullptr, 0);
  const std::unique_ptr<X509_EXTENSION, OpensslFree<X509_EXTENSION_free>> extension(
      X509V3_EXT_conf_nid(nullptr, &context, nid, value));
  return extension && X509_add_ext(certificate, extension.get(), -1) == 1;
}

bool FillLeaf(X509* certificate, X509* issuer, EVP_PKEY* key, const LeafCertificate& leaf) {
  const std::unique_ptr<BIGNUM, OpensslFree<BN_free>> serial(BN_new());
  for (const std::string& organization : leaf.organizations) {
    if (!AddSubjectEntry(certificate, NID_organizationName, organization)) return false;
  }
  const bool server = leaf.usage == LeafCertificate::Usage::kServer;
  return AddSubjectEntry(certificate, NID_commonName, leaf.common_name) &&
         X509_set_version(certificate, X509_VERSION_3) == 1 &&
         BN_rand(serial.get(), 127, BN_RAND_TOP_ONE, BN_RAND_BOTTOM_ANY) == 1 &&
         BN_to_ASN1_INTEGER(serial.get(), X509_get_serialNumber(certificate)) != nullptr &&
         X509_set_pubkey(certificate, key) == 1 &&
         ASN1_TIME_set(X509_getm_notBefore(certificate), 0) != nullptr &&
         ASN1_TIME_set(X509_getm_notAfter(certificate), absl::ToTimeT(leaf.not_after)) != nullptr &&
         X509_set_issuer_name(certificate, X509_get_subject_name(issuer)) == 1 &&
         AddLeafExtension(certificate, issuer, NID_basic_constraints, "critical,CA:FALSE") &&
         AddLeafExtension(certificate, issuer, NID_key_usage, "critical,digitalSignature") &&
         AddLeafExtension(certificate, issuer, NID_ext_key_usage,
                          server ? "serverAuth" : "clientAuth") &&
         (leaf.ip_address.empty() || AddLeafExtension(certificate, issuer, NID_subject_alt_name,
                                                      ("IP:" + leaf.ip_address).c_str())) &&
         AddLeafExtension(certificate, issuer, NID_authority_key_identifier, "keyid:always");
}

}  // namespace

absl::StatusOr<std::string> GeneratePrivateKey() {
  const KeyPtr key(EVP_EC_gen("P-256"));
  const BioPtr bio(BIO_new(BIO_s_secmem()));
  if (!key || PEM_write_bio_PrivateKey_traditional(bio.get(), key.get(), nullptr, nullptr, 0,
                                                   nullptr, nullptr) != 1) {
    return OpensslStatus(absl::StatusCode::kInternal, "generate a private key");
  }
  return WrittenTo(bio);
}

absl::StatusOr<std::string> PublicKeyOf(absl::string_view private_key_pem) {
  SKIFF_ASSIGN_OR_RETURN(const KeyPtr key, ParseKey(private_key_pem, "the key"));
  const BioPtr bio(BIO_new(BIO_s_mem()));
  if (PEM_write_bio_PUBKEY(bio.get(), key.get()) != 1) {
    return OpensslStatus(absl::StatusCode::kInternal, "encode a public key");
  }
  return WrittenTo(bio);
}

absl::StatusOr<std::string> HashOfPublicKey(absl::string_view public_key_pem) {
  SKIFF_ASSIGN_OR_RETURN(const KeyPtr key, ParsePublicKey(public_key_pem));
  return HashOfKey(key.get());
}

absl::StatusOr<std::string> HashOfCertificateKey(absl::string_view certificate_pem) {
  SKIFF_ASSIGN_OR_RETURN(const std::vector<X509Ptr> certificates,
                         ParseCertificates(certificate_pem, "the certificate"));
  // A caller that checks the hash then trusts the whole text. OpenSSL also loads blocks of other
  // types as trust anchors, so any second block is rejected.
  constexpr absl::string_view kBegin = "-----BEGIN";
  if (certificate_pem.find(kBegin) != certificate_pem.rfind(kBegin)) {
    return absl::InvalidArgumentError("the text holds more than one PEM block");
  }
  return HashOfKey(X509_get0_pubkey(certificates.front().get()));
}

absl::StatusOr<std::string> CertifyPublicKey(const TlsIdentity& authority,
                                             absl::string_view public_key_pem,
                                             const LeafCertificate& leaf) {
  SKIFF_ASSIGN_OR_RETURN(const std::vector<X509Ptr> issuers,
                         ParseCertificates(authority.certificate_pem, "the authority"));
  SKIFF_ASSIGN_OR_RETURN(const KeyPtr issuer_key, ParseKey(authority.key_pem, "its key"));
  SKIFF_ASSIGN_OR_RETURN(const KeyPtr key, ParsePublicKey(public_key_pem));
  const X509Ptr certificate(X509_new());
  const BioPtr bio(BIO_new(BIO_s_mem()));
  if (!FillLeaf(certificate.get(), issuers.front().get(), key.get(), leaf) ||
      X509_sign(certificate.get(), issuer_key.get(), EVP_sha256()) == 0 ||
      PEM_write_bio_X509(bio.get(), certificate.get()) != 1) {
    return OpensslStatus(absl::StatusCode::kInternal, "sign a certificate");
  }
  return WrittenTo(bio);
}

}  // namespace skiff
