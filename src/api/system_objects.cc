#include "api/system_objects.h"

#include "api/default_roles.h"
#include "api/flow_control_objects.h"
#include "api/ingress_class.h"
#include "api/local_path.h"
#include "k8s.io/api/discovery/v1/generated.pb.h"
#include "k8s.io/api/networking/v1/generated.pb.h"

namespace skiff::api {
namespace {

constexpr int32_t kSystemPriority = 2'000'000'000;

schedulingv1::PriorityClass PriorityClass(const char* name, int32_t value, const char* text) {
  schedulingv1::PriorityClass out;
  out.mutable_metadata()->set_name(name);
  out.set_value(value);
  out.set_description(text);
  out.set_preemption_policy("PreemptLowerPriority");
  return out;
}

// Of the requests of these groups, all.
flowcontrolv1::FlowSchema FlowSchema(const char* name, int32_t precedence,
                                     std::initializer_list<const char*> groups) {
  flowcontrolv1::FlowSchema out;
  out.mutable_metadata()->set_name(name);
  (*out.mutable_metadata()->mutable_annotations())["apf.kubernetes.io/autoupdate-spec"] = "true";
  flowcontrolv1::FlowSchemaSpec* spec = out.mutable_spec();
  spec->mutable_priority_level_configuration()->set_name(name);
  spec->set_matching_precedence(precedence);
  flowcontrolv1::PolicyRulesWithSubjects* rules = spec->add_rules();
  for (const char* group : groups) {
    flowcontrolv1::Subject* subject = rules->add_subjects();
    subject->set_kind("Group");
    subject->mutable_group()->set_name(group);
  }
  flowcontrolv1::ResourcePolicyRule* resources = rules->add_resource_rules();
  resources->add_verbs("*");
  resources->add_api_groups("*");
  resources->add_resources("*");
  resources->set_cluster_scope(true);
  resources->add_namespaces("*");
  flowcontrolv1::NonResourcePolicyRule* paths = rules->add_non_resource_rules();
  paths->add_verbs("*");
  paths->add_non_resource_urls("*");
  return out;
}

flowcontrolv1::PriorityLevelConfiguration PriorityLevel(const char* name, const char* type) {
  flowcontrolv1::PriorityLevelConfiguration out;
  out.mutable_metadata()->set_name(name);
  (*out.mutable_metadata()->mutable_annotations())["apf.kubernetes.io/autoupdate-spec"] = "true";
  out.mutable_spec()->set_type(type);
  return out;
}

MessagePtr Namespace(const char* name) {
  auto out = std::make_unique<corev1::Namespace>();
  out->mutable_metadata()->set_name(name);
  return out;
}

// RuntimeClasses name what runs a pod; pods that name none run in `linux`.
MessagePtr RuntimeClass(const char* name) {
  auto out = std::make_unique<nodev1::RuntimeClass>();
  out->mutable_metadata()->set_name(name);
  out->set_handler(name);
  return out;
}

// The service `kubernetes`, and what tells where it is, have one name.
template <typename T>
std::unique_ptr<T> NamedKubernetes() {
  auto out = std::make_unique<T>();
  out->mutable_metadata()->set_name("kubernetes");
  out->mutable_metadata()->set_namespace_("default");
  return out;
}

template <typename Port>
void DescribeApiPort(Port* port) {
  port->set_name("https");
  port->set_port(kApiServicePort);
  port->set_protocol("TCP");
}

MessagePtr KubernetesService(const std::string& ip) {
  auto out = NamedKubernetes<corev1::Service>();
  auto& labels = *out->mutable_metadata()->mutable_labels();
  labels["component"] = "apiserver";
  labels["provider"] = "kubernetes";
  out->mutable_spec()->set_cluster_ip(ip);
  corev1::ServicePort* port = out->mutable_spec()->add_ports();
  DescribeApiPort(port);
  port->mutable_target_port()->set_type(0);
  port->mutable_target_port()->set_int_val(6443);
  return out;
}

// Every node has the API at its service's address: there is no other that pods could use.
MessagePtr KubernetesEndpoints(const std::string& ip) {
  auto out = NamedKubernetes<corev1::Endpoints>();
  (*out->mutable_metadata()->mutable_labels())["endpointslice.kubernetes.io/skip-mirror"] = "true";
  corev1::EndpointSubset* subset = out->add_subsets();
  subset->add_addresses()->set_ip(ip);
  DescribeApiPort(subset->add_ports());
  return out;
}

MessagePtr KubernetesSlice(const std::string& ip) {
  auto out = NamedKubernetes<discoveryv1::EndpointSlice>();
  (*out->mutable_metadata()->mutable_labels())["kubernetes.io/service-name"] = "kubernetes";
  out->set_address_type(ip.find(':') == std::string::npos ? "IPv4" : "IPv6");
  discoveryv1::Endpoint* endpoint = out->add_endpoints();
  endpoint->add_addresses(ip);
  endpoint->mutable_conditions()->set_ready(true);
  DescribeApiPort(out->add_ports());
  return out;
}

MessagePtr DnsService(const std::string& ip) {
  auto out = std::make_unique<corev1::Service>();
  out->mutable_metadata()->set_name(kDnsServiceName);
  out->mutable_metadata()->set_namespace_(kDnsServiceNamespace);
  (*out->mutable_metadata()->mutable_labels())["k8s-app"] = kDnsServiceName;
  out->mutable_spec()->set_cluster_ip(ip);
  for (const auto& [name, protocol] : {std::pair("dns", "UDP"), std::pair("dns-tcp", "TCP")}) {
    corev1::ServicePort* port = out->mutable_spec()->add_ports();
    port->set_name(name);
    port->set_port(53);
    port->set_protocol(protocol);
  }
  return out;
}

MessagePtr ServiceNetwork(const ClusterNetwork& network) {
  auto out = std::make_unique<networkingv1::ServiceCIDR>();
  out->mutable_metadata()->set_name("kubernetes");
  for (const std::string& range : network.ServiceCidrs()) out->mutable_spec()->add_cidrs(range);
  if (std::string settings = network.Encode(); !settings.empty()) {
    (*out->mutable_metadata()->mutable_annotations())[kNetworkAnnotation] = std::move(settings);
  }
  if (std::string add_ons = network.add_ons.Encode(); !add_ons.empty()) {
    (*out->mutable_metadata()->mutable_annotations())[kAddOnsAnnotation] = std::move(add_ons);
  }
  return out;
}

template <typename T>
void Append(const std::vector<T>& objects,
            std::vector<std::unique_ptr<const google::protobuf::Message>>* to) {
  for (const T& object : objects) to->push_back(std::make_unique<T>(object));
}

SystemObjectList MakeSystemObjects(bool api_in_pods, const ClusterNetwork& network) {
  std::vector<std::unique_ptr<const google::protobuf::Message>> out;
  for (const char* name : {"default", "kube-system", "kube-public", "kube-node-lease"}) {
    out.push_back(Namespace(name));
  }
  for (const char* name : {"linux", "process", "fake"}) out.push_back(RuntimeClass(name));
  out.push_back(ServiceNetwork(network));
  out.push_back(KubernetesService(network.ApiServiceIp()));
  if (api_in_pods) {
    out.push_back(KubernetesEndpoints(network.ApiServiceIp()));
    out.push_back(KubernetesSlice(network.ApiServiceIp()));
  }
  out.push_back(DnsService(network.DnsServiceIp()));
  out.push_back(MakeLocalPathClass());
  if (!network.add_ons.IsDisabled(AddOn::kIngress)) out.push_back(MakeBuiltInIngressClass());
  Append(SystemPriorityClasses(), &out);
  Append(MandatoryPriorityLevels(), &out);
  Append(MandatoryFlowSchemas(), &out);
  Append(SuggestedPriorityLevels(), &out);
  Append(SuggestedFlowSchemas(), &out);
  for (MessagePtr& role : DefaultRoles()) out.push_back(std::move(role));
  return out;
}

}  // namespace

std::shared_ptr<const SystemObjectList> SystemObjects(bool api_in_pods,
                                                      const ClusterNetwork& network) {
  using Objects = std::shared_ptr<const SystemObjectList>;
  const auto make = [&] {
    return std::make_shared<const SystemObjectList>(MakeSystemObjects(api_in_pods, network));
  };
  if (network != ClusterNetwork()) return make();
  if (api_in_pods) {
    static const Objects& with_api = *new Objects(make());
    return with_api;
  }
  static const Objects& without = *new Objects(make());
  return without;
}

std::vector<schedulingv1::PriorityClass> SystemPriorityClasses() {
  return {PriorityClass("system-node-critical", kSystemPriority + 1000,
                        "Used for system critical pods that must not be moved from their current "
                        "node."),
          PriorityClass("system-cluster-critical", kSystemPriority,
                        "Used for system critical pods that must run in the cluster, but can be "
                        "moved to another node if necessary.")};
}

std::vector<flowcontrolv1::FlowSchema> MandatoryFlowSchemas() {
  flowcontrolv1::FlowSchema all =
      FlowSchema("catch-all", 10000, {"system:unauthenticated", "system:authenticated"});
  all.mutable_spec()->mutable_distinguisher_method()->set_type("ByUser");
  return {FlowSchema("exempt", 1, {"system:masters"}), all};
}

std::vector<flowcontrolv1::PriorityLevelConfiguration> MandatoryPriorityLevels() {
  flowcontrolv1::PriorityLevelConfiguration exempt = PriorityLevel("exempt", "Exempt");
  exempt.mutable_spec()->mutable_exempt()->set_nominal_concurrency_shares(0);
  exempt.mutable_spec()->mutable_exempt()->set_lendable_percent(0);
  flowcontrolv1::PriorityLevelConfiguration rest = PriorityLevel("catch-all", "Limited");
  flowcontrolv1::LimitedPriorityLevelConfiguration* limited =
      rest.mutable_spec()->mutable_limited();
  limited->set_nominal_concurrency_shares(5);
  limited->set_lendable_percent(0);
  limited->mutable_limit_response()->set_type("Reject");
  return {exempt, rest};
}

corev1::Service* AsDnsService(google::protobuf::Message* object) {
  if (object->GetDescriptor() != corev1::Service::descriptor()) return nullptr;
  auto* service = static_cast<corev1::Service*>(object);
  const metav1::ObjectMeta& meta = service->metadata();
  return meta.name() == kDnsServiceName && meta.namespace_() == kDnsServiceNamespace ? service
                                                                                     : nullptr;
}

corev1::ServiceAccount DefaultAccount(const std::string& name_space) {
  corev1::ServiceAccount out;
  out.mutable_metadata()->set_name(kDefaultAccountName);
  out.mutable_metadata()->set_namespace_(name_space);
  return out;
}

corev1::ConfigMap AuthorityMap(const std::string& name_space, const std::string& authority_pem) {
  corev1::ConfigMap out;
  out.mutable_metadata()->set_name(kAuthorityMapName);
  out.mutable_metadata()->set_namespace_(name_space);
  (*out.mutable_metadata()->mutable_annotations())["kubernetes.io/description"] =
      "Contains a CA bundle that can be used to verify the kube-apiserver when using internal "
      "endpoints such as the internal service IP or kubernetes.default.svc. No other usage is "
      "guaranteed across distributions of Kubernetes clusters.";
  (*out.mutable_data())["ca.crt"] = authority_pem;
  return out;
}

}  // namespace skiff::api
