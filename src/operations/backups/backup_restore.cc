#include "operations/backups/backup_restore.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>

#include "absl/strings/numbers.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "api/json_value.h"
#include "base/clock.h"
#include "base/list_directory.h"
#include "base/secret_file.h"
#include "datadir/data_dir_mount.h"
#include "datadir/store_path.h"
#include "datadir/unfinished_restore.h"
#include "node/volumes/storage_volumes.h"
#include "operations/backups/backup_blobs.h"
#include "operations/backups/volume_unpacker.h"
#include "operations/recovery/stopped_data_dir.h"
#include "runtime/file_tree.h"
#include "runtime/image/digest.h"
#include "runtime/image/manifest.h"
#include "runtime/image/staging.h"
#include "runtime/rootless/id_mapping.h"
#include "server/membership/members.h"
#include "store/snapshot_file.h"
#include "worker/nodes/images.h"

namespace skiff::operations {
namespace {

// A sole member adopts the address that it is started with.
constexpr char kRestoredPeerAddress[] = "127.0.0.1:2380";

absl::Status MakeRestoreDirectory(const std::string& path) {
  std::error_code error;
  if (std::filesystem::create_directories(path, error)) chmod(path.c_str(), 0700);
  return error ? ErrnoStatus(error.value(), "create " + path) : absl::OkStatus();
}

class BackupRestore {
 public:
  BackupRestore(BackupDestination* destination, const StoredBackup& backup,
                const RestoreOptions& options)
      : destination_(destination),
        manifest_(backup.manifest),
        options_(options),
        dir_(options.data_dir),
        unfinished_(dir_),
        staging_(unfinished_.staging()) {
    result_.member = options.member.empty() ? backup.id.member : options.member;
  }

  absl::StatusOr<RestoreResult> Run() {
    SKIFF_RETURN_IF_ERROR(ChooseVolumes());
    // A missing directory cannot be locked, so the lock is taken again once it exists.
    SKIFF_RETURN_IF_ERROR(StoppedDataDir::Lock(dir_).status());
    SKIFF_RETURN_IF_ERROR(datadir::CheckDataDirMounted(dir_));
    SKIFF_RETURN_IF_ERROR(MakeRestoreDirectory(dir_));
    SKIFF_ASSIGN_OR_RETURN(const StoppedDataDir lock, StoppedDataDir::Lock(dir_));
    SKIFF_RETURN_IF_ERROR(PrepareDirectory());
    absl::Status status = Stage();
    if (status.ok()) status = Publish();
    if (!status.ok()) {
      RollBack(&status);
      return status;
    }
    SKIFF_RETURN_IF_ERROR(unfinished_.Finish());
    return result_;
  }

 private:
  bool whole() const { return options_.node.empty(); }
  // Returns the volume's path relative to the data directory.
  static std::string PlaceOf(const BackupVolume& volume) {
    return node::LocalPathDir("nodes/" + volume.node) + "/" + volume.handle;
  }
  runtime::ByteSource Open(const std::string& file) const {
    return ReadBackupFile(destination_, manifest_, file);
  }

  // A server's nodes are named after it, and volumes belong to nodes by name.
  absl::Status ChooseVolumes() {
    if (!result_.member.empty()) SKIFF_RETURN_IF_ERROR(server::CheckMemberName(result_.member));
    const std::string prefix = result_.member.empty() ? "node-" : result_.member + "-node-";
    std::set<std::string> elsewhere;
    for (const BackupVolume& volume : manifest_.volumes) {
      if (volume.state != "copied" && volume.state != "empty") continue;
      absl::string_view rest = volume.node;
      uint32_t number = 0;
      if (whole() ? absl::ConsumePrefix(&rest, prefix) && absl::SimpleAtoi(rest, &number)
                  : volume.node == options_.node) {
        volumes_.push_back(volume);
      } else {
        elsewhere.insert(volume.node);
      }
    }
    if (!whole()) {
      if (!volumes_.empty()) return absl::OkStatus();
      return absl::NotFoundError(
          absl::StrCat("it has no volume of node ", options_.node,
                       "; it has those of: ", absl::StrJoin(elsewhere, ", ")));
    }
    for (const std::string& node : elsewhere) {
      result_.warnings.push_back(absl::StrCat(
          "the claims of node ", node, " were not restored here; if its disk is lost, run `skiff ",
          "backup restore --node ", node, "` on its machine"));
    }
    return absl::OkStatus();
  }

  // A directory that had a cluster before the restore can start again. Any other keeps the record,
  // because it would start as a new, empty cluster.
  void RollBack(absl::Status* failure) const {
    absl::Status undone = unfinished_.Undo();
    if (undone.ok() && datadir::HoldsCluster(dir_)) undone = unfinished_.Finish();
    if (undone.ok()) return;
    *failure = absl::Status(
        failure->code(),
        absl::StrCat(failure->message(),
                     "; restored files remain until the restore is repeated: ", undone.message()));
  }

