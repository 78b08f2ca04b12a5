#include "cli/compose/networks.h"

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "api/int_or_string.h"
#include "api/system_objects.h"

namespace skiff::cli::compose {
namespace {

// Labels of different networks must differ, so a name that is not valid gets a digest.
std::string NetworkLabel(const std::string& name, bool shared) {
  return absl::StrCat(
      shared ? "shared-network.skiff.dev/" : "network.skiff.dev/",
      IsLabelName(name) ? name : absl::StrCat(DnsLabelOf(name), "-", ShortDigest(name, 4)));
}

void CheckDriver(const Field& definition) {
  const std::string driver = definition["driver"].Text("bridge");
  if (driver == "none" || driver == "null") definition["driver"].Fail("use `network_mode: none`");
  if (driver != "bridge" && driver != "overlay") definition["driver"].Warn("it is ignored");
  const Field options = definition["driver_opts"];
  const std::string bridge = "com.docker.network.bridge.";
  const auto refuse = [](const Field& option) {
    option.Fail("Skiff cannot isolate a network in this way; see `internal` and `ports`");
  };
  for (const char* name : {"enable_icc", "enable_ip_masquerade"}) {
    if (!options[bridge + name].Bool(true)) refuse(options[bridge + name]);
  }
  const Field address = options[bridge + "host_binding_ipv4"];
  if (address.Text("0.0.0.0") != "0.0.0.0") refuse(address);
  if (options.Has("encrypted")) refuse(options["encrypted"]);
}

networkingv1::NetworkPolicyEgressRule ClusterDnsRule() {
  networkingv1::NetworkPolicyEgressRule out;
  networkingv1::NetworkPolicyPeer* peer = out.add_to();
  (*peer->mutable_namespace_selector()->mutable_match_labels())["kubernetes.io/metadata.name"] =
      api::kDnsServiceNamespace;
  (*peer->mutable_pod_selector()->mutable_match_labels())["k8s-app"] = "kube-dns";
  for (const char* protocol : {"UDP", "TCP"}) {
    networkingv1::NetworkPolicyPort* port = out.add_ports();
    port->set_protocol(protocol);
    *port->mutable_port() = api::IntValue(53);
  }
  return out;
}

}  // namespace

Networks::Networks(const Context& context) : context_(context) {
  const Field all = context.root["networks"];
  for (const auto& [key, service] : context.services) {
    const std::string mode = service["network_mode"].Text();
    Keys own;
    for (const Field& network : service["networks"].Entries()) {
      if (!all.Has(network.key()) && network.key() != "default") {
        network.Fail("it is not defined under networks");
      }
      if (!mode.empty()) network.Fail("a service with network_mode cannot have networks");
      own.insert(network.key());
    }
    if (mode == "host" || mode == "none") continue;
    if (own.empty()) own.insert("default");
    for (const std::string& name : own) {
      if (!networks_.contains(name)) networks_[name] = Define(all[name]);
      ++networks_[name].members;
    }
    strangers_.emplace(own, std::nullopt);
    by_service_[key] = std::move(own);
  }
}

Networks::Network Networks::Define(const Field& definition) const {
  CheckDriver(definition);
  Network out;
  out.internal = definition["internal"].Bool();
  out.shared = definition["external"].Bool() || definition["name"];
  definition["attachable"].Bool();  // Any pod of the project with the label is a member.
  const std::string name = definition["name"].Text(definition.key());
  if (out.shared && (name == "none" || name == "host")) {
    definition.Fail(absl::StrCat("use `network_mode: ", name, "`"));
  }
  out.label = NetworkLabel(name, out.shared);
  return out;
}

bool Networks::IsInternal(const Field& service) const {
  const auto found = by_service_.find(service.key());
  return found != by_service_.end() &&
         absl::c_all_of(found->second,
                        [this](const std::string& key) { return networks_.at(key).internal; });
}

bool Networks::HasStranger(const Keys& own) {
  std::optional<bool>& known = strangers_.at(own);
  if (known) return *known;
  const auto has_all = [this](const std::string& key) {
    return networks_.at(key).members == by_service_.size();
  };
  const auto is_own = [&](const std::string& key) {
    constexpr size_t kComparisonCost = 16;
    return !context_.root.Spend(0, kComparisonCost + key.size()) || own.contains(key);
  };
  known = absl::c_none_of(own, has_all) && absl::c_any_of(strangers_, [&](const auto& other) {
            return absl::c_none_of(other.first, is_own);
          });
  return *known;
}

networkingv1::NetworkPolicyPeer Networks::MembersOf(const Network& network) const {
  networkingv1::NetworkPolicyPeer out;
  auto& labels = *out.mutable_pod_selector()->mutable_match_labels();
  labels[network.label] = "true";
  if (network.shared) {
    out.mutable_namespace_selector();
  } else {
    labels[kProjectLabel] = DnsLabelOf(context_.project.name);
  }
  return out;
}

std::optional<networkingv1::NetworkPolicy> Networks::Join(const Field& service,
                                                          corev1::PodTemplateSpec* pod) {
  const Keys& own = by_service_.at(service.key());
  for (const std::string& key : own) {
    (*pod->mutable_metadata()->mutable_labels())[networks_.at(key).label] = "true";
  }
  const bool internal = IsInternal(service);
  if (!internal && !HasStranger(own)) return std::nullopt;
  networkingv1::NetworkPolicy policy;
  networkingv1::NetworkPolicySpec* spec = policy.mutable_spec();
  for (const auto& [key, value] : context_.Labels(DnsLabelOf(service.key()))) {
    (*spec->mutable_pod_selector()->mutable_match_labels())[key] = value;
  }
  spec->add_policy_types("Ingress");
  networkingv1::NetworkPolicyIngressRule* peers = spec->add_ingress();
  for (const std::string& key : own) *peers->add_from() = MembersOf(networks_.at(key));
  if (internal) {
    spec->add_policy_types("Egress");
    *spec->add_egress()->mutable_to() = peers->from();
    *spec->add_egress() = ClusterDnsRule();
  }
  return policy;
}

}  // namespace skiff::cli::compose
