#include "apiserver/auth/node_authorizer.h"

#include "absl/algorithm/container.h"
#include "absl/functional/function_ref.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "api/containers.h"
#include "api/ingress_class.h"
#include "api/selector.h"
#include "api/service_sleep.h"
#include "apiserver/auth/node_identity.h"
#include "client/run_data.h"
#include "client/run_protocol.h"
#include "k8s.io/api/certificates/v1/generated.pb.h"
#include "k8s.io/api/storage/v1/generated.pb.h"

namespace skiff::apiserver {
namespace {

// What every node may do, whichever object is named.
struct NodeRule {
  absl::string_view group;
  absl::string_view resource;  // With its subresource.
  absl::string_view verbs;
};
constexpr NodeRule kNodeRules[] = {
    {"", "nodes", "get list watch create update patch"},
    {"", "nodes/status", "update patch"},
    {"", "pods", "delete"},
    {"", "pods/status", "update patch"},
    {"", "pods/eviction", "create"},
    {"", "pods/addresses", "list watch"},
    {"", "services", "get list watch"},
    {"", "endpoints", "get"},
    {"", "namespaces", "get list watch"},
    {"", "events", "create update patch"},
    {"events.k8s.io", "events", "create update patch"},
    {"authentication.k8s.io", "tokenreviews", "create"},
    {"authorization.k8s.io", "subjectaccessreviews", "create"},
    {"certificates.k8s.io", "clustertrustbundles", "get list watch"},
    {"certificates.k8s.io", "podcertificaterequests", "create"},
    {"discovery.k8s.io", "endpointslices", "get list watch"},
    {"networking.k8s.io", "ingressclasses", "get list watch"},
    {"networking.k8s.io", "ingresses", "get list watch"},
    {"networking.k8s.io", "servicecidrs", "get list watch"},
    {"networking.k8s.io", "networkpolicies", "get list watch"},
    {"node.k8s.io", "runtimeclasses", "get list watch"},
    {"storage.k8s.io", "csidrivers", "get list watch"},
    {"storage.k8s.io", "csinodes", "create"},
};

bool IsVerbAmong(absl::string_view verb, absl::string_view verbs) {
  const std::vector<absl::string_view> list = absl::StrSplit(verbs, ' ');
  return absl::c_linear_search(list, verb);
}

bool AnyContainer(const corev1::PodSpec& spec,
                  absl::FunctionRef<bool(const corev1::Container&)> matches) {
  return absl::c_any_of(spec.containers(), matches) ||
         absl::c_any_of(spec.init_containers(), matches) ||
         absl::c_any_of(spec.ephemeral_containers(),
                        [&](const auto& added) { return matches(api::AsContainer(added)); });
}

bool PodUsesSecret(const corev1::Pod& pod, absl::string_view name) {
  const auto named = [&](const auto& reference) {
    return reference.local_object_reference().name() == name;
  };
  const auto in_container = [&](const corev1::Container& container) {
    return absl::c_any_of(container.env_from(),
                          [&](const auto& from) { return named(from.secret_ref()); }) ||
           absl::c_any_of(container.env(), [&](const auto& variable) {
             return named(variable.value_from().secret_key_ref());
           });
  };
  const auto in_volume = [&](const corev1::Volume& volume) {
    const corev1::VolumeSource& source = volume.volume_source();
    return source.secret().secret_name() == name ||
           source.csi().node_publish_secret_ref().name() == name ||
           absl::c_any_of(source.projected().sources(),
                          [&](const auto& one) { return named(one.secret()); });
  };
  return AnyContainer(pod.spec(), in_container) ||
         absl::c_linear_search(client::RunInputNames(pod.metadata()), name) ||
         absl::c_linear_search(client::RunSourceNames(pod.metadata()), name) ||
         absl::c_any_of(pod.spec().volumes(), in_volume) ||
         absl::c_any_of(pod.spec().image_pull_secrets(),
                        [&](const auto& secret) { return secret.name() == name; });
}

bool PodUsesConfigMap(const corev1::Pod& pod, absl::string_view name) {
  const auto named = [&](const auto& reference) {
    return reference.local_object_reference().name() == name;
  };
  const auto in_container = [&](const corev1::Container& container) {
    return absl::c_any_of(container.env_from(),
                          [&](const auto& from) { return named(from.config_map_ref()); }) ||
           absl::c_any_of(container.env(), [&](const auto& variable) {
             return named(variable.value_from().config_map_key_ref());
           });
  };
  const auto in_volume = [&](const corev1::Volume& volume) {
    const corev1::VolumeSource& source = volume.volume_source();
    return named(source.config_map()) ||
           absl::c_any_of(source.projected().sources(),
                          [&](const auto& one) { return named(one.config_map()); });
  };
  return AnyContainer(pod.spec(), in_container) || absl::c_any_of(pod.spec().volumes(), in_volume);
}

bool PodUsesClaim(const corev1::Pod& pod, absl::string_view name) {
  return absl::c_any_of(pod.spec().volumes(), [&](const corev1::Volume& volume) {
    const corev1::VolumeSource& source = volume.volume_source();
    return source.persistent_volume_claim().claim_name() == name ||
           (source.has_ephemeral() &&
            absl::StrCat(pod.metadata().name(), "-", volume.name()) == name);
  });
}

bool PodHasAnnotation(const corev1::Pod& pod, absl::string_view key) {
  return pod.metadata().annotations().count(std::string(key)) != 0;
}

bool PodUsesAccount(const corev1::Pod& pod, absl::string_view name) {
  return pod.spec().service_account_name() == name;
}

constexpr char kTlsSecretType[] = "kubernetes.io/tls";

bool IsTlsSecretOrAbsent(const store::Snapshot& state, absl::string_view name_space,
                         absl::string_view name) {
  const api::ObjectPtr secret =
      state.Get(store::Key(api::ResourceOf<corev1::Secret>(), name_space, name));
  return secret == nullptr || secret->As<corev1::Secret>().type() == kTlsSecretType;
}

// Every node runs the Ingress proxy. The built-in class is absent if that is disabled.
bool ServedIngressUsesSecret(const store::Snapshot& state, absl::string_view name_space,
                             absl::string_view name, bool for_passwords = false) {
  if (name_space.empty() || name.empty()) return false;
  api::ServedIngressClasses classes;
  bool enabled = false;
  state.Scan(store::Prefix(api::ResourceOf<networkingv1::IngressClass>()), "",
             [&](absl::string_view, const api::ObjectPtr& one) {
               classes.Add(*one);
               enabled = enabled || api::IsBuiltInIngressClass(*one);
               return true;
             });
  if (!enabled) return false;
  bool found = false;
  state.Scan(store::Prefix(api::ResourceOf<networkingv1::Ingress>(), name_space), "",
             [&](absl::string_view, const api::ObjectPtr& one) {
               const auto named = [&](const auto& tls) { return tls.secret_name() == name; };
               found = classes.Serves(*one) &&
                       (for_passwords
                            ? api::BasicAuthSecretOf(*one) == name
                            : absl::c_any_of(one->As<networkingv1::Ingress>().spec().tls(), named));
               return !found;
             });
  return found;
}

// Answers whether a node is related to an object through one of its pods.
class NodeRelations {
 public:
  NodeRelations(const store::Snapshot& state, const std::string& node)
      : state_(state), node_(node) {}

