#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/strip.h"
#include "api/ingress_class.h"
#include "network/ingress/annotations.h"
#include "network/ingress/http1_syntax.h"
#include "network/ingress/snippet.h"

namespace skiff::network::ingress {
namespace {

void ReadSourcesAndRates(AnnotationSet* annotations, RoutePolicy* policy) {
  annotations->ReadRanges("denylist-source-range", &policy->denied_sources);
  // With both names, the older one counts, as in ingress-nginx.
  for (const char* name : {"allowlist-source-range", "whitelist-source-range"}) {
    std::vector<ClientRange> ranges;
    if (annotations->ReadRanges(name, &ranges)) policy->allowed_sources = std::move(ranges);
  }
  RateLimits& rates = policy->rates;
  annotations->ReadNumber("limit-rps", &rates.per_second);
  annotations->ReadNumber("limit-rpm", &rates.per_minute);
  annotations->ReadNumber("limit-connections", &rates.concurrent);
  annotations->ReadNumber("limit-burst-multiplier", &rates.burst_multiplier);
  annotations->ReadRanges("limit-allowlist", &rates.exempt);
  annotations->ReadRanges("limit-whitelist", &rates.exempt);
}

void ReadBasicAuth(const api::Object& ingress, AnnotationSet* annotations, IngressSettings* out) {
  const bool has_secret = !api::BasicAuthSecretOf(ingress).empty();
  if (!annotations->Read("auth-type", [](absl::string_view type) { return type == "basic"; })) {
    return;
  }
  annotations->Read("auth-secret", [&](absl::string_view) { return has_secret; });
  annotations->Read("auth-secret-type", [&](absl::string_view type) {
    out->secret_is_user_map = type == "auth-map";
    return type == "auth-map" || type == "auth-file";
  });
  std::string realm;
  annotations->ReadText("auth-realm", &realm);
  out->policy.basic_auth.emplace().challenge = absl::StrCat(
      "Basic realm=\"", absl::StrReplaceAll(realm, {{"\\", "\\\\"}, {"\"", "\\\""}}), "\"");
}

// The client must not choose the server, so the only variable of the authority is the request's own
// host, which is looked up in the route table and not in DNS.
bool ReadAuthUrl(absl::string_view url, ExternalAuth* out) {
  const bool own_scheme = absl::ConsumePrefix(&url, "$scheme://");
  out->tls = own_scheme || absl::ConsumePrefix(&url, "https://");
  if (!out->tls && !absl::ConsumePrefix(&url, "http://")) return false;
  const absl::string_view authority = url.substr(0, url.find_first_of("/?"));
  url.remove_prefix(authority.size());
  const std::optional<TextTemplate> target =
      TextTemplate::Parse(absl::StartsWith(url, "/") ? std::string(url) : absl::StrCat("/", url));
  if (!target || url.find_first_of(" #") != absl::string_view::npos) return false;
  out->target = *target;
  for (const char* own : {"$host", "${host}", "$http_host", "$best_http_host"}) {
    if (authority == own) out->server = ExternalAuth::Server::kOwnHost;
  }
  if (out->server == ExternalAuth::Server::kOwnHost) return true;
  out->authority = absl::AsciiStrToLower(authority);
  return !own_scheme && !authority.empty() && absl::c_all_of(authority, [](char c) {
    return absl::ascii_isalnum(c) || absl::StrContains(".-_:[]", c);
  });
}

// As in ingress-nginx, the URL gets the request's own as a parameter unless it has that parameter.
bool ReadSignInUrl(absl::string_view url, const std::string& parameter, TextTemplate* out) {
  std::string text(url);
  if (!absl::StrContains(url, "?" + parameter + "=") &&
      !absl::StrContains(url, "&" + parameter + "=")) {
    absl::StrAppend(&text, absl::StrContains(url, '?') ? "&" : "?", parameter,
                    "=$scheme://$http_host$escaped_request_uri");
  }
  const std::optional<TextTemplate> parsed = TextTemplate::Parse(text);
  if (parsed) *out = *parsed;
  return parsed.has_value();
}

void ReadExternalAuth(AnnotationSet* annotations, RoutePolicy* policy) {
  ExternalAuth auth;
  if (!annotations->Read("auth-url", [&](auto url) { return ReadAuthUrl(url, &auth); })) return;
  annotations->ReadToken("auth-method", &auth.method);
  annotations->ReadFlag("auth-always-set-cookie", &auth.always_set_cookie);
  annotations->Read("auth-response-headers", [&](absl::string_view list) {
    auth.response_fields = SplitAnnotationList(list);
    return absl::c_all_of(auth.response_fields, [](const std::string& name) {
      return IsToken(name) && !IsConnectionField(name);
    });
  });
  std::string parameter = "rd";
  annotations->ReadToken("auth-signin-redirect-param", &parameter);
  annotations->Read("auth-signin",
                    [&](auto url) { return ReadSignInUrl(url, parameter, &auth.sign_in); });

  TextTemplate back = *TextTemplate::Parse("$request_uri");
  annotations->ReadTemplate("auth-request-redirect", &back);
  auth.request_edits.push_back({"X-Auth-Request-Redirect", back});
  // Some servers prefer the last two to X-Original-*, so the client's values must not reach them.
  for (const auto& [name, value] : {std::pair{"X-Original-URL", "$scheme://$http_host$request_uri"},
                                    {"X-Original-URI", "$request_uri"},
                                    {"X-Original-Method", "$request_method"},
                                    {"X-Scheme", "$scheme"},
                                    {"X-Sent-From", "nginx-ingress-controller"},
                                    {"X-Forwarded-Uri", "$request_uri"},
                                    {"X-Forwarded-Method", "$request_method"}}) {
    auth.request_edits.push_back({name, *TextTemplate::Parse(value)});
  }
  annotations->Read("auth-snippet", [&](absl::string_view text) {
    const std::optional<SnippetEdits> edits = ParseSnippet(text);
    if (!edits || !edits->response.empty() || !edits->host.empty()) return false;
    absl::c_copy(edits->request, std::back_inserter(auth.request_edits));
    return true;
  });
  // The proxy asks the server about every request, over kept-alive connections.
  for (const char* name :
       {"auth-cache-key", "auth-cache-duration", "auth-keepalive", "auth-keepalive-requests",
        "auth-keepalive-timeout", "auth-keepalive-share-vars"}) {
    annotations->Read(name, [](absl::string_view) { return true; });
  }
  policy->external_auth = std::move(auth);
}

}  // namespace

void ReadAccessAnnotations(const api::Object& ingress, AnnotationSet* annotations,
                           IngressSettings* out) {
  ReadSourcesAndRates(annotations, &out->policy);
  ReadBasicAuth(ingress, annotations, out);
  ReadExternalAuth(annotations, &out->policy);
  annotations->Read("satisfy", [&](absl::string_view value) {
    out->policy.satisfy_any = value == "any";
    return value == "any" || value == "all";
  });
  // There is no global authentication to switch off. Asking for it closes the route.
  annotations->Read("enable-global-auth", [](absl::string_view value) { return value == "false"; });
}

}  // namespace skiff::network::ingress
