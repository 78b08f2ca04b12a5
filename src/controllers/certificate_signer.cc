#include "controllers/certificate_signer.h"

#include <algorithm>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "api/conditions.h"
#include "api/time.h"
#include "base/signing_request.h"
#include "controllers/controllers.h"
#include "k8s.io/api/certificates/v1/generated.pb.h"

namespace skiff::controllers {
namespace {

using Request = certificatesv1::CertificateSigningRequest;

constexpr char kClients[] = "kubernetes.io/kube-apiserver-client";
constexpr char kNodes[] = "kubernetes.io/kube-apiserver-client-kubelet";
constexpr char kSigns[] = "digital signature";
constexpr char kEnciphersKeys[] = "key encipherment";
constexpr absl::Duration kLongest = absl::Hours(24 * 365);
constexpr absl::Duration kShortest = absl::Minutes(10);
// How long a request is kept, as Kubernetes keeps it.
constexpr absl::Duration kUndecided = absl::Hours(24);
constexpr absl::Duration kDecided = absl::Hours(1);
// Clocks differ: it is good from a little earlier on.
constexpr absl::Duration kBackdated = absl::Minutes(5);

bool Holds(const Request& request, const char* type) {
  const auto* condition = api::FindCondition(request.status().conditions(), type);
  return condition != nullptr && condition->status() == "True";
}

bool Has(const Request& request, absl::string_view usage) {
  const auto& usages = request.spec().usages();
  return std::find(usages.begin(), usages.end(), usage) != usages.end();
}

// Why its signer does not sign it; empty if it does.
std::string WhyNot(const Request& request) {
  for (const std::string& usage : request.spec().usages()) {
    if (usage != kSigns && usage != kEnciphersKeys && usage != "client auth") {
      return absl::StrCat("invalid usage for client certificate: ", usage);
    }
  }
  if (!Has(request, "client auth")) {
    return "missing required usage for client certificate: client auth";
  }
  if (request.spec().signer_name() != kNodes) return "";
  if (!Has(request, kSigns)) {
    return "missing required usage for client certificate: digital signature";
  }
  if (HasAlternativeNames(request.spec().request())) {
    return "subject alternative names are not allowed";
  }
  if (OrganizationsOf(request.spec().request()) != std::vector<std::string>{"system:nodes"}) {
    return "subject organization is not system:nodes";
  }
  if (!absl::StartsWith(CommonNameOf(request.spec().request()), "system:node:")) {
    return "subject common name does not begin with system:node:";
  }
  return "";
}

// Why nobody has to approve it; null: somebody has.
const char* WhyApproved(const Request& request, const MayHave& may) {
  const certificatesv1::CertificateSigningRequestSpec& spec = request.spec();
  if (may == nullptr || spec.signer_name() != kNodes || !WhyNot(request).empty()) return nullptr;
  if (spec.username() == CommonNameOf(spec.request()) && may(spec, "selfnodeclient")) {
    return "Auto approving self kubelet client certificate after SubjectAccessReview.";
  }
  return may(spec, "nodeclient")
             ? "Auto approving kubelet client certificate after SubjectAccessReview."
             : nullptr;
}

ClientValidity ValidityOf(const Request& request, absl::Time now) {
  absl::Duration wanted = kLongest;
  if (request.spec().has_expiration_seconds()) {
    wanted = std::clamp(absl::Seconds(request.spec().expiration_seconds()), kShortest, kLongest);
  }
  return {now - kBackdated, now + wanted, Has(request, kEnciphersKeys)};
}

absl::Time EndOf(const Request& request) {
  const absl::Time created = api::ToAbsl(request.metadata().creation_timestamp());
  absl::Time end = created + kUndecided;
  for (const auto& condition : request.status().conditions()) {
    // The approver wrote this time, and its clock may be behind the cluster's.
    end = std::min(end, std::max(created, api::ToAbsl(condition.last_update_time())) + kDecided);
  }
  return end;
}

}  // namespace

Plan ReconcileSigningRequest(const api::ObjectPtr& object, const SignForClient& sign,
                             const MayHave& may, absl::Time now) {
  Plan plan;
  const auto& request = object->As<Request>();
  const absl::Time end = EndOf(request);
  if (now >= end) {
    plan.writes.push_back(client::Write::Delete(*object));
    return plan;
  }
  plan.WakeAt(end);
  const char* const approved =
      Holds(request, "Approved") || Holds(request, "Denied") ? nullptr : WhyApproved(request, may);
  if (approved != nullptr) {
    auto changed = object->CopyAs<Request>();
    api::SetCondition("Approved", "True", "AutoApproved", approved, now,
                      changed->mutable_status()->mutable_conditions());
    plan.writes.push_back(client::Write::Update(std::move(changed), "approval"));
    return plan;
  }
  const std::string& signer = request.spec().signer_name();
  if ((signer != kClients && signer != kNodes) || !Holds(request, "Approved") ||
      Holds(request, "Failed") || !request.status().certificate().empty()) {
    return plan;
  }
  auto changed = object->CopyAs<Request>();
  std::string refusal = WhyNot(request);
  if (refusal.empty()) {
    const auto certificate = sign(request.spec().request(), ValidityOf(request, now));
    if (certificate.ok()) changed->mutable_status()->set_certificate(*certificate);
    refusal = std::string(certificate.status().message());
  }
  if (!refusal.empty()) {
    auto* failed = api::SetCondition("Failed", "True", "SignerValidationFailure", refusal, now,
                                     changed->mutable_status()->mutable_conditions());
    *failed->mutable_last_update_time() = api::MakeTime(now);
  }
  plan.writes.push_back(client::Write::Update(std::move(changed), "status"));
  return plan;
}

void ControllerManager::AddCertificates(SignForClient sign, MayHave may) {
  const api::ResourceInfo& requests = api::ResourceOf<Request>();
  Runner* runner = Add("certificate-controller", [this, &requests, sign = std::move(sign),
                                                  may = std::move(may)](const std::string& key) {
    const api::ObjectPtr request = informers_.Of(requests).Get(key);
    if (request == nullptr) return Plan();
    return ReconcileSigningRequest(request, sign, may, executor_->clock().Now());
  });
  OnOwn(requests, runner);
}

}  // namespace skiff::controllers