  bool Allows(const Attributes& asked, const std::string& resource) const {
    if (asked.group == "coordination.k8s.io" && resource == "leases") {
      const bool report = asked.name_space == api::kActivityNamespace;
      const std::string own = report ? api::ActivityLeaseName(node_) : node_;
      return (report || asked.name_space == "kube-node-lease") &&
             (asked.verb == "create" ||
              (asked.name == own && IsVerbAmong(asked.verb, report ? "get list watch update"
                                                                   : "get update patch delete")));
    }
    if (asked.group == "certificates.k8s.io" && resource == "podcertificaterequests") {
      return IsVerbAmong(asked.verb, "get list watch") &&
             ReadsOwn<certificatesv1::PodCertificateRequest>(asked);
    }
    if (asked.group == "storage.k8s.io") return AllowsStorage(asked, resource);
    if (!asked.group.empty()) return false;
    if (resource == "persistentvolumeclaims/status") {
      return IsVerbAmong(asked.verb, "get update patch") &&
             Uses(PodUsesClaim, asked.name_space, asked.name);
    }
    if (resource == "serviceaccounts/token") {
      return asked.verb == "create" && Uses(PodUsesAccount, asked.name_space, asked.name);
    }
    // NodeRestriction limits these Secrets to the outputs of the node's pods.
    if (resource == "secrets" && asked.verb == "create") {
      return Uses(PodHasAnnotation, asked.name_space, client::kRunDataAnnotation) ||
             Uses(PodHasAnnotation, asked.name_space, client::kRunOutputsAnnotation);
    }
    if (!IsVerbAmong(asked.verb, "get list watch")) return false;
    if (resource == "pods") return ReadsOwn<corev1::Pod>(asked);
    if (resource == "secrets") {
      // Lists and watches are narrowed by RestrictSecretsOfNode.
      return Uses(PodUsesSecret, asked.name_space, asked.name) ||
             (asked.verb == "get" && UsesVolumeSecret(asked.name_space, asked.name)) ||
             (ServedIngressUsesSecret(state_, asked.name_space, asked.name) &&
              (asked.verb != "get" || IsTlsSecretOrAbsent(state_, asked.name_space, asked.name)));
    }
    if (resource == "configmaps") return Uses(PodUsesConfigMap, asked.name_space, asked.name);
    if (resource == "secrets/passwords") {
      return ServedIngressUsesSecret(state_, asked.name_space, asked.name, /*for_passwords=*/true);
    }
    if (resource == "serviceaccounts") return Uses(PodUsesAccount, asked.name_space, asked.name);
    if (resource == "persistentvolumeclaims") {
      return Uses(PodUsesClaim, asked.name_space, asked.name);
    }
    return resource == "persistentvolumes" && UsesVolume(asked.name);
  }

