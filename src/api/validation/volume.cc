#include <set>
#include <string>

#include "absl/strings/match.h"
#include "absl/strings/str_split.h"
#include "api/validation/kinds.h"
#include "api/validation/names.h"
#include "api/validation/pod_certificates.h"

namespace skiff::api {
namespace {

void CheckMode(bool given, int32_t mode, const Path& path, ErrorList* errors) {
  if (given && (mode < 0 || mode > 0777)) {
    errors->Invalid(path, mode, "must be a number between 0 and 0777 (octal), both inclusive");
  }
}

// The path of a file in a volume; ".." with more to it is what its maker keeps for itself.
void CheckFilePath(const std::string& text, const Path& path, ErrorList* errors) {
  CheckLocalPath(text, path, errors);
  if (absl::StartsWith(text, "..") && !absl::StartsWith(text, "../")) {
    errors->Invalid(path, text, "must not start with '..'");
  }
}

template <typename Source>
void CheckItems(const Source& source, const Path& path, ErrorList* errors) {
  for (int i = 0; i < source.items_size(); ++i) {
    const corev1::KeyToPath& item = source.items(i);
    const Path at = (path / "items")[i];
    if (item.key().empty()) errors->Required(at / "key");
    if (item.path().empty()) errors->Required(at / "path");
    CheckFilePath(item.path(), at / "path", errors);
    CheckMode(item.has_mode(), item.mode(), at / "mode", errors);
  }
}

// Kubernetes does not say which of the files it means.
template <typename Source>
void CheckDownwardItems(const Source& source, const Path& path, ErrorList* errors) {
  for (const corev1::DownwardAPIVolumeFile& file : source.items()) {
    if (file.path().empty()) errors->Required(path / "path");
    CheckFilePath(file.path(), path / "path", errors);
    if (file.has_field_ref()) {
      CheckFieldRef(file.field_ref(), true, path / "fieldRef", errors);
      if (file.has_resource_field_ref()) {
        errors->Invalid(path, "resource",
                        "fieldRef and resourceFieldRef can not be specified simultaneously");
      }
    } else if (file.has_resource_field_ref()) {
      CheckResourceFieldRef(file.resource_field_ref(), true, path / "resourceFieldRef", errors);
    } else {
      errors->Required(path, "one of fieldRef and resourceFieldRef is required");
    }
    CheckMode(file.has_mode(), file.mode(), path / "mode", errors);
  }
}

// `path`: of the projected volume.
void CheckToken(const corev1::ServiceAccountTokenProjection& token, const Path& path,
                const Path& source, ErrorList* errors) {
  constexpr int64_t kShortest = 600;
  constexpr int64_t kLongest = int64_t{1} << 32;
  const int64_t seconds = token.expiration_seconds();
  const Path at = source / "expirationSeconds";
  if (seconds < kShortest) {
    errors->Invalid(at, seconds, "may not specify a duration less than 10 minutes");
  }
  if (seconds > kLongest) {
    errors->Invalid(at, seconds, "may not specify a duration larger than 2^32 seconds");
  }
  if (token.path().empty()) {
    errors->Required(path / "path");
  } else {
    CheckFilePath(token.path(), path / "path", errors);
  }
}

// The paths of several sources of one volume must not meet.
class Projection {
 public:
  Projection(const Path& path, ErrorList* errors) : path_(path), errors_(errors) {}

  void Check(const corev1::VolumeProjection& source, const Path& at) {
    if (source.has_secret()) CheckObject(source.secret(), at / "secret");
    if (source.has_config_map()) CheckObject(source.config_map(), at / "configMap");
    if (source.has_downward_api()) {
      CheckDownwardItems(source.downward_api(), at / "downwardAPI", errors_);
      for (const auto& file : source.downward_api().items()) Take(file.path(), file.path());
    }
    if (source.has_service_account_token()) {
      CheckToken(source.service_account_token(), path_, at / "serviceAccountToken", errors_);
    }
    if (source.has_cluster_trust_bundle()) {
      const corev1::ClusterTrustBundleProjection& bundle = source.cluster_trust_bundle();
      const Path own = at / "clusterTrustBundle";
      CheckTrustBundleProjection(bundle, own, errors_);
      if (bundle.path().empty()) errors_->Required(own / "path");
      CheckFile(bundle.path(), own / "path");
    }
    if (source.has_pod_certificate()) {
      const corev1::PodCertificateProjection& certificate = source.pod_certificate();
      const Path own = at / "podCertificate";
      CheckPodCertificateProjection(certificate, own, errors_);
      CheckFile(certificate.credential_bundle_path(), own / "credentialBundlePath");
      CheckFile(certificate.key_path(), own / "keyPath");
      CheckFile(certificate.certificate_chain_path(), own / "certificateChainPath");
    }
    const int sources = int{source.has_secret()} + int{source.has_config_map()} +
                        int{source.has_downward_api()} + int{source.has_service_account_token()} +
                        int{source.has_cluster_trust_bundle()} + int{source.has_pod_certificate()};
    if (sources > 1) errors_->Forbidden(at, "may not specify more than 1 volume type per source");
  }

