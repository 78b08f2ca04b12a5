#include "network/ingress/policy_resolver.h"

#include "absl/algorithm/container.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "api/ingress_class.h"
#include "api/password_file.h"
#include "base/fnv1a.h"
#include "base/status.h"
#include "http/client.h"
#include "k8s.io/api/discovery/v1/generated.pb.h"

namespace skiff::network::ingress {
namespace {

BackendProtocol ProtocolOfServicePort(const corev1::ServicePort& port) {
  const std::string& name = port.app_protocol();
  return {.http2 = name == "kubernetes.io/h2c" || name == "grpc",
          .tls = name == "https" || name == "kubernetes.io/wss"};
}

// Ready endpoints, or if there are none, those that still serve while they terminate.
std::vector<Endpoint> UsableEndpointsOf(const std::vector<const api::Object*>& slices,
                                        const std::string& port_name, const std::string& family) {
  std::set<Endpoint> ready;
  std::set<Endpoint> terminating;
  for (const api::Object* object : slices) {
    const auto& slice = object->As<discoveryv1::EndpointSlice>();
    const auto port = absl::c_find_if(slice.ports(), [&](const auto& one) {
      return one.name() == port_name && one.protocol() == "TCP" && one.port() > 0;
    });
    if (port == slice.ports().end()) continue;
    for (const discoveryv1::Endpoint& one : slice.endpoints()) {
      const auto address = one.addresses().empty() ? std::nullopt : ParseClientIp(one.addresses(0));
      if (!address || slice.address_type() != family) continue;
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

}  // namespace

PolicyResolver::PolicyResolver(const RouteInputs* inputs, BuiltRoutes* out)
    : inputs_(inputs), out_(out) {
  for (const auto& [key, slice] : inputs->slices) {
    slices_[ServiceKeyOfSlice(*slice)].push_back(slice.get());
  }
}

absl::StatusOr<std::shared_ptr<const EndpointGroup>> PolicyResolver::Group(
    const std::string& service, const networkingv1::ServiceBackendPort& wanted,
    std::optional<BackendProtocol> protocol) {
  const auto unusable = [&](absl::string_view why) {
    return absl::NotFoundError(absl::StrCat("Service ", service, " ", why));
  };
  out_->services.insert(service);
  const auto found = inputs_->services.find(service);
  if (found == inputs_->services.end()) return unusable("does not exist");
  const corev1::ServiceSpec& spec = found->second->As<corev1::Service>().spec();
  if (spec.type() == "ExternalName") {
    return unusable("has the type ExternalName, which is not supported");
  }
  const auto port = absl::c_find_if(spec.ports(), [&](const corev1::ServicePort& one) {
    return one.protocol() == "TCP" &&
           (wanted.name().empty() ? one.port() == wanted.number() : one.name() == wanted.name());
  });
  if (port == spec.ports().end()) {
    return unusable(absl::StrCat(
        "has no TCP port ", wanted.name().empty() ? absl::StrCat(wanted.number()) : wanted.name()));
  }
  if (!protocol) protocol = ProtocolOfServicePort(*port);
  std::shared_ptr<EndpointGroup>& group = groups_[{service, port->name(), *protocol}];
  if (group == nullptr) {
    group = std::make_shared<EndpointGroup>();
    // A dual-stack pod is in the slices of both families, and must count once.
    const bool ipv6_first = !spec.ip_families().empty() && spec.ip_families(0) == "IPv6";
    for (const bool ipv6 : {ipv6_first, !ipv6_first}) {
      if (!group->endpoints.empty()) break;
      group->endpoints = UsableEndpointsOf(slices_[service], port->name(), ipv6 ? "IPv6" : "IPv4");
    }
    group->protocol = *protocol;
    group->salt = Fnv1a(found->second->meta().uid());
    if (inputs_->gate_of && api::HasIdleTime(found->second->meta())) {
      group->gate = inputs_->gate_of(service);
      group->port_name = port->name();
      group->wakes = api::HoldsConnections(api::SleepPhaseOf(found->second->As<corev1::Service>()));
    }
  }
  return std::shared_ptr<const EndpointGroup>(group);
}

std::shared_ptr<const EndpointGroup> PolicyResolver::Backend(
    const api::ObjectPtr& ingress, const networkingv1::IngressBackend& backend,
    std::optional<BackendProtocol> protocol) {
  const auto group =
      backend.has_service()
          ? Group(absl::StrCat(ingress->meta().namespace_(), "/", backend.service().name()),
                  backend.service().port(), protocol)
          : absl::UnimplementedError("only Services are supported as back ends");
  if (group.ok()) return *group;
  out_->problems.push_back({ingress, "BackendNotFound",
                            absl::StrCat(group.status().message(), "; requests get status 503")});
  return std::make_shared<const EndpointGroup>();
}

absl::Status PolicyResolver::ResolveUsers(const api::ObjectPtr& ingress, bool user_map,
                                          BasicAuth* auth) {
  const std::string name = api::BasicAuthSecretOf(*ingress);
  if (name.empty()) {
    return absl::InvalidArgumentError(
        "basic authentication needs the annotation auth-secret, with a Secret of this namespace");
  }
  const std::string key = absl::StrCat(ingress->meta().namespace_(), "/", name);
  const auto secret = inputs_->password_secrets.find(key);
  const auto unusable = [&](absl::string_view why) {
    return absl::InvalidArgumentError(absl::StrCat("cannot use Secret ", key, ": ", why));
  };
  if (secret == inputs_->password_secrets.end()) {
    return unusable("it does not exist, or its type is not Opaque");
  }
  const auto& data = secret->second->As<corev1::Secret>();
  auth->hashes = user_map ? api::ReadPasswordMap(data) : api::ReadPasswordFile(data);
  const size_t unusable_users =
      std::erase_if(auth->hashes, [](const auto& user) { return user.second.empty(); });
  if (auth->hashes.empty()) {
    return unusable(user_map ? "no key has a supported password hash"
                             : "it needs the key auth, with lines from htpasswd");
  }
  if (unusable_users != 0) {
    out_->problems.push_back(
        {ingress, "InvalidPassword",
         absl::StrCat(unusable_users, " users of Secret ", key,
                      " cannot log in: their password hashes are malformed, of an unknown kind, "
                      "or too slow to check; create them with htpasswd -B")});
  }
  return absl::OkStatus();
}

// The host cannot resolve the names of Services, so their endpoints are used directly.
absl::Status PolicyResolver::ResolveAuthServer(ExternalAuth* auth) {
  if (auth->server == ExternalAuth::Server::kOwnHost) return absl::OkStatus();
  SKIFF_ASSIGN_OR_RETURN(
      const http::UrlOrigin origin,
      http::OriginOf(absl::StrCat(auth->tls ? "https://" : "http://", auth->authority)));
  if (http::IsLoopbackHost(origin.host)) {
    return absl::InvalidArgumentError("the server of auth-url must not be a loopback address");
  }
  const std::vector<std::string> labels = absl::StrSplit(
      absl::StripSuffix(absl::StripSuffix(origin.host, "."), "." + inputs_->cluster_domain), '.');
  int number = 0;
  if (labels.size() != 3 || labels[2] != "svc" || !absl::SimpleAtoi(origin.port, &number)) {
    return absl::OkStatus();
  }
  networkingv1::ServiceBackendPort port;
  port.set_number(number);
  SKIFF_ASSIGN_OR_RETURN(auth->service, Group(absl::StrCat(labels[1], "/", labels[0]), port,
                                              BackendProtocol{.tls = auth->tls}));
  auth->server = ExternalAuth::Server::kService;
  return absl::OkStatus();
}

void PolicyResolver::ResolveAuthentication(const api::ObjectPtr& ingress,
                                           IngressSettings* settings) {
  RoutePolicy& policy = settings->policy;
  absl::Status status;
  if (policy.basic_auth) {
    status = ResolveUsers(ingress, settings->secret_is_user_map, &*policy.basic_auth);
  }
  if (policy.external_auth) status.Update(ResolveAuthServer(&*policy.external_auth));
  if (status.ok()) return;
  policy.closed = true;
  out_->problems.push_back(
      {ingress, "RouteClosed",
       absl::StrCat("cannot authenticate requests, so they get status 503: ", status.message())});
}

}  // namespace skiff::network::ingress
