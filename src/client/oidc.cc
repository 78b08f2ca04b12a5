#include "client/oidc.h"

#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "base/status.h"

namespace skiff::client {
namespace {

constexpr size_t kMaxIdTokenBytes = 64 << 10;
// The provider's clock may be ahead of this machine's.
constexpr absl::Duration kNotBeforeLeeway = absl::Minutes(1);

bool DecodeTokenPart(absl::string_view text, api::JsonValue* out) {
  std::string json;
  if (!absl::WebSafeBase64Unescape(text, &json)) return false;
  absl::StatusOr<api::JsonValue> parsed = api::JsonValue::Parse(json);
  if (!parsed.ok() || !parsed->is_object()) return false;
  *out = *std::move(parsed);
  return true;
}

}  // namespace

absl::StatusOr<IdToken> IdToken::Parse(absl::string_view text) {
  if (text.size() > kMaxIdTokenBytes) return absl::UnauthenticatedError("the token is too long");
  const std::vector<absl::string_view> parts = absl::StrSplit(text, '.');
  IdToken out;
  if (parts.size() != 3 || text.find_first_of(" \t\r\n") != absl::string_view::npos ||
      !DecodeTokenPart(parts[0], &out.header) || !DecodeTokenPart(parts[1], &out.claims) ||
      !absl::WebSafeBase64Unescape(parts[2], &out.signature)) {
    return absl::UnauthenticatedError("the token is not a signed JSON Web Token");
  }
  out.signed_text = std::string(text.substr(0, text.rfind('.')));
  return out;
}

std::optional<absl::Time> IdToken::TimeClaim(absl::string_view name) const {
  const api::JsonValue* claim = claims.Find(name);
  double seconds = 0;
  if (claim == nullptr || claim->type() != api::JsonValue::Type::kNumber ||
      !absl::SimpleAtod(claim->text(), &seconds)) {
    return std::nullopt;
  }
  return absl::UnixEpoch() + absl::Seconds(seconds);
}

absl::Status IdToken::CheckValidity(const std::vector<std::string>& audiences,
                                    absl::Time now) const {
  const auto accepted = [&](const api::JsonValue& one) {
    return one.is_string() && absl::c_linear_search(audiences, one.text());
  };
  const api::JsonValue* audience = claims.Find("aud");
  if (audience == nullptr ||
      !(accepted(*audience) || absl::c_any_of(audience->items(), accepted))) {
    return absl::UnauthenticatedError("the token is for another audience (aud)");
  }
  const std::optional<absl::Time> expires = TimeClaim("exp");
  if (!expires) return absl::UnauthenticatedError("the token has no expiry (exp)");
  if (now >= *expires) return absl::UnauthenticatedError("the token has expired (exp)");
  if (claims.Find("nbf") != nullptr &&
      now + kNotBeforeLeeway < TimeClaim("nbf").value_or(absl::InfiniteFuture())) {
    return absl::UnauthenticatedError("the token is not valid yet (nbf)");
  }
  return absl::OkStatus();
}

std::string StringMember(const api::JsonValue& object, absl::string_view name) {
  const api::JsonValue* member = object.Find(name);
  return member != nullptr && member->is_string() ? member->text() : "";
}

absl::Status CheckIssuerUrl(const std::string& url) {
  absl::string_view rest = url;
  if (!absl::ConsumePrefix(&rest, "https://") || absl::StartsWith(rest, "/") ||
      !http::OriginOf(url).ok()) {
    return absl::InvalidArgumentError("must be an https URL");
  }
  if (absl::StrContains(rest.substr(0, rest.find('/')), '@') ||
      rest.find_first_of("?#") != absl::string_view::npos) {
    return absl::InvalidArgumentError("must not have a user name, a query or a fragment");
  }
  return absl::OkStatus();
}

std::string DiscoveryUrlOf(absl::string_view issuer) {
  return absl::StrCat(absl::StripSuffix(issuer, "/"), "/.well-known/openid-configuration");
}

http::ClientRequest ProviderRequest(std::string url, std::string ca_pem) {
  http::ClientRequest request;
  request.url = std::move(url);
  request.headers = {{"Accept", "application/json"}};
  request.timeout = absl::Seconds(10);
  request.max_body_bytes = 1 << 20;
  request.tls = http::ClientTls{.ca_pem = std::move(ca_pem)};
  return request;
}

absl::StatusOr<api::JsonValue> ParseDiscovery(const absl::StatusOr<http::ClientResponse>& response,
                                              const std::string& issuer,
                                              const std::vector<std::string>& endpoints) {
  const auto failed = [](absl::string_view why) {
    return absl::UnavailableError(absl::StrCat("cannot read the discovery document: ", why));
  };
  if (!response.ok()) return failed(response.status().message());
  if (response->status != 200) return failed(absl::StrCat("HTTP status ", response->status));
  absl::StatusOr<api::JsonValue> document = api::JsonValue::Parse(response->body);
  if (!document.ok()) return failed("it is not JSON");
  if (const std::string named = StringMember(*document, "issuer"); named != issuer) {
    return failed(absl::StrCat("it names the issuer ", api::JsonString(named.substr(0, 200))));
  }
  for (const std::string& endpoint : endpoints) {
    if (!absl::StartsWith(StringMember(*document, endpoint), "https://")) {
      return failed(absl::StrCat("its ", endpoint, " is not an https URL"));
    }
  }
  return document;
}

}  // namespace skiff::client
