// What every write passes on its way in: first the steps that may change it, then, after
// validation, the ones that only say yes or no. In order, all of them, for clients over the wire
// and in the process alike. Writes of parts of an object (its status, a binding, an eviction, a
// finalization) pass only the steps that ask for them. If a policy or webhook changes the object,
// those that may change it are run once more.
//
//   Server server(store, &clock, rng, DefaultAdmission({{"NoLatest", nullptr, RefuseLatestTags}}));
//
// Threads: plugins are called from any thread, several at once.
#pragma once

#include <functional>
#include <set>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "api/object.h"
#include "apiserver/auth/authorizer.h"
#include "apiserver/auth/user.h"

namespace skiff::client {
struct Write;
}  // namespace skiff::client

namespace skiff::apiserver {

class Conversions;
struct CustomVersion;
class WebhookCalls;

// What the steps that may change an object know of their first run, and webhooks of each other.
struct AdmissionRound {
  bool second = false;
  bool changed = false;         // By a policy or a webhook.
  std::set<std::string> asked;  // Those that want to hear of later changes; none since.
  std::set<std::string> again;  // Those whom there is something new for.
  api::MessagePtr last;         // The object as webhooks left it; null: nobody cares.

  void AskAgain() { again.merge(std::exchange(asked, {})); }
};

struct AdmissionRequest {
  enum class Operation { kCreate, kUpdate, kDelete, kConnect };
  Operation operation;
  const api::ResourceInfo* resource;
  std::string name_space;
  std::string name;
  std::string subresource;               // "", "scale", "ephemeralcontainers", "resize"
  const google::protobuf::Message* old;  // Null for a create.
  // The current object of that resource, namespace and name; null if there is none, or a webhook is
  // yet to make it over into that version: the plan is void then.
  absl::FunctionRef<api::ObjectPtr(const api::ResourceInfo& resource, absl::string_view name_space,
                                   absl::string_view name)>
      find;
  // Calls `visit` with each object of that resource and namespace ("": of all), by key.
  absl::FunctionRef<void(const api::ResourceInfo& resource, absl::string_view name_space,
                         absl::FunctionRef<void(const api::ObjectPtr&)> visit)>
      list;
  // The served resource of that kind, custom or not; null if there is none.
  absl::FunctionRef<const api::ResourceInfo*(absl::string_view api_version, absl::string_view kind)>
      find_kind;
  const User& user;                    // Who writes.
  const Authorizer& authorizer;        // What they, and others, may do.
  std::vector<std::string>* warnings;  // For them, whatever comes of the write. Never null.
  bool dry_run = false;                // Nothing will be stored.
  // Of a custom resource, the version that is written; else null.
  const CustomVersion* custom = nullptr;
  // Whoever creates it leaves the name to the server; `name` is the beginning of it, or what became
  // of that.
  bool name_generated = false;
  WebhookCalls* webhooks = nullptr;  // Null: there are none.
  AdmissionRound* round = nullptr;   // Null: this is no step that may change the object.
  // The version that the client speaks of, if it is not that of `resource`; else null.
  const api::ResourceInfo* written_as = nullptr;
  // Makes that many characters which tell names apart. Null where pods cannot reach the API: they
  // are given nothing for it.
  const std::function<std::string(int length)>* api_volume_suffix = nullptr;
  // Of a custom resource whose objects a webhook makes over, what it said; else null.
  Conversions* conversions = nullptr;
  // What is asked for, as far as it is told: who writes, how long a pod has to end. Its object may
  // have been taken out. Null where a stream is opened.
  const client::Write* write = nullptr;

