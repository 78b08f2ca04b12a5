#include "apiserver/auth/account_tokens.h"

#include <algorithm>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "api/json_value.h"
#include "api/time.h"
#include "api/types.h"
#include "base/status.h"

namespace skiff::apiserver {
namespace {

using api::JsonString;
using api::JsonValue;
using Bound = TokenClaims::Bound;

// Who signs the tokens that Secrets hold, and what they say of themselves.
constexpr char kSecretIssuer[] = "kubernetes/serviceaccount";
constexpr char kSecretClaims[] = "kubernetes.io/serviceaccount/";
// By so much the clocks of those who make, use and check tokens may differ.
constexpr absl::Duration kLeeway = absl::Minutes(1);
constexpr size_t kRemembered = 4096;

std::string UnixText(absl::Time time) { return absl::StrCat(absl::ToUnixSeconds(time)); }

void AddBound(const char* kind, const Bound& bound, std::string* out) {
  absl::StrAppend(out, ",\"", kind, "\":{\"name\":", JsonString(bound.name));
  if (!bound.uid.empty()) absl::StrAppend(out, ",\"uid\":", JsonString(bound.uid));
  *out += "}";
}

std::string SecretText(const TokenClaims& claims, const std::string& subject) {
  const auto claim = [](const char* name, const std::string& value) {
    return absl::StrCat(",\"", kSecretClaims, name, "\":", JsonString(value));
  };
  return absl::StrCat(
      "{\"iss\":\"", kSecretIssuer, "\"", claim("namespace", claims.name_space),
      claim("secret.name", claims.secret->name), claim("service-account.name", claims.account.name),
      claim("service-account.uid", claims.account.uid), ",\"sub\":", JsonString(subject), "}");
}

// Members in the order of their names, as Kubernetes has them.
std::string ClaimsText(const TokenClaims& claims, const std::string& issuer) {
  const std::string subject = ServiceAccountUser(claims.name_space, claims.account.name).name;
  if (claims.expires == absl::InfiniteFuture()) return SecretText(claims, subject);
  std::string out = "{\"aud\":[";
  for (const std::string& audience : claims.audiences) {
    absl::StrAppend(&out, out.back() == '[' ? "" : ",", JsonString(audience));
  }
  absl::StrAppend(&out, "],\"exp\":", UnixText(claims.expires),
                  ",\"iat\":", UnixText(claims.issued), ",\"iss\":\"", issuer,
                  "\",\"jti\":", JsonString(claims.id),
                  ",\"kubernetes.io\":{\"namespace\":", JsonString(claims.name_space));
  if (claims.node) AddBound("node", *claims.node, &out);
  if (claims.pod) AddBound("pod", *claims.pod, &out);
  if (claims.secret) AddBound("secret", *claims.secret, &out);
  AddBound("serviceaccount", claims.account, &out);
  if (claims.warn_after) absl::StrAppend(&out, ",\"warnafter\":", UnixText(*claims.warn_after));
  absl::StrAppend(&out, "},\"nbf\":", UnixText(claims.issued), ",\"sub\":", JsonString(subject),
                  "}");
  return out;
}

// What is not there is empty: only what this very code has signed is read.
absl::Time TimeAt(const JsonValue& object, absl::string_view name) {
  int64_t seconds = 0;
  return absl::SimpleAtoi(object.TextOf(name), &seconds) ? absl::FromUnixSeconds(seconds)
                                                         : absl::UnixEpoch();
}

std::optional<Bound> BoundAt(const JsonValue& object, absl::string_view kind) {
  const JsonValue* const member = object.Find(kind);
  if (member == nullptr) return std::nullopt;
  return Bound{member->TextOf("name"), member->TextOf("uid")};
}

absl::StatusOr<TokenClaims> ReadClaims(absl::string_view text, const std::string& issuer) {
  SKIFF_ASSIGN_OR_RETURN(const JsonValue json, JsonValue::Parse(text));
  TokenClaims out;
  if (json.TextOf("iss") == kSecretIssuer) {
    const auto claim = [&json](const char* name) {
      return json.TextOf(absl::StrCat(kSecretClaims, name));
    };
    out.audiences = {issuer};
    out.name_space = claim("namespace");
    out.account = {claim("service-account.name"), claim("service-account.uid")};
    out.secret = Bound{claim("secret.name"), ""};
    return out;
  }
  const JsonValue* const own = json.Find("kubernetes.io");
  const JsonValue* const audiences = json.Find("aud");
  const std::optional<Bound> account =
      own == nullptr ? std::nullopt : BoundAt(*own, "serviceaccount");
  if (!account || audiences == nullptr) return absl::UnauthenticatedError(kInvalidToken);
  for (const JsonValue& audience : audiences->items()) out.audiences.push_back(audience.text());
  out.id = json.TextOf("jti");
  out.issued = TimeAt(json, "nbf");
  out.expires = TimeAt(json, "exp");
  out.name_space = own->TextOf("namespace");
  out.account = *account;
  out.pod = BoundAt(*own, "pod");
  out.secret = BoundAt(*own, "secret");
  out.node = BoundAt(*own, "node");
  return out;
}

UserPtr UserOf(const TokenClaims& claims) {
  auto out = std::make_shared<User>(ServiceAccountUser(claims.name_space, claims.account.name));
  out->uid = claims.account.uid;
  const auto add = [&out](const char* name, const std::string& value) {
    if (!value.empty()) out->extra[absl::StrCat("authentication.kubernetes.io/", name)] = {value};
  };
  if (!claims.id.empty()) add("credential-id", absl::StrCat("JTI=", claims.id));
  if (claims.node) {
    add("node-name", claims.node->name);
    add("node-uid", claims.node->uid);
  }
  if (claims.pod) {
    add("pod-name", claims.pod->name);
    add("pod-uid", claims.pod->uid);
  }
  return out;
}

absl::Status BadToken(const std::string& why) { return absl::UnauthenticatedError(why); }

// For so long that every clock has it so.
bool IsGone(const api::ObjectPtr& object, absl::Time now) {
  return object == nullptr || (object->meta().has_deletion_timestamp() &&
                               api::ToAbsl(object->meta().deletion_timestamp()) < now - kLeeway);
}

absl::Status CheckAccount(const TokenClaims& claims, const api::ObjectPtr& account,
                          absl::Time now) {
  const std::string& name = claims.account.name;
  if (account == nullptr) return BadToken(absl::StrCat("serviceaccounts \"", name, "\" not found"));
  if (IsGone(account, now)) {
    return BadToken(
        absl::StrCat("service account ", claims.name_space, "/", name, " has been deleted"));
  }
  if (account->meta().uid() == claims.account.uid) return absl::OkStatus();
  return BadToken(absl::StrCat("service account UID (", account->meta().uid(),
                               ") does not match claim (", claims.account.uid, ")"));
}

absl::Status CheckBound(const char* kind, const Bound& bound, const api::ObjectPtr& object,
                        absl::Time now) {
  if (IsGone(object, now)) return BadToken("service account token has been invalidated");
  if (object->meta().uid() == bound.uid) return absl::OkStatus();
  return BadToken(absl::StrCat(kind, " UID (", object->meta().uid(),
                               ") does not match service account ", kind, " ref claim (", bound.uid,
                               ")"));
}

// Of a token that a Secret holds.
absl::Status CheckHolder(absl::string_view token, const api::ObjectPtr& secret) {
  if (secret == nullptr || secret->meta().has_deletion_timestamp()) {
    return BadToken("Token has been invalidated");
  }
  const auto& labels = secret->meta().labels();
  const auto invalid = labels.find("kubernetes.io/legacy-token-invalid-since");
  if (invalid != labels.end() && !invalid->second.empty()) {
    return BadToken("the token has been marked invalid");
  }
  const auto& data = secret->As<corev1::Secret>().data();
  const auto held = data.find("token");
  if (held == data.end() || held->second != token) {
    return BadToken("Token does not match server's copy");
  }
  return absl::OkStatus();
}

absl::Status CheckTimes(const TokenClaims& claims, absl::Time now) {
  if (now - kLeeway > claims.expires) return BadToken("service account token has expired");
  if (now + kLeeway < claims.issued) return BadToken("service account token is not valid yet");
  return absl::OkStatus();
}

std::string Quoted(const std::vector<std::string>& texts) {
  return absl::StrCat("[\"", absl::StrJoin(texts, "\" \""), "\"]");
}

}  // namespace

absl::StatusOr<JwtKey> AccountTokens::Key() const {
  MutexLock lock(&mutex_);
  if (!key_) {
    SKIFF_ASSIGN_OR_RETURN(key_, JwtKey::Make());
  }
  return *key_;
}

absl::StatusOr<std::string> AccountTokens::Issue(const TokenClaims& claims) const {
  SKIFF_ASSIGN_OR_RETURN(const JwtKey key, Key());
  return key.Sign(ClaimsText(claims, issuer_));
}

absl::StatusOr<std::string> AccountTokens::KeySet() const {
  SKIFF_ASSIGN_OR_RETURN(const JwtKey key, Key());
  return absl::StrCat("{\"keys\":[", key.public_jwk(), "]}");
}

absl::StatusOr<std::shared_ptr<const AccountTokens::Signed>> AccountTokens::Read(
    absl::string_view token) const {
  const std::string hash = HashOfToken(token);
  {
    MutexLock lock(&mutex_);
    if (const auto known = read_.find(hash); known != read_.end()) return known->second;
  }
  SKIFF_ASSIGN_OR_RETURN(const JwtKey key, Key());
  const absl::StatusOr<std::string> text = key.Verify(token);
  if (!text.ok()) return absl::UnauthenticatedError(kInvalidToken);
  SKIFF_ASSIGN_OR_RETURN(TokenClaims claims, ReadClaims(*text, issuer_));
  UserPtr user = UserOf(claims);
  auto made = std::make_shared<const Signed>(Signed{std::move(claims), std::move(user)});
  MutexLock lock(&mutex_);
  if (read_.size() >= kRemembered) read_.clear();
  read_[hash] = made;
  return made;
}

absl::StatusOr<TokenOwner> AccountTokens::Authenticate(absl::string_view token,
                                                       const std::vector<std::string>& audiences,
                                                       absl::Time now, Find find) const {
  SKIFF_ASSIGN_OR_RETURN(const std::shared_ptr<const Signed> known, Read(token));
  const TokenClaims& claims = known->claims;
  const std::vector<std::string> asking =
      audiences.empty() ? std::vector<std::string>{issuer_} : audiences;
  TokenOwner out{known->user, {}};
  for (const std::string& audience : claims.audiences) {
    if (std::find(asking.begin(), asking.end(), audience) != asking.end()) {
      out.audiences.push_back(audience);
    }
  }
  if (out.audiences.empty()) {
    return BadToken(absl::StrCat("token audiences ", Quoted(claims.audiences),
                                 " is invalid for the target audiences ", Quoted(asking)));
  }
  SKIFF_RETURN_IF_ERROR(CheckTimes(claims, TokenTime(now)));
  const std::string& home = claims.name_space;
  SKIFF_RETURN_IF_ERROR(CheckAccount(
      claims, find(api::ResourceOf<corev1::ServiceAccount>(), home, claims.account.name), now));
  if (claims.secret) {
    const api::ObjectPtr secret =
        find(api::ResourceOf<corev1::Secret>(), home, claims.secret->name);
    SKIFF_RETURN_IF_ERROR(claims.expires == absl::InfiniteFuture()
                              ? CheckHolder(token, secret)
                              : CheckBound("secret", *claims.secret, secret, now));
  }
  if (claims.pod) {
    SKIFF_RETURN_IF_ERROR(CheckBound(
        "pod", *claims.pod, find(api::ResourceOf<corev1::Pod>(), home, claims.pod->name), now));
  } else if (claims.node) {
    SKIFF_RETURN_IF_ERROR(CheckBound(
        "node", *claims.node, find(api::ResourceOf<corev1::Node>(), "", claims.node->name), now));
  }
  return out;
}

}  // namespace skiff::apiserver
