#include "apiserver/admission/admission.h"

#include <iterator>
#include <utility>

#include "api/errors.h"
#include "apiserver/admission/declared_features.h"
#include "apiserver/admission/idle_services.h"
#include "apiserver/admission/ingress_hosts.h"
#include "apiserver/admission/mutating_policy.h"
#include "apiserver/admission/node_restriction.h"
#include "apiserver/admission/signer_rights.h"
#include "base/sandbox_marks.h"
#include "base/status.h"

namespace skiff::apiserver {
namespace {

absl::Status CheckStopJournal(const AdmissionRequest& request,
                              const google::protobuf::Message* object) {
  if (object == nullptr || request.resource->resource != "secrets" ||
      !request.resource->group.empty()) {
    return absl::OkStatus();
  }
  const auto& secret = static_cast<const corev1::Secret&>(*object);
  if (!secret.metadata().labels().contains(kStopJournalLabel)) return absl::OkStatus();
  Attributes asked;
  asked.user = &request.user;
  asked.verb = "create";
  asked.version = "v1";
  asked.resource = "pods";
  asked.name_space = request.name_space;
  if (request.authorizer.Authorize(asked).allowed()) return absl::OkStatus();
  return api::Forbidden(
      *request.resource, request.name,
      std::string("only a user who may create pods can write the label ") + kStopJournalLabel);
}

}  // namespace

namespace {

// Those that see all paths, or all.
absl::Status MutateOnce(const AdmissionPlugins& plugins, bool part, const AdmissionRequest& request,
                        google::protobuf::Message* object) {
  for (const AdmissionPlugin& plugin : plugins) {
    if (!plugin.mutate || (part && !plugin.all_paths)) continue;
    SKIFF_RETURN_IF_ERROR(plugin.mutate(request, object));
  }
  return absl::OkStatus();
}

// Only webhooks and policies see to it that there is a second time.
absl::Status MutateTwice(const AdmissionPlugins& plugins, bool part,
                         const AdmissionRequest& request, google::protobuf::Message* object) {
  AdmissionRound round;
  AdmissionRequest in_round = request;
  in_round.round = &round;
  SKIFF_RETURN_IF_ERROR(MutateOnce(plugins, part, in_round, object));
  if (!round.changed) return absl::OkStatus();
  round.second = true;
  return MutateOnce(plugins, part, in_round, object);
}

}  // namespace

AdmissionPlugins DefaultAdmission(AdmissionPlugins own) {
  AdmissionPlugins out = {
      {"NamespaceLifecycle", nullptr, KeepSystemNamespaces},
      {"LimitRanger", AdmitLimits, CheckLimits},
      {"ServiceAccount", AdmitServiceAccount, nullptr},
      NodeRestriction(),
      {"PodSecurity", nullptr, CheckPodSecurity},
      {"RuntimeClass", AdmitRuntimeClass, CheckOverhead},
      {"Priority", AdmitPriority, CheckDefaultPriority},
      {"DefaultTolerationSeconds", AdmitTolerations, nullptr},
      {"PodTopologyLabels", AdmitTopologyLabels, nullptr, /*all_paths=*/true},
      {"NodeDeclaredFeatures", nullptr, CheckDeclaredFeatures, /*all_paths=*/true},
      {"DefaultStorageClass", AdmitStorageClass, nullptr},
      {"PersistentVolumeClaimResize", nullptr, CheckClaimGrowth},
      {"StorageObjectInUseProtection", ProtectUse, nullptr},
      {"DefaultIngressClass", AdmitIngressClass, nullptr},
      {"ExclusiveIngressHosts", nullptr, CheckIngressHosts},
      IdleServices(),
      {"CertificateApproval", nullptr, CheckCertificateApproval, /*all_paths=*/true},
      {"CertificateSigning", nullptr, CheckCertificateSigning, /*all_paths=*/true},
      {"PodCertificateSigning", nullptr, CheckPodCertificateSigning, /*all_paths=*/true},
      {"ClusterTrustBundleAttest", nullptr, CheckTrustBundleAttest},
      {"CertificateSubjectRestriction", nullptr, CheckCertificateSubject},
      {"SandboxStopJournal", nullptr, CheckStopJournal},
      {"RoleGrants", nullptr, CheckRoleGrants},
  };
  std::move(own.begin(), own.end(), std::back_inserter(out));
  out.push_back(MutatingAdmissionPolicies());
  out.push_back(MutatingWebhooks());
  out.push_back(ValidatingAdmissionPolicies());
  out.push_back(ValidatingWebhooks());
  return out;
}

absl::Status Mutate(const AdmissionPlugins& plugins, const AdmissionRequest& request,
                    google::protobuf::Message* object) {
  return MutateTwice(plugins, /*part=*/false, request, object);
}

absl::Status MutatePart(const AdmissionPlugins& plugins, const AdmissionRequest& request,
                        google::protobuf::Message* object) {
  return MutateTwice(plugins, /*part=*/true, request, object);
}

absl::Status Check(const AdmissionPlugins& plugins, const AdmissionRequest& request,
                   const google::protobuf::Message* object) {
  for (const AdmissionPlugin& plugin : plugins) {
    if (plugin.check) SKIFF_RETURN_IF_ERROR(plugin.check(request, object));
  }
  return absl::OkStatus();
}

absl::Status CheckPart(const AdmissionPlugins& plugins, const AdmissionRequest& request,
                       const google::protobuf::Message& object) {
  for (const AdmissionPlugin& plugin : plugins) {
    if (plugin.all_paths && plugin.check) SKIFF_RETURN_IF_ERROR(plugin.check(request, &object));
  }
  return absl::OkStatus();
}

// What the cluster itself stands on is not deleted. (That nothing new comes into a namespace which
// is being deleted, the other half of NamespaceLifecycle, is part of the write's transaction: see
// Planner.)
absl::Status KeepSystemNamespaces(const AdmissionRequest& request,
                                  const google::protobuf::Message* object) {
  (void)object;
  if (request.operation != AdmissionRequest::Operation::kDelete ||
      request.resource != &api::ResourceOf<corev1::Namespace>()) {
    return absl::OkStatus();
  }
  for (const char* name : {"default", "kube-system", "kube-public"}) {
    if (request.name == name) {
      return api::Forbidden(*request.resource, name, "this namespace may not be deleted");
    }
  }
  return absl::OkStatus();
}

}  // namespace skiff::apiserver
