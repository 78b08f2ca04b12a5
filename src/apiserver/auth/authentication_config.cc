#include "apiserver/auth/authentication_config.h"

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "api/validation/names.h"
#include "base/certificate.h"
#include "base/status.h"
#include "client/oidc.h"
#include "config/document.h"
#include "config/field.h"
#include "re2/re2.h"

namespace skiff::apiserver {
namespace {

constexpr size_t kMaxJwtIssuers = 64;

constexpr config::DocumentRules kAuthDocument = {.count_error = "must hold exactly one document",
                                                 .may_be_empty = false,
                                                 .read_as_written = false,
                                                 .unique_keys = true};

absl::Status UnknownAuthField(const config::Field& mapping, const std::string& key,
                              const std::string& /*known*/) {
  return mapping.Member(key).Error("unknown field");
}

constexpr config::Wording kAuthWording = {
    .root = "", .separator = ": ", .unknown_key = UnknownAuthField};

// A field that keeps the first error of the whole file in `error`, and then reads as if absent.
class AuthField {
 public:
  AuthField(config::Field field, absl::Status* error) : field_(std::move(field)), error_(error) {}

  bool present() const { return field_.present(); }
  const std::string& path() const { return field_.place(); }
  AuthField operator[](absl::string_view name) const { return {field_.Member(name), error_}; }

  void Require(bool condition, absl::string_view otherwise) const {
    if (!condition) error_->Update(field_.Error(otherwise));
  }
  void AllowOnly(const std::vector<absl::string_view>& names) const {
    error_->Update(field_.CheckKeys(names));
  }

  std::string Text() const { return ValueOf(field_.String()); }
  bool Flag() const { return ValueOf(field_.Flag(false)); }
  std::vector<AuthField> Items() const {
    std::vector<AuthField> out;
    for (config::Field& item : ValueOf(field_.Items())) out.emplace_back(std::move(item), error_);
    return out;
  }

 private:
  template <typename T>
  T ValueOf(absl::StatusOr<T> result) const {
    error_->Update(result.status());
    return std::move(result).value_or(T());
  }