  bool Uses(bool (*uses)(const corev1::Pod&, absl::string_view), absl::string_view name_space,
            absl::string_view name) const {
    if (name_space.empty() || name.empty()) return false;
    bool found = false;
    state_.Scan(store::Prefix(api::ResourceOf<corev1::Pod>(), name_space), "",
                [&](absl::string_view, const api::ObjectPtr& object) {
                  const auto& pod = object->As<corev1::Pod>();
                  found = pod.spec().node_name() == node_ && uses(pod, name);
                  return !found;
                });
    return found;
  }

 private:
  bool AllowsStorage(const Attributes& asked, const std::string& resource) const {
    if (resource == "volumeattachments") {
      return asked.verb == "get" && ReadsOwn<storagev1::VolumeAttachment>(asked);
    }
    return resource == "csinodes" && asked.name == node_ &&
           IsVerbAmong(asked.verb, "get update patch delete");
  }

  // A released volume still names its claim, whose name another claim may have taken.
  bool IsBoundToItsClaim(const corev1::PersistentVolume& volume) const {
    const auto& reference = volume.spec().claim_ref();
    const api::ObjectPtr claim =
        state_.Get(store::Key(api::ResourceOf<corev1::PersistentVolumeClaim>(),
                              reference.namespace_(), reference.name()));
    return claim != nullptr && claim->As<corev1::PersistentVolumeClaim>().spec().volume_name() ==
                                   volume.metadata().name();
  }

  // Only the Secrets that a CSI driver gets from the node; those of its controller stay hidden.
  bool UsesVolumeSecret(absl::string_view name_space, absl::string_view name) const {
    if (name.empty()) return false;
    const auto named = [&](const corev1::SecretReference& secret) {
      return secret.name() == name && secret.namespace_() == name_space;
    };
    bool found = false;
    state_.Scan(store::Prefix(api::ResourceOf<corev1::PersistentVolume>()), "",
                [&](absl::string_view, const api::ObjectPtr& volume) {
                  const auto& spec = volume->As<corev1::PersistentVolume>().spec();
                  const auto& csi = spec.persistent_volume_source().csi();
                  found =
                      (named(csi.node_stage_secret_ref()) || named(csi.node_publish_secret_ref()) ||
                       named(csi.node_expand_secret_ref())) &&
                      IsBoundToItsClaim(volume->As<corev1::PersistentVolume>()) &&
                      Uses(PodUsesClaim, spec.claim_ref().namespace_(), spec.claim_ref().name());
                  return !found;
                });
    return found;
  }

