#include "network/ingress/route_builder.h"

#include <re2/re2.h>

#include <algorithm>
#include <tuple>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "api/ingress_hosts.h"
#include "client/informer.h"
#include "network/ingress/policy_resolver.h"
#include "network/ingress/request_routing.h"

namespace skiff::network::ingress {
namespace {

constexpr char kRegexSyntax[] = "()[]{}*+?$^|\\";

// Returns the path as requests are matched against it.
std::string LiteralRoutePath(const std::string& path, Route::Match match) {
  bool dots = false;
  const std::string plain = NormalizePath(path, &dots).value_or(path);
  return match == Route::Match::kExact ? plain : std::string(absl::StripSuffix(plain, "/"));
}

std::shared_ptr<const re2::RE2> CompilePathRegex(const std::string& pattern) {
  re2::RE2::Options options;
  options.set_encoding(re2::RE2::Options::EncodingLatin1);
  options.set_case_sensitive(false);
  options.set_dot_nl(true);
  options.set_log_errors(false);
  options.set_max_mem(1 << 20);
  return std::make_shared<const re2::RE2>(pattern, options);
}

// The routes of a host are tried in this order, and then the longest path first.
enum class RouteRank : uint8_t { kRootRedirect, kRule, kDefaultBackend };

struct RankedRoute {
  RouteRank rank;
  Route route;
};

// One Ingress with what its annotations say.
struct ReadIngress {
  api::ObjectPtr object;
  IngressSettings settings;
  std::set<std::string> hosts;  // Those that it may use.
  std::shared_ptr<const RoutePolicy> policy;

  const std::string& name_space() const { return object->meta().namespace_(); }
  const networkingv1::IngressSpec& spec() const {
    return object->As<networkingv1::Ingress>().spec();
  }
};

// Returns the route of a path, without a back end. Its expression may be invalid.
Route RouteOfPath(const ReadIngress& ingress, const networkingv1::HTTPIngressPath& rule) {
  const std::string& text = rule.path();
  Route route{.name_space = ingress.name_space(), .policy = ingress.policy};
  // As in ingress-nginx, a target that equals the path rewrites nothing, and the rule that an ACME
  // client adds for its challenge needs no authentication.
  const bool keeps_path = !text.empty() && route.policy->rewrite_target == text;
  const bool is_challenge = rule.path_type() != "Prefix" && route.policy->authenticates() &&
                            absl::StartsWith(text, kAcmeChallengePath) &&
                            text.find_first_of(kRegexSyntax) == std::string::npos &&
                            !absl::StrContains(text, "..") && !absl::StrContains(text, '%');
  if (keeps_path || is_challenge) {
    const auto policy = std::make_shared<RoutePolicy>(*route.policy);
    if (keeps_path) policy->rewrite_target.clear();
    if (is_challenge) policy->basic_auth.reset();
    if (is_challenge) policy->external_auth.reset();
    route.policy = policy;
  }
  const bool regex_paths = ingress.settings.regex_paths || !route.policy->rewrite_target.empty();
  const bool specific = rule.path_type() == "ImplementationSpecific";
  const bool has_syntax = text.find_first_of(kRegexSyntax) != std::string::npos;
  // A restriction covers both readings of such a path, or a general rule would get its requests.
  if (regex_paths ? specific || has_syntax
                  : specific && has_syntax && route.policy->restricts_access()) {
    route.match = Route::Match::kRegex;
    route.path = text;
    route.regex =
        CompilePathRegex(regex_paths ? text : absl::StrCat(text, "|", re2::RE2::QuoteMeta(text)));
  } else {
    route.match = rule.path_type() == "Exact" ? Route::Match::kExact : Route::Match::kPrefix;
    route.path = LiteralRoutePath(text, route.match);
  }
  return route;
}

Route RedirectRoute(const ReadIngress& ingress, Redirect redirect) {
  const auto policy = std::make_shared<RoutePolicy>(*ingress.policy);
  policy->redirect = std::move(redirect);
  return {.name_space = ingress.name_space(), .policy = policy};
}

class RouteBuilder {
 public:
  explicit RouteBuilder(const RouteInputs& inputs) : inputs_(inputs), resolver_(&inputs, &out_) {}

