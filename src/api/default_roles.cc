#include "api/default_roles.h"

#include <algorithm>
#include <map>

#include "absl/strings/match.h"
#include "absl/strings/str_split.h"
#include "absl/strings/string_view.h"
#include "api/types.h"
#include "google/protobuf/util/message_differencer.h"
#include "k8s.io/api/rbac/v1/generated.pb.h"

namespace skiff::api {
namespace {

using google::protobuf::util::MessageDifferencer;

// Words are parted by spaces; one that is empty is the group of pods. No role: that of the row
// above. `what`: resources, or paths, which begin with a slash.
struct RuleRow {
  absl::string_view role, verbs, groups, what, names;
};

constexpr absl::string_view kRead = "get list watch";
constexpr absl::string_view kWrite = "create delete deletecollection patch update";
constexpr absl::string_view kReadWrite =
    "create delete deletecollection get list patch update watch";

// What a cluster of Kubernetes v1.37 begins with, but for the roles of single controllers: here
// they are no users of the API.
constexpr RuleRow kRules[] = {
    {"system:aggregate-to-admin", "create", "authorization.k8s.io", "localsubjectaccessreviews"},
    {"", kReadWrite, "rbac.authorization.k8s.io", "rolebindings roles"},
    {"system:aggregate-to-edit", kRead, "",
     "pods/attach pods/exec pods/portforward pods/proxy secrets services/proxy"},
    {"", "impersonate", "", "serviceaccounts"},
    {"", kWrite, "", "pods pods/attach pods/exec pods/portforward pods/proxy"},
    {"", "create", "", "pods/eviction"},
    {"", kWrite, "",
     "configmaps persistentvolumeclaims replicationcontrollers "
     "replicationcontrollers/scale secrets serviceaccounts services services/proxy"},
    {"", "create", "", "serviceaccounts/token"},
    {"", kWrite, " events.k8s.io", "events"},
    {"", kWrite, "apps",
     "daemonsets deployments deployments/rollback deployments/scale replicasets "
     "replicasets/scale statefulsets statefulsets/scale"},
    {"", kWrite, "autoscaling", "horizontalpodautoscalers"},
    {"", kWrite, "batch", "cronjobs jobs"},
    {"", kWrite, "extensions",
     "daemonsets deployments deployments/rollback deployments/scale ingresses "
     "networkpolicies replicasets replicasets/scale replicationcontrollers/scale"},
    {"", kWrite, "policy", "poddisruptionbudgets"},
    {"", kWrite, "networking.k8s.io", "ingresses networkpolicies"},
    {"", kReadWrite, "coordination.k8s.io", "leases"},
    {"", kWrite, "resource.k8s.io", "resourceclaims resourceclaimtemplates"},
    {"system:aggregate-to-view", kRead, "",
     "configmaps endpoints persistentvolumeclaims persistentvolumeclaims/status pods "
     "replicationcontrollers replicationcontrollers/scale serviceaccounts services "
     "services/status"},
    {"", kRead, "",
     "bindings limitranges namespaces/status pods/log pods/status "
     "replicationcontrollers/status resourcequotas resourcequotas/status"},
    {"", kRead, "", "namespaces"},
    {"", kRead, " events.k8s.io", "events"},
    {"", kRead, "discovery.k8s.io", "endpointslices"},
    {"", kRead, "apps",
     "controllerrevisions daemonsets daemonsets/status deployments deployments/scale "
     "deployments/status replicasets replicasets/scale replicasets/status statefulsets "
     "statefulsets/scale statefulsets/status"},
    {"", kRead, "autoscaling", "horizontalpodautoscalers horizontalpodautoscalers/status"},
    {"", kRead, "batch", "cronjobs cronjobs/status jobs jobs/status"},
    {"", kRead, "extensions",
     "daemonsets daemonsets/status deployments deployments/scale deployments/status "
     "ingresses ingresses/status networkpolicies replicasets replicasets/scale "
     "replicasets/status replicationcontrollers/scale"},
    {"", kRead, "policy", "poddisruptionbudgets poddisruptionbudgets/status"},
    {"", kRead, "networking.k8s.io", "ingresses ingresses/status networkpolicies"},
    {"", kRead, "resource.k8s.io", "resourceclaims resourceclaims/status resourceclaimtemplates"},
    {"system:auth-delegator", "create", "authentication.k8s.io", "tokenreviews"},
    {"", "create", "authorization.k8s.io", "subjectaccessreviews"},
    {"system:basic-user", "create", "authorization.k8s.io",
     "selfsubjectaccessreviews selfsubjectrulesreviews"},
    {"", "create", "authentication.k8s.io", "selfsubjectreviews"},
    {"system:certificates.k8s.io:certificatesigningrequests:nodeclient", "create",
     "certificates.k8s.io", "certificatesigningrequests/nodeclient"},
    {"system:certificates.k8s.io:certificatesigningrequests:selfnodeclient", "create",
     "certificates.k8s.io", "certificatesigningrequests/selfnodeclient"},
    {"system:certificates.k8s.io:kube-apiserver-client-approver", "approve", "certificates.k8s.io",
     "signers", "kubernetes.io/kube-apiserver-client"},
    {"system:certificates.k8s.io:kube-apiserver-client-kubelet-approver", "approve",
     "certificates.k8s.io", "signers", "kubernetes.io/kube-apiserver-client-kubelet"},
    {"system:certificates.k8s.io:kubelet-serving-approver", "approve", "certificates.k8s.io",
     "signers", "kubernetes.io/kubelet-serving"},
    {"system:certificates.k8s.io:legacy-unknown-approver", "approve", "certificates.k8s.io",
     "signers", "kubernetes.io/legacy-unknown"},
    {"system:cluster-trust-bundle-discovery", kRead, "certificates.k8s.io", "clustertrustbundles"},
    {"system:discovery", "get", "",
     "/api /api/* /apis /apis/* /healthz /livez /openapi /openapi/* /readyz /version "
     "/version/"},
    {"system:heapster", kRead, "", "events namespaces nodes pods"},
    {"", kRead, "extensions", "deployments"},
    {"system:kube-aggregator", kRead, "", "endpoints services"},
    {"system:kube-controller-manager", "create patch update", " events.k8s.io", "events"},
    {"", "create", "coordination.k8s.io", "leases"},
    {"", "get update", "coordination.k8s.io", "leases", "kube-controller-manager"},
    {"", "create", "", "secrets serviceaccounts"},
    {"", "delete", "", "secrets"},
    {"", "get", "", "configmaps namespaces secrets serviceaccounts"},
    {"", "update", "", "secrets serviceaccounts"},
    {"", "create", "authentication.k8s.io", "tokenreviews"},
    {"", "create", "authorization.k8s.io", "subjectaccessreviews"},
    {"", "list watch", "*", "*"},
    {"", "create", "", "serviceaccounts/token"},
    {"system:kube-dns", "list watch", "", "endpoints services"},
    {"system:kube-scheduler", "create patch update", " events.k8s.io", "events"},
    {"", "create", "coordination.k8s.io", "leases"},
    {"", "get list update watch", "coordination.k8s.io", "leases", "kube-scheduler"},
    {"", kReadWrite, "coordination.k8s.io", "leasecandidates"},
    {"", kRead, "", "nodes"},
    {"", "delete get list watch", "", "pods"},
    {"", "create", "", "bindings pods/binding"},
    {"", "patch update", "", "pods/status"},
    {"", kRead, "", "replicationcontrollers services"},
    {"", kRead, "apps extensions", "replicasets"},
    {"", kRead, "apps", "statefulsets"},
    {"", kRead, "policy", "poddisruptionbudgets"},
    {"", kRead, "", "persistentvolumeclaims persistentvolumes"},
    {"", "create", "authentication.k8s.io", "tokenreviews"},
    {"", "create", "authorization.k8s.io", "subjectaccessreviews"},
    {"", kRead, "storage.k8s.io", "csinodes"},
    {"", kRead, "storage.k8s.io", "volumeattachments"},
    {"", kRead, "", "namespaces"},
    {"", kRead, "storage.k8s.io", "csidrivers"},
    {"", kRead, "storage.k8s.io", "csistoragecapacities"},
    {"", kRead, "resource.k8s.io", "deviceclasses"},
    {"", "get list patch update watch", "resource.k8s.io", "resourceclaims"},
    {"", "get list patch update watch", "resource.k8s.io", "resourceclaims/status"},
    {"", "update", "", "pods/finalizers"},
    {"", kRead, "resource.k8s.io", "resourceslices"},
    {"", "create delete", "resource.k8s.io", "resourceclaims"},
    {"", kRead, "resource.k8s.io", "devicetaintrules"},
    {"", "patch update", "resource.k8s.io", "resourceclaims/binding"},
    {"system:kubelet-api-admin", kRead, "", "nodes"},
    {"", "proxy", "", "nodes"},
    {"", "*", "", "nodes/log nodes/metrics nodes/proxy nodes/stats"},
    {"", "*", "", "nodes/configz nodes/healthz nodes/pods"},
    // Skiff's own. metrics-server installs system:aggregated-metrics-reader, so that name stays
    // free.
    {"system:metrics-reader", "get list", "metrics.k8s.io", "nodes pods"},
    {"", "get list", "custom.metrics.k8s.io external.metrics.k8s.io", "*"},
    {"system:monitoring", "get", "",
     "/healthz /healthz/* /livez /livez/* /metrics /metrics/slis /readyz /readyz/*"},
    {"", "get", "", "nodes/metrics"},
    {"system:node", "create", "authentication.k8s.io", "tokenreviews"},
    {"", "create", "authorization.k8s.io", "localsubjectaccessreviews subjectaccessreviews"},
    {"", kRead, "", "services"},
    {"", "create get list watch", "", "nodes"},
    {"", "patch update", "", "nodes/status"},
    {"", "patch update", "", "nodes"},
    {"", "create patch update", " events.k8s.io", "events"},
    {"", kRead, "", "pods"},
    {"", "create delete", "", "pods"},
    {"", "patch update", "", "pods/status"},
    {"", "create", "", "pods/eviction"},
    {"", kRead, "", "configmaps secrets"},
    {"", "get", "", "persistentvolumeclaims persistentvolumes"},
    {"", "get", "", "endpoints"},
    {"", "create get list watch", "certificates.k8s.io", "certificatesigningrequests"},
    {"", "create delete get patch update", "coordination.k8s.io", "leases"},
    {"", "get", "storage.k8s.io", "volumeattachments"},
    {"", "create", "", "serviceaccounts/token"},
    {"", "get patch update", "", "persistentvolumeclaims/status"},
    {"", kRead, "storage.k8s.io", "csidrivers"},
    {"", "create delete get patch update", "storage.k8s.io", "csinodes"},
    {"", kRead, "node.k8s.io", "runtimeclasses"},
    {"", "get", "resource.k8s.io", "resourceclaims"},
    {"", "deletecollection", "resource.k8s.io", "resourceslices"},
    {"", kRead, "certificates.k8s.io", "clustertrustbundles"},
    {"", "get", "", "serviceaccounts"},
    {"", "create get list watch", "certificates.k8s.io", "podcertificaterequests"},
    {"system:node-bootstrapper", "create get list watch", "certificates.k8s.io",
     "certificatesigningrequests"},
    {"system:node-problem-detector", "get", "", "nodes"},
    {"", "patch", "", "nodes/status"},
    {"", "create patch update", " events.k8s.io", "events"},
    {"system:node-proxier", "list watch", "", "endpoints services"},
    {"", kRead, "", "nodes"},
    {"", "create patch update", " events.k8s.io", "events"},
    {"", "list watch", "networking.k8s.io", "servicecidrs"},
    {"", "list watch", "discovery.k8s.io", "endpointslices"},
    {"system:persistent-volume-provisioner", "create delete get list watch", "",
     "persistentvolumes"},
    {"", "get list update watch", "", "persistentvolumeclaims"},
    {"", kRead, "storage.k8s.io", "storageclasses"},
    {"", "watch", "", "events"},
    {"", "create patch update", " events.k8s.io", "events"},
    {"system:public-info-viewer", "get", "", "/healthz /livez /readyz /version /version/"},
    {"system:service-account-issuer-discovery", "get", "",
     "/.well-known/openid-configuration /.well-known/openid-configuration/ "
     "/openid/v1/jwks /openid/v1/jwks/"},
    {"system:volume-scheduler", "get list patch update watch", "", "persistentvolumes"},
    {"", kRead, "storage.k8s.io", "storageclasses"},
    {"", "get list patch update watch", "", "persistentvolumeclaims"},
};

// Who has them from the start. Anonymous clients are told of the cluster's health by the authorizer
// alone.
struct BindingRow {
  const char* role;
  const char* kind;
  const char* subject;
};

constexpr BindingRow kBindings[] = {
    {"cluster-admin", "Group", "system:masters"},
    {"system:basic-user", "Group", "system:authenticated"},
    {"system:cluster-trust-bundle-discovery", "Group", "system:serviceaccounts"},
    {"system:discovery", "Group", "system:authenticated"},
    {"system:kube-controller-manager", "User", "system:kube-controller-manager"},
    {"system:kube-dns", "ServiceAccount", "kube-dns"},
    {"system:kube-scheduler", "User", "system:kube-scheduler"},
    {"system:monitoring", "Group", "system:monitoring"},
    {"system:node-proxier", "User", "system:kube-proxy"},
    {"system:public-info-viewer", "Group", "system:authenticated"},
    {"system:service-account-issuer-discovery", "Group", "system:serviceaccounts"},
    {"system:volume-scheduler", "User", "system:kube-scheduler"},
};

constexpr char kGroup[] = "rbac.authorization.k8s.io";
// A role that is labelled so adds to the role of that name.
constexpr char kAggregateTo[] = "rbac.authorization.k8s.io/aggregate-to-";
constexpr char kAutoUpdate[] = "rbac.authorization.kubernetes.io/autoupdate";
// Extension API servers learn from a ConfigMap whom to trust.
constexpr char kTrustReader[] = "extension-apiserver-authentication-reader";

template <typename T>
std::unique_ptr<T> NamedDefault(const std::string& name) {
  auto out = std::make_unique<T>();
  metav1::ObjectMeta* meta = out->mutable_metadata();
  meta->set_name(name);
  (*meta->mutable_labels())["kubernetes.io/bootstrapping"] = "rbac-defaults";
  (*meta->mutable_annotations())[kAutoUpdate] = "true";
  return out;
}

void AddWords(absl::string_view words, google::protobuf::RepeatedPtrField<std::string>* to) {
  for (const absl::string_view word : absl::StrSplit(words, ' ')) to->Add(std::string(word));
}

void FillRule(const RuleRow& row, rbacv1::PolicyRule* rule) {
  AddWords(row.verbs, rule->mutable_verbs());
  if (absl::StartsWith(row.what, "/")) return AddWords(row.what, rule->mutable_non_resource_urls());
  AddWords(row.groups, rule->mutable_api_groups());
  AddWords(row.what, rule->mutable_resources());
  if (!row.names.empty()) AddWords(row.names, rule->mutable_resource_names());
}

using Roles = std::map<std::string, std::unique_ptr<rbacv1::ClusterRole>>;

Roles RolesWithRules() {
  Roles out;
  rbacv1::ClusterRole* role = nullptr;
  for (const RuleRow& row : kRules) {
    if (!row.role.empty()) {
      std::string name(row.role);
      role = (out[name] = NamedDefault<rbacv1::ClusterRole>(name)).get();
    }
    FillRule(row, role->add_rules());
  }
  return out;
}

// The role `name`, which is made of those that are labelled for it: "system:aggregate-to-NAME", and
// the next lower one, whose rules come first or last, as the controller of such roles finds them.
void Aggregate(const std::string& name, const std::string& lower, Roles* roles) {
  rbacv1::ClusterRole& own = *roles->at("system:aggregate-to-" + name);
  (*own.mutable_metadata()->mutable_labels())[kAggregateTo + name] = "true";
  std::map<std::string, rbacv1::ClusterRole*> parts = {{own.metadata().name(), &own}};
  if (!lower.empty()) {
    rbacv1::ClusterRole& part = *roles->at(lower);
    (*part.mutable_metadata()->mutable_labels())[kAggregateTo + name] = "true";
    parts[lower] = &part;
  }
  auto role = NamedDefault<rbacv1::ClusterRole>(name);
  for (const auto& [part_name, part] : parts) role->mutable_rules()->MergeFrom(part->rules());
  auto* selector = role->mutable_aggregation_rule()->add_cluster_role_selectors();
  (*selector->mutable_match_labels())[kAggregateTo + name] = "true";
  (*roles)[name] = std::move(role);
}

std::unique_ptr<rbacv1::ClusterRole> ClusterAdmin() {
  auto out = NamedDefault<rbacv1::ClusterRole>("cluster-admin");
  FillRule({"", "*", "*", "*", ""}, out->add_rules());
  rbacv1::PolicyRule* paths = out->add_rules();
  paths->add_verbs("*");
  paths->add_non_resource_urls("*");
  return out;
}

void AddSubject(const BindingRow& row, google::protobuf::RepeatedPtrField<rbacv1::Subject>* to) {
  rbacv1::Subject* subject = to->Add();
  subject->set_kind(row.kind);
  subject->set_name(row.subject);
  if (subject->kind() == "ServiceAccount") {
    subject->set_namespace_("kube-system");
  } else {
    subject->set_api_group(kGroup);
  }
}

void Refer(const char* kind, const char* name, rbacv1::RoleRef* role) {
  role->set_api_group(kGroup);
  role->set_kind(kind);
  role->set_name(name);
}

MessagePtr Bound(const BindingRow& row) {
  auto out = NamedDefault<rbacv1::ClusterRoleBinding>(row.role);
  Refer("ClusterRole", row.role, out->mutable_role_ref());
  AddSubject(row, out->mutable_subjects());
  return out;
}

void AddTrustReader(std::vector<MessagePtr>* out) {
  auto role = NamedDefault<rbacv1::Role>(kTrustReader);
  role->mutable_metadata()->set_namespace_("kube-system");
  FillRule({"", kRead, "", "configmaps", "extension-apiserver-authentication"}, role->add_rules());
  out->push_back(std::move(role));
  auto binding = NamedDefault<rbacv1::RoleBinding>(std::string("system::") + kTrustReader);
  binding->mutable_metadata()->set_namespace_("kube-system");
  Refer("Role", kTrustReader, binding->mutable_role_ref());
  for (const char* user : {"system:kube-controller-manager", "system:kube-scheduler"}) {
    AddSubject({kTrustReader, "User", user}, binding->mutable_subjects());
  }
  out->push_back(std::move(binding));
}

}  // namespace

std::vector<MessagePtr> DefaultRoles() {
  Roles roles = RolesWithRules();
  Aggregate("view", "system:metrics-reader", &roles);
  Aggregate("edit", "view", &roles);
  Aggregate("admin", "edit", &roles);
  roles["cluster-admin"] = ClusterAdmin();
  std::vector<MessagePtr> out;
  for (auto& [name, role] : roles) out.push_back(std::move(role));
  for (const BindingRow& row : kBindings) out.push_back(Bound(row));
  AddTrustReader(&out);
  return out;
}

MessagePtr WithMissingRules(const google::protobuf::Message& role,
                            const google::protobuf::Message& wanted) {
  if (role.GetDescriptor() != rbacv1::ClusterRole::descriptor()) return nullptr;
  const auto& now = static_cast<const rbacv1::ClusterRole&>(role);
  const auto& whole = static_cast<const rbacv1::ClusterRole&>(wanted);
  const auto& annotations = now.metadata().annotations();
  const auto kept = annotations.find(kAutoUpdate);
  if (kept != annotations.end() && kept->second == "false") return nullptr;
  if (whole.has_aggregation_rule()) return nullptr;  // Its controller sees to it.
  std::unique_ptr<rbacv1::ClusterRole> out;
  for (const rbacv1::PolicyRule& rule : whole.rules()) {
    const bool there = std::any_of(
        now.rules().begin(), now.rules().end(),
        [&](const rbacv1::PolicyRule& one) { return MessageDifferencer::Equals(one, rule); });
    if (there) continue;
    if (out == nullptr) out = std::make_unique<rbacv1::ClusterRole>(now);
    *out->add_rules() = rule;
  }
  return out;
}

}  // namespace skiff::api
