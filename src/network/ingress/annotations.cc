#include "network/ingress/annotations.h"

#include <re2/re2.h>

#include <algorithm>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "api/ingress_class.h"
#include "base/percent_encode.h"
#include "client/informer.h"
#include "network/ingress/snippet.h"

namespace skiff::network::ingress {
namespace {

constexpr RouteLimits kNginxLimits = {.body_bytes = 1 << 20, .read_ms = 60'000, .send_ms = 60'000};

bool ReadSeconds(absl::string_view text, uint32_t* out_ms) {
  uint32_t seconds = 0;
  if (!absl::SimpleAtoi(absl::StripSuffix(text, "s"), &seconds) || seconds == 0) return false;
  *out_ms = std::min(seconds, UINT32_MAX / 1000) * 1000;
  return true;
}

bool ReadByteSize(absl::string_view text, uint64_t* out) {
  const size_t unit =
      text.empty() ? 0 : absl::string_view("kmg").find(absl::ascii_tolower(text.back())) + 1;
  uint32_t number = 0;
  if (!absl::SimpleAtoi(text.substr(0, text.size() - (unit == 0 ? 0 : 1)), &number)) return false;
  *out = uint64_t{number} << (10 * unit);
  return true;
}

bool ReadBackendProtocol(absl::string_view text, std::optional<BackendProtocol>* out) {
  const std::string name = absl::AsciiStrToUpper(text);
  if (name != "HTTP" && name != "HTTPS" && name != "GRPC" && name != "GRPCS") return false;
  *out = {.http2 = name[0] == 'G', .tls = name.back() == 'S'};
  return true;
}

// Only numbered groups are known, not nginx's variables.
bool ReadRewriteTarget(absl::string_view text, std::string* out) {
  for (size_t at = text.find('$'); at != absl::string_view::npos; at = text.find('$', at + 1)) {
    if (at + 1 == text.size() || !absl::ascii_isdigit(text[at + 1])) return false;
  }
  *out = PercentEncode(text, "/-._~!$&'()*+,;=:@?%");
  return true;
}

void ReadTransport(AnnotationSet* annotations, IngressSettings* out) {
  RouteLimits& limits = out->policy.limits;
  annotations->Read("proxy-body-size",
                    [&](auto text) { return ReadByteSize(text, &limits.body_bytes); });
  for (const auto& [name, timeout_ms] : {std::pair{"proxy-connect-timeout", &limits.connect_ms},
                                         {"proxy-read-timeout", &limits.read_ms},
                                         {"proxy-send-timeout", &limits.send_ms}}) {
    annotations->Read(name, [to = timeout_ms](auto text) { return ReadSeconds(text, to); });
  }
  annotations->Read("backend-protocol",
                    [&](auto text) { return ReadBackendProtocol(text, &out->protocol); });
  annotations->Read("proxy-request-buffering", [&](absl::string_view text) {
    if (text != "on" && text != "off") return false;
    out->policy.buffers_requests = text == "on";
    return true;
  });
  // These tune buffers that the proxy does not have, or ask for what it does anyway.
  for (const char* name :
       {"proxy-buffering", "proxy-buffer-size", "proxy-buffers-number", "proxy-busy-buffers-size",
        "proxy-max-temp-file-size", "client-body-buffer-size"}) {
    annotations->Read(name, [](absl::string_view) { return true; });
  }
  for (const auto& [name, value] : {std::pair{"proxy-http-version", "1.1"},
                                    {"load-balance", "round_robin"},
                                    {"enable-access-log", "false"},
                                    {"service-upstream", "false"},
                                    {"ssl-passthrough", "false"},
                                    {"preserve-trailing-slash", "true"}}) {
    annotations->Read(name, [given = value](absl::string_view text) { return text == given; });
  }
}

void ReadRedirects(AnnotationSet* annotations, IngressSettings* out) {
  RoutePolicy& policy = out->policy;
  annotations->ReadFlag("ssl-redirect", &policy.redirect_with_certificate);
  annotations->ReadFlag("force-ssl-redirect", &policy.redirect_always);
  annotations->ReadFlag("from-to-www-redirect", &out->www_redirect);
  for (const auto& [name, status] :
       {std::pair{"permanent-redirect", 301}, {"temporal-redirect", 302}}) {
    Redirect redirect{status};
    if (!annotations->ReadTemplate(name, &redirect.location)) continue;
    annotations->Read(absl::StrCat(name, "-code"), [&](absl::string_view text) {
      int code = 0;
      if (!absl::SimpleAtoi(text, &code) || code < 300 || code > 308 || code == 304) return false;
      redirect.status = code;
      return true;
    });
    policy.redirect = redirect;
  }
  annotations->Read("app-root", [&](absl::string_view path) {
    const auto location = TextTemplate::Parse(absl::StrCat("$scheme://$http_host", path));
    if (!location || !absl::StartsWith(path, "/")) return false;
    if (path != "/") out->root_redirect = Redirect{302, *location};
    return true;
  });
}

// Reads "FROM TO".
bool ReadReplacement(absl::string_view text, Replacement* out) {
  const std::vector<absl::string_view> words = absl::StrSplit(text, ' ', absl::SkipEmpty());
  if (words.size() != 2) return text == "off";
  const std::optional<TextTemplate> to = TextTemplate::Parse(words[1]);
  // nginx takes a text that begins with '~' for a regular expression.
  if (!to || words[0].find_first_of("~$") != absl::string_view::npos) return false;
  *out = {std::string(words[0]), *to};
  return true;
}

void ReadMessageEdits(AnnotationSet* annotations, RoutePolicy* policy) {
  annotations->Read("rewrite-target",
                    [&](auto text) { return ReadRewriteTarget(text, &policy->rewrite_target); });
  annotations->ReadTemplate("upstream-vhost", &policy->upstream_host);
  if (TextTemplate prefix; annotations->ReadTemplate("x-forwarded-prefix", &prefix)) {
    policy->request_edits.push_back({"X-Forwarded-Prefix", prefix});
  }
  for (const char* name : {"server-snippet", "configuration-snippet"}) {
    annotations->Read(name, [&](absl::string_view text) {
      const std::optional<SnippetEdits> edits = ParseSnippet(text);
      if (!edits) return false;
      absl::c_copy(edits->request, std::back_inserter(policy->request_edits));
      absl::c_copy(edits->response, std::back_inserter(policy->response_edits));
      if (!edits->host.empty()) policy->upstream_host = edits->host;
      return true;
    });
  }
  annotations->Read("proxy-cookie-path",
                    [&](auto text) { return ReadReplacement(text, &policy->cookie_path); });
  annotations->Read("proxy-cookie-domain",
                    [&](auto text) { return ReadReplacement(text, &policy->cookie_domain); });
  annotations->Read("proxy-redirect-from", [&](absl::string_view from) {
    std::string to;
    annotations->ReadText("proxy-redirect-to", &to);
    return from == "off" || ReadReplacement(absl::StrCat(from, " ", to), &policy->location);
  });
}

void ReadCors(AnnotationSet* annotations, RoutePolicy* policy) {
  bool enabled = false;
  annotations->ReadFlag("enable-cors", &enabled);
  if (!enabled) return;
  Cors& cors = policy->cors.emplace();
  cors.origins = {"*"};
  annotations->Read("cors-allow-origin", [&](absl::string_view list) {
    cors.origins = SplitAnnotationList(absl::AsciiStrToLower(list));
    return true;
  });
  const auto add = [&](const char* annotation, const char* field, std::string value) {
    annotations->ReadText(annotation, &value);
    if (!value.empty()) cors.fields.emplace_back(field, value);
  };
  add("cors-allow-methods", "Access-Control-Allow-Methods",
      "GET, PUT, POST, DELETE, PATCH, OPTIONS");
  add("cors-allow-headers", "Access-Control-Allow-Headers",
      "DNT,Keep-Alive,User-Agent,X-Requested-With,If-Modified-Since,Cache-Control,Content-Type,"
      "Range,Authorization");
  add("cors-expose-headers", "Access-Control-Expose-Headers", "");
  add("cors-max-age", "Access-Control-Max-Age", "1728000");
  bool credentials = true;
  annotations->Read("cors-allow-credentials", [&](absl::string_view text) {
    credentials = false;
    return absl::SimpleAtob(text, &credentials);
  });
  if (credentials) cors.fields.emplace_back("Access-Control-Allow-Credentials", "true");
}

void ReadAffinity(AnnotationSet* annotations, RoutePolicy* policy) {
  annotations->ReadTemplate("upstream-hash-by", &policy->hash_key);
  if (!annotations->Read("affinity", [](absl::string_view kind) { return kind == "cookie"; })) {
    return;
  }
  CookieAffinity& cookie = policy->affinity.emplace();
  cookie.name = "INGRESSCOOKIE";
  annotations->ReadToken("session-cookie-name", &cookie.name);
  annotations->ReadText("session-cookie-path", &cookie.path);
  annotations->ReadFlag("session-cookie-secure", &cookie.secure);
  uint32_t seconds = 0;
  annotations->ReadNumber("session-cookie-expires", &seconds);
  annotations->ReadNumber("session-cookie-max-age", &seconds);
  if (seconds != 0) absl::StrAppend(&cookie.attributes, "; Max-Age=", seconds);
  for (const auto& [name, attribute] : {std::pair{"session-cookie-domain", "; Domain="},
                                        {"session-cookie-samesite", "; SameSite="}}) {
    std::string value;
    if (annotations->ReadToken(name, &value)) absl::StrAppend(&cookie.attributes, attribute, value);
  }
  // A client keeps its endpoint as long as that answers, and then gets a new cookie.
  for (const char* name :
       {"affinity-mode", "session-cookie-change-on-failure", "session-cookie-hash"}) {
    annotations->Read(name, [](absl::string_view) { return true; });
  }
}

void ReadCanary(AnnotationSet* annotations, IngressSettings* out) {
  bool enabled = false;
  annotations->ReadFlag("canary", &enabled);
  if (!enabled) return;
  CanaryRule& rule = out->canary.emplace();
  annotations->ReadToken("canary-by-header", &rule.field);
  annotations->ReadText("canary-by-header-value", &rule.field_value);
  annotations->Read("canary-by-header-pattern", [&](absl::string_view text) {
    rule.field_pattern = std::make_shared<const re2::RE2>(std::string(text), re2::RE2::Quiet);
    return rule.field_pattern->ok();
  });
  annotations->ReadToken("canary-by-cookie", &rule.cookie);
  annotations->ReadNumber("canary-weight", &rule.weight);
  annotations->ReadNumber("canary-weight-total", &rule.total_weight);
  if (rule.total_weight == 0) rule.total_weight = 100;
}

}  // namespace

IngressSettings ReadAnnotations(const api::ObjectPtr& ingress, std::vector<Problem>* problems) {
  IngressSettings out;
  out.policy.ingress = client::Informer::KeyOf(*ingress);
  if (api::IngressClassNameOf(*ingress) == api::kNginxIngressClass) {
    out.policy.limits = kNginxLimits;
    out.policy.redirect_with_certificate = true;
    out.policy.buffers_requests = true;
  }
  AnnotationSet annotations(ingress);
  annotations.ReadFlag("use-regex", &out.regex_paths);
  annotations.Read("server-alias", [&](absl::string_view list) {
    const std::string lower_case = absl::AsciiStrToLower(list);
    out.aliases = absl::StrSplit(lower_case, absl::ByAnyChar(", "), absl::SkipEmpty());
    if (absl::StrContains(list, '~')) out.aliases.clear();  // A regular expression.
    return !out.aliases.empty();
  });
  ReadTransport(&annotations, &out);
  ReadRedirects(&annotations, &out);
  ReadMessageEdits(&annotations, &out.policy);
  ReadCors(&annotations, &out.policy);
  ReadAffinity(&annotations, &out.policy);
  ReadCanary(&annotations, &out);
  ReadAccessAnnotations(*ingress, &annotations, &out);
  out.policy.closed = annotations.ReportRest(problems);
  out.restrictions = annotations.Restrictions();
  return out;
}

}  // namespace skiff::network::ingress