  absl::Status PrepareDirectory() const {
    SKIFF_RETURN_IF_ERROR(unfinished_.Undo());
    if (whole() &&
        (datadir::HoldsCluster(dir_) || !ListDirectory(datadir::StoreOf(dir_)).empty())) {
      return absl::FailedPreconditionError(
          absl::StrCat("data directory ", dir_, " holds a cluster: restore into a new directory, ",
                       "or erase this one with `skiff reset --delete-data`"));
    }
    if (whole()) SKIFF_RETURN_IF_ERROR(CheckStoreIsInside(dir_));
    for (const BackupVolume& volume : volumes_) {
      const std::string path = dir_ + "/" + PlaceOf(volume);
      if (ListDirectory(path).empty()) continue;
      return absl::FailedPreconditionError(
          absl::StrCat(path, " already has data of claim ", volume.claim, ": move it away first"));
    }
    return unfinished_.Begin();
  }

  absl::Status Stage() {
    if (whole()) {
      SKIFF_RETURN_IF_ERROR(ReadAuthority());
      SKIFF_RETURN_IF_ERROR(StageSnapshot());
      SKIFF_RETURN_IF_ERROR(StageBackupBlobs(destination_, manifest_, staging_));
    }
    for (const BackupVolume& volume : volumes_) {
      SKIFF_RETURN_IF_ERROR(Annotate(StageVolume(volume), "claim " + volume.claim));
    }
    return whole() ? LoadImages() : absl::OkStatus();
  }

  absl::Status ReadAuthority() {
    SKIFF_ASSIGN_OR_RETURN(const auto keys, store::SecretKeys::Load(options_.encryption_key_file));
    SKIFF_ASSIGN_OR_RETURN(const std::string stored, ReadWholeSource(Open("authority")));
    const absl::StatusOr<std::string> plain = keys.Decrypt("backup authority", stored);
    SKIFF_RETURN_IF_ERROR(Annotate(plain.status(), "give the cluster's --encryption-key-file"));
    SKIFF_ASSIGN_OR_RETURN(api::JsonValue json, api::JsonValue::Parse(*plain));
    authority_ = {json.TextOf("certificate"), json.TextOf("key")};
    if (!json.is_object() || json.Member("ofMembers").boolean() == result_.member.empty()) {
      authority_ = {};
    }
    if (authority_.key_pem.empty()) {
      result_.warnings.emplace_back("the cluster gets a new CA: workers must join again");
    }
    return absl::OkStatus();
  }

