// The public calls that save and restore the snapshot of a cluster that is not open.
#include <unistd.h>

#include <cerrno>

#include "absl/strings/str_cat.h"
#include "base/clock.h"
#include "base/host_call.h"
#include "base/status.h"
#include "blobs/backup_access.h"
#include "datadir/home.h"
#include "datadir/store_path.h"
#include "operations/recovery/stopped_data_dir.h"
#include "server/membership/datastore.h"
#include "server/membership/member_identity.h"
#include "server/membership/members.h"
#include "server/membership/network_settings.h"
#include "skiff/cluster.h"
#include "store/member_note.h"
#include "store/snapshot_file.h"

namespace skiff {

absl::StatusOr<SnapshotInfo> Cluster::SaveOffline(const std::string& data_dir,
                                                  const std::string& path) {
  return SaveOfflineWith({.data_dir = data_dir}, path);
}

absl::StatusOr<SnapshotInfo> Cluster::SaveOfflineWith(const ClusterOptions& options,
                                                      const std::string& path) {
  SKIFF_ASSIGN_OR_RETURN(const store::SecretKeys keys,
                         store::SecretKeys::Load(options.encryption_key_file));
  SKIFF_ASSIGN_OR_RETURN(const store::SnapshotSummary saved, GuardHostCall([&] {
                           return store::SaveOffline(datadir::StoreOf(options.data_dir), path,
                                                     keys);
                         }));
  return SnapshotInfo{saved.revision, saved.objects, saved.bytes};
}

absl::StatusOr<SnapshotInfo> Cluster::RestoreSnapshotWith(const ClusterOptions& options,
                                                          const std::string& path) {
  if (!options.datastore.endpoints.empty()) {
    return GuardHostCall([&] { return server::RestoreIntoDatastore(path, options); });
  }
  return RestoreSnapshot(path, options.data_dir, options.member);
}

absl::StatusOr<SnapshotInfo> Cluster::RestoreSnapshot(const std::string& path,
                                                      const std::string& data_dir,
                                                      const std::optional<MemberOptions>& member) {
  if (data_dir.empty()) {
    return absl::InvalidArgumentError("data_dir: name the new directory that is to hold it");
  }
  if (datadir::HasStore(data_dir)) {
    return absl::FailedPreconditionError(
        absl::StrCat(data_dir,
                     " is not empty: restore into a new data directory, or keep this one's volumes "
                     "and pods with `skiff snapshot restore --replace`"));
  }
  SKIFF_RETURN_IF_ERROR(server::CheckNotOfDatastore(data_dir));
  raft::MemberId id = 1;
  std::string note;
  std::optional<server::MemberIdentity> identity;
  if (member && !member->token.empty()) {
    return absl::InvalidArgumentError(
        "the member's token: a restored cluster is a new one, which its first member does not "
        "join");
  }
  // This verifies the snapshot before anything is made.
  SKIFF_RETURN_IF_ERROR(GuardHostCall([&] { return server::RestoreNetwork(path, data_dir); }));
  // With a new origin, the restored cluster does not prune the backups of the former one.
  const std::string origin = operations::BackupOriginFileOf(data_dir);
  if (unlink(origin.c_str()) != 0 && errno != ENOENT) return ErrnoStatus(errno, origin);
  // Nor does it delete that one's blobs in a bucket.
  SKIFF_RETURN_IF_ERROR(GuardHostCall([&] { return blobs::MarkRestored(data_dir); }));
  if (member) {
    SKIFF_ASSIGN_OR_RETURN(
        identity, server::IdentifyMember(*member, data_dir, SystemClock().Now(), Logger()));
    id = identity->id;
    note = store::MemberNote(identity->name, identity->address);
  }
  SKIFF_ASSIGN_OR_RETURN(const store::SnapshotSummary restored, GuardHostCall([&] {
                           return store::RestoreSnapshot(path, datadir::StoreOf(data_dir), id,
                                                         note);
                         }));
  if (identity) SKIFF_RETURN_IF_ERROR(server::BeginLife(&*identity, data_dir));
  return SnapshotInfo{restored.revision, restored.objects, restored.bytes};
}

}  // namespace skiff
