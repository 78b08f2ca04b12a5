#include "operations/backups/backup_writer.h"

#include "absl/strings/str_join.h"
#include "api/json_value.h"
#include "api/local_path.h"
#include "api/storage.h"
#include "base/elastic_pool.h"
#include "base/read_file.h"
#include "node/containers/container_export.h"
#include "operations/backups/backup_blobs.h"
#include "operations/backups/backup_files.h"
#include "operations/backups/backup_hooks.h"
#include "operations/backups/backup_images.h"
#include "server/control_plane/control_plane.h"
#include "server/membership/member_identity.h"
#include "store/snapshot_file.h"

namespace skiff::operations {
namespace {

class BackupWriter {
 public:
  explicit BackupWriter(const BackupJob& job)
      : job_(job), sources_(job.sources), hooks_(job.sources, job.home, job.cancellation) {
    manifest_.name = job.id.Format();
    if (!job.warning.empty()) manifest_.warnings.push_back(job.warning);
  }

  absl::StatusOr<BackupManifest> Write() {
    SKIFF_RETURN_IF_ERROR(StoreSnapshot());
    SKIFF_RETURN_IF_ERROR(StoreAuthority());
    SKIFF_RETURN_IF_ERROR(StoreBackupBlobs(job_, &manifest_));
    job_.blob_pause->reset();
    const BackupInventory inventory = TakeBackupInventory(job_.state);
    for (const auto& [source, use] : inventory.inline_volumes) {
      manifest_.AddOmission("volume",
                            absl::StrCat("the data of ", source, " (", use, ") is not included"));
    }
    // First, so that a failure here runs no hooks.
    SKIFF_RETURN_IF_ERROR(StoreBackupImages(job_, inventory, &manifest_));
    absl::Status copied = StoreVolumes();
    for (const std::string& pod : hooks_.due()) NoteHook(hooks_.After(pod));
    if (!copied.ok()) {
      manifest_.errors.emplace(manifest_.errors.begin(), copied.message());
      return absl::Status(copied.code(), absl::StrJoin(manifest_.errors, "; "));
    }
    SKIFF_RETURN_IF_ERROR(job_.destination->Put(manifest_.name + "/" + kBackupManifestFile,
                                                BackupTextSource(manifest_.Encode())));
    return manifest_;
  }

 private:
  absl::Status StoreSnapshot() {
    runtime::ByteQueue queue;
    ElasticPool thread(1);
    Executor::Task encode = [&] {
      store::WriteSnapshot(
          job_.state, [&](absl::string_view bytes) { return bytes.empty() || queue.Write(bytes); },
          sources_.keys);
      queue.Close(absl::OkStatus());
    };
    if (!thread.TryRun(&encode)) return absl::ResourceExhaustedError("cannot start a thread");
    absl::Status stored = files_.Store("snapshot", queue.AsSource());
    queue.Abandon();
    return stored;
  }

  absl::Status StoreAuthority() {
    api::JsonValue json = api::JsonValue::Object();
    const absl::StatusOr<server::MemberIdentity> member =
        server::LoadIdentity(job_.home + "/member");
    TlsIdentity authority;
    if (absl::IsNotFound(member.status())) {
      const auto key = ReadFileContents(job_.home + "/pki/ca.key");
      if (key.ok()) {
        authority.key_pem = *key;
        SKIFF_ASSIGN_OR_RETURN(authority.certificate_pem,
                               ReadFileContents(job_.home + "/pki/ca.crt"));
      } else if (!absl::IsNotFound(key.status())) {
        return key.status();
      }
    } else {
      SKIFF_RETURN_IF_ERROR(member.status());
      authority = member->authority;
    }
    json.Member("ofMembers") = api::JsonValue::Bool(member.ok());
    json.Member("certificate") = api::JsonValue::String(authority.certificate_pem);
    json.Member("key") = api::JsonValue::String(authority.key_pem);
    return files_.Store(
        "authority", BackupTextSource(sources_.keys.Encrypt("backup authority", json.ToString())));
  }

  void NoteHook(const absl::Status& status) {
    auto& list = absl::IsNotFound(status) ? manifest_.warnings : manifest_.errors;
    if (!status.ok() && (list.empty() || list.back() != status.message())) {
      list.emplace_back(status.message());
      if (!absl::IsNotFound(status)) ++manifest_.missing["hook"];
    }
  }

