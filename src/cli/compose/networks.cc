#include "cli/compose/networks.h"

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "api/int_or_string.h"
#include "api/system_objects.h"

namespace skiff::cli::compose {
namespace {

constexpr char kOwnNetworkPrefix[] = "network.skiff.dev/";
// Of a network with a name by which other projects may join it.
constexpr char kSharedNetworkPrefix[] = "shared-network.skiff.dev/";

// Labels of different networks must differ, so a name that is not valid gets a digest.
std::string NetworkLabel(const std::string& name, bool shared) {
  return absl::StrCat(
      shared ? kSharedNetworkPrefix : kOwnNetworkPrefix,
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
  const Field gateway = options[bridge + "gateway_mode_ipv4"];
  if (gateway.Text() == "isolated") refuse(gateway);
  if (gateway.Text("nat") != "nat") gateway.Warn("it is ignored");
  if (options[bridge + "inhibit_ipv4"].Bool()) refuse(options[bridge + "inhibit_ipv4"]);
  if (!definition["enable_ipv4"].Bool(true)) refuse(definition["enable_ipv4"]);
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

NetworkLabels NetworksOfTemplate(const api::JsonValue& pod_template) {
  NetworkLabels out;
  const api::JsonValue* meta = pod_template.Find("metadata");
  const api::JsonValue* labels = meta == nullptr ? nullptr : meta->Find("labels");
  if (labels == nullptr) return out;
  for (const auto& [key, value] : labels->entries()) {
    if (absl::StartsWith(key, kOwnNetworkPrefix) || absl::StartsWith(key, kSharedNetworkPrefix)) {
      out.insert(key);
    }
  }
  return out;
}

networkingv1::NetworkPolicy IngressPolicy(const std::string& project, const std::string& service,
                                          const NetworkLabels& networks) {
  networkingv1::NetworkPolicy policy;
  networkingv1::NetworkPolicySpec* spec = policy.mutable_spec();
  auto& selected = *spec->mutable_pod_selector()->mutable_match_labels();
  selected[kProjectLabel] = project;
  selected[kServiceLabel] = service;
  spec->add_policy_types("Ingress");
  networkingv1::NetworkPolicyIngressRule* rule = spec->add_ingress();
  for (const std::string& network : networks) {
    networkingv1::NetworkPolicyPeer* members = rule->add_from();
    auto& labels = *members->mutable_pod_selector()->mutable_match_labels();
    labels[network] = "true";
    if (absl::StartsWith(network, kSharedNetworkPrefix)) {
      members->mutable_namespace_selector();
    } else {
      labels[kProjectLabel] = project;
    }
  }
  return policy;
}

void OpenPort(const std::string& protocol, int port, networkingv1::NetworkPolicy* policy) {
  networkingv1::NetworkPolicyPort* open = policy->mutable_spec()->add_ingress()->add_ports();
  open->set_protocol(protocol);
  *open->mutable_port() = api::IntValue(port);
}

Networks::Networks(const Context& context) : context_(context) {
  const Field all = context.root["networks"];
  std::map<std::string, Attachment> defined;
  for (const auto& [key, service] : context.services) {
    const std::string mode = service["network_mode"].Text();
    std::set<std::string> keys;
    for (const Field& network : service["networks"].Entries()) {
      if (!all.Has(network.key()) && network.key() != "default") {
        network.Fail("it is not defined under networks");
      }
      if (!mode.empty()) network.Fail("a service with network_mode cannot have networks");
      keys.insert(network.key());
    }
    if (mode == "host" || mode == "none") continue;
    Attachment& own = by_service_[key];
    // Docker's default bridge belongs to no project.
    if (!mode.empty()) own.labels.insert(NetworkLabel("bridge", /*shared=*/true));
    if (mode.empty() && keys.empty()) keys.insert("default");
    own.internal = !keys.empty();
    for (const std::string& name : keys) {
      if (!defined.contains(name)) defined[name] = Define(all[name]);
      own.labels.insert(defined[name].labels.begin(), defined[name].labels.end());
      own.internal = own.internal && defined[name].internal;
    }
    AddMember(own.labels);
  }
  for (const NetworkLabels& labels : context.options.deployed_networks) AddMember(labels);
}

void Networks::AddMember(const NetworkLabels& labels) {
  if (!strangers_.emplace(labels, std::nullopt).second) return;
  for (const std::string& label : labels) ++set_counts_[label];
}

Networks::Attachment Networks::Define(const Field& definition) const {
  CheckDriver(definition);
  const bool shared = definition["external"].Bool() || !definition["name"].Text().empty();
  definition["attachable"].Bool();  // Any pod of the project with the label is a member.
  const std::string name = definition["name"].Text(definition.key());
  if (shared && (name == "none" || name == "host")) {
    definition.Fail(absl::StrCat("use `network_mode: ", name, "`"));
  }
  Attachment out{{NetworkLabel(name, shared)}, definition["internal"].Bool()};
  // Docker calls a project's network PROJECT_KEY, and another file may join it by that name.
  absl::string_view key = name;
  if (shared &&
      absl::ConsumePrefix(&key, context_.project.variables.at("COMPOSE_PROJECT_NAME") + "_")) {
    out.labels.insert(NetworkLabel(std::string(key), /*shared=*/false));
  }
  return out;
}

bool Networks::IsInternal(const Field& service) const {
  const auto found = by_service_.find(service.key());
  return found != by_service_.end() && found->second.internal;
}

bool Networks::HasStranger(const NetworkLabels& own) {
  std::optional<bool>& known = strangers_.at(own);
  if (known) return *known;
  const auto has_all = [this](const std::string& label) {
    return set_counts_.at(label) == strangers_.size();
  };
  const auto is_own = [&](const std::string& label) {
    return !context_.root.Spend(0, label.size()) || own.contains(label);
  };
  known = absl::c_none_of(own, has_all) && absl::c_any_of(strangers_, [&](const auto& other) {
            return absl::c_none_of(other.first, is_own);
          });
  return *known;
}

std::optional<networkingv1::NetworkPolicy> Networks::Join(const Field& service,
                                                          corev1::PodTemplateSpec* pod) {
  const Attachment& own = by_service_.at(service.key());
  for (const std::string& label : own.labels) {
    (*pod->mutable_metadata()->mutable_labels())[label] = "true";
  }
  if (!own.internal && !HasStranger(own.labels)) return std::nullopt;
  networkingv1::NetworkPolicy policy =
      IngressPolicy(DnsLabelOf(context_.project.name), DnsLabelOf(service.key()), own.labels);
  if (own.internal) {
    networkingv1::NetworkPolicySpec* spec = policy.mutable_spec();
    spec->add_policy_types("Egress");
    *spec->add_egress()->mutable_to() = spec->ingress(0).from();
    *spec->add_egress() = ClusterDnsRule();
  }
  return policy;
}

}  // namespace skiff::cli::compose