  const api::ResourceInfo& asked() const { return written_as != nullptr ? *written_as : *resource; }
};

// Either function may be empty. An error refuses the write; Kubernetes answers api::Forbidden, with
// the plugin's reason.
struct AdmissionPlugin {
  std::string name;
  // Fills in or changes the object: creates and updates only. With `all_paths`, also what `check`
  // sees then; the object of a delete is null.
  std::function<absl::Status(const AdmissionRequest& request, google::protobuf::Message* object)>
      mutate;
  // Sees what will be stored; for a delete, null.
  std::function<absl::Status(const AdmissionRequest& request,
                             const google::protobuf::Message* object)>
      check;
  // Whether `check` sees writes of parts, too, and streams that are opened. `object` is then what
  // was sent: a Binding, an Eviction, PodExecOptions; for a status or a finalization the whole
  // object.
  bool all_paths = false;
};
using AdmissionPlugins = std::vector<AdmissionPlugin>;

// NamespaceLifecycle, LimitRanger, ServiceAccount, PodSecurity, RuntimeClass, Priority,
// DefaultTolerationSeconds, PodTopologyLabels, DefaultStorageClass, PersistentVolumeClaimResize,
// StorageObjectInUseProtection, DefaultIngressClass, CertificateApproval, CertificateSigning,
// CertificateSubjectRestriction, then `own`, then MutatingAdmissionPolicy,
// MutatingAdmissionWebhook, ValidatingAdmissionPolicy and ValidatingAdmissionWebhook: as
// Kubernetes' plugins of these names. NodeRestriction follows ServiceAccount. Among them
// RoleGrants, which is no plugin there, but always checked.
AdmissionPlugins DefaultAdmission(AdmissionPlugins own = {});

// The first error of the plugins, in their order. AwaitWebhooks(), see webhook_calls.h: the plan
// must wait.
absl::Status Mutate(const AdmissionPlugins& plugins, const AdmissionRequest& request,
                    google::protobuf::Message* object);
// By those that see all paths. `object`: null for a delete.
absl::Status MutatePart(const AdmissionPlugins& plugins, const AdmissionRequest& request,
                        google::protobuf::Message* object);
absl::Status Check(const AdmissionPlugins& plugins, const AdmissionRequest& request,
                   const google::protobuf::Message* object);
// Of those that see all paths.
absl::Status CheckPart(const AdmissionPlugins& plugins, const AdmissionRequest& request,
                       const google::protobuf::Message& object);

// The plugins themselves.
absl::Status KeepSystemNamespaces(const AdmissionRequest& request,
                                  const google::protobuf::Message* object);
absl::Status AdmitLimits(const AdmissionRequest& request, google::protobuf::Message* object);
absl::Status CheckLimits(const AdmissionRequest& request, const google::protobuf::Message* object);
absl::Status AdmitServiceAccount(const AdmissionRequest& request,
                                 google::protobuf::Message* object);
absl::Status CheckPodSecurity(const AdmissionRequest& request,
                              const google::protobuf::Message* object);
absl::Status AdmitRuntimeClass(const AdmissionRequest& request, google::protobuf::Message* object);
absl::Status CheckOverhead(const AdmissionRequest& request,
                           const google::protobuf::Message* object);
absl::Status AdmitPriority(const AdmissionRequest& request, google::protobuf::Message* object);
// There is one class at most for pods that name none.
absl::Status CheckDefaultPriority(const AdmissionRequest& request,
                                  const google::protobuf::Message* object);
absl::Status AdmitTolerations(const AdmissionRequest& request, google::protobuf::Message* object);
absl::Status AdmitTopologyLabels(const AdmissionRequest& request,
                                 google::protobuf::Message* object);
absl::Status AdmitStorageClass(const AdmissionRequest& request, google::protobuf::Message* object);
absl::Status AdmitIngressClass(const AdmissionRequest& request, google::protobuf::Message* object);
absl::Status CheckClaimGrowth(const AdmissionRequest& request,
                              const google::protobuf::Message* object);
absl::Status ProtectUse(const AdmissionRequest& request, google::protobuf::Message* object);
absl::Status CheckCertificateSubject(const AdmissionRequest& request,
                                     const google::protobuf::Message* object);
absl::Status CheckCertificateApproval(const AdmissionRequest& request,
                                      const google::protobuf::Message* object);
absl::Status CheckCertificateSigning(const AdmissionRequest& request,
                                     const google::protobuf::Message* object);
absl::Status CheckRoleGrants(const AdmissionRequest& request,
                             const google::protobuf::Message* object);
// These remember what they have compiled.
AdmissionPlugin ValidatingAdmissionPolicies();
AdmissionPlugin MutatingWebhooks();
AdmissionPlugin ValidatingWebhooks();

}  // namespace skiff::apiserver
