#include "cluster/operations/backups/backup_writer.h"

#include "absl/strings/str_join.h"
#include "api/json_value.h"
#include "api/local_path.h"
#include "api/storage.h"
#include "base/elastic_pool.h"
#include "base/percent_encode.h"
#include "base/read_file.h"
#include "cluster/control_plane/control_plane.h"
#include "cluster/membership/member_identity.h"
#include "cluster/operations/backups/backup_hooks.h"
#include "cluster/workloads/stream_reader.h"
#include "node/container_export.h"
#include "runtime/image/digest.h"
#include "runtime/image/gzip_writer.h"
#include "runtime/image/manifest.h"
#include "runtime/image/staging.h"
#include "runtime/image/tree_packer.h"
#include "store/snapshot_file.h"

namespace skiff::cluster {
namespace {

runtime::ByteSource BackupTextSource(std::string text) {
  return [text = std::move(text), sent = false]() mutable -> absl::StatusOr<absl::string_view> {
    return std::exchange(sent, true) ? absl::string_view() : absl::string_view(text);
  };
}

runtime::ByteSource GzippedSource(runtime::ByteSource source) {
  return [source = std::move(source), gzip = std::make_shared<runtime::GzipWriter>(),
          piece = std::string(), ended = false]() mutable -> absl::StatusOr<absl::string_view> {
    for (piece.clear(); piece.empty() && !ended;) {
      SKIFF_ASSIGN_OR_RETURN(const absl::string_view plain, source());
      ended = plain.empty();
      piece = gzip->Compress(plain);
    }
    return absl::string_view(piece);
  };
}

class BackupWriter {
 public:
  explicit BackupWriter(const BackupJob& job)
      : job_(job), sources_(job.sources), hooks_(job.sources, job.home, job.cancellation) {
    manifest_.name = job.name;
  }

  absl::StatusOr<BackupManifest> Write() {
    SKIFF_RETURN_IF_ERROR(StoreSnapshot());
    SKIFF_RETURN_IF_ERROR(StoreAuthority());
    SKIFF_RETURN_IF_ERROR(StoreImages());  // First, so that a failure here runs no hooks.
    absl::Status copied = StoreVolumes();
    for (const std::string& pod : hooks_.due()) NoteHook(hooks_.After(pod));
    if (!copied.ok()) {
      manifest_.errors.emplace(manifest_.errors.begin(), copied.message());
      return absl::Status(copied.code(), absl::StrJoin(manifest_.errors, "; "));
    }
    SKIFF_RETURN_IF_ERROR(job_.destination->Put(job_.name + "/" + kBackupManifestFile,
                                                BackupTextSource(manifest_.Encode())));
    return manifest_;
  }

 private:
  template <typename Kind, typename Visit>
  void ForEach(Visit visit) const {
    job_.state.Scan(store::Prefix(api::ResourceOf<Kind>()), "",
                    [&](absl::string_view key, const api::ObjectPtr& object) {
                      visit(std::string(key), object->As<Kind>());
                      return true;
                    });
  }

  absl::Status Store(const std::string& file, const runtime::ByteSource& content) {
    runtime::Sha256 sha;
    int64_t bytes = 0;
    const auto counted = [&]() -> absl::StatusOr<absl::string_view> {
      if (job_.cancellation->cancelled()) return absl::CancelledError("the cluster is stopping");
      SKIFF_ASSIGN_OR_RETURN(const absl::string_view piece, content());
      sha.Update(piece);
      bytes += static_cast<int64_t>(piece.size());
      return piece;
    };
    SKIFF_RETURN_IF_ERROR(job_.destination->Put(job_.name + "/" + file, counted));
    manifest_.files[file] = {bytes, sha.Finish()};
    return absl::OkStatus();
  }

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
    absl::Status stored = Store("snapshot", queue.AsSource());
    queue.Abandon();
    return stored;
  }