  // `objects` has the oldest first.
  BuiltRoutes Build(const std::vector<api::ObjectPtr>& objects) && {
    std::vector<ReadIngress> primaries;
    std::vector<ReadIngress> canaries;
    for (const api::ObjectPtr& object : objects) {
      ReadIngress ingress{object, ReadAnnotations(object, &out_.problems)};
      (ingress.settings.canary ? canaries : primaries).push_back(std::move(ingress));
    }
    for (ReadIngress& ingress : primaries) Add(&ingress);
    for (const ReadIngress& ingress : canaries) AddCanary(ingress);
    for (auto& [name, routes] : routes_) {
      absl::c_stable_sort(routes, [](const RankedRoute& a, const RankedRoute& b) {
        return std::tuple(a.rank, b.route.path.size(), a.route.match) <
               std::tuple(b.rank, a.route.path.size(), b.route.match);
      });
      for (RankedRoute& one : routes) table().hosts[name].routes.push_back(std::move(one.route));
    }
    for (const ReadIngress& ingress : primaries) {
      for (const networkingv1::IngressTLS& tls : ingress.spec().tls()) AddTls(ingress, tls);
    }
    for (const ReadIngress& ingress : primaries) AddFurtherHosts(ingress);
    return std::move(out_);
  }

 private:
  // A rule as a canary names it: the namespace, the host and the text of the path.
  using RuleKey = std::tuple<std::string, std::string, std::string>;
  struct Primary {
    size_t index;  // In the host's `routes_`.
    const ReadIngress* ingress;
  };

  RouteTable& table() { return *out_.table; }

  void Report(const ReadIngress& ingress, const std::string& reason, std::string message) {
    out_.problems.push_back({ingress.object, reason, std::move(message)});
  }

  void Add(ReadIngress* ingress) {
    resolver_.ResolveAuthentication(ingress->object, &ingress->settings);
    ingress->policy = std::make_shared<const RoutePolicy>(ingress->settings.policy);
    const networkingv1::IngressSpec& spec = ingress->spec();
    for (const std::string& host : api::HostsOfIngress(spec)) {
      if (ClaimHost(*ingress, host)) ingress->hosts.insert(host);
    }
    for (const networkingv1::IngressRule& rule : spec.rules()) {
      if (!ingress->hosts.contains(rule.host())) continue;
      for (const auto& path : rule.ingress_rule_value().http().paths()) {
        AddPath(*ingress, rule.host(), path);
      }
    }
    if (spec.has_default_backend() && !ingress->hosts.empty()) AddDefaultBackend(*ingress);
    if (!ingress->settings.root_redirect) return;
    Route root = RedirectRoute(*ingress, *ingress->settings.root_redirect);
    root.match = Route::Match::kExact;
    root.path = "/";
    for (const std::string& host : ingress->hosts) {
      routes_[host].push_back({RouteRank::kRootRedirect, root});
    }
  }

  // Returns whether the Ingress may use the host, and reports it if another namespace was first.
  bool ClaimHost(const ReadIngress& ingress, const std::string& host) {
    auto first = first_users_.find(host);
    if (first == first_users_.end()) first = first_users_.find(api::WildcardHostFor(host));
    const ReadIngress* const owner = first == first_users_.end() ? &ingress : first->second;
    if (owner->name_space() != ingress.name_space()) {
      const std::string what = api::DescribeIngressHost(host);
      if (inputs_.exclusive_hosts) {
        Report(ingress, "HostTaken",
               absl::StrCat(what, " belongs to namespace ", owner->name_space(),
                            ", which used it first; its rules are ignored here"));
        return false;
      }
      const std::string message = absl::StrCat(
          "the namespaces ", owner->name_space(), " and ", ingress.name_space(), " share ", what,
          ", so either can take requests from the other; to give a host to its first namespace "
          "alone, start Skiff with --ingress-exclusive-hosts");
      Report(ingress, "HostShared", message);
      Report(*owner, "HostShared", message);
    }
    first_users_.emplace(host, &ingress);
    table().hosts[host].name_spaces.insert(ingress.name_space());
    return true;
  }