 private:
  template <typename Source>
  void CheckObject(const Source& source, const Path& at) {
    const std::string& name = source.local_object_reference().name();
    if (name.empty()) errors_->Required(at / "name");
    CheckItems(source, at, errors_);
    for (const corev1::KeyToPath& item : source.items()) Take(item.path(), name);
  }
  void CheckFile(const std::string& file, const Path& at) {
    if (!file.empty()) CheckFilePath(file, at, errors_);
    Take(file, file);
  }
  void Take(const std::string& file, const std::string& value) {
    if (file.empty() || files_.insert(file).second) return;
    errors_->Invalid(path_, value, "conflicting duplicate paths");
  }

  const Path& path_;
  ErrorList* errors_;
  std::set<absl::string_view> files_;
};

void CheckInlineCsi(const corev1::CSIVolumeSource& source, const Path& path, ErrorList* errors) {
  CheckDriverName(source.driver(), path / "driver", errors);
  if (!source.has_node_publish_secret_ref()) return;
  const std::string& secret = source.node_publish_secret_ref().name();
  if (secret.empty()) {
    errors->Required(path / "nodePublishSecretRef" / "name");
  } else {
    errors->InvalidEach(path / "name", secret, CheckDns1123Subdomain(secret));
  }
}

void CheckEphemeral(const corev1::EphemeralVolumeSource& source, const Path& path,
                    ErrorList* errors) {
  const Path claim = path / "volumeClaimTemplate";
  if (!source.has_volume_claim_template()) return errors->Required(claim);
  CheckTemplateMeta(source.volume_claim_template().metadata(), claim / "metadata", errors);
  CheckVolumeClaimSpec(source.volume_claim_template().spec(), claim / "spec", errors);
}

void CheckImage(const corev1::ImageVolumeSource& source, bool in_pod, const Path& path,
                ErrorList* errors) {
  if (in_pod && source.reference().empty()) errors->Required(path / "reference");
  errors->OneOfRequired(path / "pullPolicy", source.pull_policy(),
                        {"Always", "IfNotPresent", "Never"});
}

void CheckSource(const corev1::VolumeSource& source, bool in_pod, const Path& path,
                 ErrorList* errors) {
  if (source.has_empty_dir() && source.empty_dir().has_size_limit()) {
    const auto limit = Quantity::FromProto(source.empty_dir().size_limit());
    if (!limit.ok() || limit->Sign() < 0) {
      errors->Forbidden(path / "emptyDir" / "sizeLimit",
                        "SizeLimit field must be a valid resource quantity");
    }
  }
  if (source.has_host_path()) CheckHostPath(source.host_path(), path / "hostPath", errors);
  if (source.has_secret()) {
    if (source.secret().secret_name().empty()) errors->Required(path / "secret" / "secretName");
    CheckMode(source.secret().has_default_mode(), source.secret().default_mode(),
              path / "secret" / "defaultMode", errors);
    CheckItems(source.secret(), path / "secret", errors);
  }
  if (source.has_config_map()) {
    if (source.config_map().local_object_reference().name().empty()) {
      errors->Required(path / "configMap" / "name");
    }
    CheckMode(source.config_map().has_default_mode(), source.config_map().default_mode(),
              path / "configMap" / "defaultMode", errors);
    CheckItems(source.config_map(), path / "configMap", errors);
  }
  if (source.has_downward_api()) {
    CheckMode(source.downward_api().has_default_mode(), source.downward_api().default_mode(),
              path / "downwardAPI" / "defaultMode", errors);
    CheckDownwardItems(source.downward_api(), path / "downwardAPI", errors);
  }
  if (source.has_projected()) {
    const Path projected = path / "projected";
    CheckMode(source.projected().has_default_mode(), source.projected().default_mode(),
              projected / "defaultMode", errors);
    Projection projection(projected, errors);
    for (int i = 0; i < source.projected().sources_size(); ++i) {
      projection.Check(source.projected().sources(i), (projected / "sources")[i]);
    }
  }
  if (source.has_git_repo()) {
    if (source.git_repo().repository().empty()) {
      errors->Required(path / "gitRepo" / "repository");
    }
    CheckLocalPath(source.git_repo().directory(), path / "gitRepo" / "directory", errors);
  }
  if (source.has_csi()) CheckInlineCsi(source.csi(), path / "csi", errors);
  if (source.has_ephemeral()) CheckEphemeral(source.ephemeral(), path / "ephemeral", errors);
  if (source.has_image()) CheckImage(source.image(), in_pod, path / "image", errors);
  CheckSystemSource(source, path, errors);
  if (source.has_persistent_volume_claim() &&
      source.persistent_volume_claim().claim_name().empty()) {
    errors->Required(path / "persistentVolumeClaim" / "claimName");
  }
}

// A volume is one thing. What else it says it is is not looked into.
void CheckOnlySource(const corev1::VolumeSource& source, bool in_pod, const Path& path,
                     ErrorList* errors) {
  std::vector<const google::protobuf::FieldDescriptor*> sources;
  source.GetReflection()->ListFields(source, &sources);
  if (sources.empty()) errors->Required(path, "must specify a volume type");
  if (sources.size() <= 1) return CheckSource(source, in_pod, path, errors);
  const size_t first = source.has_empty_dir() && source.has_host_path() ? 1 : 0;
  corev1::VolumeSource only = source;
  for (size_t i = 0; i < sources.size(); ++i) {
    if (i == first) continue;
    errors->Forbidden(path / sources[i]->json_name(), "may not specify more than 1 volume type");
    only.GetReflection()->ClearField(&only, sources[i]);
  }
  CheckSource(only, in_pod, path, errors);
}

// The claims that are made for the pod's ephemeral volumes.
std::set<std::string> ClaimsToBeMade(const corev1::PodSpec& spec, const metav1::ObjectMeta* pod) {
  std::set<std::string> out;
  for (const corev1::Volume& volume : spec.volumes()) {
    if (pod != nullptr && volume.volume_source().has_ephemeral()) {
      out.insert(absl::StrCat(pod->name(), "-", volume.name()));
    }
  }
  return out;
}

// The claim that is made for an ephemeral volume bears the names of both.
void CheckClaimName(const std::string& pod, const std::string& volume, const Path& path,
                    ErrorList* errors) {
  if (pod.empty() || volume.empty()) return;
  const std::string claim = absl::StrCat(pod, "-", volume);
  for (const std::string& fault : CheckDns1123Subdomain(claim)) {
    errors->Invalid(path, volume, absl::StrCat("PVC name ", JsonOf(claim), ": ", fault));
  }
}

}  // namespace

void CheckLocalPath(const std::string& text, const Path& path, ErrorList* errors) {
  if (absl::StartsWith(text, "/")) {
    errors->Invalid(path, text, "must be a relative path");
  }
  CheckNoParentSteps(text, path, errors);
}

bool HasParentStep(absl::string_view path) {
  const std::vector<absl::string_view> steps = absl::StrSplit(path, '/');
  return std::find(steps.begin(), steps.end(), "..") != steps.end();
}

void CheckNoParentSteps(const std::string& text, const Path& path, ErrorList* errors) {
  if (HasParentStep(text)) errors->Invalid(path, text, "must not contain '..'");
}

void CheckHostPath(const corev1::HostPathVolumeSource& source, const Path& path,
                   ErrorList* errors) {
  if (source.path().empty()) {
    errors->Required(path / "path");
    return;
  }
  CheckNoParentSteps(source.path(), path / "path", errors);
  errors->OneOf(path / "type", source.type(),
                {"", "BlockDevice", "CharDevice", "Directory", "DirectoryOrCreate", "File",
                 "FileOrCreate", "Socket"});
}

Volumes CheckVolumes(const corev1::PodSpec& spec, const metav1::ObjectMeta* pod, const Path& path,
                     ErrorList* errors) {
  Volumes right;
  const std::set<std::string> to_be_made = ClaimsToBeMade(spec, pod);
  for (int i = 0; i < spec.volumes_size(); ++i) {
    const corev1::Volume& volume = spec.volumes(i);
    const Path at = path[i];
    const size_t before = errors->size();
    const corev1::VolumeSource& source = volume.volume_source();
    CheckOnlySource(source, pod != nullptr, at, errors);
    if (source.has_ephemeral() && pod != nullptr) {
      CheckClaimName(pod->name(), volume.name(), at / "name", errors);
    }
    if (volume.name().empty()) {
      errors->Required(at / "name");
    } else {
      errors->InvalidEach(at / "name", volume.name(), CheckDns1123Label(volume.name()));
    }
    if (right.contains(volume.name())) errors->Duplicate(at / "name", volume.name());
    if (errors->size() == before) right[volume.name()] = &source;
    const std::string& claim = source.persistent_volume_claim().claim_name();
    if (to_be_made.contains(claim)) {
      errors->Invalid(at / "persistentVolumeClaim" / "claimName", claim,
                      "must not reference a PVC that gets created for an ephemeral volume");
    }
  }
  return right;
}

}  // namespace skiff::api