  absl::Status StoreAuthority() {
    api::JsonValue json = api::JsonValue::Object();
    const absl::StatusOr<MemberIdentity> member = LoadIdentity(job_.home + "/member");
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
    return Store("authority",
                 BackupTextSource(sources_.keys.Encrypt("backup authority", json.ToString())));
  }

  void NoteHook(const absl::Status& status) {
    auto& list = absl::IsNotFound(status) ? manifest_.warnings : manifest_.errors;
    if (!status.ok() && (list.empty() || list.back() != status.message())) {
      list.emplace_back(status.message());
    }
  }

  // A pod's hooks run once, around all of its claims.
  absl::Status StoreVolumes() {
    std::map<std::string, std::set<std::string>> pods_of;  // By claim.
    std::map<std::string, int> claims_left;                // By pod.
    ForEach<corev1::Pod>([&](const std::string& key, const corev1::Pod& pod) {
      if (!BackupHooks::HasHooks(pod) || pod.status().phase() != "Running") return;
      claims_left[key] = 0;
      for (const corev1::Volume& volume : pod.spec().volumes()) {
        pods_of[pod.metadata().namespace_() + "/" + api::ClaimNameOf(pod, volume)].insert(key);
      }
    });
    // Sorted by their pods, so that no pod waits for the claims of another.
    std::multimap<std::set<std::string>, const corev1::PersistentVolume*> volumes;
    ForEach<corev1::PersistentVolume>([&](const std::string&, const auto& volume) {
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
    if (claim == nullptr || claim->meta().uid() != ref.uid()) return false;
    const auto found = claim->meta().annotations().find("backup.skiff.dev/exclude");
    return found != claim->meta().annotations().end() && found->second == "true";
  }

  // Fails only if the destination does.
  absl::Status StoreVolume(const corev1::PersistentVolume& volume) {
    BackupVolume& entry = manifest_.volumes.emplace_back();
    entry.claim = ClaimOf(volume);
    entry.state = "skipped";
    const auto omit = [&](std::vector<std::string>* list, absl::string_view why) {
      list->push_back(absl::StrCat("the data of claim ", entry.claim, " is not included: ", why));
      return absl::OkStatus();
    };
    const std::optional<api::LocalPathVolume> local = api::LocalPathOf(volume);
    if (!local || !api::IsLocalPathHandle(local->handle) || !local->shared_directory.empty() ||
        local->node.empty() || PercentEncode(local->node, "-.") != local->node ||
        local->node[0] == '.') {
      return IsExcluded(volume) ? absl::OkStatus()
                                : omit(&manifest_.warnings, "it is no local-path volume of a node");
    }
    entry = {entry.claim, local->handle, local->node,
             local->enforces_size ? api::StorageCapacity(volume).Value() : 0, "empty"};
    if (IsExcluded(volume)) return absl::OkStatus();
    absl::Status unreadable;
    SKIFF_RETURN_IF_ERROR(CopyVolume(&entry, &unreadable));
    if (unreadable.ok() && entry.state == "empty" &&
        volume.metadata().annotations().contains(api::kLocalPathUsedAnnotation)) {
      unreadable = absl::DataLossError("its directory is missing");
    }
    const api::ObjectPtr now = sources_.control_plane->store().snapshot()->Get(
        store::Key(api::ResourceOf<corev1::PersistentVolume>(), "", volume.metadata().name()));
    if (now == nullptr) {
      entry.state = "skipped";
      return omit(&manifest_.warnings, "it was deleted during the backup");
    }
    if (unreadable.ok()) return absl::OkStatus();
    entry.state = "failed";
    return omit(&manifest_.errors, absl::StrCat("node ", entry.node, ": ", unreadable.message()));
  }

  absl::Status CopyVolume(BackupVolume* entry, absl::Status* unreadable) {
    client::NodeApi* const node = sources_.nodes->Find(entry->node);
    if (node == nullptr) {
      *unreadable = absl::UnavailableError("it cannot be reached");
      return absl::OkStatus();
    }
    StreamReader reader(sources_.loop, job_.cancellation);
    const std::shared_ptr<StreamReader::Feed> feed = reader.feed();
    ProcessSink sink;
    sink.on_output = [feed](Output, std::string data) { feed->Push(std::move(data)); };
    sink.on_end = [feed](const absl::StatusOr<int>& end) { feed->End(end.status()); };
    node->ExportContainer(
        "", "", entry->enforced_bytes > 0 ? node::kExportSizedVolume : node::kExportVolume,
        entry->handle, sources_.loop, std::move(sink),
        [feed](absl::StatusOr<std::unique_ptr<ProcessStream>> opened) {
          if (absl::IsNotFound(opened.status())) {
            return feed->End(absl::UnimplementedError("its version of Skiff is too old"));
          }
          if (!opened.ok()) return feed->End(opened.status());
          const std::shared_ptr<ProcessStream> stream = *std::move(opened);
          feed->Attach([stream](bool paused) { stream->PauseOutput(paused); });
        });
    absl::StatusOr<absl::string_view> piece = reader.Read();
    *unreadable = piece.status();
    if (!piece.ok() || piece->empty()) return absl::OkStatus();
    bool first = true;
    const auto tar = [&] {
      if (!std::exchange(first, false)) piece = reader.Read();
      unreadable->Update(piece.status());
      return piece;
    };
    const absl::Status stored = Store(entry->file(), GzippedSource(tar));
    if (stored.ok()) entry->state = "copied";
    return unreadable->ok() ? stored : absl::OkStatus();
  }

  // Layers keep their diff IDs, so that images keep their IDs and digests.
  absl::Status StoreImages() {
    api::JsonValue list = api::JsonValue::Array();
    for (const runtime::Image& image : sources_.images->List()) {
      if (image.pulled || !job_.images) continue;
      SKIFF_ASSIGN_OR_RETURN(const std::string config, sources_.images->ReadConfig(image.id));
      SKIFF_ASSIGN_OR_RETURN(const runtime::ImageLayers layers,
                             runtime::ParseImageLayers(config, image.layer_dirs.size()));
      for (size_t i = 0; i < image.layer_dirs.size(); ++i) {
        const std::string file = "layer-" + runtime::DigestHex(layers.diff_ids[i]) + ".tar.gz";
        if (manifest_.files.contains(file)) continue;
        SKIFF_RETURN_IF_ERROR(Store(file, GzippedSource(runtime::PackTree(image.layer_dirs[i]))));
        // The packer skips files that vanish.
        if (!sources_.images->HasLayer(layers.diff_ids[i])) {
          return absl::AbortedError("image " + image.id + " was removed while it was copied");
        }
      }
      api::JsonValue& entry = list.items().emplace_back(api::JsonValue::Object());
      const std::string& name = image.references.empty() ? image.id : image.references.front();
      for (const auto& [field, text] : std::map<std::string, std::string>{
               {"config", config},
               {"layers", absl::StrJoin(layers.diff_ids, " ")},
               {"names", absl::StrJoin(image.references, " ")},
               {"aliases", absl::StrJoin(image.digests, " ")},
               {"digest", sources_.images->Find(name).value_or(image).repository_digest}}) {
        entry.Member(field) = api::JsonValue::String(text);
      }
    }
    std::set<std::string> used;
    ForEach<corev1::Pod>([&](const std::string&, const corev1::Pod& pod) {
      for (const auto& one : pod.spec().containers()) used.insert(one.image());
      for (const auto& one : pod.spec().init_containers()) used.insert(one.image());
    });
    for (const std::string& name : used) {
      const auto image = sources_.images->Find(name);
      if (!job_.images || !image.ok() || image->pulled) manifest_.missing_images.push_back(name);
    }
    return Store("images.json", BackupTextSource(list.ToString()));
  }

  const BackupJob& job_;
  const BackupSources& sources_;
  BackupHooks hooks_;
  BackupManifest manifest_;
};

}  // namespace

absl::StatusOr<BackupManifest> WriteBackup(const BackupJob& job) {
  return BackupWriter(job).Write();
}

}  // namespace skiff::cluster
