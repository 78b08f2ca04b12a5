#include "apiserver/admission/node_restriction.h"

#include <set>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "api/errors.h"
#include "api/service_sleep.h"
#include "api/storage.h"
#include "api/validation/addresses.h"
#include "apiserver/admission/run_output_check.h"
#include "apiserver/auth/node_identity.h"
#include "client/run_data.h"
#include "client/run_protocol.h"
#include "google/protobuf/util/message_differencer.h"
#include "k8s.io/api/authentication/v1/generated.pb.h"
#include "k8s.io/api/certificates/v1/generated.pb.h"
#include "k8s.io/api/storage/v1/generated.pb.h"

namespace skiff::apiserver {
namespace {

template <typename List>
bool AreEqualLists(const List& a, const List& b) {
  return std::equal(a.begin(), a.end(), b.begin(), b.end(), [](const auto& x, const auto& y) {
    return google::protobuf::util::MessageDifferencer::Equivalent(x, y);
  });
}

// Returns a label that differs between the two and for which `allowed` is false, or "".
std::string ForbiddenLabelChange(const metav1::ObjectMeta& old, const metav1::ObjectMeta& now,
                                 bool (*allowed)(absl::string_view key)) {
  for (const auto& [one, other] : {std::pair(&old, &now), std::pair(&now, &old)}) {
    for (const auto& [key, value] : one->labels()) {
      const auto found = other->labels().find(key);
      const bool same = found != other->labels().end() && found->second == value;
      if (!same && !allowed(key)) return key;
    }
  }
  return "";
}

// Each method returns why the node may not do the write, or "".
class NodeWriteCheck {
 public:
  NodeWriteCheck(const AdmissionRequest& request, const NodeIdentity& node)
      : request_(request), node_(node) {}

  std::string Of(const google::protobuf::Message* object) const {
    const api::ResourceInfo* resource = request_.resource;
    if (request_.operation == AdmissionRequest::Operation::kConnect) return "";
    if (resource == &api::ResourceOf<corev1::Node>()) {
      return OfNode(static_cast<const corev1::Node*>(object));
    }
    if (resource == &api::ResourceOf<corev1::Pod>()) return OfPod(object);
    if (resource == &api::ResourceOf<corev1::Secret>()) {
      return CheckRunOutputSecret(request_, node_.name, object);
    }
    if (resource == &api::ResourceOf<storagev1::CSINode>()) {
      return request_.name == node_.name ? "" : "can only access the CSINode with its own name";
    }
    if (resource == &api::ResourceOf<corev1::PersistentVolumeClaim>()) return OfClaim(object);
    if (resource == &api::ResourceOf<coordinationv1::Lease>()) {
      const bool own = request_.name_space == "kube-node-lease" && request_.name == node_.name;
      const bool report = request_.name_space == api::kActivityNamespace &&
                          request_.name == api::ActivityLeaseName(node_.name);
      return own || report ? "" : "can only access the lease with its own name in kube-node-lease";
    }
    if (resource == &api::ResourceOf<corev1::ServiceAccount>() && request_.subresource == "token") {
      return OfToken(static_cast<const authenticationv1::TokenRequest&>(*object));
    }
    if (resource == &api::ResourceOf<certificatesv1::PodCertificateRequest>()) {
      if (request_.operation != AdmissionRequest::Operation::kCreate) {
        return "can only create PodCertificateRequests";
      }
      return OfPodCertificate(
          static_cast<const certificatesv1::PodCertificateRequest&>(*object).spec());
    }
    return "";
  }

