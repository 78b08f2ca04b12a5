#include "operations/backups/claim_lookup.h"

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "api/codec.h"
#include "api/json_value.h"
#include "api/local_path.h"
#include "api/storage.h"
#include "base/list_directory.h"
#include "base/status.h"

namespace skiff::operations {
namespace {

class ClaimLookup {
 public:
  ClaimLookup(ClaimCaller call, const std::pair<std::string, std::string>& claim)
      : call_(call), claim_{"persistentvolumeclaims", claim.first, claim.second} {}

  // A claim without a volume gets one on `node`.
  absl::StatusOr<BackupVolume> Find(const std::string& node) {
    if (claim_.name.empty()) {
      return absl::NotFoundError("the volume had no claim: extract its files instead");
    }
    SKIFF_RETURN_IF_ERROR(CheckUnused());
    SKIFF_ASSIGN_OR_RETURN(const std::string name, Bind(node));
    corev1::PersistentVolume volume;
    SKIFF_RETURN_IF_ERROR(Get({"persistentvolumes", "", name}, &volume));
    const std::optional<api::LocalPathVolume> local = api::LocalPathOf(volume);
    if (!local || !api::IsLocalPathHandle(local->handle) || !local->shared_directory.empty() ||
        !IsBackupFileName(local->node)) {
      return absl::FailedPreconditionError(
          "its volume is not a local-path volume of a node: extract the files with --to");
    }
    return BackupVolume{claim_.name, local->handle, local->node,
                        local->enforces_size ? api::StorageCapacity(volume).Value() : 0, ""};
  }

 private:
  absl::Status Get(const ClaimRequest& request, google::protobuf::Message* out) {
    SKIFF_ASSIGN_OR_RETURN(const std::string json, call_(request));
    return api::DecodeJson(json, out);
  }

  absl::Status CheckUnused() {
    SKIFF_ASSIGN_OR_RETURN(const std::string json, call_({"pods", claim_.name_space}));
    SKIFF_ASSIGN_OR_RETURN(api::JsonValue pods, api::JsonValue::Parse(json));
    for (const api::JsonValue& item : pods.Member("items").items()) {
      corev1::Pod pod;
      SKIFF_RETURN_IF_ERROR(api::DecodeJson(item.ToString(), &pod));
      if (pod.status().phase() == "Succeeded" || pod.status().phase() == "Failed") continue;
      for (const corev1::Volume& volume : pod.spec().volumes()) {
        if (api::ClaimNameOf(pod, volume) != claim_.name) continue;
        return absl::FailedPreconditionError(
            absl::StrCat("pod ", pod.metadata().name(),
                         " uses it: delete the pod or scale its workload to zero"));
      }
    }
    return absl::OkStatus();
  }

  // Returns the name of the claim's volume.
  absl::StatusOr<std::string> Bind(const std::string& node) {
    constexpr int kAttempts = 150;
    for (int attempt = 0; attempt < kAttempts; ++attempt) {
      corev1::PersistentVolumeClaim claim;
      const absl::Status found = Get(claim_, &claim);
      if (absl::IsNotFound(found)) {
        return absl::NotFoundError(
            "the cluster has no such claim: create it first, without its pods");
      }
      SKIFF_RETURN_IF_ERROR(found);
      if (!claim.spec().volume_name().empty()) return claim.spec().volume_name();
      if (!claim.metadata().annotations().contains(api::kSelectedNodeAnnotation)) {
        ClaimRequest patch = claim_;
        patch.merge_patch =
            absl::StrCat(R"({"metadata":{"annotations":{")", api::kSelectedNodeAnnotation,
                         "\":", api::JsonString(node), "}}}");
        SKIFF_RETURN_IF_ERROR(call_(patch).status());
      }
      http::Cancellation().Sleep(absl::Milliseconds(200));
    }
    return absl::DeadlineExceededError("no volume was provisioned for it; see its events");
  }

  const ClaimCaller call_;
  const ClaimRequest claim_;
};

}  // namespace

absl::StatusOr<BackupVolume> FindClaimVolume(const BackupVolume& source,
                                             const std::string& data_dir, ClaimCaller call) {
  const std::vector<std::string> nodes = ListDirectory(data_dir + "/nodes");
  const bool stays = nodes.empty() || absl::c_linear_search(nodes, source.node);
  return ClaimLookup(call, absl::StrSplit(source.claim, '/'))
      .Find(stays ? source.node : *absl::c_min_element(nodes));
}

}  // namespace skiff::operations