  bool UsesVolume(absl::string_view name) const {
    const api::ObjectPtr volume =
        state_.Get(store::Key(api::ResourceOf<corev1::PersistentVolume>(), "", name));
    if (volume == nullptr) return false;
    const auto& claim = volume->As<corev1::PersistentVolume>().spec().claim_ref();
    return Uses(PodUsesClaim, claim.namespace_(), claim.name());
  }

  // For kinds that have a spec.nodeName.
  template <typename T>
  bool ReadsOwn(const Attributes& asked) const {
    if (asked.verb == "get") {
      const api::ObjectPtr object =
          state_.Get(store::Key(api::ResourceOf<T>(), asked.name_space, asked.name));
      return object != nullptr && object->As<T>().spec().node_name() == node_;
    }
    const auto selector = api::FieldSelector::Parse(api::ResourceOf<T>(), asked.field_selector);
    return selector.ok() && selector->Exact("spec.nodeName") == absl::string_view(node_);
  }

  const store::Snapshot& state_;
  const std::string& node_;
};

}  // namespace

Decision AuthorizeNode(const store::Snapshot& state, const Attributes& asked) {
  const std::optional<NodeIdentity> node = NodeIdentityOf(*asked.user);
  if (!node) return {};
  if (IsSuperseded(*node, state)) {
    return {Decision::Kind::kDeny,
            absl::StrCat("another machine has joined as node '", node->name, "'")};
  }
  if (asked.resource.empty()) return {};
  std::string resource(asked.resource);
  if (!asked.subresource.empty()) absl::StrAppend(&resource, "/", asked.subresource);
  const bool by_rule = absl::c_any_of(kNodeRules, [&](const NodeRule& rule) {
    return rule.group == asked.group && rule.resource == resource &&
           IsVerbAmong(asked.verb, rule.verbs);
  });
  if (by_rule || NodeRelations(state, node->name).Allows(asked, resource)) {
    return {Decision::Kind::kAllow, ""};
  }
  return {Decision::Kind::kNoOpinion,
          absl::StrCat("no relationship found between node '", node->name, "' and this object")};
}

void RestrictSecretsOfNode(const store::Snapshot& state, const User& user,
                           absl::string_view name_space, std::string* field_selector) {
  const std::optional<NodeIdentity> node = NodeIdentityOf(user);
  if (!node) return;
  const auto selector =
      api::FieldSelector::Parse(api::ResourceOf<corev1::Secret>(), *field_selector);
  if (!selector.ok()) return;  // The request fails.
  const absl::string_view name = selector->Exact("metadata.name").value_or("");
  if (NodeRelations(state, node->name).Uses(PodUsesSecret, name_space, name)) return;
  absl::StrAppend(field_selector, field_selector->empty() ? "" : ",", "type=", kTlsSecretType);
}

api::ObjectPtr PodAddressesOf(const api::Object& pod) {
  const auto& whole = pod.As<corev1::Pod>();
  auto out = std::make_unique<corev1::Pod>();
  metav1::ObjectMeta* meta = out->mutable_metadata();
  meta->set_name(pod.meta().name());
  meta->set_namespace_(pod.meta().namespace_());
  meta->set_uid(pod.meta().uid());
  meta->set_resource_version(pod.meta().resource_version());
  *meta->mutable_labels() = pod.meta().labels();
  if (pod.meta().has_deletion_timestamp()) {
    *meta->mutable_deletion_timestamp() = pod.meta().deletion_timestamp();
  }
  out->mutable_spec()->set_node_name(whole.spec().node_name());
  out->mutable_spec()->set_host_network(whole.spec().host_network());
  const auto copy_ports = [](const auto& from, auto* to) {
    for (const corev1::Container& container : from) {
      corev1::Container* copy = to->Add();
      copy->set_name(container.name());
      *copy->mutable_ports() = container.ports();
      if (container.has_restart_policy()) copy->set_restart_policy(container.restart_policy());
    }
  };
  copy_ports(whole.spec().containers(), out->mutable_spec()->mutable_containers());
  copy_ports(whole.spec().init_containers(), out->mutable_spec()->mutable_init_containers());
  out->mutable_status()->set_phase(whole.status().phase());
  out->mutable_status()->set_pod_ip(whole.status().pod_ip());
  *out->mutable_status()->mutable_pod_ips() = whole.status().pod_ips();
  return api::Object::Make(std::move(out));
}

}  // namespace skiff::apiserver