 private:
  std::string OfNode(const corev1::Node* now) const {
    if (request_.name != node_.name) {
      return absl::StrCat("is not allowed to modify node \"", request_.name, "\"");
    }
    if (now == nullptr) return "";
    const auto& old = request_.old == nullptr ? corev1::Node::default_instance()
                                              : static_cast<const corev1::Node&>(*request_.old);
    const std::string label =
        ForbiddenLabelChange(old.metadata(), now->metadata(), NodeMaySetLabel);
    if (!label.empty()) return absl::StrCat("is not allowed to set the label \"", label, "\"");
    // A status update cannot change the spec, whatever the node sends.
    if (request_.subresource.empty()) {
      // Other nodes route a pod CIDR to the node that has it.
      if (old.spec().pod_cidr() != now->spec().pod_cidr() ||
          old.spec().pod_cidrs_size() != now->spec().pod_cidrs_size()) {
        return "is not allowed to choose its pod CIDR";
      }
      if (request_.old != nullptr && !AreEqualLists(old.spec().taints(), now->spec().taints())) {
        return "is not allowed to modify taints";
      }
    } else if (!old.status().node_info().kubelet_version().empty() &&
               now->status().node_info().kubelet_version().empty()) {
      // A Node without it counts as a failed join, which the worker may delete with its taints.
      return "is not allowed to clear its kubelet version";
    }
    if (!AreEqualLists(old.metadata().owner_references(), now->metadata().owner_references())) {
      return "is not allowed to modify ownerReferences";
    }
    const std::set<std::string> had = RoutableInternalIps(old);
    for (const std::string& address : RoutableInternalIps(*now)) {
      std::string why = had.contains(address) ? "" : OfNewAddress(address);
      if (!why.empty()) return why;
    }
    return "";
  }

  // A dual-stack Node has one in each family. They are returned in canonical form.
  static std::set<std::string> RoutableInternalIps(const corev1::Node& node) {
    std::set<std::string> out;
    for (const corev1::NodeAddress& address : node.status().addresses()) {
      const auto ip = api::IpAddress::ParseLoosely(address.address());
      if (address.type() != "InternalIP" || !ip) continue;
      std::string text = ip->ToString();
      if (!text.starts_with("127.") && text != "::1") out.insert(std::move(text));
    }
    return out;
  }

  std::string OfNewAddress(const std::string& address) const {
    std::string why;
    request_.list(api::ResourceOf<corev1::Node>(), "", [&](const api::ObjectPtr& other) {
      if (other->meta().name() == node_.name) return;
      if (!RoutableInternalIps(other->As<corev1::Node>()).contains(address)) return;
      why = absl::StrCat("is not allowed to take the address ", address, " of node \"",
                         other->meta().name(), "\"");
    });
    return why;
  }

  bool RunsPod(const api::ObjectPtr& pod) const {
    return pod != nullptr && pod->As<corev1::Pod>().spec().node_name() == node_.name;
  }

  std::string OfPod(const google::protobuf::Message* object) const {
    const bool removes = object == nullptr || request_.subresource == "eviction";
    if (!removes && request_.subresource != "status") {
      return "can only update the status of pods, delete them or evict them";
    }
    const api::ObjectPtr pod =
        request_.find(*request_.resource, request_.name_space, request_.name);
    if (!RunsPod(pod)) return "can only modify pods with spec.nodeName set to itself";
    if (removes) return "";
    // These decide which blobs and Secrets the node may read and create.
    for (const char* key : {client::kRunDataAnnotation, client::kRunInputsAnnotation,
                            client::kRunOutputsAnnotation}) {
      if (api::AnnotationValue(pod->meta(), key) ==
          api::AnnotationValue(*api::MetaOf(*object), key))
        continue;
      return absl::StrCat("cannot update the annotation ", key, " through pod status");
    }
    const std::string label = ForbiddenLabelChange(pod->meta(), *api::MetaOf(*object),
                                                   [](absl::string_view) { return false; });
    return label.empty() ? "" : "cannot update labels through pod status";
  }

  std::string OfClaim(const google::protobuf::Message* object) const {
    if (object == nullptr || request_.old == nullptr || request_.subresource != "status") {
      return "can only update the status of persistent volume claims";
    }
    const auto without_expansion = [](const google::protobuf::Message& message) {
      auto claim = static_cast<const corev1::PersistentVolumeClaim&>(message);
      claim.clear_spec();  // A status update cannot change it.
      claim.mutable_metadata()->clear_resource_version();
      claim.mutable_metadata()->clear_managed_fields();
      claim.mutable_status()->clear_capacity();
      claim.mutable_status()->clear_conditions();
      claim.mutable_status()->clear_allocated_resources();
      claim.mutable_status()->clear_allocated_resource_statuses();
      return claim;
    };
    return google::protobuf::util::MessageDifferencer::Equivalent(without_expansion(*request_.old),
                                                                  without_expansion(*object))
               ? ""
               : "can only update a claim's capacity, conditions and allocated resources";
  }

