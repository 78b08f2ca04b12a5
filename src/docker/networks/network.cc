#include "docker/networks/network.h"

#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "docker/containers/container.h"
#include "docker/http/errors.h"
#include "docker/objects/records.h"

namespace skiff::docker {
namespace {

// Docker's options with the values that describe every network here.
const StringMap& NeutralNetworkOptions() {
  static const auto* const kOptions =
      new StringMap{{"com.docker.network.bridge.enable_icc", "true"},
                    {"com.docker.network.bridge.enable_ip_masquerade", "true"},
                    {"com.docker.network.bridge.host_binding_ipv4", "0.0.0.0"}};
  return *kOptions;
}

void RequireLabel(const std::string& key, const char* operation, metav1::LabelSelector* selector) {
  metav1::LabelSelectorRequirement* requirement = selector->add_match_expressions();
  requirement->set_key(key);
  requirement->set_operator_(operation);
}

// Selects a server of Skiff's own, as docs/network-policy.md describes.
void SelectSystemPeer(const char* app, networkingv1::NetworkPolicyPeer* peer) {
  (*peer->mutable_namespace_selector()->mutable_match_labels())["kubernetes.io/metadata.name"] =
      "kube-system";
  (*peer->mutable_pod_selector()->mutable_match_labels())["k8s-app"] = app;
}

std::unique_ptr<networkingv1::NetworkPolicy> NewNetworkPolicy(const std::string& name_space,
                                                              const std::string& name,
                                                              const std::string& pod_label) {
  auto policy = std::make_unique<networkingv1::NetworkPolicy>();
  policy->mutable_metadata()->set_namespace_(name_space);
  policy->mutable_metadata()->set_name(name);
  (*policy->mutable_metadata()->mutable_labels())[kNetworkRecord] = "true";
  RequireLabel(pod_label, "Exists", policy->mutable_spec()->mutable_pod_selector());
  policy->mutable_spec()->add_policy_types("Ingress");
  policy->mutable_spec()->add_policy_types("Egress");
  return policy;
}

}  // namespace

std::string Network::driver() const {
  return name == kHostNetwork ? "host" : name == kNoneNetwork ? "null" : "bridge";
}

std::vector<Network> PredefinedNetworks() {
  std::vector<Network> networks;
  for (const auto& [name, id] :
       {std::pair(kBridgeNetwork,
                  "17f29b073143d8cd97b5bbe492bdeffec1c5fee55cc1fe2112c8b9335f8b6121"),
        std::pair(kHostNetwork, "4740ae6347b0172c01254ff55bae5aff5199f4446e7f6d643d40185b3f475145"),
        std::pair(kNoneNetwork,
                  "140bedbf9c3f6d56a9846d2ba7088798683f4da0c248231336e6a05679e4fdfe")}) {
    Network& network = networks.emplace_back();
    network.name = name;
    network.id = id;
  }
  return networks;
}

absl::StatusOr<Network> ParseNetworkRequest(const Json& body) {
  Settings request(body);
  Network network;
  network.name = request.String("Name");
  network.internal = request.Bool("Internal");
  network.attachable = request.Bool("Attachable");
  network.ipv6 = request.Bool("EnableIPv6");
  network.labels = request.Map("Labels");
  network.options = request.Map("Options");
  request.Bool("CheckDuplicate");  // Names are always unique.
  if (!request.OptionalBool("EnableIPv4").value_or(true)) return Unsupported("EnableIPv4=false");
  request.AllowOnly("Driver", "bridge", "every network spans all nodes; use the driver bridge");
  request.AllowOnly("Scope", "local", "Swarm mode is out of scope");
  request.Refuse("Ingress", "Swarm mode is out of scope");
  Settings ipam = request.Object("IPAM");
  ipam.AllowOnly("Driver", "default", "plugins are out of scope");
  ipam.Refuse("Config", "addresses come from the cluster's pod range");
  SKIFF_RETURN_IF_ERROR(request.Finish());
  for (const auto& [key, value] : network.options) {
    const auto neutral = NeutralNetworkOptions().find(key);
    if (neutral == NeutralNetworkOptions().end() || neutral->second != value) {
      return Unsupported(absl::StrCat("Options.", key, "=", value));
    }
  }
  if (absl::StripAsciiWhitespace(network.name).empty()) {
    return absl::InvalidArgumentError("invalid network name: it is empty");
  }
  if (network.predefined() || network.name == "default") {
    return absl::PermissionDeniedError(
        absl::StrCat("operation is not permitted on predefined ", network.name, " network"));
  }
  return network;
}

std::unique_ptr<networkingv1::NetworkPolicy> BasePolicy(const std::string& name_space) {
  auto policy = NewNetworkPolicy(name_space, "containers", kContainerLabel);
  SelectSystemPeer("skiff-ingress", policy->mutable_spec()->add_ingress()->add_from());
  SelectSystemPeer("kube-dns", policy->mutable_spec()->add_egress()->add_to());
  return policy;
}

std::unique_ptr<networkingv1::NetworkPolicy> PolicyOf(const Network& network,
                                                      const std::string& name_space) {
  const std::string member = kMemberLabelPrefix + LabelId(network.id);
  auto policy = NewNetworkPolicy(name_space, "network-" + LabelId(network.id), member);
  networkingv1::NetworkPolicyIngressRule* ingress = policy->mutable_spec()->add_ingress();
  RequireLabel(member, "Exists", ingress->add_from()->mutable_pod_selector());
  networkingv1::NetworkPolicyEgressRule* egress = policy->mutable_spec()->add_egress();
  if (network.internal) RequireLabel(member, "Exists", egress->add_to()->mutable_pod_selector());
  if (network.predefined()) {
    networkingv1::NetworkPolicyPeer* others = ingress->add_from();
    others->mutable_namespace_selector();
    RequireLabel(kContainerLabel, "DoesNotExist", others->mutable_pod_selector());
    return policy;
  }
  (*policy->mutable_metadata()->mutable_annotations())[kNetworkRecord] =
      JsonObject({{"Id", network.id},
                  {"Name", network.name},
                  {"Created", absl::ToUnixNanos(network.created)},
                  {"Internal", network.internal},
                  {"Attachable", network.attachable},
                  {"EnableIPv6", network.ipv6},
                  {"Labels", network.labels},
                  {"Options", network.options}})
          .ToString();
  return policy;
}

Network NetworkOfPolicy(const api::ObjectPtr& policy) {
  const Json json = JsonAnnotation(policy->meta(), kNetworkRecord);
  Settings record(json);
  return {.id = record.String("Id"),
          .name = record.String("Name"),
          .created = absl::FromUnixNanos(record.Int("Created")),
          .internal = record.Bool("Internal"),
          .attachable = record.Bool("Attachable"),
          .ipv6 = record.Bool("EnableIPv6"),
          .labels = record.Map("Labels"),
          .options = record.Map("Options"),
          .policy = policy};
}

}  // namespace skiff::docker