  // Returns whether to add the rule, and reports it if an older one has the same key. The rule of
  // another namespace is still added behind that one, for the hosts to which that does not apply.
  bool ClaimRule(const ReadIngress& ingress, const std::string& rule) {
    const auto [owner, added] = rule_owners_.emplace(rule, &ingress);
    if (added) return true;
    Report(ingress, "RuleConflict",
           absl::StrCat(rule, " is already defined by Ingress ", owner->second->policy->ingress,
                        " and is ignored here"));
    return owner->second->name_space() != ingress.name_space();
  }

  void AddPath(const ReadIngress& ingress, const std::string& host,
               const networkingv1::HTTPIngressPath& rule) {
    const std::string& text = rule.path();
    Route route = RouteOfPath(ingress, rule);
    if (route.regex != nullptr && !route.regex->ok()) {
      Report(ingress, "InvalidPath",
             absl::StrCat("path ", text, " is not served: it is not a regular ",
                          "expression in RE2's syntax: ", route.regex->error()));
      if (!route.policy->restricts_access()) return;
      // Otherwise a more general rule without the restriction would get these requests.
      route.regex = CompilePathRegex(
          re2::RE2::QuoteMeta(text.substr(0, text.find_first_of(absl::StrCat(kRegexSyntax, ".")))));
      route.policy = std::make_shared<const RoutePolicy>(RoutePolicy{.closed = true});
    }
    const char* const kind = route.match == Route::Match::kExact    ? "the exact path "
                             : route.match == Route::Match::kPrefix ? "the prefix "
                                                                    : "the expression ";
    if (!ClaimRule(ingress, absl::StrCat(kind, route.path.empty() ? "/" : route.path, " of host \"",
                                         host, "\""))) {
      return;
    }
    if (!route.policy->redirect) {
      route.backend = resolver_.Backend(ingress.object, rule.backend(), ingress.settings.protocol);
    }
    primaries_.emplace(RuleKey{ingress.name_space(), host, text},
                       Primary{routes_[host].size(), &ingress});
    routes_[host].push_back({RouteRank::kRule, std::move(route)});
  }

  // It gets the other paths of the Ingress's hosts. Requests that are still left go to that of an
  // Ingress without hosts, and failing that to the oldest.
  void AddDefaultBackend(const ReadIngress& ingress) {
    const Route route{.name_space = ingress.name_space(),
                      .policy = ingress.policy,
                      .backend = resolver_.Backend(ingress.object, ingress.spec().default_backend(),
                                                   ingress.settings.protocol)};
    table().last_resorts.push_back(route);
    for (const std::string& host : ingress.hosts) {
      if (ClaimRule(ingress, absl::StrCat("the default back end of host \"", host, "\""))) {
        routes_[host].push_back({RouteRank::kDefaultBackend, route});
      }
    }
  }

  // A canary gets requests under the policy of the route that it joins.
  void AddCanary(const ReadIngress& canary) {
    if (canary.spec().has_default_backend()) {
      Report(canary, "CanaryIgnored", "the default back end of a canary gets no requests");
    }
    for (const networkingv1::IngressRule& rule : canary.spec().rules()) {
      for (const auto& path : rule.ingress_rule_value().http().paths()) {
        const auto ignore = [&](absl::string_view why) {
          Report(canary, "CanaryIgnored",
                 absl::StrCat("the canary gets no requests for ", rule.host(), path.path(), ": ",
                              why));
        };
        const auto found = primaries_.find({canary.name_space(), rule.host(), path.path()});
        if (found == primaries_.end()) {
          ignore("no other Ingress of the namespace has that host and path");
          continue;
        }
        const IngressSettings& primary = found->second.ingress->settings;
        Route& route = routes_[rule.host()][found->second.index].route;
        if (!absl::c_includes(primary.restrictions, canary.settings.restrictions)) {
          ignore("it has an access restriction that the main Ingress lacks");
        } else if (route.canary != nullptr) {
          ignore("that path has an older canary");
        } else {
          route.canary = std::make_shared<const Canary>(
              Canary{*canary.settings.canary,
                     resolver_.Backend(canary.object, path.backend(), primary.protocol)});
        }
      }
    }
  }

