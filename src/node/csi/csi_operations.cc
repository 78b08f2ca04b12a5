#include "node/csi/csi_operations.h"

#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "api/csi.h"
#include "api/pod_resources.h"
#include "base/status.h"
#include "node/csi/claim_expansion.h"
#include "node/csi/csi_source.h"
#include "node/volumes/host_paths.h"
#include "node/volumes/sized_volume.h"
#include "node/volumes/storage_volumes.h"
#include "runtime/file_tree.h"

namespace skiff::node {
namespace {

constexpr char kCsiWaitPayload[] = "skiff/csi-wait";

std::string PathForDriver(const CsiJob& job, const std::string& relative) {
  return (job.driver.sees_standard_paths ? kKubeletDir : job.kubelet_dir) + relative;
}

bool IsStagedVolume(const CsiJob& job) { return job.driver.stages && !job.mount.is_inline(); }

std::string CsiParentOf(const std::string& path) { return path.substr(0, path.rfind('/')); }

// Does not look into a mount that is already there, whose file system may not respond.
absl::Status MakeCsiDirectories(const CsiJob& job, const std::string& relative) {
  if (relative.empty()) return absl::OkStatus();
  SKIFF_RETURN_IF_ERROR(MakeCsiDirectories(job, CsiParentOf(relative)));
  const std::string path = job.kubelet_dir + relative;
  return mkdir(path.c_str(), 0750) == 0 || errno == EEXIST ? absl::OkStatus()
                                                           : ErrnoStatus(errno, "create " + path);
}

// Returns the publish context that the attacher has stored.
absl::StatusOr<CsiStrings> CheckCsiAttachment(const CsiJob& job, const CsiSource& source) {
  if (job.mount.is_inline() || !source.settings.attach_required()) return CsiStrings();
  const std::string name = api::CsiAttachmentName(source.csi(), job.node_name);
  const auto object = job.calls->Get(api::ResourceOf<storagev1::VolumeAttachment>(), "", name);
  // The node authorizer denies a worker an attachment that does not exist.
  if (absl::IsNotFound(object.status()) || absl::IsPermissionDenied(object.status())) {
    return CsiWait("the volume is not attached to this node yet");
  }
  if (!object.ok()) return object.status();
  const auto& status = (*object)->As<storagev1::VolumeAttachment>().status();
  if ((*object)->meta().has_deletion_timestamp()) {
    return CsiWait(absl::StrCat("VolumeAttachment ", name, " is still being detached"));
  }
  if (status.attached()) return status.attachment_metadata();
  return CsiWait(absl::StrCat("VolumeAttachment ", name, " is not attached: ",
                              status.has_attach_error()
                                  ? status.attach_error().message()
                                  : "check that the driver's external-attacher runs, or create a "
                                    "CSIDriver with attachRequired: false"));
}

absl::Status StageCsiVolume(const CsiJob& job, const CsiSource& source,
                            const csi::PublishRequest& publish) {
  csi::StageRequest request;
  request.set_volume_id(job.mount.handle);
  *request.mutable_publish_context() = publish.publish_context();
  request.set_staging_target_path(publish.staging_target_path());
  *request.mutable_volume_capability() = publish.volume_capability();
  *request.mutable_volume_context() = source.csi().volume_attributes();
  SKIFF_RETURN_IF_ERROR(
      FetchCsiSecret(job, source.csi().node_stage_secret_ref(), request.mutable_secrets()));
  SKIFF_RETURN_IF_ERROR(MakeCsiDirectories(job, job.mount.StagingPath()));
  return job.calls->CallDriver(job.driver.socket, "NodeStageVolume", request);
}

absl::Status EnsureCsiRecord(const CsiJob& job, CsiProgress* progress) {
  if (!progress->recorded) SKIFF_RETURN_IF_ERROR(WriteCsiRecord(job.state_dir, job.mount));
  progress->recorded = true;
  return absl::OkStatus();
}

absl::Status CallNodeExpand(const CsiJob& job, const CsiSource& source, int64_t bytes,
                            CsiProgress* progress) {
  SKIFF_RETURN_IF_ERROR(progress->expansion_rejection);
  if (job.mount.is_built_in()) {
    return GrowSizedVolume(absl::StrCat(LocalPathDir(job.state_dir), "/", job.mount.handle), bytes);
  }
  if (!job.driver.expands) {
    return absl::FailedPreconditionError("the driver lacks the node capability EXPAND_VOLUME");
  }
  csi::ExpandRequest request;
  request.set_volume_id(job.mount.handle);
  request.set_volume_path(PathForDriver(job, job.mount.TargetPath()));
  request.mutable_capacity_range()->set_required_bytes(bytes);
  if (IsStagedVolume(job)) {
    request.set_staging_target_path(PathForDriver(job, job.mount.StagingPath()));
  }
  *request.mutable_volume_capability() = CsiCapabilityOf(job, source);
  SKIFF_RETURN_IF_ERROR(
      FetchCsiSecret(job, source.csi().node_expand_secret_ref(), request.mutable_secrets()));
  absl::Status result = job.calls->CallDriver(job.driver.socket, "NodeExpandVolume", request);
  // The CSI specification forbids a retry after these two codes.
  if (absl::IsFailedPrecondition(result) || absl::IsUnimplemented(result)) {
    result = absl::Status(
        result.code(),
        absl::StrCat(result.message(), "; the node tries again when a new pod mounts the volume"));
    progress->expansion_rejection = result;
  }
  return result;
}

absl::Status LinkCsiDevice(const CsiJob& job) {
  SKIFF_RETURN_IF_ERROR(MakeCsiDirectories(job, CsiParentOf(job.mount.DeviceLinkPath())));
  const std::string link = job.kubelet_dir + job.mount.DeviceLinkPath();
  const std::string device = PathForDriver(job, job.mount.TargetPath());
  return symlink(device.c_str(), link.c_str()) == 0 || errno == EEXIST
             ? absl::OkStatus()
             : ErrnoStatus(errno, "create " + link);
}

// Removes the path, and up to `parents` directories above it if they are empty.
absl::Status RemoveCsiPath(std::string path, int parents) {
  if (remove(path.c_str()) != 0 && errno != ENOENT) return ErrnoStatus(errno, "remove " + path);
  for (int i = 0; i < parents; ++i) {
    path = CsiParentOf(path);
    rmdir(path.c_str());
  }
  return absl::OkStatus();
}

// Calls NodeUnpublishVolume or NodeUnstageVolume. Then calls RemoveCsiPath.
absl::Status UndoCsiStep(const CsiJob& job, const char* method, const std::string& relative,
                         int parents) {
  csi::UndoRequest request;
  request.set_volume_id(job.mount.handle);
  request.set_path(PathForDriver(job, relative));
  const absl::Status undone = job.calls->CallDriver(job.driver.socket, method, request);
  // A volume that does not exist must not keep its pod for ever, unless something is mounted.
  if (!undone.ok() && !absl::IsNotFound(undone)) return undone;
  const std::string path = job.kubelet_dir + relative;
  if (runtime::IsMountRoot(path)) {
    if (!undone.ok()) return undone;
    return absl::FailedPreconditionError(
        absl::StrCat(method, " succeeded, but ", path, " is still mounted"));
  }
  return Annotate(RemoveCsiPath(path, parents), absl::StrCat("after ", method));
}

}  // namespace

absl::Status CsiWait(absl::string_view message) {
  absl::Status status = absl::UnavailableError(message);
  status.SetPayload(kCsiWaitPayload, absl::Cord());
  return status;
}

bool IsCsiWait(const absl::Status& status) {
  return status.GetPayload(kCsiWaitPayload).has_value();
}

absl::Status PublishCsiMount(const CsiJob& job, CsiProgress* progress) {
  if (job.mount.is_built_in()) {
    // The record only resumes expansion after a restart, so a full disk need not stop the pod.
    EnsureCsiRecord(job, progress).IgnoreError();
    progress->published = true;
    return absl::OkStatus();
  }
  SKIFF_ASSIGN_OR_RETURN(const CsiSource source, FetchCsiSource(job));
  // The scheduler enforces this too, but a pod with a nodeName bypasses it.
  if (job.shared && !progress->recorded &&
      absl::c_linear_search(source.volume.access_modes(), "ReadWriteOncePod")) {
    return absl::FailedPreconditionError(
        "volume uses the ReadWriteOncePod access mode and is already in use by another pod");
  }
  csi::PublishRequest request;
  SKIFF_ASSIGN_OR_RETURN(*request.mutable_publish_context(), CheckCsiAttachment(job, source));
  request.set_volume_id(job.mount.handle);
  request.set_target_path(PathForDriver(job, job.mount.TargetPath()));
  *request.mutable_volume_capability() = CsiCapabilityOf(job, source);
  request.set_readonly(source.read_only);
  *request.mutable_volume_context() = source.csi().volume_attributes();
  SKIFF_RETURN_IF_ERROR(
      FetchCsiSecret(job, source.csi().node_publish_secret_ref(), request.mutable_secrets()));
  SKIFF_RETURN_IF_ERROR(AddCsiPodContext(job, source, &request));
  SKIFF_RETURN_IF_ERROR(EnsureCsiRecord(job, progress));
  if (IsStagedVolume(job)) {
    request.set_staging_target_path(PathForDriver(job, job.mount.StagingPath()));
    if (!job.staged) SKIFF_RETURN_IF_ERROR(StageCsiVolume(job, source, request));
  }
  SKIFF_RETURN_IF_ERROR(MakeCsiDirectories(job, CsiParentOf(job.mount.TargetPath())));
  SKIFF_RETURN_IF_ERROR(job.calls->CallDriver(job.driver.socket, "NodePublishVolume", request));
  // If the driver's mount has not reached the node, the pod would write to the node's own disk.
  const std::string target = job.kubelet_dir + job.mount.TargetPath();
  if (!runtime::IsMountRoot(target) && !job.mount.is_inline() &&
      (access(target.c_str(), F_OK) != 0 || rmdir(target.c_str()) == 0)) {
    return absl::FailedPreconditionError(
        absl::StrCat("NodePublishVolume succeeded, but nothing is mounted at ", target,
                     ": the driver must "
                     "mount ",
                     kKubeletDir, "/pods with mountPropagation: Bidirectional"));
  }
  if (job.mount.block) SKIFF_RETURN_IF_ERROR(LinkCsiDevice(job));
  progress->published = true;
  progress->needs_fs_group = CsiNeedsFsGroup(job, source);
  progress->republishes = source.settings.requires_republish();
  return absl::OkStatus();
}

absl::StatusOr<api::ObjectPtr> ExpandCsiMount(const CsiJob& job, CsiProgress* progress) {
  if (job.mount.is_inline()) return api::ObjectPtr();
  SKIFF_ASSIGN_OR_RETURN(const api::ObjectPtr object,
                         job.calls->Get(api::ResourceOf<corev1::PersistentVolumeClaim>(),
                                        job.pod->meta().namespace_(), job.mount.claim));
  const auto& claim = object->As<corev1::PersistentVolumeClaim>();
  const bool awaited = AwaitsNodeExpansion(claim);
  if (!awaited && !(job.driver.expands && WasExpandedElsewhere(claim, progress->capacity_bytes))) {
    progress->capacity_bytes = ClaimCapacityBytes(claim);
    return api::ObjectPtr();
  }
  // The volume is read after the claim, so it has at least the size that the claim waits for.
  SKIFF_ASSIGN_OR_RETURN(const CsiSource source, FetchCsiSource(job));
  if (source.read_only && !job.mount.is_built_in()) return api::ObjectPtr();
  const api::Quantity size = api::AmountsOf(source.volume.capacity())["storage"];
  const absl::Status result = CallNodeExpand(job, source, size.Value(), progress);
  // An infeasible size is not tried again, even if another node has reached it.
  if (result.ok() || (!awaited && IsExpansionInfeasible(result)))
    progress->capacity_bytes = size.Value();
  absl::StatusOr<api::ObjectPtr> written = api::ObjectPtr();
  if (awaited) {
    auto changed = object->CopyAs<corev1::PersistentVolumeClaim>();
    RecordExpansion(result, size, job.clock->Now(), changed->mutable_status());
    written = job.calls->Commit(client::Write::Update(std::move(changed), "status"));
  }
  // After a rejection, only a failed write of the claim is retried.
  if (!result.ok() && (written.ok() || progress->expansion_rejection.ok())) return result;
  return written;
}

absl::Status TearDownCsiMount(const CsiJob& job) {
  const CsiMount& mount = job.mount;
  if (mount.block)
    SKIFF_RETURN_IF_ERROR(RemoveCsiPath(job.kubelet_dir + mount.DeviceLinkPath(), 3));
  if (!mount.is_built_in()) {
    SKIFF_RETURN_IF_ERROR(
        UndoCsiStep(job, "NodeUnpublishVolume", mount.TargetPath(), mount.block ? 1 : 4));
  }
  if (IsStagedVolume(job) && !job.shared) {
    SKIFF_RETURN_IF_ERROR(
        UndoCsiStep(job, "NodeUnstageVolume", mount.StagingPath(), mount.block ? 0 : 1));
  }
  return RemoveCsiRecord(job.state_dir, mount);
}

}  // namespace skiff::node
