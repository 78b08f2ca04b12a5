// CertificateSubjectRestriction, CertificateApproval and CertificateSigning: who may become whom.
// Also the plugins of signer_rights.h.
#include <algorithm>

#include "absl/strings/str_cat.h"
#include "api/errors.h"
#include "api/same.h"
#include "apiserver/admission/admission.h"
#include "apiserver/admission/signer_rights.h"
#include "apiserver/auth/authorizer.h"
#include "apiserver/auth/user.h"
#include "base/signing_request.h"
#include "k8s.io/api/certificates/v1/generated.pb.h"

namespace skiff::apiserver {
namespace {

using google::protobuf::Message;
using CertificateRequest = certificatesv1::CertificateSigningRequest;

constexpr char kClientSigner[] = "kubernetes.io/kube-apiserver-client";

const CertificateRequest* RequestIn(const AdmissionRequest& request, absl::string_view subresource,
                                    const Message* object) {
  const bool is_it = object != nullptr && request.subresource == subresource &&
                     object->GetDescriptor() == CertificateRequest::descriptor();
  return is_it ? static_cast<const CertificateRequest*>(object) : nullptr;
}

// A signer is "domain/name"; who may do it for a domain may for each of its names.
absl::Status CheckSigner(const AdmissionRequest& request, const std::string& signer,
                         absl::string_view verb) {
  Attributes asked;
  asked.user = &request.user;
  asked.verb = verb;
  asked.group = "certificates.k8s.io";
  asked.version = "*";
  asked.resource = "signers";
  const std::string domain = absl::StrCat(signer.substr(0, signer.find('/')), "/*");
  for (const std::string& name : {signer, domain}) {
    asked.name = name;
    if (request.authorizer.Authorize(asked).allowed()) return absl::OkStatus();
  }
  return api::Forbidden(
      *request.resource, request.name,
      absl::StrCat("user not permitted to ", verb, verb == "attest" ? " for" : " requests with",
                   " signerName \"", signer, "\""));
}

}  // namespace

absl::Status CheckCertificateSubject(const AdmissionRequest& request, const Message* object) {
  const CertificateRequest* const wanted = RequestIn(request, "", object);
  if (wanted == nullptr || wanted->spec().signer_name() != kClientSigner) return absl::OkStatus();
  const std::vector<std::string> groups = OrganizationsOf(wanted->spec().request());
  if (std::find(groups.begin(), groups.end(), kAdmins) == groups.end()) return absl::OkStatus();
  return api::Forbidden(
      *request.resource, request.name,
      absl::StrCat("use of ", kClientSigner, " signer with ", kAdmins, " group is not allowed"));
}

absl::Status CheckCertificateApproval(const AdmissionRequest& request, const Message* object) {
  if (RequestIn(request, "approval", object) == nullptr) return absl::OkStatus();
  const auto& old = static_cast<const CertificateRequest&>(*request.old);
  return CheckSigner(request, old.spec().signer_name(), "approve");
}

absl::Status CheckCertificateSigning(const AdmissionRequest& request, const Message* object) {
  const CertificateRequest* const now = RequestIn(request, "status", object);
  if (now == nullptr) return absl::OkStatus();
  const auto& old = static_cast<const CertificateRequest&>(*request.old);
  if (api::LooksSame(now->status(), old.status())) return absl::OkStatus();
  return CheckSigner(request, old.spec().signer_name(), "sign");
}

absl::Status CheckTrustBundleAttest(const AdmissionRequest& request, const Message* object) {
  using Bundle = certificatesv1::ClusterTrustBundle;
  if (object == nullptr || object->GetDescriptor() != Bundle::descriptor()) return absl::OkStatus();
  const auto& now = static_cast<const Bundle&>(*object);
  if (now.spec().signer_name().empty()) return absl::OkStatus();
  // Garbage collection and storage migration rewrite bundles without that right. Labels count,
  // because projections select by them.
  const auto* old = static_cast<const Bundle*>(request.old);
  if (old != nullptr && api::LooksSame(now.spec(), old->spec()) &&
      api::SameEntries(now.metadata().labels(), old->metadata().labels()) &&
      api::SameEntries(now.metadata().annotations(), old->metadata().annotations())) {
    return absl::OkStatus();
  }
  return CheckSigner(request, now.spec().signer_name(), "attest");
}

absl::Status CheckPodCertificateSigning(const AdmissionRequest& request, const Message* object) {
  using Request = certificatesv1::PodCertificateRequest;
  if (object == nullptr || request.subresource != "status" ||
      object->GetDescriptor() != Request::descriptor()) {
    return absl::OkStatus();
  }
  const auto& old = static_cast<const Request&>(*request.old);
  if (api::LooksSame(static_cast<const Request&>(*object).status(), old.status())) {
    return absl::OkStatus();
  }
  return CheckSigner(request, old.spec().signer_name(), "sign");
}

}  // namespace skiff::apiserver
