#include "network/ingress/route_builder.h"

#include <re2/re2.h>

#include <algorithm>
#include <tuple>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "client/informer.h"
#include "k8s.io/api/discovery/v1/generated.pb.h"
#include "k8s.io/api/networking/v1/generated.pb.h"
#include "network/ingress/request_routing.h"

namespace skiff::network::ingress {
namespace {

constexpr char kRegexSyntax[] = "()[]{}*+?$^|\\";

BackendProtocol ProtocolOfServicePort(const corev1::ServicePort& port) {
  const std::string& name = port.app_protocol();
  return {.http2 = name == "kubernetes.io/h2c" || name == "grpc",
          .tls = name == "https" || name == "kubernetes.io/wss"};
}

// Ready endpoints, or if there are none, those that still serve while they terminate.
std::vector<Endpoint> UsableEndpointsOf(const std::vector<const api::Object*>& slices,
                                        const std::string& port_name) {
  std::set<Endpoint> ready;
  std::set<Endpoint> terminating;
  for (const api::Object* object : slices) {
    const auto& slice = object->As<discoveryv1::EndpointSlice>();
    const auto port = absl::c_find_if(slice.ports(), [&](const auto& one) {
      return one.name() == port_name && one.protocol() == "TCP" && one.port() > 0;
    });
    if (port == slice.ports().end()) continue;
    for (const discoveryv1::Endpoint& one : slice.endpoints()) {
      const auto address = one.addresses().empty() ? std::nullopt : ParseIpv4(one.addresses(0));
      if (!address || slice.address_type() != "IPv4") continue;
      const Endpoint endpoint{*address, static_cast<uint16_t>(port->port())};
      const auto& state = one.conditions();
      if (!state.has_ready() || state.ready()) {
        ready.insert(endpoint);
      } else if (state.terminating() && (!state.has_serving() || state.serving())) {
        terminating.insert(endpoint);
      }
    }
  }
  const std::set<Endpoint>& chosen = ready.empty() ? terminating : ready;
  return {chosen.begin(), chosen.end()};
}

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

class RouteBuilder {
 public:
  RouteBuilder(const ObjectsByKey& services, const ObjectsByKey& slices,
               const Certificates& certificates)
      : services_(services), certificates_(certificates) {
    for (const auto& [key, slice] : slices)
      slices_[ServiceKeyOfSlice(*slice)].push_back(slice.get());
  }

  void Add(const api::ObjectPtr& ingress) {
    ingress_ = ingress;
    settings_ = ReadAnnotations(ingress, &out_.problems);
    if (settings_.canary) {
      return Report("CanaryIgnored", "canary Ingresses are not supported; it gets no requests");
    }
    policy_ = std::make_shared<const RoutePolicy>(settings_.policy);
    const networkingv1::IngressSpec& spec = ingress->As<networkingv1::Ingress>().spec();
    for (const networkingv1::IngressRule& rule : spec.rules()) {
      for (const auto& path : rule.ingress_rule_value().http().paths()) AddPath(rule.host(), path);
    }
    if (spec.has_default_backend()) AddDefaultBackend(spec);
    for (const networkingv1::IngressTLS& tls : spec.tls()) AddTls(spec, tls);
  }

  BuiltRoutes Finish() {
    for (auto& [name, host] : out_.table->hosts) {
      absl::c_stable_sort(host.routes, [](const Route& a, const Route& b) {
        return std::pair(b.path.size(), a.match) < std::pair(a.path.size(), b.match);
      });
    }
    if (last_resort_ && !out_.table->hosts[""].fallback)
      out_.table->hosts[""].fallback = last_resort_;
    return std::move(out_);
  }

 private:
  void Report(const std::string& reason, std::string message) {
    out_.problems.push_back({ingress_, reason, std::move(message)});
  }

  std::string KeyInNamespace(const std::string& name) const {
    return absl::StrCat(ingress_->meta().namespace_(), "/", name);
  }

  // Returns false, with a problem, if an older rule has the same key.
  bool Claim(const std::string& rule) {
    const auto [owner, added] = owners_.emplace(rule, client::Informer::KeyOf(*ingress_));
    if (added) return true;
    Report("RuleConflict", absl::StrCat(rule, " is already defined by Ingress ", owner->second,
                                        " and is ignored here"));
    return false;
  }

  std::shared_ptr<const EndpointGroup> Resolve(const networkingv1::IngressBackend& backend) {
    const auto unusable = [this](std::string why) {
      Report("BackendNotFound", std::move(why) + "; requests get status 503");
      return std::make_shared<const EndpointGroup>();
    };
    if (!backend.has_service()) return unusable("only Services are supported as back ends");
    const std::string key = KeyInNamespace(backend.service().name());
    out_.services.insert(key);
    const auto service = services_.find(key);
    if (service == services_.end()) return unusable("Service " + key + " does not exist");
    const corev1::ServiceSpec& spec = service->second->As<corev1::Service>().spec();
    if (spec.type() == "ExternalName") {
      return unusable("Service " + key + " has the type ExternalName, which is not supported");
    }
    const networkingv1::ServiceBackendPort& wanted = backend.service().port();
    const auto port = absl::c_find_if(spec.ports(), [&](const corev1::ServicePort& one) {
      return one.protocol() == "TCP" &&
             (wanted.name().empty() ? one.port() == wanted.number() : one.name() == wanted.name());
    });
    if (port == spec.ports().end()) {
      return unusable(
          absl::StrCat("Service ", key, " has no TCP port ",
                       wanted.name().empty() ? absl::StrCat(wanted.number()) : wanted.name()));
    }
    const BackendProtocol protocol = settings_.protocol.value_or(ProtocolOfServicePort(*port));
    std::shared_ptr<EndpointGroup>& group = groups_[{key, port->name(), protocol}];
    if (group == nullptr) {
      group = std::make_shared<EndpointGroup>();
      group->endpoints = UsableEndpointsOf(slices_[key], port->name());
      group->protocol = protocol;
    }
    return group;
  }