  // A pod's hooks run once, around all of its claims.
  absl::Status StoreVolumes() {
    std::map<std::string, std::set<std::string>> pods_of;  // By claim.
    std::map<std::string, int> claims_left;                // By pod.
    ForEachStored<corev1::Pod>(job_.state, [&](const std::string& key, const corev1::Pod& pod) {
      if (!BackupHooks::HasHooks(pod) || pod.status().phase() != "Running") return;
      claims_left[key] = 0;
      for (const corev1::Volume& volume : pod.spec().volumes()) {
        pods_of[pod.metadata().namespace_() + "/" + api::ClaimNameOf(pod, volume)].insert(key);
      }
    });
    // Sorted by their pods, so that no pod waits for the claims of another.
    std::multimap<std::set<std::string>, const corev1::PersistentVolume*> volumes;
    ForEachStored<corev1::PersistentVolume>(
        job_.state, [&](const std::string&, const auto& volume) {
          for (const std::string& pod : volumes.emplace(pods_of[ClaimOf(volume)], &volume)->first) {
            ++claims_left[pod];
          }
        });
    for (const auto& [pod, left] : claims_left) {
      if (left > 0 || job_.cancellation->cancelled()) continue;
      NoteHook(hooks_.Before(pod));
      NoteHook(hooks_.After(pod));
    }
    for (const auto& [pods, volume] : volumes) {
      if (job_.cancellation->cancelled()) break;
      for (const std::string& pod : pods) NoteHook(hooks_.Before(pod));
      SKIFF_RETURN_IF_ERROR(StoreVolume(*volume));
      for (const std::string& pod : pods) {
        if (--claims_left[pod] == 0) NoteHook(hooks_.After(pod));
      }
    }
    return job_.cancellation->cancelled() ? absl::CancelledError("the cluster is stopping")
                                          : absl::OkStatus();
  }

  static std::string ClaimOf(const corev1::PersistentVolume& volume) {
    const auto& claim = volume.spec().claim_ref();
    return claim.name().empty() ? volume.metadata().name()
                                : claim.namespace_() + "/" + claim.name();
  }

  bool IsExcluded(const corev1::PersistentVolume& volume) const {
    const auto& ref = volume.spec().claim_ref();
    const api::ObjectPtr claim = job_.state.Get(
        store::Key(api::ResourceOf<corev1::PersistentVolumeClaim>(), ref.namespace_(), ref.name()));
    const auto excludes = [](const metav1::ObjectMeta& meta) {
      const auto found = meta.annotations().find("backup.skiff.dev/exclude");
      return found != meta.annotations().end() && found->second == "true";
    };
    return excludes(volume.metadata()) ||
           (claim != nullptr && claim->meta().uid() == ref.uid() && excludes(claim->meta()));
  }

  // Fails only if the destination does.
  absl::Status StoreVolume(const corev1::PersistentVolume& volume) {
    BackupVolume& entry = manifest_.volumes.emplace_back();
    entry.claim = ClaimOf(volume);
    entry.state = "skipped";
    const std::string omitted = "the data of claim " + entry.claim + " is not included: ";
    const std::optional<api::LocalPathVolume> local = api::LocalPathOf(volume);
    if (!local || !api::IsLocalPathHandle(local->handle) || !local->shared_directory.empty() ||
        !IsBackupFileName(local->node)) {
      if (!IsExcluded(volume)) {
        manifest_.AddOmission("volume", omitted + "it is no local-path volume of a node");
      }
      return absl::OkStatus();
    }
    entry = {entry.claim, local->handle, local->node,
             local->enforces_size ? api::StorageCapacity(volume).Value() : 0, "empty"};
    if (IsExcluded(volume)) return absl::OkStatus();
    absl::Status unreadable;
    const char* const what =
        entry.enforced_bytes > 0 ? node::kExportSizedVolume : node::kExportVolume;
    SKIFF_RETURN_IF_ERROR(files_.StoreTar(
        entry.file(), ExportFromNode(job_, entry.node, what, entry.handle), &unreadable));
    if (manifest_.files.contains(entry.file())) entry.state = "copied";
    if (unreadable.ok() && entry.state == "empty" &&
        volume.metadata().annotations().contains(api::kLocalPathUsedAnnotation)) {
      unreadable = absl::DataLossError("its directory is missing");
    }
    const api::ObjectPtr now = sources_.control_plane->store().snapshot()->Get(
        store::Key(api::ResourceOf<corev1::PersistentVolume>(), "", volume.metadata().name()));
    if (now == nullptr) {
      entry.state = "skipped";
      manifest_.warnings.push_back(omitted + "it was deleted during the backup");
    } else if (!unreadable.ok()) {
      entry.state = "failed";
      manifest_.AddError("volume",
                         absl::StrCat(omitted, "node ", entry.node, ": ", unreadable.message()));
    }
    return absl::OkStatus();
  }

  const BackupJob& job_;
  const BackupSources& sources_;
  BackupHooks hooks_;
  BackupManifest manifest_;
  BackupFiles files_{job_, &manifest_};
};

}  // namespace

absl::StatusOr<BackupManifest> WriteBackup(const BackupJob& job) {
  return BackupWriter(job).Write();
}

}  // namespace skiff::operations
