#include "api/validation/pod_certificates.h"

#include <map>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "api/same.h"
#include "api/time.h"
#include "api/validation/names.h"
#include "base/x509.h"

namespace skiff::api {
namespace {

using certificatesv1::ClusterTrustBundle;
using certificatesv1::PodCertificateRequest;

constexpr size_t kMaxTrustBundleBytes = 1 << 20;
constexpr size_t kMaxStubRequestBytes = 10 << 10;
constexpr size_t kMaxChainBytes = 100 << 10;
constexpr size_t kMaxUserAnnotationBytes = 256 << 10;
constexpr size_t kMaxRequestUidBytes = 128;
constexpr int32_t kShortestCertificateSeconds = 3600;
constexpr absl::Duration kRefreshMargin = absl::Minutes(10);
constexpr absl::Duration kIssueSkew = absl::Minutes(5);
constexpr char kOmittedValue[] = "<value omitted>";

int32_t LongestCertificateSeconds(absl::string_view signer) {
  const absl::string_view host = signer.substr(0, signer.find('/'));
  const bool reserved = host == "kubernetes.io" || absl::EndsWith(host, ".kubernetes.io");
  return (reserved ? 1 : 91) * 24 * 3600;
}

Sentences CheckTrustBundleName(const std::string& signer, absl::string_view name) {
  if (signer.empty()) {
    if (!absl::StrContains(name, ':')) return CheckDns1123Subdomain(name);
    return {"ClusterTrustBundle without signer name must not have \":\" in its name"};
  }
  const std::string prefix = absl::StrReplaceAll(signer, {{"/", ":"}}) + ":";
  if (absl::StartsWith(name, prefix)) return CheckDns1123Subdomain(name.substr(prefix.size()));
  return {absl::StrCat("ClusterTrustBundle for signerName ", signer, " must be named with prefix ",
                       prefix)};
}

// Returns "" if the block is a CA certificate.
std::string WhyNoTrustAnchor(const PemBlock& block) {
  if (block.type != kCertificateBlock) return "has bad block type: " + block.type;
  if (block.has_headers) return "has PEM block headers";
  const auto certificate = SummarizeCertificate(block.der);
  if (!certificate.ok()) return "does not parse as X.509";
  return certificate->is_ca ? "" : "does not have the CA bit set";
}

void CheckTrustAnchors(const std::string& pem, ErrorList* errors) {
  const Path path("spec.trustBundle");
  if (pem.size() > kMaxTrustBundleBytes) return errors->TooLong(path, kMaxTrustBundleBytes);
  const auto blocks = DecodePem(pem);
  if (!blocks.ok()) return errors->Invalid(path, kOmittedValue, blocks.status().message());
  if (blocks->empty()) {
    return errors->Invalid(path, kOmittedValue, "at least one trust anchor must be provided");
  }
  std::map<absl::string_view, std::vector<size_t>> positions;
  for (size_t i = 0; i < blocks->size(); ++i) {
    const std::string why = WhyNoTrustAnchor((*blocks)[i]);
    if (why.empty()) {
      positions[(*blocks)[i].der].push_back(i);
    } else {
      errors->Invalid(path, kOmittedValue, absl::StrCat("entry ", i, " ", why));
    }
  }
  for (const auto& [der, indices] : positions) {
    if (indices.size() == 1) continue;
    errors->Invalid(
        path, kOmittedValue,
        absl::StrCat("duplicate trust anchor (indices [", absl::StrJoin(indices, " "), "])"));
  }
}

void CheckUserAnnotations(const Labels& annotations, const Path& path, ErrorList* errors) {
  size_t bytes = 0;
  for (const auto& [key, value] : annotations) {
    const std::string lower = absl::AsciiStrToLower(key);
    errors->InvalidEach(path, lower, CheckQualifiedName(lower));
    if (!absl::StrContains(lower, '/')) {
      errors->Invalid(path, lower, "must be a domain-prefixed key (such as \"acme.io/foo\")");
    }
    bytes += key.size() + value.size();
  }
  if (bytes > kMaxUserAnnotationBytes) errors->TooLong(path, kMaxUserAnnotationBytes);
}

// `noun` begins the names of both fields: "pod" for podName and podUID.
void CheckRequestSubject(const std::string& noun, const std::string& name, const std::string& uid,
                         ErrorList* errors) {
  const Path spec("spec");
  errors->InvalidEach(spec / (noun + "Name"), name, CheckDns1123Subdomain(name));
  if (uid.empty()) errors->Invalid(spec / (noun + "UID"), uid, "must not be empty");
  if (uid.size() > kMaxRequestUidBytes) errors->TooLong(spec / (noun + "UID"), kMaxRequestUidBytes);
}

void CheckStubRequest(const std::string& der, ErrorList* errors) {
  using Algorithm = Pkcs10Summary::Algorithm;
  const Path path("spec.stubPKCS10Request");
  if (der.empty()) return errors->Required(path);
  if (der.size() > kMaxStubRequestBytes) return errors->TooLong(path, kMaxStubRequestBytes);
  const auto request = SummarizeRequest(der);
  if (!request.ok()) return errors->Invalid(path, kOmittedValue, "must be a valid PKCS#10 CSR");
  const std::string& curve = request->curve;
  if (request->algorithm == Algorithm::kOther) {
    errors->Invalid(path, kOmittedValue,
                    "unknown public key type; supported types are Ed25519, ECDSA, and RSA");
  } else if (request->algorithm == Algorithm::kEcdsa && curve != "P-256" && curve != "P-384" &&
             curve != "P-521") {
    errors->Invalid(path, "curve " + curve,
                    "elliptic public keys must use curve P256, P384, or P521");
  } else if (request->algorithm == Algorithm::kRsa && request->bits != 3072 &&
             request->bits != 4096) {
    errors->Invalid(path, absl::StrCat(request->bits, "-bit modulus"),
                    "RSA keys must have modulus size 3072 or 4096");
  } else if (!request->signature_valid) {
    errors->Invalid(path, kOmittedValue, "invalid signature");
  }
}

void CheckRequestConditions(const PodCertificateRequest& request, ErrorList* errors) {
  const Path path("status.conditions");
  const auto& conditions = request.status().conditions();
  for (int i = 0; i < conditions.size(); ++i) {
    errors->OneOf(path[i] / "type", conditions[i].type(), {"Issued", "Denied", "Failed"});
    errors->OneOf(path[i] / "status", conditions[i].status(), {"True"});
    if (i == 0) continue;
    errors->Invalid(path[i] / "type", conditions[i].type(),
                    R"(There may be at most one condition with type "Issued", "Denied", or )"
                    R"("Failed")");
  }
  CheckConditions(conditions, path, errors);
}

// Returns the leaf. The error is the detail of the field's error.
absl::StatusOr<X509Summary> LeafOfChain(const std::string& pem) {
  const auto blocks = DecodePem(pem);
  if (!blocks.ok()) return blocks.status();
  if (blocks->empty()) {
    return absl::InvalidArgumentError(
        "issued certificate chain must contain at least one certificate");
  }
  for (const PemBlock& block : *blocks) {
    if (block.type != kCertificateBlock) {
      return absl::InvalidArgumentError(
          "issued certificate chain must consist entirely of CERTIFICATE PEM blocks");
    }
    if (SummarizeCertificate(block.der).ok()) continue;
    return absl::InvalidArgumentError(
        absl::StrCat(&block == &blocks->front() ? "leaf" : "intermediate",
                     " certificate does not parse as valid X.509"));
  }
  return SummarizeCertificate(blocks->front().der);
}

void CheckLeafNames(const X509Summary& leaf, const Path& path, ErrorList* errors) {
  for (const std::string& name : leaf.dns_names) {
    if (name.empty()) {
      errors->Invalid(path, name, "leaf certificate should not contain empty DNSName");
    } else if (absl::StrContains(name, "..")) {
      errors->Invalid(path, name, "leaf certificate's DNSName should not contain '..'");
    } else if (name.front() == '.' || name.back() == '.') {
      errors->Invalid(path, name, "leaf certificate's DNSName should not start or end with '.'");
    }
  }
  for (const std::string& address : leaf.email_addresses) {
    const size_t at = address.rfind('@');
    if (at != std::string::npos && at > 0 && at + 1 < address.size()) continue;
    errors->Invalid(path, address, "leaf certificate should not contain invalid EmailAddress");
  }
}

void CheckLeafTimes(const PodCertificateRequest& request, const X509Summary& leaf,
                    ErrorList* errors) {
  const auto& status = request.status();
  const Path path("status");
  const auto check_copy = [&](const char* field, const char* name, bool present,
                              const metav1::Time& given, absl::Time encoded) {
    if (!present) {
      errors->Required(path / field, "must be present and consistent with the issued certificate");
    } else if (ToAbsl(given) != encoded) {
      errors->Invalid(
          path / field, api::FormatTime(ToAbsl(given)),
          absl::StrCat("must be set to the ", name, " time encoded in the leaf certificate"));
    }
  };
  check_copy("notBefore", "NotBefore", status.has_not_before(), status.not_before(),
             leaf.not_before);
  check_copy("notAfter", "NotAfter", status.has_not_after(), status.not_after(), leaf.not_after);
  const int64_t seconds = absl::ToInt64Seconds(leaf.not_after - leaf.not_before);
  const int32_t longest = request.spec().max_expiration_seconds();
  if (seconds < kShortestCertificateSeconds) {
    errors->Invalid(path / "certificateChain", seconds,
                    "leaf certificate lifetime must be >= 1 hour");
  } else if (seconds > longest) {
    errors->Invalid(path / "certificateChain", seconds,
                    absl::StrCat("leaf certificate lifetime must be <= spec.maxExpirationSeconds (",
                                 longest, ")"));
  }
  const absl::Time refresh = ToAbsl(status.begin_refresh_at());
  if (!status.has_begin_refresh_at()) {
    errors->Required(path / "beginRefreshAt",
                     "must be present and in the range [notbefore+10min, notafter-10min]");
  } else if (refresh < leaf.not_before + kRefreshMargin) {
    errors->Invalid(path / "beginRefreshAt", api::FormatTime(refresh),
                    "must be at least 10 minutes after status.notBefore");
  } else if (refresh > leaf.not_after - kRefreshMargin) {
    errors->Invalid(path / "beginRefreshAt", api::FormatTime(refresh),
                    "must be at least 10 minutes before status.notAfter");
  }
}

void CheckIssuedCertificate(const PodCertificateRequest& request, ErrorList* errors) {
  const Path path("status.certificateChain");
  const std::string& chain = request.status().certificate_chain();
  if (chain.size() > kMaxChainBytes) return errors->TooLong(path, kMaxChainBytes);
  const auto leaf = LeafOfChain(chain);
  if (!leaf.ok()) return errors->Invalid(path, kOmittedValue, leaf.status().message());
  CheckLeafNames(*leaf, path, errors);
  const auto stub = SummarizeRequest(request.spec().stub_pkcs10_request());
  if (!stub.ok() || stub->public_key != leaf->public_key) {
    errors->Invalid(path, kOmittedValue,
                    "leaf certificate was not issued to the requested public key");
  }
  CheckLeafTimes(request, *leaf, errors);
}

}  // namespace

void CheckTrustBundle(const ClusterTrustBundle& bundle, ErrorList* errors) {
  const std::string& signer = bundle.spec().signer_name();
  const std::string& name = bundle.metadata().name();
  if (!name.empty()) {
    errors->InvalidEach(Path("metadata.name"), name, CheckTrustBundleName(signer, name));
  }
  if (!signer.empty()) CheckSignerName(signer, Path("spec.signerName"), errors);
  CheckTrustAnchors(bundle.spec().trust_bundle(), errors);
}

void CheckTrustBundleUpdate(const ClusterTrustBundle& now, const ClusterTrustBundle& old,
                            ErrorList* errors) {
  errors->Immutable(Path("spec.signerName"), now.spec().signer_name(),
                    now.spec().signer_name() == old.spec().signer_name());
  if (now.spec().trust_bundle() != old.spec().trust_bundle()) {
    CheckTrustAnchors(now.spec().trust_bundle(), errors);
  }
}

void CheckPodCertificateRequest(const PodCertificateRequest& request, ErrorList* errors) {
  const auto& spec = request.spec();
  const Path path("spec");
  CheckSignerName(spec.signer_name(), path / "signerName", errors);
  CheckUserAnnotations(spec.unverified_user_annotations(), path / "unverifiedUserAnnotations",
                       errors);
  CheckRequestSubject("pod", spec.pod_name(), spec.pod_uid(), errors);
  CheckRequestSubject("serviceAccount", spec.service_account_name(), spec.service_account_uid(),
                      errors);
  CheckRequestSubject("node", spec.node_name(), spec.node_uid(), errors);
  const int32_t seconds = spec.max_expiration_seconds();
  const int32_t longest = LongestCertificateSeconds(spec.signer_name());
  if (seconds < kShortestCertificateSeconds || seconds > longest) {
    errors->Invalid(
        path / "maxExpirationSeconds", seconds,
        absl::StrCat("must be in the range [", kShortestCertificateSeconds, ", ", longest, "]"));
  }
  CheckStubRequest(spec.stub_pkcs10_request(), errors);
}

void CheckPodCertificateRequestUpdate(const PodCertificateRequest& now,
                                      const PodCertificateRequest& old, ErrorList* errors) {
  errors->Immutable(Path("spec"), now.spec(), LooksSame(now.spec(), old.spec()));
}

void CheckPodCertificateRequestStatus(const PodCertificateRequest& now,
                                      const PodCertificateRequest& old, ErrorList* errors) {
  const auto& status = now.status();
  const size_t before = errors->size();
  CheckRequestConditions(now, errors);
  if (errors->size() > before || LooksSame(status, old.status())) return;
  const Path path("status");
  if (!old.status().conditions().empty()) {
    errors->Invalid(path, kOmittedValue,
                    "immutable after PodCertificateRequest is issued, denied, or failed");
  } else if (status.conditions().empty()) {
    errors->Invalid(path, kOmittedValue,
                    R"(status is immutable unless transitioning to "Issued", "Denied", or )"
                    R"("Failed")");
  } else if (status.conditions(0).type() == "Issued") {
    CheckIssuedCertificate(now, errors);
  } else if (!status.certificate_chain().empty() || status.has_not_before() ||
             status.has_not_after() || status.has_begin_refresh_at()) {
    errors->Invalid(path, kOmittedValue,
                    "non-condition status fields must be empty when denying or failing the "
                    "PodCertificateRequest");
  }
}

std::vector<FieldError> ValidateIssueTime(const google::protobuf::Message& now,
                                          const google::protobuf::Message& old, absl::Time time) {
  if (now.GetDescriptor() != PodCertificateRequest::descriptor()) return {};
  const auto& status = static_cast<const PodCertificateRequest&>(now).status();
  const bool decided =
      !static_cast<const PodCertificateRequest&>(old).status().conditions().empty();
  const absl::Time begins = ToAbsl(status.not_before());
  if (decided || !status.has_not_before() || absl::AbsDuration(begins - time) < kIssueSkew) {
    return {};
  }
  ErrorList errors;
  errors.Invalid(Path("status.notBefore"), api::FormatTime(begins),
                 "must be set to within 5 minutes of kube-apiserver's current time");
  return std::move(errors).Take();
}

void CheckTrustBundleProjection(const corev1::ClusterTrustBundleProjection& source,
                                const Path& path, ErrorList* errors) {
  if (source.has_name() && source.has_signer_name()) {
    errors->Invalid(path, source, "only one of name and signerName may be used");
  } else if (source.has_signer_name()) {
    CheckSignerName(source.signer_name(), path / "signerName", errors);
    CheckLabelSelector(source.label_selector(), path / "labelSelector", errors);
  } else if (!source.has_name()) {
    errors->Required(path, "either name or signerName must be specified");
  } else {
    const std::string& name = source.name();
    if (name.empty()) errors->Required(path / "name", "must be a valid object name");
    const size_t colon = name.rfind(':');
    const std::string signer =
        colon == std::string::npos ? "" : absl::StrReplaceAll(name.substr(0, colon), {{":", "/"}});
    for (const std::string& fault : CheckTrustBundleName(signer, name)) {
      errors->Invalid(path / "name", name, "not a valid clustertrustbundlename: " + fault);
    }
    if (source.has_label_selector()) {
      errors->Invalid(path / "labelSelector", source.label_selector(),
                      "labelSelector must be unset if name is specified");
    }
  }
}

void CheckPodCertificateProjection(const corev1::PodCertificateProjection& source, const Path& path,
                                   ErrorList* errors) {
  CheckSignerName(source.signer_name(), path / "signerName", errors);
  CheckUserAnnotations(source.user_annotations(), path / "userAnnotations", errors);
  errors->OneOf(path / "keyType", source.key_type(),
                {"RSA3072", "RSA4096", "ECDSAP256", "ECDSAP384", "ECDSAP521", "ED25519"});
  const int32_t seconds = source.max_expiration_seconds();
  const int32_t longest = LongestCertificateSeconds(source.signer_name());
  if (source.has_max_expiration_seconds() && seconds < kShortestCertificateSeconds) {
    errors->Invalid(
        path / "maxExpirationSeconds", seconds,
        absl::StrCat("if provided, maxExpirationSeconds must be >= ", kShortestCertificateSeconds));
  } else if (seconds > longest) {
    errors->Invalid(path / "maxExpirationSeconds", seconds,
                    absl::StrCat("if provided, maxExpirationSeconds must be <= ", longest));
  }
  if (source.credential_bundle_path().empty() && source.key_path().empty() &&
      source.certificate_chain_path().empty()) {
    errors->Required(
        path, "specify at least one of credentialBundlePath, keyPath, and certificateChainPath");
  }
}

}  // namespace skiff::api