  void AddPath(const std::string& host, const networkingv1::HTTPIngressPath& rule) {
    const std::string& text = rule.path();
    const size_t syntax = text.find_first_of(kRegexSyntax);
    Route route{.policy = policy_};
    const bool specific = rule.path_type() == "ImplementationSpecific";
    const bool has_syntax = syntax != std::string::npos;
    // A restriction covers both readings of such a path, or a general rule would get its requests.
    if (settings_.regex_paths ? specific || has_syntax
                              : specific && has_syntax && policy_->restricts_access()) {
      route.match = Route::Match::kRegex;
      route.path = text;
      route.regex = CompilePathRegex(
          settings_.regex_paths ? text : absl::StrCat(text, "|", re2::RE2::QuoteMeta(text)));
    } else {
      route.match = rule.path_type() == "Exact" ? Route::Match::kExact : Route::Match::kPrefix;
      route.path = LiteralRoutePath(text, route.match);
    }
    if (route.regex != nullptr && !route.regex->ok()) {
      Report("InvalidPath", absl::StrCat("path ", text, " is not served: it is not a regular ",
                                         "expression in RE2's syntax: ", route.regex->error()));
      if (!policy_->restricts_access()) return;
      // Otherwise a more general rule without the restriction would get these requests.
      route.regex = CompilePathRegex(
          re2::RE2::QuoteMeta(text.substr(0, text.find_first_of(absl::StrCat(kRegexSyntax, ".")))));
      route.policy = std::make_shared<const RoutePolicy>(RoutePolicy{.closed = true});
    }
    const char* const kind = route.match == Route::Match::kExact    ? "the exact path "
                             : route.match == Route::Match::kPrefix ? "the prefix "
                                                                    : "the expression ";
    if (!Claim(
            absl::StrCat(kind, route.path.empty() ? "/" : route.path, " of host \"", host, "\""))) {
      return;
    }
    route.backend = Resolve(rule.backend());
    out_.table->hosts[host].routes.push_back(std::move(route));
  }

  // It gets the other paths of the Ingress's hosts. Requests for hosts that no Ingress names go to
  // that of an Ingress without hosts, and failing that to the oldest.
  void AddDefaultBackend(const networkingv1::IngressSpec& spec) {
    const Route route{.policy = policy_, .backend = Resolve(spec.default_backend())};
    if (!last_resort_) last_resort_ = route;
    std::set<std::string> hosts;
    for (const networkingv1::IngressRule& rule : spec.rules()) hosts.insert(rule.host());
    if (hosts.empty()) hosts.insert("");
    for (const std::string& host : hosts) {
      if (Claim(absl::StrCat("the default back end of host \"", host, "\""))) {
        out_.table->hosts[host].fallback = route;
      }
    }
  }

  void AddTls(const networkingv1::IngressSpec& spec, const networkingv1::IngressTLS& tls) {
    std::shared_ptr<const TlsContext> context;
    const std::string key = KeyInNamespace(tls.secret_name());
    if (const auto found = certificates_.find(key); found != certificates_.end()) {
      if (found->second.ok()) {
        context = *found->second;
      } else {
        Report("InvalidCertificate",
               absl::StrCat("cannot use Secret ", key, ": ", found->second.status().message(),
                            "; clients get a default certificate until it is corrected"));
      }
    }
    std::vector<std::string> hosts(tls.hosts().begin(), tls.hosts().end());
    if (hosts.empty()) {
      for (const networkingv1::IngressRule& rule : spec.rules()) hosts.push_back(rule.host());
    }
    if (hosts.empty()) hosts.emplace_back();
    for (const std::string& host : hosts) {
      std::shared_ptr<const TlsContext>& kept = out_.table->certificates[host];
      if (kept == nullptr) kept = context;
    }
  }

  const ObjectsByKey& services_;
  const Certificates& certificates_;
  std::map<std::string, std::vector<const api::Object*>> slices_;  // By Service.
  std::map<std::tuple<std::string, std::string, BackendProtocol>, std::shared_ptr<EndpointGroup>>
      groups_;
  std::map<std::string, std::string> owners_;
  std::optional<Route> last_resort_;
  BuiltRoutes out_;
  // Of the Ingress that is being added.
  api::ObjectPtr ingress_;
  IngressSettings settings_;
  std::shared_ptr<const RoutePolicy> policy_;
};

}  // namespace

std::string ServiceKeyOfSlice(const api::Object& slice) {
  const auto& labels = slice.meta().labels();
  const auto name = labels.find("kubernetes.io/service-name");
  return absl::StrCat(slice.meta().namespace_(), "/", name == labels.end() ? "" : name->second);
}

BuiltRoutes BuildRoutes(std::vector<api::ObjectPtr> ingresses, const ObjectsByKey& services,
                        const ObjectsByKey& slices, const Certificates& certificates) {
  const auto age_order = [](const api::ObjectPtr& one) {
    const metav1::ObjectMeta& meta = one->meta();
    return std::make_tuple(meta.creation_timestamp().seconds(), std::cref(meta.namespace_()),
                           std::cref(meta.name()));
  };
  absl::c_sort(ingresses,
               [&](const auto& a, const auto& b) { return age_order(a) < age_order(b); });
  RouteBuilder builder(services, slices, certificates);
  for (const api::ObjectPtr& ingress : ingresses) builder.Add(ingress);
  return builder.Finish();
}

}  // namespace skiff::network::ingress