  config::Field field_;
  absl::Status* error_;
};

void CompileAuthExpression(const AuthField& field, const cel::Variable& variable,
                           std::initializer_list<cel::Kind> results, ClaimSource* out) {
  out->expression = field.Text();
  if (out->expression.empty()) return;
  auto program = cel::Program::Compile(out->expression, {variable});
  field.Require(program.ok(), program.status().message());
  if (!program.ok()) return;
  out->program = *std::move(program);
  const cel::Type& type = out->program->type();
  field.Require(type.kind() == cel::Kind::kDyn || absl::c_linear_search(results, type.kind()),
                absl::StrCat("must not evaluate to ", type.ToString()));
}

ClaimSource ReadClaimSource(const AuthField& field, std::initializer_list<cel::Kind> results) {
  ClaimSource out;
  out.field = field.path();
  out.claim = field["claim"].Text();
  CompileAuthExpression(field["expression"], {"claims", OidcClaimsType()}, results, &out);
  field.Require(out.claim.empty() || out.expression.empty(),
                "claim and expression cannot both be set");
  return out;
}

ClaimSource ReadPrefixedClaim(const AuthField& field, std::initializer_list<cel::Kind> results) {
  field.AllowOnly({"claim", "prefix", "expression"});
  ClaimSource out = ReadClaimSource(field, results);
  const AuthField prefix = field["prefix"];
  out.prefix = prefix.Text();
  prefix.Require(out.claim.empty() || prefix.present(), "is required with claim; \"\" adds none");
  prefix.Require(out.expression.empty() || !prefix.present(), "cannot be set with expression");
  prefix.Require(!absl::StartsWith(out.prefix, "system:"), "must not start with \"system:\"");
  return out;
}

void ReadExtraMapping(const AuthField& field, JwtIssuerConfig* out) {
  field.AllowOnly({"key", "valueExpression"});
  const std::string key = field["key"].Text();
  const std::string domain = key.substr(0, key.find('/'));
  field["key"].Require(domain.size() + 1 < key.size() && key == absl::AsciiStrToLower(key) &&
                           api::CheckDns1123Subdomain(domain).empty(),
                       "must be a lower-case path with a domain, such as example.com/team");
  field["key"].Require(
      !absl::EndsWith("." + domain, ".k8s.io") && !absl::EndsWith("." + domain, ".kubernetes.io"),
      "k8s.io, kubernetes.io and their subdomains are reserved");
  field["key"].Require(
      absl::c_none_of(out->extra, [&](const auto& one) { return one.first == key; }),
      "is a duplicate");
  ClaimSource value;
  value.field = field.path();
  CompileAuthExpression(field["valueExpression"], {"claims", OidcClaimsType()},
                        {cel::Kind::kString, cel::Kind::kList, cel::Kind::kNull}, &value);
  field["valueExpression"].Require(!value.expression.empty(), "is required");
  out->extra.emplace_back(key, std::move(value));
}

bool SelectsClaim(const ClaimSource& source, absl::string_view claim) {
  return RE2::PartialMatch(source.expression,
                           absl::StrCat(R"(\bclaims\s*\.\??\s*)", claim, R"(\b)"));
}

// Call it after the claim rules have been read.
void ReadClaimMappings(const AuthField& field, JwtIssuerConfig* out) {
  field.AllowOnly({"username", "groups", "uid", "extra"});
  out->username = ReadPrefixedClaim(field["username"], {cel::Kind::kString});
  field["username"].Require(!out->username.claim.empty() || !out->username.expression.empty(),
                            "claim or expression is required");
  out->groups =
      ReadPrefixedClaim(field["groups"], {cel::Kind::kString, cel::Kind::kList, cel::Kind::kNull});
  field["uid"].AllowOnly({"claim", "expression"});
  out->uid = ReadClaimSource(field["uid"], {cel::Kind::kString});
  for (const AuthField& mapping : field["extra"].Items()) ReadExtraMapping(mapping, out);
  bool verified = SelectsClaim(out->username, "email_verified");
  for (const ClaimSource& rule : out->claim_rules) verified |= SelectsClaim(rule, "email_verified");
  for (const auto& [key, value] : out->extra) verified |= SelectsClaim(value, "email_verified");
  field["username"]["expression"].Require(
      verified || !SelectsClaim(out->username, "email"),
      "uses claims.email, so it, an extra mapping or a claim rule must use claims.email_verified");
}

void ReadValidationRules(const AuthField& field, JwtIssuerConfig* out) {
  for (const AuthField& item : field["claimValidationRules"].Items()) {
    item.AllowOnly({"claim", "requiredValue", "expression", "message"});
    ClaimSource rule = ReadClaimSource(item, {cel::Kind::kBool});
    rule.required_value = item["requiredValue"].Text();
    rule.message = item["message"].Text();
    item.Require(!rule.claim.empty() || !rule.expression.empty(),
                 "claim or expression is required");
    item["message"].Require(rule.claim.empty() || rule.message.empty(), "cannot be set with claim");
    item["requiredValue"].Require(rule.expression.empty() || rule.required_value.empty(),
                                  "cannot be set with expression");
    out->claim_rules.push_back(std::move(rule));
  }
  for (const AuthField& item : field["userValidationRules"].Items()) {
    item.AllowOnly({"expression", "message"});
    ClaimSource rule;
    rule.field = item.path();
    rule.message = item["message"].Text();
    CompileAuthExpression(item["expression"], {"user", OidcUserType()}, {cel::Kind::kBool}, &rule);
    item["expression"].Require(!rule.expression.empty(), "is required");
    out->user_rules.push_back(std::move(rule));
  }
}

std::string ReadIssuerUrl(const AuthField& field) {
  std::string url = field.Text();
  const absl::Status valid = client::CheckIssuerUrl(url);
  field.Require(valid.ok(), valid.message());
  return url;
}

void ReadJwtIssuer(const AuthField& field, JwtIssuerConfig* out) {
  field.AllowOnly({"url", "discoveryURL", "certificateAuthority", "audiences",
                   "audienceMatchPolicy", "egressSelectorType"});
  field["egressSelectorType"].Require(
      field["egressSelectorType"].Text().empty(),
      "is not supported; to reach a Service, use https://NAME.NAMESPACE.svc in discoveryURL");
  out->url = ReadIssuerUrl(field["url"]);
  out->discovery_url = field["discoveryURL"].Text().empty() ? client::DiscoveryUrlOf(out->url)
                                                            : ReadIssuerUrl(field["discoveryURL"]);
  field["discoveryURL"].Require(out->discovery_url != out->url, "must differ from url");
  out->ca_pem = field["certificateAuthority"].Text();
  field["certificateAuthority"].Require(out->ca_pem.empty() || HasCertificate(out->ca_pem),
                                        "must hold certificates in PEM");
  for (const AuthField& audience : field["audiences"].Items()) {
    out->audiences.push_back(audience.Text());
    audience.Require(!out->audiences.back().empty(), "must not be empty");
  }
  field["audiences"].Require(!out->audiences.empty(), "at least one is required");
  const std::string policy = field["audienceMatchPolicy"].Text();
  field["audienceMatchPolicy"].Require(
      policy == "MatchAny" || (policy.empty() && out->audiences.size() <= 1),
      "must be MatchAny; it may be left out with one audience");
}

void ReadAnonymous(const AuthField& field, AuthenticationConfig* out) {
  if (!field.present()) return;
  field.AllowOnly({"enabled", "conditions"});
  const bool enabled = field["enabled"].Flag();
  const std::vector<AuthField> conditions = field["conditions"].Items();
  field["conditions"].Require(enabled || conditions.empty(), "needs enabled: true");
  if (enabled && conditions.empty()) return;
  out->anonymous_paths.emplace();
  for (const AuthField& condition : conditions) {
    condition.AllowOnly({"path"});
    condition["path"].Require(absl::StartsWith(condition["path"].Text(), "/"), "must start with /");
    out->anonymous_paths->insert(condition["path"].Text());
  }
}

}  // namespace

const cel::Type& OidcClaimsType() {
  static const auto* const kType =
      new cel::Type(cel::Type::Map(cel::Type(cel::Kind::kString), cel::Type()));
  return *kType;
}

const cel::Type& OidcUserType() {
  static const auto* const kType = [] {
    const cel::Type text(cel::Kind::kString);
    return new cel::Type(cel::Type::Object(
        "kubernetes.UserInfo",
        std::vector<cel::Field>{{"username", text},
                                {"uid", text},
                                {"groups", cel::Type::List(text)},
                                {"extra", cel::Type::Map(text, cel::Type::List(text))}}));
  }();
  return *kType;
}

absl::StatusOr<AuthenticationConfig> AuthenticationConfig::Parse(absl::string_view yaml,
                                                                 absl::string_view own_issuer) {
  SKIFF_ASSIGN_OR_RETURN(const api::JsonValue document, config::ParseDocument(yaml, kAuthDocument));
  absl::Status error;
  const AuthField root(config::Field(&document, "", &kAuthWording), &error);
  root["kind"].Require(root["kind"].Text() == "AuthenticationConfiguration",
                       "must be AuthenticationConfiguration");
  root["apiVersion"].Require(
      RE2::FullMatch(root["apiVersion"].Text(), R"(apiserver\.config\.k8s\.io/v1(alpha1|beta1)?)"),
      "must be apiserver.config.k8s.io/v1");
  root.AllowOnly({"apiVersion", "kind", "jwt", "anonymous"});
  AuthenticationConfig out;
  std::set<std::string> urls = {std::string(own_issuer)};
  for (const AuthField& jwt : root["jwt"].Items()) {
    jwt.AllowOnly({"issuer", "claimValidationRules", "claimMappings", "userValidationRules"});
    JwtIssuerConfig& issuer = out.issuers.emplace_back();
    ReadJwtIssuer(jwt["issuer"], &issuer);
    jwt["issuer"]["url"].Require(urls.insert(issuer.url).second,
                                 "is already an issuer of this file or of ServiceAccount tokens");
    ReadValidationRules(jwt, &issuer);
    ReadClaimMappings(jwt["claimMappings"], &issuer);
  }
  root["jwt"].Require(out.issuers.size() <= kMaxJwtIssuers, "must have at most 64 issuers");
  ReadAnonymous(root["anonymous"], &out);
  SKIFF_RETURN_IF_ERROR(error);
  return out;
}

}  // namespace skiff::apiserver