  void AddTls(const ReadIngress& ingress, const networkingv1::IngressTLS& tls) {
    HostCertificate certificate{ingress.name_space()};
    const std::string key = absl::StrCat(ingress.name_space(), "/", tls.secret_name());
    if (const auto found = inputs_.certificates.find(key); found != inputs_.certificates.end()) {
      if (found->second.ok()) {
        certificate.context = *found->second;
      } else {
        Report(ingress, "InvalidCertificate",
               absl::StrCat("cannot use Secret ", key, ": ", found->second.status().message(),
                            "; clients get a default certificate until it is corrected"));
      }
    }
    std::set<std::string> hosts(tls.hosts().begin(), tls.hosts().end());
    if (hosts.empty()) hosts = ingress.hosts;
    for (const std::string& host : hosts) {
      table().certificates[host].push_back(certificate);
      const VirtualHost* const served = table().HostFor(host);
      if (served != nullptr && !served->name_spaces.contains(ingress.name_space()) &&
          (table().hosts.contains(host) || table().hosts.contains(api::WildcardHostFor(host)))) {
        Report(ingress, "CertificateIgnored",
               absl::StrCat("the certificate is not used for ", api::DescribeIngressHost(host),
                            ", because only other namespaces have rules for it"));
      }
    }
  }

  // Returns null if an Ingress names the host itself, or another namespace has a wildcard for it.
  VirtualHost* AddUnusedHost(const ReadIngress& ingress, const std::string& name,
                             const std::string& like) {
    const auto wildcard = table().hosts.find(api::WildcardHostFor(name));
    if (table().hosts.contains(name) ||
        (wildcard != table().hosts.end() &&
         !wildcard->second.name_spaces.contains(ingress.name_space()))) {
      return nullptr;
    }
    if (table().certificates.contains(like)) {
      const std::vector<HostCertificate> copies = table().certificates.at(like);
      absl::c_copy(copies, std::back_inserter(table().certificates[name]));
    }
    VirtualHost* const host = &table().hosts[name];
    host->name_spaces = {ingress.name_space()};
    return host;
  }

  // Adds the hosts of the annotations server-alias and from-to-www-redirect.
  void AddFurtherHosts(const ReadIngress& ingress) {
    const auto named = absl::c_find_if(ingress.spec().rules(), [&](const auto& rule) {
      return !rule.host().empty() && ingress.hosts.contains(rule.host());
    });
    if (named == ingress.spec().rules().end()) return;
    for (const std::string& alias : ingress.settings.aliases) {
      if (VirtualHost* host = AddUnusedHost(ingress, alias, named->host())) {
        host->routes = table().hosts.at(named->host()).routes;
      } else if (!aliases_.contains({alias, named->host()})) {
        Report(ingress, "HostTaken",
               absl::StrCat("the alias ", alias, " is in use and is ignored"));
      }
      aliases_.insert({alias, named->host()});
    }
    if (!ingress.settings.www_redirect) return;
    for (const std::string& name : ingress.hosts) {
      if (name.empty() || name[0] == '*') continue;
      const std::string other = absl::StartsWith(name, "www.") ? name.substr(4) : "www." + name;
      if (VirtualHost* host = AddUnusedHost(ingress, other, name)) {
        host->routes = {RedirectRoute(ingress, {308, *TextTemplate::Parse(absl::StrCat(
                                                         "$scheme://", name, "$request_uri"))})};
      }
    }
  }

  const RouteInputs& inputs_;
  BuiltRoutes out_;
  PolicyResolver resolver_;
  std::map<std::string, std::vector<RankedRoute>> routes_;  // By host, until they are sorted.
  std::map<std::string, const ReadIngress*> first_users_;   // By host.
  std::map<std::string, const ReadIngress*> rule_owners_;
  std::map<RuleKey, Primary> primaries_;
  std::set<std::pair<std::string, std::string>> aliases_;  // With the hosts that they stand for.
};

}  // namespace

std::string ServiceKeyOfSlice(const api::Object& slice) {
  const auto& labels = slice.meta().labels();
  const auto name = labels.find("kubernetes.io/service-name");
  return absl::StrCat(slice.meta().namespace_(), "/", name == labels.end() ? "" : name->second);
}

BuiltRoutes BuildRoutes(std::vector<api::ObjectPtr> ingresses, const RouteInputs& inputs) {
  absl::c_sort(ingresses, api::IsOlderIngress);
  return RouteBuilder(inputs).Build(ingresses);
}

}  // namespace skiff::network::ingress