  absl::Status StageSnapshot() const {
    const std::string path = staging_ + "/snapshot";
    const UniqueFd file(open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
    if (!file.valid()) return ErrnoStatus(errno, path);
    for (const runtime::ByteSource source = Open("snapshot");;) {
      SKIFF_ASSIGN_OR_RETURN(const absl::string_view piece, source());
      if (piece.empty()) return store::VerifySnapshot(path).status();
      SKIFF_RETURN_IF_ERROR(runtime::WriteAllTo(file.get(), piece));
    }
  }

  absl::Status StageVolume(const BackupVolume& volume) {
    const std::string dir = staging_ + "/" + volume.handle;
    if (volume.state == "empty") {
      result_.warnings.push_back("claim " + volume.claim + " was excluded or unused, and is empty");
      return CreateEmptyVolume(dir);
    }
    std::vector<std::string> warnings;
    absl::Status status =
        CreateRestoredVolume([&] { return Open(volume.file()); }, dir, volume.enforced_bytes,
                             unfinished_.mount_point(), &warnings);
    for (const std::string& warning : warnings) {
      result_.warnings.push_back("claim " + volume.claim + ": " + warning);
    }
    ++result_.volumes;
    return status;
  }

  absl::Status StageLayer(const std::string& diff_id, const runtime::Staging& staging) const {
    const std::string hex = runtime::DigestHex(diff_id);
    const std::string dir = staging.path() + "/" + hex;
    if (mkdir(dir.c_str(), 0755) != 0) {
      return errno == EEXIST ? absl::OkStatus() : ErrnoStatus(errno, dir);
    }
    SKIFF_ASSIGN_OR_RETURN(const runtime::UnpackedLayer layer,
                           runtime::UnpackLayer(Open("layer-" + hex + ".tar.gz"), dir, nullptr));
    SKIFF_RETURN_IF_ERROR(staging.AddFile(hex + ".size", absl::StrCat(layer.size_bytes)));
    return staging.AddFile(hex + ".implicit",
                           absl::StrJoin(layer.implicit_dirs, std::string(1, '\0')));
  }

  absl::Status LoadImages() {
    SKIFF_ASSIGN_OR_RETURN(const std::string text, ReadWholeSource(Open("images.json")));
    SKIFF_ASSIGN_OR_RETURN(const api::JsonValue list, api::JsonValue::Parse(text));
    if (list.items().empty()) return absl::OkStatus();
    SKIFF_ASSIGN_OR_RETURN(const auto store,
                           worker::OpenImages(std::filesystem::absolute(dir_).string()));
    SKIFF_ASSIGN_OR_RETURN(const auto staging, store->NewStaging());
    std::vector<runtime::NewImage> images;
    for (const api::JsonValue& entry : list.items()) {
      const auto words = [&entry](const char* field) -> std::vector<std::string> {
        return absl::StrSplit(entry.TextOf(field), ' ', absl::SkipEmpty());
      };
      runtime::NewImage& image = images.emplace_back();
      image.config = entry.TextOf("config");
      image.names = words("names");
      image.aliases = words("aliases");
      image.digest = ParseReference(entry.TextOf("digest")).value_or(ImageReference()).digest;
      SKIFF_ASSIGN_OR_RETURN(const runtime::ImageLayers layers,
                             runtime::ParseImageLayers(image.config, words("layers").size()));
      image.diff_ids = layers.diff_ids;
      for (const std::string& diff_id : image.diff_ids) {
        if (!store->HasLayer(diff_id)) SKIFF_RETURN_IF_ERROR(StageLayer(diff_id, *staging));
      }
    }
    result_.images = images.size();
    return store->Commit(*staging, images).status();
  }

  absl::Status Publish() {
    std::vector<std::string> created;
    if (whole()) {
      created = NewBlobPaths(dir_);
      created.insert(created.end(),
                     {"store", store::RestoreInProgress("store"), "member", "network.json"});
    }
    if (!authority_.key_pem.empty() && result_.member.empty()) {
      created.insert(created.end(), {"pki/ca.key", "pki/ca.crt"});
    }
    for (const BackupVolume& volume : volumes_) created.push_back(PlaceOf(volume));
    SKIFF_RETURN_IF_ERROR(unfinished_.WillCreate(created));
    SKIFF_RETURN_IF_ERROR(SyncFileSystemOf(dir_));
    for (const BackupVolume& volume : volumes_) {
      const std::string from = staging_ + "/" + volume.handle;
      const std::string to = dir_ + "/" + PlaceOf(volume);
      SKIFF_RETURN_IF_ERROR(MakeRestoreDirectory(to.substr(0, to.rfind('/'))));
      // Moving a directory takes the right to write to it.
      SKIFF_RETURN_IF_ERROR(runtime::AsFileOwner([&] {
        return rename(from.c_str(), to.c_str()) == 0 ? absl::OkStatus() : ErrnoStatus(errno, to);
      }));
    }
    if (whole()) SKIFF_RETURN_IF_ERROR(PublishBackupBlobs(staging_, dir_));
    SKIFF_RETURN_IF_ERROR(SyncFileSystemOf(dir_));
    if (!whole()) return absl::OkStatus();
    SKIFF_RETURN_IF_ERROR(PublishAuthority());
    std::optional<MemberOptions> member;
    if (!result_.member.empty()) member = {result_.member, kRestoredPeerAddress, "", ""};
    SKIFF_ASSIGN_OR_RETURN(const SnapshotInfo restored,
                           Cluster::RestoreSnapshot(staging_ + "/snapshot", dir_, member));
    result_.objects = restored.objects;
    return absl::OkStatus();
  }

  // The new cluster ID keeps former members out.
  absl::Status PublishAuthority() const {
    if (authority_.key_pem.empty()) return absl::OkStatus();
    if (result_.member.empty()) {
      SKIFF_RETURN_IF_ERROR(WriteSecretFile(dir_ + "/pki/ca.key", authority_.key_pem));
      return WriteSecretFile(dir_ + "/pki/ca.crt", authority_.certificate_pem);
    }
    Rng rng = Rng::FromSystem();
    server::MemberIdentity old;
    old.cluster_id = rng.Next();
    old.authority = authority_;
    SKIFF_ASSIGN_OR_RETURN(server::MemberIdentity made,
                           server::NewMember(old, result_.member, kRestoredPeerAddress, {},
                                             SystemClock().Now(), &rng));
    made.fresh = true;
    return server::SaveIdentity(made, dir_ + "/member");
  }

  BackupDestination* const destination_;
  const BackupManifest& manifest_;
  const RestoreOptions& options_;
  const std::string dir_;
  const datadir::UnfinishedRestore unfinished_;
  const std::string staging_;
  std::vector<BackupVolume> volumes_;
  TlsIdentity authority_;
  RestoreResult result_;
};

}  // namespace

absl::StatusOr<RestoreResult> RestoreBackup(BackupDestination* destination,
                                            const StoredBackup& backup,
                                            const RestoreOptions& options) {
  return BackupRestore(destination, backup, options).Run();
}

absl::Status VerifyBackup(BackupDestination* destination, const BackupManifest& manifest) {
  for (const auto& [file, facts] : manifest.files) {
    SKIFF_RETURN_IF_ERROR(
        runtime::DigestOfSource(ReadBackupFile(destination, manifest, file)).status());
  }
  return absl::OkStatus();
}

}  // namespace skiff::operations
