#include "docker/networks/network_routes.h"

#include <string>
#include <utility>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "api/add_ons.h"
#include "api/host_limitations.h"
#include "api/storage.h"
#include "base/status.h"
#include "docker/http/errors.h"
#include "docker/objects/records.h"

namespace skiff::docker {
namespace {

constexpr char kNoPodNetwork[] =
    "containers use the host's network here, so networks have no names in DNS and do not isolate; "
    "`skiff check` says what the host lacks";

constexpr char kNoNetworkPolicy[] =
    "networks do not isolate here, because the host cannot enforce NetworkPolicy; `skiff check` "
    "says what it lacks";
constexpr char kDisabledNetworkPolicy[] =
    "networks do not isolate here, because the cluster runs with --disable network-policy";

// Returns "" if networks isolate their containers.
absl::StatusOr<std::string> WhyNetworksDoNotIsolate(const Context& context) {
  SKIFF_ASSIGN_OR_RETURN(const api::ObjectPtr node, GetLocalNode(context));
  if (api::LacksFeature(*node, kPodNetworkFeature)) return kNoPodNetwork;
  if (api::LacksFeature(*node, kNetworkPolicyFeature)) return kNoNetworkPolicy;
  SKIFF_ASSIGN_OR_RETURN(const api::ObjectPtr range,
                         context.objects->Get({"ServiceCIDR", "", "kubernetes"}));
  const api::AddOns add_ons =
      api::AddOns::Decode(api::AnnotationValue(range->meta(), api::kAddOnsAnnotation));
  return add_ons.IsDisabled(api::AddOn::kNetworkPolicy) ? kDisabledNetworkPolicy : "";
}

Json DescribeMember(const Network& network, const Container& container,
                    const std::vector<IpPrefix>& subnets) {
  Json member = JsonObject({{"Name", container.name},
                            {"EndpointID", EndpointIdOf(network.id, container)},
                            {"MacAddress", ""},
                            {"IPv4Address", ""},
                            {"IPv6Address", ""}});
  for (const IpPrefix& subnet : subnets) {
    if (const std::optional<Ip> address = AddressOf(container, subnet.family())) {
      member.Member(address->is_v6() ? "IPv6Address" : "IPv4Address") =
          ToJson(absl::StrCat(address->ToString(), "/", subnet.length));
    }
  }
  return member;
}

Json DescribeNetwork(const Network& network, const std::vector<IpPrefix>& subnets,
                     const std::vector<ContainerPtr>& members) {
  std::vector<Json> ranges;
  for (const IpPrefix& subnet : subnets) {
    if (!network.has_addresses()) break;
    ranges.push_back(
        JsonObject({{"Subnet", subnet.ToString()}, {"Gateway", (subnet.base + 1).ToString()}}));
  }
  Json containers = Json::Object();
  for (const ContainerPtr& member : members) {
    containers.Member(member->id) = DescribeMember(network, *member, subnets);
  }
  return JsonObject(
      {{"Name", network.name},
       {"Id", network.id},
       {"Created", FormatTimestamp(network.created)},
       {"Scope", "local"},
       {"Driver", network.driver()},
       {"EnableIPv6", network.ipv6},
       {"IPAM",
        JsonObject({{"Driver", "default"}, {"Options", nullptr}, {"Config", std::move(ranges)}})},
       {"Internal", network.internal},
       {"Attachable", network.attachable},
       {"Ingress", false},
       {"ConfigFrom", JsonObject({{"Network", ""}})},
       {"ConfigOnly", false},
       {"Containers", std::move(containers)},
       {"Options", network.options},
       {"Labels", network.labels}});
}

}  // namespace

NetworkRoutes::NetworkRoutes(const Context& context, Containers* containers)
    : context_(context),
      containers_(containers),
      store_(context),
      memberships_(context, containers, &store_) {}

void NetworkRoutes::AddRoutes(Router* router) {
  router->Add("GET", "/networks", this, &NetworkRoutes::List);
  router->Add("GET", "/networks/", this, &NetworkRoutes::List);
  router->Add("POST", "/networks/create", this, &NetworkRoutes::Create);
  router->Add("POST", "/networks/prune", this, &NetworkRoutes::Prune);
  router->Add("GET", "/networks/{name...}", this, &NetworkRoutes::Inspect);
  router->Add("DELETE", "/networks/{name...}", this, &NetworkRoutes::Remove);
  router->Add("POST", "/networks/{name...}/connect", this, &NetworkRoutes::Connect);
  router->Add("POST", "/networks/{name...}/disconnect", this, &NetworkRoutes::Disconnect);
}

void NetworkRoutes::Publish(const char* action, const Network& network) {
  context_.events->Publish(
      {"network", action, network.id, {{"name", network.name}, {"type", network.driver()}}});
}

absl::Status NetworkRoutes::List(Exchange& exchange) {
  SKIFF_ASSIGN_OR_RETURN(
      const Filters filters,
      exchange.QueryFilters({"dangling", "driver", "id", "label", "name", "scope", "type"}));
  SKIFF_ASSIGN_OR_RETURN(const std::optional<bool> dangling, filters.Bool("dangling"));
  for (const std::string& type : filters.Values("type")) {
    if (type == "builtin" || type == "custom") continue;
    return absl::InvalidArgumentError("invalid filter 'type=" + type + "'");
  }
  SKIFF_ASSIGN_OR_RETURN(const std::vector<Network> networks, store_.List());
  const std::vector<IpPrefix> subnets = store_.LocalSubnets();
  std::vector<Json> reply;
  for (const Network& network : networks) {
    if (!filters.MatchExact("driver", network.driver()) || !filters.MatchPrefix("id", network.id) ||
        !filters.MatchLabels(network.labels) || !filters.MatchPattern("name", network.name) ||
        !filters.MatchExact("scope", "local") ||
        !filters.MatchExact("type", network.predefined() ? "builtin" : "custom") ||
        (dangling &&
         *dangling != (!network.predefined() && memberships_.RunningOn(network).empty()))) {
      continue;
    }
    reply.push_back(DescribeNetwork(network, subnets, {}));
  }
  return exchange.SendJson(ToJson(std::move(reply)));
}

absl::Status NetworkRoutes::Inspect(Exchange& exchange) {
  SKIFF_ASSIGN_OR_RETURN(const Network network, store_.Find(exchange.name()));
  if (const std::string scope = exchange.Query("scope"); !scope.empty() && scope != "local") {
    return absl::NotFoundError("network " + exchange.name() + " not found");
  }
  return exchange.SendJson(
      DescribeNetwork(network, store_.LocalSubnets(), memberships_.RunningOn(network)));
}

absl::Status NetworkRoutes::Create(Exchange& exchange) {
  SKIFF_ASSIGN_OR_RETURN(const Json body, exchange.ReadJson());
  SKIFF_ASSIGN_OR_RETURN(Network network, ParseNetworkRequest(body));
  const auto is_v6 = [](const IpPrefix& subnet) { return subnet.base.is_v6(); };
  if (network.ipv6 && absl::c_none_of(store_.LocalSubnets(), is_v6)) {
    return Unsupported("EnableIPv6", "the cluster has no IPv6 pod range");
  }
  SKIFF_ASSIGN_OR_RETURN(const std::string warning, WhyNetworksDoNotIsolate(context_));
  if (!warning.empty() && network.internal) return Unsupported("Internal", warning);
  SKIFF_ASSIGN_OR_RETURN(network, store_.Create(std::move(network)));
  // The docker client does not print the warning of the reply.
  if (!warning.empty()) context_.log.Warning("network %s: %s", network.name, warning);
  Publish("create", network);
  return exchange.SendJson(JsonObject({{"Id", network.id}, {"Warning", warning}}), 201);
}

absl::Status NetworkRoutes::RemoveUnused(const Network& network) {
  if (network.predefined()) {
    return absl::PermissionDeniedError(network.name +
                                       " is a pre-defined network and cannot be removed");
  }
  SKIFF_RETURN_IF_ERROR(memberships_.RemoveUnused(network));
  Publish("destroy", network);
  return absl::OkStatus();
}

absl::Status NetworkRoutes::Remove(Exchange& exchange) {
  SKIFF_ASSIGN_OR_RETURN(const Network network, store_.Find(exchange.name()));
  SKIFF_RETURN_IF_ERROR(RemoveUnused(network));
  return exchange.Send(204);
}

absl::Status NetworkRoutes::Prune(Exchange& exchange) {
  SKIFF_ASSIGN_OR_RETURN(const Filters filters,
                         exchange.QueryFilters({"label", "label!", "until"}));
  SKIFF_ASSIGN_OR_RETURN(const absl::Time until, filters.Until(Now()));
  SKIFF_ASSIGN_OR_RETURN(const std::vector<Network> networks, store_.List());
  std::vector<std::string> deleted;
  for (const Network& network : networks) {
    if (network.created > until || !filters.MatchLabels(network.labels)) continue;
    const absl::Status removed = RemoveUnused(network);
    if (absl::IsPermissionDenied(removed) || absl::IsNotFound(removed)) continue;
    SKIFF_RETURN_IF_ERROR(removed);
    deleted.push_back(network.name);
  }
  context_.events->Publish({"network", "prune", "", {{"reclaimed", "0"}}});
  return exchange.SendJson(JsonObject({{"NetworksDeleted", deleted}}));
}

absl::Status NetworkRoutes::Connect(Exchange& exchange) {
  SKIFF_ASSIGN_OR_RETURN(const Json body, exchange.ReadJson());
  Settings request(body);
  const std::string name = request.String("Container");
  Settings settings = request.Object("EndpointConfig");
  Endpoint endpoint = ReadEndpointSettings(&settings);
  SKIFF_RETURN_IF_ERROR(request.Finish());
  SKIFF_ASSIGN_OR_RETURN(const ContainerPtr container, containers_->Find(name));
  SKIFF_ASSIGN_OR_RETURN(const Network network, store_.Find(exchange.name()));
  SKIFF_RETURN_IF_ERROR(memberships_.Connect(network, *container, std::move(endpoint)));
  return exchange.Send(200);
}

absl::Status NetworkRoutes::Disconnect(Exchange& exchange) {
  SKIFF_ASSIGN_OR_RETURN(const Json body, exchange.ReadJson());
  Settings request(body);
  const std::string name = request.String("Container");
  request.Bool("Force");  // An endpoint never outlives its container.
  SKIFF_RETURN_IF_ERROR(request.Finish());
  SKIFF_ASSIGN_OR_RETURN(const ContainerPtr container, containers_->Find(name));
  absl::StatusOr<Network> network = store_.Find(exchange.name());
  // A stopped container may leave a network that has been removed.
  for (const Endpoint& endpoint : EndpointsOf(container->object->meta())) {
    if (endpoint.network_name != exchange.name() && endpoint.network_id != exchange.name())
      continue;
    network = Network();
    network->id = endpoint.network_id;
    network->name = endpoint.network_name;
  }
  SKIFF_RETURN_IF_ERROR(network.status());
  SKIFF_RETURN_IF_ERROR(memberships_.Disconnect(*network, *container));
  return exchange.Send(200);
}

}  // namespace skiff::docker
