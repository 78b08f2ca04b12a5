#include "docker/networks/memberships.h"

#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "api/pod_isolation.h"
#include "base/status.h"
#include "docker/http/errors.h"
#include "docker/networks/name_settings.h"
#include "docker/objects/records.h"

namespace skiff::docker {
namespace {

auto IsOn(const std::string& network_id) {
  return [&network_id](const Endpoint& endpoint) { return endpoint.network_id == network_id; };
}

bool IsExclusive(const Endpoint& endpoint) {
  return endpoint.network_name == kHostNetwork || endpoint.network_name == kNoneNetwork;
}

bool IsUserDefined(const Endpoint& endpoint) {
  return !IsExclusive(endpoint) && endpoint.network_name != kBridgeNetwork;
}

absl::Status CheckAliases(const Endpoint& endpoint) {
  if (endpoint.aliases.empty() || IsUserDefined(endpoint)) return absl::OkStatus();
  return absl::InvalidArgumentError(
      "network-scoped aliases are only supported for user-defined networks");
}

// A pod's network namespace is chosen when the pod is created.
absl::Status CheckCanMove(const Network& network, const Container& container) {
  if (network.has_addresses() &&
      absl::c_none_of(EndpointsOf(container.object->meta()), IsExclusive)) {
    return absl::OkStatus();
  }
  return absl::InvalidArgumentError(
      absl::StrCat("container ", container.name,
                   " cannot join or leave the networks host and none, or combine them with others; "
                   "choose the network when you create the container"));
}

Json ListOrNull(const std::vector<std::string>& values) {
  return values.empty() ? Json() : ToJson(values);
}

// Sets the members that an endpoint and the top level of NetworkSettings have in common.
void DescribeAddresses(const Container* container, const std::vector<IpPrefix>& subnets,
                       Json* out) {
  for (const IpFamily family : {IpFamily::kIpv4, IpFamily::kIpv6}) {
    const bool v6 = family == IpFamily::kIpv6;
    const auto address = container != nullptr ? AddressOf(*container, family) : std::nullopt;
    const auto subnet = absl::c_find_if(
        subnets, [family](const IpPrefix& each) { return each.family() == family; });
    const bool routed = address && subnet != subnets.end();
    out->Member(v6 ? "GlobalIPv6Address" : "IPAddress") =
        ToJson(address ? address->ToString() : "");
    out->Member(v6 ? "GlobalIPv6PrefixLen" : "IPPrefixLen") = ToJson(routed ? subnet->length : 0);
    // Clients expect the host, with its published ports, at the gateway.
    out->Member(v6 ? "IPv6Gateway" : "Gateway") =
        ToJson(routed ? (subnet->base + 1).ToString() : "");
  }
  out->Member("MacAddress") = ToJson("");
}

}  // namespace

std::optional<Ip> AddressOf(const Container& container, IpFamily family) {
  if (!container.running() || container.pod().spec().host_network()) return std::nullopt;
  for (const corev1::PodIP& entry : container.pod().status().pod_ips()) {
    const std::optional<Ip> address = Ip::Parse(entry.ip());
    if (address && address->family() == family) return address;
  }
  return std::nullopt;
}

std::string EndpointIdOf(const std::string& network_id, const Container& container) {
  return container.running() ? LabelId(container.id) + LabelId(network_id) : "";
}

Memberships::Memberships(const Context& context, Containers* containers, NetworkStore* networks)
    : context_(context), containers_(containers), networks_(networks) {
  containers_->AddHooks(this);
}

absl::Status Memberships::Join(const std::string& network_name, Endpoint endpoint,
                               std::vector<Endpoint>* endpoints) {
  const absl::StatusOr<Network> network = networks_->Find(network_name);
  // A client takes the status 404 of a create request for a missing image.
  if (absl::IsNotFound(network.status())) return WithHttpStatus(400, network.status());
  SKIFF_RETURN_IF_ERROR(network.status());
  if (absl::c_any_of(*endpoints, IsOn(network->id))) return absl::OkStatus();
  endpoint.network_id = network->id;
  endpoint.network_name = network->name;
  SKIFF_RETURN_IF_ERROR(CheckAliases(endpoint));
  endpoints->push_back(std::move(endpoint));
  return absl::OkStatus();
}

absl::StatusOr<std::vector<Endpoint>> Memberships::InitialEndpoints(const Container& container,
                                                                    Settings* host) {
  std::string mode = host->String("NetworkMode");
  if (absl::StartsWith(mode, "container:")) {
    return Unsupported("HostConfig.NetworkMode=" + mode,
                       "each container has its own network namespace; use a shared network");
  }
  std::vector<Endpoint> endpoints;
  if (Settings(container.config).Bool("NetworkDisabled")) {
    SKIFF_RETURN_IF_ERROR(Join(kNoneNetwork, {}, &endpoints));
    return endpoints;
  }
  const Json json = JsonObject({{"NetworkingConfig", container.networking_config}});
  Settings request(json);
  for (auto& [name, settings] : request.Object("NetworkingConfig").ObjectMap("EndpointsConfig")) {
    SKIFF_RETURN_IF_ERROR(Join(name, ReadEndpointSettings(&settings), &endpoints));
  }
  SKIFF_RETURN_IF_ERROR(request.Finish());
  if (mode.empty()) mode = "default";
  if (endpoints.empty() || (mode != "default" && mode != kBridgeNetwork)) {
    SKIFF_RETURN_IF_ERROR(Join(mode, {}, &endpoints));
  }
  if (endpoints.size() > 1 && absl::c_any_of(endpoints, IsExclusive)) {
    return absl::InvalidArgumentError("the networks host and none cannot be combined with others");
  }
  return endpoints;
}

absl::Status Memberships::LinkOnBridge(const Container& container, Endpoint* endpoint,
                                       corev1::Pod* pod) {
  for (std::string& link : endpoint->links) {
    const auto [name, alias] = SplitLink(link);
    const absl::StatusOr<ContainerPtr> linked = containers_->Find(name);
    if (!linked.ok()) {
      return absl::InvalidArgumentError(
          absl::StrCat("could not get container for ", name, ": ", linked.status().message()));
    }
    AddLinkVariables(container.name, alias, **linked, pod);
    link = absl::StrCat((*linked)->id.substr(0, 12), ":", alias);
  }
  return absl::OkStatus();
}

absl::Status Memberships::Configure(const Container& container, corev1::Pod* pod) {
  if (!Settings(container.config).String("MacAddress").empty()) {
    return Unsupported("MacAddress", "containers are routed, and share no link");
  }
  const Json json =
      SelectSettings("HostConfig", container.host_config,
                     {"NetworkMode", "Links", "Dns", "DnsOptions", "DnsSearch", "ExtraHosts"});
  Settings request(json);
  Settings host = request.Object("HostConfig");
  SKIFF_ASSIGN_OR_RETURN(std::vector<Endpoint> endpoints, InitialEndpoints(container, &host));
  Endpoint& first = endpoints.front();
  if (IsExclusive(first)) host.Refuse("Links", "the networks host and none have no peers");
  for (const std::string& link : host.Strings("Links")) {
    if (!absl::c_linear_search(first.links, link)) first.links.push_back(link);
  }
  for (Endpoint& endpoint : endpoints) {
    if (endpoint.network_name != kBridgeNetwork) continue;
    SKIFF_RETURN_IF_ERROR(LinkOnBridge(container, &endpoint, pod));
  }
  ApplyNameSettings(&host, absl::c_any_of(endpoints, IsUserDefined) || !first.links.empty(), pod);
  if (first.network_name == kHostNetwork) {
    pod->mutable_spec()->set_host_network(true);
    PinToLocalNode(context_, pod);
  } else if (first.network_name == kNoneNetwork) {
    (*pod->mutable_metadata()->mutable_annotations())[api::kPodNetworkAnnotation] = api::kNoNetwork;
  }
  SetEndpoints(container, endpoints, pod->mutable_metadata());
  return request.Finish();
}

absl::Status Memberships::Connect(const Network& network, const Container& container,
                                  Endpoint endpoint) {
  SKIFF_RETURN_IF_ERROR(CheckCanMove(network, container));
  endpoint.network_id = network.id;
  endpoint.network_name = network.name;
  SKIFF_RETURN_IF_ERROR(CheckAliases(endpoint));
  if (!network.predefined() && container.pod().spec().dns_policy() == "None") {
    return Unsupported("HostConfig.Dns",
                       "on a user-defined network, a container needs cluster DNS");
  }
  const auto join = [&](metav1::ObjectMeta* pod) {
    std::vector<Endpoint> endpoints = EndpointsOf(*pod);
    if (std::erase_if(endpoints, IsOn(network.id)) != 0 && container.running()) {
      return absl::PermissionDeniedError(absl::StrCat("endpoint with name ", container.name,
                                                      " already exists in network ", network.name));
    }
    endpoints.push_back(endpoint);
    SetEndpoints(container, endpoints, pod);
    return absl::OkStatus();
  };
  SKIFF_RETURN_IF_ERROR(networks_->Repair(network));
  SKIFF_ASSIGN_OR_RETURN(const ContainerPtr joined, containers_->Update(container.id, join));
  if (container.running()) Publish("connect", endpoint, container);
  return changed_ ? changed_(*joined) : absl::OkStatus();
}

absl::Status Memberships::Disconnect(const Network& network, const Container& container) {
  SKIFF_RETURN_IF_ERROR(CheckCanMove(network, container));
  SKIFF_RETURN_IF_ERROR(networks_->Isolate());
  const auto leave = [&](metav1::ObjectMeta* pod) {
    std::vector<Endpoint> endpoints = EndpointsOf(*pod);
    if (std::erase_if(endpoints, IsOn(network.id)) == 0) {
      return absl::InternalError(absl::StrCat("container ", container.id,
                                              " is not connected to the network ", network.name));
    }
    SetEndpoints(container, endpoints, pod);
    return absl::OkStatus();
  };
  SKIFF_ASSIGN_OR_RETURN(const ContainerPtr left, containers_->Update(container.id, leave));
  if (container.running()) Publish("disconnect", {network.id, network.name, {}, {}}, container);
  return changed_ ? changed_(*left) : absl::OkStatus();
}

absl::Status Memberships::RemoveUnused(const Network& network) {
  const MutexLock lock(&mutex_);
  for (const ContainerPtr& each : containers_->List()) {
    if ((each->running() || each->status == ContainerStatus::kRestarting ||
         started_.contains(each->id)) &&
        absl::c_any_of(EndpointsOf(each->object->meta()), IsOn(network.id))) {
      return absl::PermissionDeniedError(absl::StrCat("error while removing network: network ",
                                                      network.name, " has active endpoints"));
    }
  }
  return networks_->Remove(network);
}

std::vector<ContainerPtr> Memberships::RunningOn(const Network& network) {
  std::vector<ContainerPtr> members = containers_->List();
  std::erase_if(members, [&network](const ContainerPtr& each) {
    return !each->running() || absl::c_none_of(EndpointsOf(each->object->meta()), IsOn(network.id));
  });
  return members;
}

bool Memberships::CanPublish(const Container& container) {
  return absl::c_any_of(EndpointsOf(container.object->meta()), [this](const Endpoint& endpoint) {
    const absl::StatusOr<Network> network = networks_->Find(endpoint.network_id);
    return network.ok() && network->has_addresses() && !network->internal;
  });
}

void Memberships::Publish(const char* action, const Endpoint& endpoint,
                          const Container& container) {
  Network network;
  network.name = endpoint.network_name;
  context_.events->Publish(
      {"network",
       action,
       endpoint.network_id,
       {{"container", container.id}, {"name", network.name}, {"type", network.driver()}}});
}

absl::Status Memberships::BeforeStart(const Container& container) {
  {
    const MutexLock lock(&mutex_);
    started_.insert(container.id);
  }
  std::vector<Endpoint> current = EndpointsOf(container.object->meta());
  bool replaced = false;
  // A network may have been removed, and created again, while the container was stopped.
  for (Endpoint& endpoint : current) {
    SKIFF_ASSIGN_OR_RETURN(const Network network, networks_->Find(endpoint.network_name));
    SKIFF_RETURN_IF_ERROR(networks_->Repair(network));
    replaced |= std::exchange(endpoint.network_id, network.id) != network.id;
  }
  if (replaced) {
    const auto rejoin = [&](metav1::ObjectMeta* pod) {
      SetEndpoints(container, current, pod);
      return absl::OkStatus();
    };
    SKIFF_RETURN_IF_ERROR(containers_->Update(container.id, rejoin).status());
  }
  for (const Endpoint& endpoint : current) Publish("connect", endpoint, container);
  return absl::OkStatus();
}

void Memberships::AfterExit(const Container& container) {
  for (const Endpoint& endpoint : EndpointsOf(container.object->meta())) {
    if (networks_->Find(endpoint.network_id).ok()) Publish("disconnect", endpoint, container);
  }
  const MutexLock lock(&mutex_);
  started_.erase(container.id);
}

void Memberships::AfterRename(const Container& container, const std::string& /*old_name*/) {
  const auto rename = [&container](metav1::ObjectMeta* pod) {
    SetEndpoints(container, EndpointsOf(*pod), pod);
    return absl::OkStatus();
  };
  if (const auto updated = containers_->Update(container.id, rename); !updated.ok()) {
    context_.log.Warning("cannot update the DNS names of container %s: %s", container.name,
                         updated.status().message());
  }
}

Json Memberships::DescribeEndpoints(const Container& container) {
  const std::vector<IpPrefix> subnets = networks_->LocalSubnets();
  Json described = Json::Object();
  for (const Endpoint& endpoint : EndpointsOf(container.object->meta())) {
    std::vector<std::string> names;
    std::vector<std::string> aliases = endpoint.aliases;
    if (IsUserDefined(endpoint)) {
      names = DnsNamesOf(container, endpoint);
      // Up to version 1.44 of the API, the short ID is listed as an alias after the first start.
      const std::string short_id = container.id.substr(0, 12);
      if (container.runs_started > 0 && !absl::c_linear_search(aliases, short_id))
        aliases.push_back(short_id);
    }
    Json& entry = described.Member(endpoint.network_name);
    entry = JsonObject(
        {{"IPAMConfig", nullptr},
         {"Links", ListOrNull(endpoint.links)},
         {"Aliases", ListOrNull(aliases)},
         {"DriverOpts", endpoint.driver_options.empty() ? Json() : ToJson(endpoint.driver_options)},
         {"NetworkID", endpoint.network_id},
         {"EndpointID", EndpointIdOf(endpoint.network_id, container)},
         {"DNSNames", ListOrNull(names)}});
    DescribeAddresses(&container, subnets, &entry);
  }
  return described;
}

void Memberships::Inspect(const Container& container, Json* reply) {
  Json endpoints = DescribeEndpoints(container);
  const Json* bridge = endpoints.Find(kBridgeNetwork);
  Json& settings = ObjectMember(reply, "NetworkSettings");
  settings.Member("Bridge") = ToJson("");
  settings.Member("SandboxID") = ToJson(container.running() ? container.id : "");
  settings.Member("SandboxKey") = ToJson("");
  settings.Member("EndpointID") = ToJson(bridge != nullptr ? bridge->TextOf("EndpointID") : "");
  DescribeAddresses(bridge != nullptr ? &container : nullptr, networks_->LocalSubnets(), &settings);
  settings.Member("Networks") = std::move(endpoints);
}

void Memberships::Summarize(const Container& container, Json* entry) {
  ObjectMember(entry, "NetworkSettings").Member("Networks") = DescribeEndpoints(container);
}

std::optional<bool> Memberships::Matches(const Container& container, absl::string_view filter,
                                         const std::string& value) {
  if (filter != "network") return std::nullopt;
  return absl::c_any_of(EndpointsOf(container.object->meta()), [&value](const Endpoint& endpoint) {
    return endpoint.network_name == value || absl::StartsWith(endpoint.network_id, value);
  });
}

}  // namespace skiff::docker