  std::string OfToken(const authenticationv1::TokenRequest& token) const {
    const auto& bound = token.spec().bound_object_ref();
    if (bound.kind() != "Pod" || bound.api_version() != "v1" || bound.u_id().empty()) {
      return "can only request tokens that are bound to a pod by its UID";
    }
    const api::ObjectPtr pod =
        request_.find(api::ResourceOf<corev1::Pod>(), request_.name_space, bound.name());
    return RunsPod(pod) ? "" : "can only request tokens for its own pods";
  }

  // Signers rely on these fields to identify the workload.
  std::string OfPodCertificate(const certificatesv1::PodCertificateRequestSpec& spec) const {
    const auto has_uid = [](const api::ObjectPtr& object, const std::string& uid) {
      return object != nullptr && object->meta().uid() == uid;
    };
    if (spec.node_name() != node_.name ||
        !has_uid(request_.find(api::ResourceOf<corev1::Node>(), "", node_.name), spec.node_uid())) {
      return "can only request certificates with its own node name and UID";
    }
    const api::ObjectPtr pod =
        request_.find(api::ResourceOf<corev1::Pod>(), request_.name_space, spec.pod_name());
    if (!RunsPod(pod) || !has_uid(pod, spec.pod_uid())) {
      return "can only request certificates for its own pods, by name and UID";
    }
    if (pod->meta().annotations().contains("kubernetes.io/config.mirror")) {
      return "cannot request certificates for mirror pods";
    }
    const corev1::PodSpec& pod_spec = pod->As<corev1::Pod>().spec();
    const api::ObjectPtr account =
        request_.find(api::ResourceOf<corev1::ServiceAccount>(), request_.name_space,
                      pod_spec.service_account_name());
    if (spec.service_account_name() != pod_spec.service_account_name() ||
        !has_uid(account, spec.service_account_uid())) {
      return "can only request certificates with the name and UID of the pod's service account";
    }
    return MayUseSigner(pod_spec, spec.signer_name())
               ? ""
               : "can only request certificates from the signers in the pod's volumes";
  }

  bool MayUseSigner(const corev1::PodSpec& pod, const std::string& signer) const {
    for (const corev1::Volume& volume : pod.volumes()) {
      for (const corev1::VolumeProjection& source : volume.volume_source().projected().sources()) {
        if (source.has_pod_certificate() && source.pod_certificate().signer_name() == signer) {
          return true;
        }
      }
    }
    const std::string resource = absl::StrReplaceAll(signer, {{"/", ":"}});
    Attributes asked;
    asked.user = &request_.user;
    asked.verb = "request-serviceaccounts-podcertificate-signer";
    asked.group = request_.resource->group;
    asked.version = request_.resource->version;
    asked.resource = resource;
    asked.name_space = request_.name_space;
    asked.name = pod.service_account_name();
    return request_.authorizer.Authorize(asked).allowed();
  }

  const AdmissionRequest& request_;
  const NodeIdentity& node_;
};

absl::Status CheckNodeWrite(const AdmissionRequest& request,
                            const google::protobuf::Message* object) {
  const std::optional<NodeIdentity> node = NodeIdentityOf(request.user);
  if (!node) return absl::OkStatus();
  const std::string why = NodeWriteCheck(request, *node).Of(object);
  if (why.empty()) return absl::OkStatus();
  return api::Forbidden(*request.resource, request.name,
                        absl::StrCat("node \"", node->name, "\" ", why));
}

// A Node that a worker writes names the worker's key, also when it registers again after a delete.
absl::Status StampNodeKey(const AdmissionRequest& request, google::protobuf::Message* object) {
  if (object == nullptr || object->GetDescriptor() != corev1::Node::descriptor()) {
    return absl::OkStatus();
  }
  const std::optional<NodeIdentity> node = NodeIdentityOf(request.user);
  if (node && !node->key_id.empty()) {
    (*api::MutableMetaOf(object)->mutable_annotations())[kNodeKeyAnnotation] = node->key_id;
  }
  return absl::OkStatus();
}

}  // namespace

AdmissionPlugin NodeRestriction() {
  return {"NodeRestriction", StampNodeKey, CheckNodeWrite, /*all_paths=*/true};
}

}  // namespace skiff::apiserver
