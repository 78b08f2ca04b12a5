// What a kind does besides being stored: which parts of an object a client may write on which path,
// and what the server fills in. The generic parts go by the shape of the message (metadata, spec,
// status); a kind with behaviour of its own has a file here.
//
// Threads: any; pure but for the identities that `Env` hands out.
#pragma once

#include <functional>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "api/cluster_network.h"
#include "api/object.h"
#include "api/type_names.h"
#include "apiserver/admission/admission.h"
#include "apiserver/auth/account_tokens.h"
#include "apiserver/auth/user.h"
#include "apiserver/custom/catalogue.h"
#include "store/store.h"

namespace skiff::apiserver {

class ClaimIndex;

// What preparing an object may ask for.
struct Env {
  absl::Time now;
  std::function<std::string()> new_uid;
  std::function<std::string(int length)> name_suffix;
  // The state that the write is prepared against. Set by the planner.
  const store::Snapshot* snapshot = nullptr;
  const AdmissionPlugins* plugins = nullptr;
  const CustomCatalogue* catalogue = nullptr;
  const api::ClusterNetwork* network = nullptr;
  ClaimIndex* claims = nullptr;
  // The version of a custom resource that is written; null of what every cluster has. Set by the
  // planner.
  CustomVersionPtr custom;
  // What webhooks made of its objects in other versions. Null where none is to be asked.
  Conversions* conversions = nullptr;
  // The version in which the client writes, where it is another than is stored; else null. All but
  // who owns which fields is said of the stored one. Set by the planner.
  const api::ResourceInfo* written_as = nullptr;
  bool dry_run = false;
  const User* user = nullptr;  // Who writes. Set by the planner, where nobody is named.
  std::vector<std::string>* warnings = nullptr;  // For them.
  bool warns = false;                            // Whether they read what the object is warned of.
  WebhookCalls* webhooks = nullptr;              // Null: nobody is to be asked.
  std::shared_ptr<const Authorizer> authorizer;  // Who says what they may do.
  std::shared_ptr<const AccountTokens> tokens;   // Who signs those of service accounts.
  bool furnishes = true;                         // New namespaces get what every one has at once.
  // The object's managedFields are what they are to be: it comes from an apply.
  bool owners_settled = false;
  const std::function<absl::Status()>* may_create = nullptr;  // WriteOptions has it.
  // A free cluster IP or node port; kResourceExhausted.
  std::function<absl::StatusOr<std::string>()> allocate_cluster_ip;  // IPv4.
  std::function<absl::StatusOr<std::string>()> allocate_cluster_ipv6;
  std::function<absl::StatusOr<int32_t>()> allocate_node_port;
  // The text that `make` makes, which may be another each time, as signatures are: all plans of one
  // write get the same for the same key.
  std::function<std::string(const std::string& key, absl::FunctionRef<std::string()> make)> once =
      [](const std::string&, absl::FunctionRef<std::string()> make) { return make(); };
};

// Sets the object's defaults; of a custom resource, also takes out what its schema does not know.
void Complete(const Env& env, google::protobuf::Message* object);

// A new object, with its defaults: status reset, system fields set, the kind's own preparation.
void PrepareCreate(const Env& env, google::protobuf::Message* object);
// After admission and the defaults of what it added: what depends on them.
absl::Status FinishCreate(const Env& env, google::protobuf::Message* object);

// `now` replaces `old` on the main path: system fields and status stay as they were, and the
// generation goes up when the spec changes. After defaulting.
absl::Status PrepareUpdate(const Env& env, const google::protobuf::Message& old,
                           google::protobuf::Message* now);

// Whether a write of the status leaves the metadata alone (metav1.ResetObjectMetaForStatus). Of
// most kinds it does not. Whoever counts a quota writes over what others changed meanwhile.
bool KeepsMetaOnStatus(const google::protobuf::Message& object);
// Takes the metadata that a client gives with a status (`given`, which is not to be used again) as
// far as it may change it that way; `into` holds what is there, `before`.
void TakeMeta(const google::protobuf::Message& kind, const metav1::ObjectMeta& before,
              metav1::ObjectMeta* given, metav1::ObjectMeta* into);
// `now` replaces `old` on the status path: the spec stays, and of some kinds the metadata.
void PrepareStatusUpdate(const Env& env, const google::protobuf::Message& old,
                         google::protobuf::Message* now);
// `now` replaces `old` on a certificate request's approval path: all but the metadata and the
// status' conditions stays.
void PrepareApproval(const Env& env, const certificatesv1::CertificateSigningRequest& old,
                     certificatesv1::CertificateSigningRequest* now);

// What is wrong with a new object; with one that replaces `old`, by its main path (or that of a
// part, see KeepRestOfPod) or its status'.
std::vector<api::FieldError> CheckNew(const Env& env, const google::protobuf::Message& object);
std::vector<api::FieldError> CheckChanged(const Env& env, const google::protobuf::Message& now,
                                          const google::protobuf::Message& old,
                                          const std::string& subresource);
std::vector<api::FieldError> CheckStatus(const Env& env, const google::protobuf::Message& now,
                                         const google::protobuf::Message& old);

// Whether its status is written on a path of its own.
bool HasStatusPath(const google::protobuf::Message& object);

// Whether a client sees no difference between them but resourceVersion and the times of owners.
bool SameContent(const google::protobuf::Message& a, const google::protobuf::Message& b);

// A kind's own steps (pod.cc, service.cc).
void PreparePodCreate(const Env& env, corev1::Pod* pod);
void PreparePodStatus(const corev1::Pod& old, corev1::Pod* pod);
// Whether the path writes a part of a pod's spec: "ephemeralcontainers", "resize".
bool IsPartOfPod(const std::string& subresource);
// `now` replaces `old` on that path: of it only that part stays, and who owns its fields.
void KeepRestOfPod(const std::string& subresource, const corev1::Pod& old, corev1::Pod* now);
std::vector<api::FieldError> CheckPartOfPod(const std::string& subresource, const corev1::Pod& now,
                                            const corev1::Pod& old);
std::string QosClassOf(const corev1::PodSpec& spec);
absl::Status FinishServiceCreate(const Env& env, corev1::Service* service);
absl::Status PrepareServiceUpdate(const Env& env, const corev1::Service& old,
                                  corev1::Service* service);
// The addresses and node ports that a service names itself are in range and no other service's.
// kInvalidArgument names the field.
absl::Status CheckServiceClaims(const Env& env, const corev1::Service& service,
                                const corev1::ServiceSpec& had);
// Those, as text.
std::set<std::string> ClaimsOf(const corev1::Service& service);
// job.cc, daemon_set.cc, certificate_request.cc, volume.cc, endpoint_slice.cc, device.cc. `old` is
// null on a create.
void PrepareJob(const Env& env, const batchv1::Job* old, batchv1::Job* job);
void CompleteDaemonSet(appsv1::DaemonSet* set);
void PrepareDaemonSet(const Env& env, const appsv1::DaemonSet* old, appsv1::DaemonSet* now);
void PrepareDaemonSetStatus(const Env& env, const appsv1::DaemonSet& old, appsv1::DaemonSet* now);
void PrepareCertificateRequest(const Env& env, const certificatesv1::CertificateSigningRequest* old,
                               certificatesv1::CertificateSigningRequest* now);
void PrepareCertificateRequestStatus(const Env& env,
                                     const certificatesv1::CertificateSigningRequest& old,
                                     certificatesv1::CertificateSigningRequest* now);
void PreparePersistentVolume(const Env& env, const corev1::PersistentVolume* old,
                             corev1::PersistentVolume* now);
void PreparePersistentVolumeStatus(const Env& env, const corev1::PersistentVolume& old,
                                   corev1::PersistentVolume* now);
void PrepareVolumeClaim(const Env& env, const corev1::PersistentVolumeClaim* old,
                        corev1::PersistentVolumeClaim* now);
void PrepareEndpointSlice(const Env& env, const discoveryv1::EndpointSlice* old,
                          discoveryv1::EndpointSlice* now);
void PrepareDeviceTaintRule(const Env& env, const resourcev1::DeviceTaintRule* old,
                            resourcev1::DeviceTaintRule* now);
void PrepareResourceClaimStatus(const Env& env, const resourcev1::ResourceClaim& old,
                                resourcev1::ResourceClaim* now);
void PrepareResourceSlice(const Env& env, const resourcev1::ResourceSlice* old,
                          resourcev1::ResourceSlice* now);
// device_selectors.cc
std::vector<api::FieldError> CheckDeviceSelectors(const google::protobuf::Message& object);
// account_token.cc: a Secret that is to hold the token of a service account gets it.
void PrepareSecret(const Env& env, const corev1::Secret* old, corev1::Secret* now);
// admission_policy.cc
void PrepareAdmissionPolicy(const Env& env,
                            const admissionregistrationv1::ValidatingAdmissionPolicy* old,
                            admissionregistrationv1::ValidatingAdmissionPolicy* now);
// Of groups and versions that the server answers itself.
void PrepareApiService(const Env& env, const apiregistrationv1::APIService* old,
                       apiregistrationv1::APIService* now);
// custom_resource.cc: objects of custom resources, and what defines them.
void PrepareCustomCreate(const CustomVersion& version, google::protobuf::Message* object);
void PrepareCustomUpdate(const CustomVersion& version, const google::protobuf::Message& old,
                         google::protobuf::Message* now);
void PrepareCustomStatus(google::protobuf::Message* whole, const google::protobuf::Message& now);
// Of custom objects: whether they differ in nothing but metadata and the name of their version.
bool SameMembers(const google::protobuf::Message& a, const google::protobuf::Message& b);
void PrepareCustomDefinition(const Env& env, const apiextensionsv1::CustomResourceDefinition* old,
                             apiextensionsv1::CustomResourceDefinition* now);
// It is to go, and its objects before it.
void PrepareDefinitionDeletion(const Env& env, apiextensionsv1::CustomResourceDefinition* now);
// A claim, or a template of one, asks to administer devices only where its namespace lets it.
// kInvalidArgument names the request.
absl::Status CheckAdminAccess(const Env& env, const google::protobuf::Message& object);

}  // namespace skiff::apiserver
