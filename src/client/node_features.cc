#include "client/node_features.h"

#include <algorithm>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "api/container_annotations.h"
#include "api/egress.h"
#include "api/fresh_tmpfs.h"
#include "api/local_path.h"
#include "api/on_demand.h"
#include "api/peer_names.h"
#include "api/pod_isolation.h"
#include "api/storage.h"
#include "base/pod_pause.h"
#include "base/sandbox_changes.h"
#include "base/sandbox_words.h"
#include "client/run_data.h"
#include "client/run_protocol.h"
#include "k8s.io/api/storage/v1/generated.pb.h"

namespace skiff::client {
namespace {

constexpr char kKeepFilesKey[] = "skiff.dev/keep-files";

template <const char*... kKeys>
bool HasAnyAnnotation(const PodWithClaims& subject) {
  const auto& annotations = subject.pod.metadata().annotations();
  return !annotations.empty() && (annotations.contains(kKeys) || ...);
}

template <const char* kKey>
bool HasTrueAnnotation(const PodWithClaims& subject) {
  return api::PodAnnotation(subject.pod, kKey) == "true";
}

bool RunsSandbox(const PodWithClaims& subject) {
  return absl::c_any_of(subject.pod.spec().containers(), [](const corev1::Container& container) {
    return !container.command().empty() && container.command(0) == kSandboxInitWord;
  });
}

bool ResumesSandbox(const PodWithClaims& subject) {
  return HasDataInputs(subject.pod.metadata()) &&
         absl::StrContains(api::PodAnnotation(subject.pod, kRunDataAnnotation),
                           kSandboxChangesPath);
}

bool HasEnforcedSize(const corev1::PersistentVolumeClaim& claim, FindObject find) {
  if (const api::ObjectPtr volume =
          find(api::ResourceOf<corev1::PersistentVolume>(), "", claim.spec().volume_name())) {
    const auto local = api::LocalPathOf(volume->As<corev1::PersistentVolume>());
    return local && local->enforces_size;
  }
  const api::ObjectPtr found =
      find(api::ResourceOf<storagev1::StorageClass>(), "", api::StorageClassNameOf(claim));
  if (found == nullptr) return false;
  const auto& storage_class = found->As<storagev1::StorageClass>();
  const auto value = storage_class.parameters().find(api::kEnforceSizeKey);
  return storage_class.provisioner() == api::kLocalPathDriver &&
         value != storage_class.parameters().end() && value->second == "true";
}

bool HasSizedClaim(const PodWithClaims& subject) {
  return absl::c_any_of(subject.pod.spec().volumes(), [&](const corev1::Volume& volume) {
    const std::string name = api::ClaimNameOf(subject.pod, volume);
    if (name.empty()) return false;
    const api::ObjectPtr claim = subject.find(api::ResourceOf<corev1::PersistentVolumeClaim>(),
                                              subject.pod.metadata().namespace_(), name);
    return claim != nullptr &&
           HasEnforcedSize(claim->As<corev1::PersistentVolumeClaim>(), subject.find);
  });
}

bool IsReadOnlyClaim(const PodWithClaims& subject, const corev1::Volume& volume) {
  if (volume.volume_source().persistent_volume_claim().read_only()) return true;
  const api::ObjectPtr claim =
      subject.find(api::ResourceOf<corev1::PersistentVolumeClaim>(),
                   subject.pod.metadata().namespace_(), api::ClaimNameOf(subject.pod, volume));
  if (claim == nullptr) return false;
  const api::ObjectPtr bound =
      subject.find(api::ResourceOf<corev1::PersistentVolume>(), "",
                   claim->As<corev1::PersistentVolumeClaim>().spec().volume_name());
  return bound != nullptr &&
         bound->As<corev1::PersistentVolume>().spec().persistent_volume_source().csi().read_only();
}

bool HasReadOnlyBlockClaim(const PodWithClaims& subject) {
  const corev1::PodSpec& spec = subject.pod.spec();
  return absl::c_any_of(spec.volumes(), [&](const corev1::Volume& volume) {
    const auto uses_as_device = [&](const corev1::Container& container) {
      return absl::c_any_of(container.volume_devices(),
                            [&](const auto& device) { return device.name() == volume.name(); });
    };
    return (absl::c_any_of(spec.containers(), uses_as_device) ||
            absl::c_any_of(spec.init_containers(), uses_as_device)) &&
           IsReadOnlyClaim(subject, volume);
  });
}

// A name begins with "Skiff" and never changes. A new row does not have the flag kIn02.
constexpr NodeFeature kNodeFeatures[] = {
    {"SkiffNoNetwork", "skiff.dev/network: none",
     [](const PodWithClaims& subject) { return api::HasNoNetwork(subject.pod.metadata()); },
     NodeFeature::kIn02 | NodeFeature::kEvicts},
    {"SkiffStrict", api::kStrictAnnotation, HasTrueAnnotation<api::kStrictAnnotation>,
     NodeFeature::kIn02 | NodeFeature::kEvicts},
    {"SkiffUserNamespaces", "hostUsers: false",
     [](const PodWithClaims& subject) { return api::WantsUserNamespace(subject.pod.spec()); },
     NodeFeature::kIn02 | NodeFeature::kStandard},
    {"SkiffPidsLimit", api::kPidsLimitAnnotation, HasAnyAnnotation<api::kPidsLimitAnnotation>,
     NodeFeature::kIn02},
    {"SkiffNamedUsers", "skiff.dev/user and skiff.dev/groups",
     HasAnyAnnotation<api::kUserAnnotation, api::kGroupsAnnotation>, NodeFeature::kIn02},
    {"SkiffTmpfsOptions", api::kTmpfsOptionsAnnotation,
     HasAnyAnnotation<api::kTmpfsOptionsAnnotation>, NodeFeature::kIn02},
    {"SkiffSandbox", "sandboxes", RunsSandbox, NodeFeature::kIn02},
    {"SkiffRunTimeout", kRunTimeoutAnnotation, HasAnyAnnotation<kRunTimeoutAnnotation>,
     NodeFeature::kIn02},
    {"SkiffRunFiles", "the inputs and outputs of run",
     HasAnyAnnotation<kRunInputsAnnotation, kRunOutputsAnnotation>, NodeFeature::kIn02},
    {"SkiffEnforceSize", "claims with enforceSize", HasSizedClaim, NodeFeature::kIn02},
    {"SkiffKeepFiles", kKeepFilesKey, HasTrueAnnotation<kKeepFilesKey>, NodeFeature::kIn02},
    {"SkiffKeepVolumes", kKeepVolumesAnnotation, HasTrueAnnotation<kKeepVolumesAnnotation>},
    {"SkiffReadOnlyBlock", "read-only block claims", HasReadOnlyBlockClaim, NodeFeature::kStandard},
    {"SkiffSandboxResume", "resuming a sandbox", ResumesSandbox},
    {"SkiffExistingHostPaths", "a path of the node among a sandbox's volumes",
     HasTrueAnnotation<kExistingHostPathsAnnotation>},
    {"SkiffPeerNames", api::kPeerNames, HasAnyAnnotation<api::kPeerNames>},
    {"SkiffFreshTmpfs", api::kFreshTmpfsAnnotation, HasAnyAnnotation<api::kFreshTmpfsAnnotation>},
    {"SkiffOnDemand", "skiff.dev/runs, skiff.dev/ulimits and skiff.dev/log-limits",
     HasAnyAnnotation<api::kRunsAnnotation, api::kUlimitsAnnotation, api::kLogLimitsAnnotation>},
    {"SkiffIdleTimeout", "the idle timeout of a sandbox", HasAnyAnnotation<kIdleTimeoutAnnotation>},
    {kBlobsFeature, "large inputs, uploads and other Jobs' outputs",
     [](const PodWithClaims& subject) { return HasDataInputs(subject.pod.metadata()); }},
    {"SkiffEgress", "egress rules",
     [](const PodWithClaims& subject) { return api::HasEgressRules(subject.pod.metadata()); },
     NodeFeature::kEvicts},
};
static_assert(std::size(kNodeFeatures) <= NodeFeatureSet().size());

NodeFeatureSet FeaturesWhere(absl::FunctionRef<bool(const NodeFeature&)> holds) {
  NodeFeatureSet out;
  for (size_t i = 0; i < std::size(kNodeFeatures); ++i) out[i] = holds(kNodeFeatures[i]);
  return out;
}

}  // namespace

absl::Span<const NodeFeature> NodeFeatures() { return kNodeFeatures; }

void DeclareNodeFeatures(corev1::NodeStatus* status) {
  for (const NodeFeature& feature : kNodeFeatures) status->add_declared_features(feature.name);
  absl::c_sort(*status->mutable_declared_features());
}

bool HasSkiffKubelet(const corev1::Node& node) {
  return absl::StartsWith(node.status().node_info().container_runtime_version(), "skiff://");
}

NodeFeatureSet FeaturesLackedBy(const corev1::Node& node) {
  const std::string& version = node.status().node_info().container_runtime_version();
  // After a downgrade, 0.1.0 leaves the list of the newer kubelet in place.
  if (version == "skiff://0.1.0") return FeaturesWhere([](const NodeFeature&) { return true; });
  const auto& declared = node.status().declared_features();
  int implied = HasSkiffKubelet(node) ? 0 : NodeFeature::kStandard;
  if (version == "skiff://0.2.0" &&
      absl::c_none_of(declared, [](const auto& name) { return absl::StartsWith(name, "Skiff"); })) {
    implied = NodeFeature::kIn02;
  }
  return FeaturesWhere([&](const NodeFeature& feature) {
    return (feature.flags & implied) == 0 && !absl::c_linear_search(declared, feature.name);
  });
}

NodeFeatureSet FeaturesNeededBy(const corev1::Pod& pod, FindObject find) {
  return FeaturesWhere([&](const NodeFeature& feature) { return feature.needed({pod, find}); });
}

NodeFeatureSet FeaturesNeededBy(const corev1::Pod& pod) {
  return FeaturesNeededBy(pod, [](const auto&, auto, auto) { return api::ObjectPtr(); });
}

std::string DescribeLackedFeatures(const std::string& node, NodeFeatureSet features) {
  std::vector<std::string> parts;
  for (size_t i = 0; i < std::size(kNodeFeatures); ++i) {
    if (!features[i]) continue;
    parts.push_back(absl::StrCat(kNodeFeatures[i].name, " (for ", kNodeFeatures[i].request, ")"));
  }
  return absl::StrCat("node \"", node, "\" does not declare that it enforces ",
                      absl::StrJoin(parts, ", "), ": upgrade Skiff there, or use another node");
}

}  // namespace skiff::client
