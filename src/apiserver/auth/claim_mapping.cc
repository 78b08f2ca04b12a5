#include "apiserver/auth/claim_mapping.h"

#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "client/oidc.h"

namespace skiff::apiserver {
namespace {

absl::Status ClaimFailure(const ClaimSource& source, absl::string_view why) {
  return absl::UnauthenticatedError(absl::StrCat(source.field, ": ", why));
}

// Evaluates sources against one JSON value. All share one budget, because they run on an API loop.
class ClaimReader {
 public:
  ClaimReader(const api::JsonValue& json, const cel::Type& type) : json_(json), type_(type) {}

  absl::StatusOr<std::string> Text(const ClaimSource& source) {
    SKIFF_ASSIGN_OR_RETURN(const cel::Value value, Evaluate(source));
    if (value.kind() == cel::Kind::kString) return std::string(value.text());
    return ClaimFailure(source, "the value is missing or is not a string");
  }

  absl::StatusOr<std::vector<std::string>> Texts(const ClaimSource& source) {
    SKIFF_ASSIGN_OR_RETURN(const cel::Value value, Evaluate(source));
    std::vector<std::string> out;
    if (value.kind() == cel::Kind::kNull) return out;
    const bool is_list = value.kind() == cel::Kind::kList;
    for (size_t i = 0; i < (is_list ? value.list().size() : 1); ++i) {
      const cel::Value item = is_list ? value.list().At(i, &arena_) : value;
      if (item.kind() != cel::Kind::kString) {
        return ClaimFailure(source, "the value is not a string or a list of strings");
      }
      if (!item.text().empty()) out.push_back(absl::StrCat(source.prefix, item.text()));
    }
    return out;
  }

  absl::Status Check(const ClaimSource& rule) {
    SKIFF_ASSIGN_OR_RETURN(const cel::Value value, Evaluate(rule));
    if (rule.program == nullptr) {
      if (value.kind() == cel::Kind::kString && value.text() == rule.required_value) {
        return absl::OkStatus();
      }
      return ClaimFailure(rule,
                          absl::StrCat("the claim ", rule.claim, " lacks the required value"));
    }
    if (value.is_true()) return absl::OkStatus();
    return ClaimFailure(rule, rule.message.empty() ? "the expression is not true" : rule.message);
  }

 private:
  absl::StatusOr<cel::Value> Evaluate(const ClaimSource& source) {
    if (source.program == nullptr) {
      const api::JsonValue* claim = source.claim.empty() ? nullptr : json_.Find(source.claim);
      return claim == nullptr ? cel::Value::Null() : cel::FromJson(*claim, any_, &arena_);
    }
    if (budget_ < 0) return ClaimFailure(source, "the expressions exceed their cost limit");
    absl::StatusOr<cel::Value> value =
        source.program->Evaluate({cel::FromJson(json_, type_, &arena_)}, &arena_, &budget_);
    if (!value.ok()) return ClaimFailure(source, value.status().message());
    return value;
  }

  const api::JsonValue& json_;
  const cel::Type& type_;
  const cel::Type any_;
  cel::Arena arena_;
  int64_t budget_ = cel::kCostLimit;
};

api::JsonValue OidcUserJson(const User& user) {
  const auto list = [](const std::vector<std::string>& texts) {
    api::JsonValue array = api::JsonValue::Array();
    for (const std::string& text : texts) array.items().push_back(api::JsonValue::String(text));
    return array;
  };
  api::JsonValue out = api::JsonValue::Object();
  out.Member("username") = api::JsonValue::String(user.name);
  out.Member("uid") = api::JsonValue::String(user.uid);
  out.Member("groups") = list(user.groups);
  api::JsonValue& extra = out.Member("extra") = api::JsonValue::Object();
  for (const auto& [key, values] : user.extra) extra.Member(key) = list(values);
  return out;
}

// Aggregated servers receive the user in HTTP headers, which lose their surrounding spaces.
absl::Status CheckMappedUser(const User& user) {
  std::vector<absl::string_view> texts(user.groups.begin(), user.groups.end());
  texts.push_back(user.name);
  for (const absl::string_view name : texts) {
    if (absl::StartsWith(absl::StripAsciiWhitespace(name), "system:")) {
      return absl::UnauthenticatedError("the user name or a group starts with \"system:\"");
    }
  }
  texts.push_back(user.uid);
  for (const auto& [key, values] : user.extra) {
    texts.insert(texts.end(), values.begin(), values.end());
  }
  for (const absl::string_view text : texts) {
    if (absl::c_any_of(text, [](char c) { return absl::ascii_iscntrl(c); })) {
      return absl::UnauthenticatedError("a mapped claim has a control character");
    }
  }
  return absl::OkStatus();
}

absl::Status CheckStandardClaims(const JwtIssuerConfig& issuer, const api::JsonValue& claims) {
  const api::JsonValue* verified = claims.Find("email_verified");
  if (issuer.username.claim == "email" && verified != nullptr && !verified->boolean()) {
    return ClaimFailure(issuer.username, "the email address is not verified");
  }
  const api::JsonValue* distributed = claims.Find("_claim_names");
  if (distributed != nullptr && distributed->Find(issuer.groups.claim) != nullptr &&
      claims.Find(issuer.groups.claim) == nullptr) {
    return ClaimFailure(issuer.groups, "distributed claims are not supported");
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<UserPtr> UserOfClaims(const JwtIssuerConfig& issuer, const api::JsonValue& claims) {
  SKIFF_RETURN_IF_ERROR(CheckStandardClaims(issuer, claims));
  ClaimReader reader(claims, OidcClaimsType());
  for (const ClaimSource& rule : issuer.claim_rules) SKIFF_RETURN_IF_ERROR(reader.Check(rule));
  auto user = std::make_shared<User>();
  SKIFF_ASSIGN_OR_RETURN(const std::string name, reader.Text(issuer.username));
  if (name.empty()) return ClaimFailure(issuer.username, "the value is empty");
  user->name = issuer.username.prefix + name;
  SKIFF_ASSIGN_OR_RETURN(user->groups, reader.Texts(issuer.groups));
  if (!issuer.uid.claim.empty() || issuer.uid.program != nullptr) {
    SKIFF_ASSIGN_OR_RETURN(user->uid, reader.Text(issuer.uid));
  }
  if (const std::string id = client::StringMember(claims, "jti"); !id.empty()) {
    user->extra["authentication.kubernetes.io/credential-id"] = {"JTI=" + id};
  }
  for (const auto& [key, source] : issuer.extra) {
    SKIFF_ASSIGN_OR_RETURN(std::vector<std::string> values, reader.Texts(source));
    if (!values.empty()) user->extra[key] = std::move(values);
  }
  SKIFF_RETURN_IF_ERROR(CheckMappedUser(*user));
  if (!issuer.user_rules.empty()) {
    const api::JsonValue json = OidcUserJson(*user);
    ClaimReader checker(json, OidcUserType());
    for (const ClaimSource& rule : issuer.user_rules) SKIFF_RETURN_IF_ERROR(checker.Check(rule));
  }
  user->groups.push_back(kAuthenticated);
  return UserPtr(std::move(user));
}

}  // namespace skiff::apiserver
