#include "dashboard/sessions.h"

#include <openssl/rand.h>
#include <openssl/sha.h>

#include "absl/strings/escaping.h"
#include "base/status.h"

namespace skiff::dashboard {
namespace {

std::string TokenDigest(absl::string_view token) {
  std::string digest(SHA256_DIGEST_LENGTH, '\0');
  SHA256(reinterpret_cast<const unsigned char*>(token.data()), token.size(),
         reinterpret_cast<unsigned char*>(digest.data()));
  return digest;
}

}  // namespace

absl::StatusOr<std::string> RandomToken() {
  std::string bytes(24, '\0');
  if (RAND_bytes(reinterpret_cast<unsigned char*>(bytes.data()), static_cast<int>(bytes.size())) !=
      1) {
    return absl::InternalError("cannot create a dashboard token: OpenSSL has no random bytes");
  }
  return absl::WebSafeBase64Escape(bytes);
}

absl::StatusOr<std::string> Sessions::NewLoginToken(absl::Time expires) {
  SKIFF_ASSIGN_OR_RETURN(std::string token, RandomToken());
  MutexLock lock(&mutex_);
  login_expiry_[TokenDigest(token)] = expires;
  return token;
}

absl::StatusOr<std::string> Sessions::LogIn(absl::string_view login_token, absl::Time now) {
  SKIFF_ASSIGN_OR_RETURN(std::string session, RandomToken());
  MutexLock lock(&mutex_);
  std::erase_if(login_expiry_, [now](const auto& entry) { return entry.second <= now; });
  if (login_expiry_.erase(TokenDigest(login_token)) == 0) {
    return absl::UnauthenticatedError("This login link was already used or has expired.");
  }
  sessions_.insert(TokenDigest(session));
  return session;
}

bool Sessions::IsValid(absl::string_view session_token) const {
  MutexLock lock(&mutex_);
  return sessions_.contains(TokenDigest(session_token));
}

void Sessions::LogOut(absl::string_view session_token) {
  MutexLock lock(&mutex_);
  sessions_.erase(TokenDigest(session_token));
}

}  // namespace skiff::dashboard
