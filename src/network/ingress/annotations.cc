#include "network/ingress/annotations.h"

#include <algorithm>
#include <map>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "api/ingress_class.h"
#include "base/percent_encode.h"

namespace skiff::network::ingress {
namespace {

constexpr absl::string_view kNginxAnnotationDomain = "nginx.ingress.kubernetes.io";
constexpr RouteLimits kNginxLimits = {.body_bytes = 1 << 20, .read_ms = 60'000, .send_ms = 60'000};

bool ReadFlagValue(absl::string_view text, bool* out) { return absl::SimpleAtob(text, out); }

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
  if (absl::StrContains(text, "://")) return false;
  *out = PercentEncode(text, "/-._~!$&'()*+,;=:@?%");
  return true;
}

// The proxy listens on IPv4, so IPv6 ranges match no client.
bool ReadSourceRanges(absl::string_view text, std::vector<Subnet>* out) {
  for (absl::string_view item : absl::StrSplit(text, ',', absl::SkipWhitespace())) {
    item = absl::StripAsciiWhitespace(item);
    if (absl::c_count(item, ':') >= 2) continue;
    const size_t slash = item.find('/');
    const std::optional<uint32_t> address = ParseIpv4(item.substr(0, slash));
    Subnet range{.length = 32};
    if (!address ||
        (slash != item.npos && !absl::SimpleAtoi(item.substr(slash + 1), &range.length)) ||
        range.length < 0 || range.length > 32) {
      return false;
    }
    range.base = *address & range.mask();
    out->push_back(range);
  }
  return true;
}

// Returns whether the value is valid, or nothing if the annotation is not supported.
std::optional<bool> ReadNginxAnnotation(absl::string_view name, absl::string_view value,
                                        IngressSettings* out) {
  RoutePolicy& policy = out->policy;
  if (name == "rewrite-target") return ReadRewriteTarget(value, &policy.rewrite_target);
  if (name == "use-regex") return ReadFlagValue(value, &out->regex_paths);
  if (name == "ssl-redirect") return ReadFlagValue(value, &policy.redirect_with_certificate);
  if (name == "force-ssl-redirect") return ReadFlagValue(value, &policy.redirect_always);
  if (name == "proxy-body-size") return ReadByteSize(value, &policy.limits.body_bytes);
  if (name == "proxy-connect-timeout") return ReadSeconds(value, &policy.limits.connect_ms);
  if (name == "proxy-read-timeout") return ReadSeconds(value, &policy.limits.read_ms);
  if (name == "proxy-send-timeout") return ReadSeconds(value, &policy.limits.send_ms);
  if (name == "backend-protocol") return ReadBackendProtocol(value, &out->protocol);
  if (name == "canary") return ReadFlagValue(value, &out->canary);
  if (name == "denylist-source-range") return ReadSourceRanges(value, &policy.denied_sources);
  // With both names, the older one counts, as in ingress-nginx: it sorts last.
  if (name == "whitelist-source-range" || name == "allowlist-source-range") {
    return value.empty() || ReadSourceRanges(value, &policy.allowed_sources.emplace());
  }
  // These ask for what the proxy does anyway.
  if ((name == "proxy-buffering" || name == "proxy-request-buffering") && value == "off")
    return true;
  if (name == "proxy-http-version" && value == "1.1") return true;
  return std::nullopt;
}

// Whether every line of an nginx snippet is one directive that adds a response header.
bool OnlyAddsHeaders(absl::string_view snippet) {
  for (absl::string_view line : absl::StrSplit(snippet, '\n', absl::SkipWhitespace())) {
    line = absl::StripAsciiWhitespace(line);
    if (!absl::StartsWith(line, "add_header ") && !absl::StartsWith(line, "more_set_headers ")) {
      return false;
    }
    char quote = 0;
    for (const char c : absl::StripSuffix(line, ";")) {
      if (c == '\\' || (c == ';' && quote == 0)) return false;
      if (c == quote) {
        quote = 0;
      } else if (quote == 0 && (c == '"' || c == '\'')) {
        quote = c;
      }
    }
  }
  return true;
}

// It errs on the side of closing a route, and knows the words of other controllers too.
bool MayRestrictAccess(absl::string_view name, absl::string_view value) {
  if (value.empty() || value == "false") return false;
  if (absl::StrContains(name, "snippet")) return !OnlyAddsHeaders(value);
  constexpr absl::string_view kWords[] = {
      "auth",      "whitelist",   "allowlist",   "allow-list",    "blacklist",   "denylist",
      "deny-list", "block-",      "modsecurity", "owasp",         "middlewares", "plugins",
      "jwt",       "app-protect", "client-ca",   "inbound-cidrs", "policies",    "blocklist"};
  return absl::c_any_of(kWords,
                        [&](absl::string_view word) { return absl::StrContains(name, word); });
}

bool IsControllerDomain(absl::string_view domain) {
  return absl::EndsWith(domain, "ingress.kubernetes.io") || domain == "nginx.org" ||
         domain == "nginx.com" || absl::StartsWith(domain, "haproxy") || domain == "konghq.com" ||
         domain == "k8s.apisix.apache.org";
}

}  // namespace

IngressSettings ReadAnnotations(const api::ObjectPtr& ingress, std::vector<Problem>* problems) {
  IngressSettings out;
  if (api::IngressClassNameOf(*ingress) == api::kNginxIngressClass) {
    out.policy.limits = kNginxLimits;
    out.policy.redirect_with_certificate = true;
  }
  const auto& annotations = ingress->meta().annotations();
  for (const auto& [key, text] :
       std::map<std::string, std::string>(annotations.begin(), annotations.end())) {
    const std::pair<absl::string_view, absl::string_view> parts = absl::StrSplit(key, '/');
    const auto& [domain, name] = parts;
    if (!IsControllerDomain(domain)) continue;
    const absl::string_view value = absl::StripAsciiWhitespace(text);
    const std::optional<bool> valid =
        domain == kNginxAnnotationDomain ? ReadNginxAnnotation(name, value, &out) : std::nullopt;
    if (valid.value_or(false)) continue;
    const std::string fault = absl::StrCat(
        "annotation ", key, valid ? " has a value that is not understood" : " is not supported");
    if (MayRestrictAccess(name, value)) {
      out.policy.closed = true;
      problems->push_back({ingress, "RouteClosed",
                           fault + " and may restrict access, so requests get status 503; remove "
                                   "or correct it, or use another ingress controller"});
    } else {
      problems->push_back({ingress, "AnnotationIgnored", fault + " and is ignored"});
    }
  }
  out.regex_paths |= !out.policy.rewrite_target.empty();
  return out;
}

}  // namespace skiff::network::ingress
