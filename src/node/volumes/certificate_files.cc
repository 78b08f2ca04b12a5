#include "node/volumes/certificate_files.h"

#include <set>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "api/selector.h"
#include "base/status.h"
#include "base/x509.h"
#include "k8s.io/api/certificates/v1/generated.pb.h"

namespace skiff::node {
namespace {

constexpr char kPodCertificatePrefix[] = "podcertificates/";

absl::StatusOr<std::vector<api::ObjectPtr>> SelectTrustBundles(
    const corev1::ClusterTrustBundleProjection& source, const References& references) {
  std::vector<api::ObjectPtr> out;
  if (source.has_name()) {
    const auto found = references.find(kTrustBundlesReference + source.name());
    if (found != references.end() && found->second != nullptr) out.push_back(found->second);
    return out;
  }
  if (!source.has_label_selector()) return out;  // An absent selector matches nothing.
  SKIFF_ASSIGN_OR_RETURN(const api::LabelSelector selector,
                         api::LabelSelector::FromProto(source.label_selector()));
  for (const auto& [name, object] : references) {
    if (object == nullptr || !absl::StartsWith(name, kTrustBundlesReference)) continue;
    const auto& spec = object->As<certificatesv1::ClusterTrustBundle>().spec();
    if (spec.signer_name() == source.signer_name() && selector.Matches(object->meta().labels())) {
      out.push_back(object);
    }
  }
  return out;
}

}  // namespace

absl::StatusOr<std::string> TrustAnchorsFor(const corev1::ClusterTrustBundleProjection& source,
                                            const References& references) {
  if (!references.contains(kTrustBundlesReference)) {
    return absl::NotFoundError("the ClusterTrustBundles could not be read");
  }
  SKIFF_ASSIGN_OR_RETURN(const auto bundles, SelectTrustBundles(source, references));
  if (bundles.empty() && !source.optional()) {
    return absl::NotFoundError(
        source.has_name()
            ? absl::StrCat("clustertrustbundle \"", source.name(), "\" not found")
            : "combination of signerName and labelSelector matched zero ClusterTrustBundles");
  }
  std::string out;
  std::set<std::string> seen;
  for (const api::ObjectPtr& bundle : bundles) {
    SKIFF_ASSIGN_OR_RETURN(
        const std::vector<PemBlock> blocks,
        DecodePem(bundle->As<certificatesv1::ClusterTrustBundle>().spec().trust_bundle()));
    for (const PemBlock& block : blocks) {
      if (seen.insert(block.der).second) out += EncodePem(kCertificateBlock, block.der);
    }
  }
  return out;
}

std::string PodCertificateReference(const std::string& volume, int index) {
  return absl::StrCat(kPodCertificatePrefix, volume, "/", index);
}

bool IsPodCertificateReference(absl::string_view reference) {
  return absl::StartsWith(reference, kPodCertificatePrefix);
}

const corev1::PodCertificateProjection* FindPodCertificate(const corev1::PodSpec& spec,
                                                           const std::string& reference) {
  for (const corev1::Volume& volume : spec.volumes()) {
    const auto& sources = volume.volume_source().projected().sources();
    for (int i = 0; i < sources.size(); ++i) {
      if (sources[i].has_pod_certificate() &&
          PodCertificateReference(volume.name(), i) == reference) {
        return &sources[i].pod_certificate();
      }
    }
  }
  return nullptr;
}

api::ObjectPtr WrapCredential(const absl::StatusOr<PodCredential>& credential) {
  auto secret = std::make_unique<corev1::Secret>();
  auto& data = *secret->mutable_data();
  if (credential.ok()) {
    data["tls.key"] = credential->key_pem;
    data["tls.crt"] = credential->chain_pem;
  } else {
    data["error"] = std::string(credential.status().message());
  }
  return api::Object::Make(std::move(secret));
}

absl::StatusOr<PodCredential> CredentialFor(const std::string& reference,
                                            const References& references) {
  const auto found = references.find(reference);
  if (found == references.end() || found->second == nullptr) {
    return absl::NotFoundError("the pod certificate is not issued yet");
  }
  const auto& data = found->second->As<corev1::Secret>().data();
  if (data.contains("error")) return absl::NotFoundError(data.at("error"));
  return PodCredential{data.at("tls.key"), data.at("tls.crt")};
}

}  // namespace skiff::node
