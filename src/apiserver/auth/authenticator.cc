#include "apiserver/auth/authenticator.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "apiserver/auth/account_tokens.h"
#include "apiserver/auth/oidc_authenticator.h"
#include "base/status.h"

namespace skiff::apiserver {
namespace {

UserPtr MakeUser(std::string name, std::vector<std::string> groups, std::string uid = "") {
  auto user = std::make_shared<User>();
  user->name = std::move(name);
  user->uid = std::move(uid);
  user->groups = std::move(groups);
  return user;
}

// The fields of a line of CSV (RFC 4180); nothing if a quote is not closed.
std::vector<std::string> Fields(absl::string_view line) {
  std::vector<std::string> out = {""};
  bool quoted = false;
  for (size_t i = 0; i < line.size(); ++i) {
    if (line[i] == '"' && quoted && i + 1 < line.size() && line[i + 1] == '"') {
      out.back() += line[i++];
    } else if (line[i] == '"') {
      quoted = !quoted;
    } else if (line[i] == ',' && !quoted) {
      out.emplace_back();
    } else {
      out.back() += line[i];
    }
  }
  if (quoted) out.clear();
  return out;
}

}  // namespace

absl::StatusOr<Authenticator> Authenticator::FromTokenFile(absl::string_view text) {
  Authenticator out;
  int number = 0;
  for (absl::string_view line : absl::StrSplit(text, '\n')) {
    ++number;
    line = absl::StripAsciiWhitespace(line);
    if (line.empty() || line[0] == '#') continue;
    const std::vector<std::string> fields = Fields(line);
    if (fields.size() < 3 || fields.size() > 4 || fields[0].empty() || fields[1].empty()) {
      return absl::InvalidArgumentError(
          absl::StrCat("line ", number, ": want TOKEN,USER,UID or TOKEN,USER,UID,\"GROUP,GROUP\""));
    }
    std::vector<std::string> groups;
    if (fields.size() == 4) groups = absl::StrSplit(fields[3], ',', absl::SkipWhitespace());
    groups.push_back(kAuthenticated);
    if (!out.tokens_
             .emplace(HashOfToken(fields[0]), MakeUser(fields[1], std::move(groups), fields[2]))
             .second) {
      return absl::InvalidArgumentError(
          absl::StrCat("line ", number, ": an earlier line has the same token"));
    }
  }
  return out;
}

absl::StatusOr<UserPtr> Authenticator::Authenticate(const TlsSession* tls,
                                                    absl::string_view authorization) const {
  static const auto* const kAdmin = new UserPtr(MakeUser(kAdminName, {kAdmins, kAuthenticated}));
  static const auto* const kAnonymous =
      new UserPtr(MakeUser("system:anonymous", {kUnauthenticated}));
  const std::optional<UserPtr> decided =
      tls != nullptr && certificates_ != nullptr ? certificates_(*tls) : std::nullopt;
  if (decided && *decided != nullptr) return *decided;
  const bool has_certificate = decided || (tls != nullptr && !tls->peer_common_name().empty());
  // Who has a good one needs no token, as in Kubernetes.
  const bool by_certificate = has_certificate && !decided && !tls->peer_has_expired();
  if (!by_certificate && absl::StartsWithIgnoreCase(authorization, "bearer ")) {
    SKIFF_ASSIGN_OR_RETURN(const TokenOwner owner,
                           FindToken(absl::StripAsciiWhitespace(authorization.substr(7))));
    return owner.user;
  }
  if (tls == nullptr) return *kAdmin;
  if (!has_certificate) return *kAnonymous;
  if (!by_certificate) return absl::UnauthenticatedError("the certificate is no longer valid");
  std::vector<std::string> groups = tls->peer_organizations();
  groups.push_back(kAuthenticated);
  auto user = std::make_shared<User>();
  user->name = tls->peer_common_name();
  user->groups = std::move(groups);
  user->extra["authentication.kubernetes.io/credential-id"] = {
      absl::StrCat("X509SHA256=", tls->peer_digest())};
  return user;
}

absl::StatusOr<TokenOwner> Authenticator::FindToken(
    absl::string_view token, const std::vector<std::string>& audiences) const {
  const auto found = tokens_.find(HashOfToken(token));
  const bool for_api = audiences.empty() ||
                       std::find(audiences.begin(), audiences.end(), audience_) != audiences.end();
  if (found == tokens_.end()) {
    if (const auto user = for_api && oidc_ != nullptr ? oidc_->Authenticate(token) : std::nullopt) {
      SKIFF_RETURN_IF_ERROR(user->status());
      return TokenOwner{**user, {audience_}};
    }
    if (accounts_ != nullptr) return accounts_(token, audiences);
  } else if (for_api) {
    return TokenOwner{found->second, {audience_}};
  }
  return absl::UnauthenticatedError(kInvalidToken);
}

}  // namespace skiff::apiserver
