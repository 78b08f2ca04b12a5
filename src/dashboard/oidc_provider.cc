#include "dashboard/oidc_provider.h"

#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/percent_encode.h"
#include "base/status.h"
#include "base/x509.h"
#include "client/oidc.h"

namespace skiff::dashboard {
namespace {

// Browsers that are not signed in cause requests too.
constexpr int kMaxProviderRequests = 64;

std::string FormEncode(absl::string_view text) { return PercentEncode(text, "-._~"); }

std::string FormOf(const http::HeaderList& fields) {
  return absl::StrJoin(fields, "&", [](std::string* out, const auto& field) {
    absl::StrAppend(out, field.first, "=", FormEncode(field.second));
  });
}

}  // namespace

OidcProvider::OidcProvider(OidcOptions options, std::string redirect_url, Executor* loop)
    : options_(std::move(options)), redirect_url_(std::move(redirect_url)), loop_(loop) {}

void OidcProvider::Send(http::ClientRequest request, const Done<http::ClientResponse>& done) {
  if (pending_ >= kMaxProviderRequests) {
    return done(absl::UnavailableError("too many requests are waiting for it"));
  }
  ++pending_;
  http::AsyncHandlers handlers;
  handlers.loop = loop_;
  handlers.on_done = [this, done](const absl::StatusOr<http::ClientResponse>& response) {
    --pending_;
    done(response);
  };
  client_.Start(std::move(request), std::move(handlers));
}

void OidcProvider::Discover(const std::function<void(const absl::Status&)>& done) {
  if (loop_->clock().Monotonic() < discovery_until_) return done(discovery_status_);
  Send(client::ProviderRequest(client::DiscoveryUrlOf(issuer()), options_.ca_pem),
       [this, done](const absl::StatusOr<http::ClientResponse>& response) {
         auto document = client::ParseDiscovery(response, issuer(),
                                                {"authorization_endpoint", "token_endpoint"});
         discovery_status_ = absl::OkStatus();
         if (!document.ok()) discovery_status_ = Annotate(document.status(), issuer());
         discovery_until_ =
             loop_->clock().Monotonic() + (document.ok() ? absl::Minutes(5) : absl::Seconds(1));
         if (document.ok()) discovery_ = *std::move(document);
         done(discovery_status_);
       });
}

void OidcProvider::AuthorizationUrl(const OidcAttempt& attempt, const Done<std::string>& done) {
  Discover([this, attempt, done](const absl::Status& discovered) {
    if (!discovered.ok()) return done(discovered);
    std::vector<std::string> scopes = options_.scopes;
    if (!absl::c_linear_search(scopes, "openid")) scopes.insert(scopes.begin(), "openid");
    const std::string& endpoint = discovery_.TextOf("authorization_endpoint");
    done(absl::StrCat(
        endpoint, absl::StrContains(endpoint, '?') ? "&" : "?",
        FormOf({{"response_type", "code"},
                {"client_id", options_.client_id},
                {"redirect_uri", redirect_url_},
                {"scope", absl::StrJoin(scopes, " ")},
                {"state", attempt.state},
                {"nonce", attempt.nonce},
                {"code_challenge", absl::WebSafeBase64Escape(Sha256Of(attempt.verifier))},
                {"code_challenge_method", "S256"}})));
  });
}

http::ClientRequest OidcProvider::FormRequest(absl::string_view endpoint,
                                              http::HeaderList fields) const {
  http::ClientRequest request =
      client::ProviderRequest(discovery_.TextOf(endpoint), options_.ca_pem);
  request.method = "POST";
  request.headers.emplace_back("Content-Type", "application/x-www-form-urlencoded");
  const api::JsonValue* methods = discovery_.Find("token_endpoint_auth_methods_supported");
  const bool basic = methods == nullptr || absl::c_any_of(methods->items(), [](const auto& method) {
                       return method.text() == "client_secret_basic";
                     });
  if (basic && !options_.client_secret.empty()) {  // RFC 6749, section 2.3.1.
    const std::string pair =
        absl::StrCat(FormEncode(options_.client_id), ":", FormEncode(options_.client_secret));
    request.headers.emplace_back("Authorization", "Basic " + absl::Base64Escape(pair));
  } else {
    fields.emplace_back("client_id", options_.client_id);
    if (!options_.client_secret.empty()) {
      fields.emplace_back("client_secret", options_.client_secret);
    }
  }
  request.body = FormOf(fields);
  return request;
}

// TLS authenticates the token endpoint, so the signature is left to the API server (OpenID Connect
// Core 1.0, section 3.1.3.7).
absl::StatusOr<OidcTokens> OidcProvider::TokensOf(
    const absl::StatusOr<http::ClientResponse>& response) const {
  if (!response.ok()) {
    return absl::UnavailableError(
        absl::StrCat("cannot reach ", issuer(), ": ", response.status().message()));
  }
  const api::JsonValue body = api::JsonValue::Parse(response->body).value_or(api::JsonValue());
  if (response->status >= 500 || response->status == 429) {
    return absl::UnavailableError(absl::StrCat(issuer(), ": HTTP status ", response->status));
  }
  if (response->status != 200) {
    return absl::UnauthenticatedError(absl::StrCat("the provider refused with HTTP status ",
                                                   response->status, ": ", body.TextOf("error"),
                                                   " ", body.TextOf("error_description")));
  }
  OidcTokens out;
  out.id_token = client::StringMember(body, "id_token");
  if (out.id_token.empty()) return absl::UnauthenticatedError("the provider sent no ID token");
  SKIFF_ASSIGN_OR_RETURN(const client::IdToken token, client::IdToken::Parse(out.id_token));
  SKIFF_RETURN_IF_ERROR(token.CheckValidity({options_.client_id}, loop_->clock().Now()));
  const std::string party = client::StringMember(token.claims, "azp");
  if (token.claims.TextOf("iss") != issuer() || (!party.empty() && party != options_.client_id)) {
    return absl::UnauthenticatedError("the ID token is from another issuer or for another client");
  }
  out.refresh_token = client::StringMember(body, "refresh_token");
  out.subject = token.claims.TextOf("sub");
  out.nonce = token.claims.TextOf("nonce");
  out.expires = *token.TimeClaim("exp");
  return out;
}

void OidcProvider::RequestTokens(const http::HeaderList& fields, const Done<OidcTokens>& done) {
  Discover([this, fields, done](const absl::Status& discovered) {
    if (!discovered.ok()) return done(discovered);
    Send(FormRequest("token_endpoint", fields),
         [this, done](const auto& response) { done(TokensOf(response)); });
  });
}

void OidcProvider::Redeem(const std::string& code, const OidcAttempt& attempt,
                          const Done<OidcTokens>& done) {
  RequestTokens({{"grant_type", "authorization_code"},
                 {"code", code},
                 {"redirect_uri", redirect_url_},
                 {"code_verifier", attempt.verifier}},
                [nonce = attempt.nonce, done](const absl::StatusOr<OidcTokens>& tokens) {
                  if (!tokens.ok() || tokens->nonce == nonce) return done(tokens);
                  done(absl::UnauthenticatedError("the ID token has the wrong nonce"));
                });
}

void OidcProvider::Refresh(const OidcTokens& old, const Done<OidcTokens>& done) {
  RequestTokens({{"grant_type", "refresh_token"}, {"refresh_token", old.refresh_token}},
                [old, done](absl::StatusOr<OidcTokens> tokens) {
                  if (tokens.ok() && tokens->subject != old.subject) {
                    return done(absl::UnauthenticatedError("the ID token is for another user"));
                  }
                  if (tokens.ok() && tokens->refresh_token.empty()) {
                    tokens->refresh_token = old.refresh_token;
                  }
                  done(tokens);
                });
}

void OidcProvider::Revoke(const std::string& refresh_token) {
  if (refresh_token.empty() ||
      !absl::StartsWith(discovery_.TextOf("revocation_endpoint"), "https://")) {
    return;
  }
  Send(FormRequest("revocation_endpoint",
                   {{"token", refresh_token}, {"token_type_hint", "refresh_token"}}),
       [](const auto&) {});
}

}  // namespace skiff::dashboard
