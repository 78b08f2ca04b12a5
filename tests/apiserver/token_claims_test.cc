// The claims of OIDC ID tokens. rest_account_token_test.cc covers those of ServiceAccount tokens.
#include <catch2/catch.hpp>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "apiserver/auth/claim_mapping.h"
#include "client/oidc.h"

namespace skiff::apiserver {
namespace {

// Returns "NAME GROUP...", or the error.
std::string MapIdTokenClaims(const char* rules, const char* claims) {
  const auto config = AuthenticationConfig::Parse(
      absl::StrCat("apiVersion: apiserver.config.k8s.io/v1\nkind: AuthenticationConfiguration\n"
                   "jwt: [{issuer: {url: 'https://id.test', audiences: [skiff]}, ",
                   rules, "}]\n"),
      "https://own.test");
  if (!config.ok()) FAIL(config.status().ToString());
  const auto user = UserOfClaims(config->issuers.at(0), api::JsonValue::Parse(claims).value());
  if (user.ok()) return absl::StrCat((*user)->name, " ", absl::StrJoin((*user)->groups, " "));
  CHECK(absl::IsUnauthenticated(user.status()));
  return std::string(user.status().message());
}

TEST_CASE("an ID token's claims map to a user, or to the reason for a rejection") {
  constexpr char kPrefixed[] =
      "claimMappings: {username: {claim: sub, prefix: 'id:'}, groups: {claim: g, prefix: 'id:'}}";
  constexpr char kEmail[] =
      "claimMappings: {username: {claim: email, prefix: ''}, groups: {claim: g, prefix: ''}}";
  constexpr char kRules[] =
      "claimMappings: {username: {expression: 'claims.sub'}}, "
      "claimValidationRules: [{claim: hd, requiredValue: a.test}], "
      "userValidationRules: [{expression: \"user.username != 'root'\", message: is reserved}]";
  const struct {
    const char* rules;
    const char* claims;
    const char* outcome;
  } rows[] = {
      {kPrefixed, R"({"sub":"jo"})", "id:jo system:authenticated"},
      {kPrefixed, R"({"sub":"jo","g":"a"})", "id:jo id:a system:authenticated"},
      {kPrefixed, R"({"sub":"jo","g":["a","","b"]})", "id:jo id:a id:b system:authenticated"},
      {kPrefixed, R"({"sub":"system:a"})", "id:system:a system:authenticated"},
      {kPrefixed, "{}", "missing or is not a string"},
      {kPrefixed, R"({"sub":7})", "missing or is not a string"},
      {kPrefixed, R"({"sub":""})", "the value is empty"},
      {kPrefixed, R"({"sub":"jo","g":[1]})", "not a string or a list of strings"},
      {kPrefixed, R"({"sub":"jo\n"})", "control character"},
      {kPrefixed, R"({"sub":"jo","_claim_names":{"g":"x"}})", "distributed claims"},
      {kEmail, R"({"email":"jo@a.test"})", "jo@a.test system:authenticated"},
      {kEmail, R"({"email":"jo@a.test","email_verified":true})", "jo@a.test system:authenticated"},
      {kEmail, R"({"email":"jo@a.test","email_verified":false})", "not verified"},
      {kEmail, R"({"email":"system:admin"})", "starts with \"system:\""},
      {kEmail, R"({"email":"jo@a.test","g":[" system:masters"]})", "starts with \"system:\""},
      {kRules, R"({"sub":"jo","hd":"a.test"})", "jo system:authenticated"},
      {kRules, R"({"sub":"jo","hd":"b.test"})", "lacks the required value"},
      {kRules, R"({"sub":"jo"})", "lacks the required value"},
      {kRules, R"({"sub":"root","hd":"a.test"})", "is reserved"},
  };
  for (const auto& row : rows) {
    const std::string outcome = MapIdTokenClaims(row.rules, row.claims);
    CAPTURE(row.rules, row.claims, outcome);
    CHECK(outcome.find(row.outcome) != std::string::npos);
  }
}

TEST_CASE("an ID token is valid for its audience and until its expiry") {
  const struct {
    const char* claims;
    const char* error;  // Empty: it is valid at second 1000.
  } rows[] = {
      {R"({"aud":"skiff","exp":1001})", ""},
      {R"({"aud":["other","skiff"],"exp":1000.5})", ""},
      {R"({"aud":"other","exp":1001})", "(aud)"},
      {R"({"aud":[],"exp":1001})", "(aud)"},
      {R"({"exp":1001})", "(aud)"},
      {R"({"aud":"skiff","exp":1000})", "has expired"},
      {R"({"aud":"skiff"})", "no expiry"},
      {R"({"aud":"skiff","exp":"1001"})", "no expiry"},
      {R"({"aud":"skiff","exp":9000,"nbf":1001})", ""},  // The provider's clock may be ahead.
      {R"({"aud":"skiff","exp":9000,"nbf":5000})", "(nbf)"},
      {R"({"aud":"skiff","exp":9000,"nbf":"now"})", "(nbf)"},
  };
  for (const auto& row : rows) {
    client::IdToken token;
    token.claims = api::JsonValue::Parse(row.claims).value();
    const absl::Status status = token.CheckValidity({"skiff"}, absl::FromUnixSeconds(1000));
    CAPTURE(row.claims, status.ToString());
    CHECK((*row.error == '\0' ? status.ok() : absl::IsUnauthenticated(status)));
    CHECK(status.message().find(row.error) != absl::string_view::npos);
  }
}

}  // namespace
}  // namespace skiff::apiserver
