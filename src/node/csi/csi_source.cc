#include "node/csi/csi_source.h"

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "api/json_value.h"
#include "api/storage.h"
#include "api/time.h"
#include "base/status.h"
#include "k8s.io/api/authentication/v1/generated.pb.h"
#include "node/volumes/pod_token.h"

namespace skiff::node {
namespace {

constexpr char kCsiContextPrefix[] = "csi.storage.k8s.io/";

corev1::PersistentVolumeSpec InlineCsiSpec(const corev1::Pod& pod, const CsiMount& mount) {
  corev1::PersistentVolumeSpec spec;
  spec.add_access_modes("ReadWriteOnce");
  corev1::CSIPersistentVolumeSource* out = spec.mutable_persistent_volume_source()->mutable_csi();
  for (const corev1::Volume& volume : pod.spec().volumes()) {
    if (volume.name() != mount.name) continue;
    const corev1::CSIVolumeSource& in = volume.volume_source().csi();
    out->set_read_only(in.read_only());
    out->set_fs_type(in.fs_type());
    *out->mutable_volume_attributes() = in.volume_attributes();
    out->mutable_node_publish_secret_ref()->set_name(in.node_publish_secret_ref().name());
    out->mutable_node_publish_secret_ref()->set_namespace_(pod.metadata().namespace_());
  }
  return spec;
}

// Several volumes of a pod may name one claim, which is published once.
bool OnlyReadsClaim(const corev1::Pod& pod, const std::string& claim) {
  return absl::c_all_of(pod.spec().volumes(), [&](const corev1::Volume& volume) {
    return api::ClaimNameOf(pod, volume) != claim ||
           volume.volume_source().persistent_volume_claim().read_only();
  });
}

csi::VolumeCapability::Mode CsiAccessMode(const std::string& mode, const CsiDriver& driver) {
  using Capability = csi::VolumeCapability;
  if (mode == "ReadOnlyMany") return Capability::MULTI_NODE_READER_ONLY;
  if (mode == "ReadWriteMany") return Capability::MULTI_NODE_MULTI_WRITER;
  if (!driver.has_single_node_modes) return Capability::SINGLE_NODE_WRITER;
  return mode == "ReadWriteOncePod" ? Capability::SINGLE_NODE_SINGLE_WRITER
                                    : Capability::SINGLE_NODE_MULTI_WRITER;
}

// Returns a JSON object with a token and its expiry for each audience.
absl::StatusOr<std::string> RequestCsiTokens(const CsiJob& job, const CsiSource& source) {
  api::JsonValue tokens = api::JsonValue::Object();
  for (const storagev1::TokenRequest& wanted : source.settings.token_requests()) {
    corev1::ServiceAccountTokenProjection projection;
    projection.set_audience(wanted.audience());
    projection.set_expiration_seconds(wanted.expiration_seconds());
    const auto response = job.calls->Commit(RequestForToken(*job.pod, TokenReference(projection)));
    if (!response.ok()) return Annotate(response.status(), "request a token for the driver");
    const auto& status = (*response)->As<authenticationv1::TokenRequest>().status();
    api::JsonValue& token = tokens.Member(wanted.audience()) = api::JsonValue::Object();
    token.Member("token") = api::JsonValue::String(status.token());
    token.Member("expirationTimestamp") = api::JsonValue::String(absl::FormatTime(
        "%Y-%m-%dT%H:%M:%SZ", api::ToAbsl(status.expiration_timestamp()), absl::UTCTimeZone()));
  }
  return tokens.ToString();
}

}  // namespace

absl::StatusOr<CsiSource> FetchCsiSource(const CsiJob& job) {
  const auto& pod = job.pod->As<corev1::Pod>();
  CsiSource source;
  if (job.mount.is_inline()) {
    source.volume = InlineCsiSpec(pod, job.mount);
  } else {
    SKIFF_ASSIGN_OR_RETURN(
        const api::ObjectPtr volume,
        job.calls->Get(api::ResourceOf<corev1::PersistentVolume>(), "", job.mount.name));
    source.volume = volume->As<corev1::PersistentVolume>().spec();
    source.read_only = OnlyReadsClaim(pod, job.mount.claim);
  }
  source.read_only = source.read_only || source.csi().read_only();
  if (job.mount.is_built_in()) return source;
  const auto object = job.calls->Get(api::ResourceOf<storagev1::CSIDriver>(), "", job.mount.driver);
  if (object.ok()) {
    source.settings = (*object)->As<storagev1::CSIDriver>().spec();
  } else if (absl::IsNotFound(object.status())) {
    source.settings.set_attach_required(true);
    source.settings.add_volume_lifecycle_modes("Persistent");
  } else {
    return object.status();
  }
  const char* const mode = job.mount.is_inline() ? "Ephemeral" : "Persistent";
  if (!absl::c_linear_search(source.settings.volume_lifecycle_modes(), mode)) {
    return absl::FailedPreconditionError(absl::StrCat("the volume needs a CSIDriver \"",
                                                      job.mount.driver, "\" with ", mode,
                                                      " in spec.volumeLifecycleModes"));
  }
  return source;
}

absl::Status FetchCsiSecret(const CsiJob& job, const corev1::SecretReference& reference,
                            CsiStrings* out) {
  if (reference.name().empty()) return absl::OkStatus();
  const auto secret =
      job.calls->Get(api::ResourceOf<corev1::Secret>(), reference.namespace_(), reference.name());
  if (!secret.ok()) {
    return absl::UnavailableError(absl::StrCat("cannot read the Secret ", reference.namespace_(),
                                               "/", reference.name(), ": ",
                                               secret.status().message()));
  }
  for (const auto& [key, value] : (*secret)->As<corev1::Secret>().data()) (*out)[key] = value;
  return absl::OkStatus();
}

absl::Status AddCsiPodContext(const CsiJob& job, const CsiSource& source,
                              csi::PublishRequest* request) {
  const auto key = [](const char* name) { return absl::StrCat(kCsiContextPrefix, name); };
  const auto& pod = job.pod->As<corev1::Pod>();
  CsiStrings& context = *request->mutable_volume_context();
  if (source.settings.pod_info_on_mount()) {
    context[key("pod.name")] = pod.metadata().name();
    context[key("pod.namespace")] = pod.metadata().namespace_();
    context[key("pod.uid")] = pod.metadata().uid();
    context[key("serviceAccount.name")] = pod.spec().service_account_name();
    context[key("ephemeral")] = job.mount.is_inline() ? "true" : "false";
  }
  if (source.settings.token_requests().empty()) return absl::OkStatus();
  CsiStrings& place =
      source.settings.service_account_token_in_secrets() ? *request->mutable_secrets() : context;
  SKIFF_ASSIGN_OR_RETURN(place[key("serviceAccount.tokens")], RequestCsiTokens(job, source));
  return absl::OkStatus();
}

csi::VolumeCapability CsiCapabilityOf(const CsiJob& job, const CsiSource& source) {
  csi::VolumeCapability capability;
  const auto& modes = source.volume.access_modes();
  capability.mutable_access_mode()->set_mode(
      CsiAccessMode(modes.empty() ? "" : modes[0], job.driver));
  if (job.mount.block) {
    capability.mutable_block();
    return capability;
  }
  csi::VolumeCapability::Mount* mount = capability.mutable_mount();
  mount->set_fs_type(source.csi().fs_type());
  *mount->mutable_mount_flags() = source.volume.mount_options();
  const auto& security = job.pod->As<corev1::Pod>().spec().security_context();
  if (job.driver.applies_mount_group && security.has_fs_group()) {
    mount->set_volume_mount_group(absl::StrCat(security.fs_group()));
  }
  return capability;
}

bool CsiNeedsFsGroup(const CsiJob& job, const CsiSource& source) {
  const std::string& policy = source.settings.fs_group_policy();
  if (job.driver.applies_mount_group || source.read_only || policy == "None") return false;
  if (policy == "File") return true;
  return !source.csi().fs_type().empty() &&
         absl::c_any_of(source.volume.access_modes(), [](const std::string& mode) {
           return mode == "ReadWriteOnce" || mode == "ReadWriteOncePod";
         });
}

}  // namespace skiff::node
