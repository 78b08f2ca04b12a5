#include "apiserver/auth/json_web_keys.h"

#include <openssl/bn.h>
#include <openssl/core_names.h>
#include <openssl/ec.h>
#include <openssl/param_build.h>
#include <openssl/rsa.h>

#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "base/openssl.h"

namespace skiff::apiserver {
namespace {

using JwkNumber = std::unique_ptr<BIGNUM, OpensslFree<BN_free>>;
using JwkBuilder = std::unique_ptr<OSSL_PARAM_BLD, OpensslFree<OSSL_PARAM_BLD_free>>;

constexpr int kMinRsaBits = 2048;

struct JwsAlgorithm {
  absl::string_view name;
  const char* digest;
  absl::string_view curve;  // Empty for RSA.
  size_t signature_bytes;   // Of ECDSA.
};

const JwsAlgorithm* FindJwsAlgorithm(const client::IdToken& token) {
  static constexpr JwsAlgorithm kAlgorithms[] = {
      {"RS256", "SHA256", "", 0},       {"RS384", "SHA384", "", 0},
      {"RS512", "SHA512", "", 0},       {"PS256", "SHA256", "", 0},
      {"PS384", "SHA384", "", 0},       {"PS512", "SHA512", "", 0},
      {"ES256", "SHA256", "P-256", 64}, {"ES384", "SHA384", "P-384", 96},
      {"ES512", "SHA512", "P-521", 132}};
  for (const JwsAlgorithm& algorithm : kAlgorithms) {
    if (algorithm.name == token.header.TextOf("alg")) return &algorithm;
  }
  return nullptr;
}

const unsigned char* JwsBytes(absl::string_view text) {
  return reinterpret_cast<const unsigned char*>(text.data());
}

JwkNumber JwkNumberOf(absl::string_view bytes) {
  return JwkNumber(BN_bin2bn(JwsBytes(bytes), static_cast<int>(bytes.size()), nullptr));
}

std::string JwkMember(const api::JsonValue& jwk, absl::string_view name) {
  std::string bytes;
  return absl::WebSafeBase64Unescape(jwk.TextOf(name), &bytes) ? bytes : "";
}

KeyPtr BuildPublicKey(const char* type, const JwkBuilder& builder) {
  const std::unique_ptr<OSSL_PARAM, OpensslFree<OSSL_PARAM_free>> params(
      OSSL_PARAM_BLD_to_param(builder.get()));
  const std::unique_ptr<EVP_PKEY_CTX, OpensslFree<EVP_PKEY_CTX_free>> context(
      EVP_PKEY_CTX_new_from_name(nullptr, type, nullptr));
  EVP_PKEY* key = nullptr;
  if (params && context && EVP_PKEY_fromdata_init(context.get()) == 1) {
    EVP_PKEY_fromdata(context.get(), &key, EVP_PKEY_PUBLIC_KEY, params.get());
  }
  ERR_clear_error();
  return KeyPtr(key);
}

KeyPtr PublicKeyOfJwk(const api::JsonValue& jwk) {
  const JwkBuilder builder(OSSL_PARAM_BLD_new());
  if (jwk.TextOf("kty") == "RSA") {
    const JwkNumber modulus = JwkNumberOf(JwkMember(jwk, "n"));
    const JwkNumber exponent = JwkNumberOf(JwkMember(jwk, "e"));
    if (!modulus || !exponent || BN_num_bits(modulus.get()) < kMinRsaBits ||
        BN_num_bits(exponent.get()) < 2) {
      return nullptr;
    }
    OSSL_PARAM_BLD_push_BN(builder.get(), OSSL_PKEY_PARAM_RSA_N, modulus.get());
    OSSL_PARAM_BLD_push_BN(builder.get(), OSSL_PKEY_PARAM_RSA_E, exponent.get());
    return BuildPublicKey("RSA", builder);
  }
  if (jwk.TextOf("kty") != "EC") return nullptr;
  const std::string point = absl::StrCat("\x04", JwkMember(jwk, "x"), JwkMember(jwk, "y"));
  OSSL_PARAM_BLD_push_utf8_string(builder.get(), OSSL_PKEY_PARAM_GROUP_NAME,
                                  jwk.TextOf("crv").c_str(), 0);
  OSSL_PARAM_BLD_push_octet_string(builder.get(), OSSL_PKEY_PARAM_PUB_KEY, point.data(),
                                   point.size());
  return BuildPublicKey("EC", builder);
}

// JWS writes the two numbers side by side, and OpenSSL reads DER. Empty on failure.
std::string EcdsaSignatureInDer(absl::string_view raw) {
  const std::unique_ptr<ECDSA_SIG, OpensslFree<ECDSA_SIG_free>> signature(ECDSA_SIG_new());
  JwkNumber r = JwkNumberOf(raw.substr(0, raw.size() / 2));
  JwkNumber s = JwkNumberOf(raw.substr(raw.size() / 2));
  if (!signature || !r || !s) return "";
  ECDSA_SIG_set0(signature.get(), r.release(), s.release());
  unsigned char* der = nullptr;
  const int size = i2d_ECDSA_SIG(signature.get(), &der);
  if (size <= 0) return "";
  std::string out(reinterpret_cast<char*>(der), static_cast<size_t>(size));
  OPENSSL_free(der);
  return out;
}

bool VerifyJws(const client::IdToken& token, const JwsAlgorithm& algorithm, EVP_PKEY* key) {
  const bool ecdsa = !algorithm.curve.empty();
  if (ecdsa && token.signature.size() != algorithm.signature_bytes) return false;
  const std::string signature = ecdsa ? EcdsaSignatureInDer(token.signature) : token.signature;
  const std::unique_ptr<EVP_MD_CTX, OpensslFree<EVP_MD_CTX_free>> context(EVP_MD_CTX_new());
  EVP_PKEY_CTX* padding = nullptr;
  bool valid = context && EVP_DigestVerifyInit_ex(context.get(), &padding, algorithm.digest,
                                                  nullptr, nullptr, key, nullptr) == 1;
  if (valid && algorithm.name[0] == 'P') {
    valid = EVP_PKEY_CTX_set_rsa_padding(padding, RSA_PKCS1_PSS_PADDING) > 0 &&
            EVP_PKEY_CTX_set_rsa_pss_saltlen(padding, RSA_PSS_SALTLEN_AUTO) > 0;
  }
  valid = valid && EVP_DigestVerify(context.get(), JwsBytes(signature), signature.size(),
                                    JwsBytes(token.signed_text), token.signed_text.size()) == 1;
  ERR_clear_error();
  return valid;
}

}  // namespace

absl::Status CheckSignatureHeader(const client::IdToken& token) {
  if (FindJwsAlgorithm(token) == nullptr) {
    return absl::UnauthenticatedError("the token's signature algorithm is not supported");
  }
  if (token.header.Find("crit") == nullptr) return absl::OkStatus();
  return absl::UnauthenticatedError("the token's critical extensions are not supported");
}

absl::StatusOr<JsonWebKeys> JsonWebKeys::Parse(absl::string_view json) {
  const absl::StatusOr<api::JsonValue> set = api::JsonValue::Parse(json);
  const api::JsonValue* list = set.ok() ? set->Find("keys") : nullptr;
  if (list == nullptr) return absl::InvalidArgumentError("it is not a JSON Web Key Set");
  JsonWebKeys out;
  for (const api::JsonValue& jwk : list->items()) {
    if (!jwk.TextOf("use").empty() && jwk.TextOf("use") != "sig") continue;
    KeyPtr key = PublicKeyOfJwk(jwk);
    if (!key) continue;
    out.keys_.push_back({jwk.TextOf("kid"), jwk.TextOf("alg"),
                         jwk.TextOf("kty") == "EC" ? jwk.TextOf("crv") : "", std::move(key)});
  }
  if (!out.keys_.empty()) return out;
  return absl::InvalidArgumentError("it has no ECDSA key and no RSA key of at least 2048 bits");
}

bool JsonWebKeys::Verify(const client::IdToken& token) const {
  const JwsAlgorithm* algorithm = FindJwsAlgorithm(token);
  const std::string& id = token.header.TextOf("kid");
  return algorithm != nullptr && absl::c_any_of(keys_, [&](const Key& key) {
           return (id.empty() || key.id == id) && key.curve == algorithm->curve &&
                  (key.algorithm.empty() || key.algorithm == algorithm->name) &&
                  VerifyJws(token, *algorithm, key.key.get());
         });
}

bool JsonWebKeys::HasKeyOf(const client::IdToken& token) const {
  const std::string& id = token.header.TextOf("kid");
  return !id.empty() && absl::c_any_of(keys_, [&](const Key& key) { return key.id == id; });
}

}  // namespace skiff::apiserver
