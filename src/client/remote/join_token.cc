#include "client/remote/join_token.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>

#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "api/time.h"
#include "base/public_key.h"
#include "base/status.h"

namespace skiff::client {
namespace {

constexpr char kJoinTokenVersion[] = "skiff1";
constexpr size_t kCaHashDigits = 64;
constexpr size_t kSignatureBytes = 20;
constexpr char kNewTokenRemedy[] = "run `skiff token create` on a server for a new one";

}  // namespace

absl::StatusOr<std::string> MakeJoinToken(const TlsIdentity& authority, absl::Time expires) {
  SKIFF_ASSIGN_OR_RETURN(const std::string hash, HashOfCertificateKey(authority.certificate_pem));
  SKIFF_ASSIGN_OR_RETURN(const TlsIdentity signer, DeriveAuthority(authority, "join tokens"));
  const std::string head =
      absl::StrCat(kJoinTokenVersion, ".", hash, ".", absl::ToUnixSeconds(expires));
  std::string mac(EVP_MAX_MD_SIZE, '\0');
  if (HMAC(EVP_sha256(), signer.key_pem.data(), static_cast<int>(signer.key_pem.size()),
           reinterpret_cast<const unsigned char*>(head.data()), head.size(),
           reinterpret_cast<unsigned char*>(mac.data()), nullptr) == nullptr) {
    return absl::InternalError("cannot sign the join token");
  }
  return absl::StrCat(head, ".", absl::BytesToHexString(mac.substr(0, kSignatureBytes)));
}

absl::StatusOr<JoinToken> ParseJoinToken(absl::string_view text) {
  const std::vector<std::string> parts = absl::StrSplit(text, '.');
  int64_t seconds = 0;
  const bool plain = text.find_first_not_of("0123456789abcdefski.") == absl::string_view::npos;
  if (!plain || parts.size() != 4 || parts[0] != kJoinTokenVersion ||
      parts[1].size() != kCaHashDigits || !absl::SimpleAtoi(parts[2], &seconds) ||
      parts[3].size() != 2 * kSignatureBytes) {
    return absl::InvalidArgumentError(
        "the join token is malformed: pass the whole line that `skiff token create` printed");
  }
  return JoinToken{parts[1], absl::FromUnixSeconds(seconds), parts[3]};
}

absl::Status VerifyJoinToken(const TlsIdentity& authority, absl::string_view text, absl::Time now) {
  const auto token = ParseJoinToken(text);
  if (!token.ok()) return absl::UnauthenticatedError(token.status().message());
  SKIFF_ASSIGN_OR_RETURN(const std::string genuine, MakeJoinToken(authority, token->expires));
  if (genuine.size() != text.size() ||
      CRYPTO_memcmp(genuine.data(), text.data(), text.size()) != 0) {
    return absl::UnauthenticatedError(absl::StrCat(
        "the join token is invalid, this cluster did not issue it: ", kNewTokenRemedy));
  }
  if (now < token->expires) return absl::OkStatus();
  return absl::UnauthenticatedError(
      absl::StrCat("the join token expired at ", api::FormatTime(token->expires),
                   " (the server's clock shows ", api::FormatTime(now), "): ", kNewTokenRemedy));
}

}  // namespace skiff::client
