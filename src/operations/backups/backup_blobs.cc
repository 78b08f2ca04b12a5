#include "operations/backups/backup_blobs.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <map>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "base/list_directory.h"
#include "base/status.h"
#include "blobs/backup_access.h"
#include "client/run_data.h"
#include "operations/backups/backup_files.h"
#include "runtime/file_tree.h"

namespace skiff::operations {
namespace {

constexpr char kBackupBlobPrefix[] = "blob-";
constexpr char kStagedBlobs[] = "/blobs";
// More blobs than this are counted, but not named one by one.
constexpr int kMostMissingBlobsNamed = 20;

// From the namespace and ID of a blob to one object that names it.
using NamedBlobs = std::map<std::pair<std::string, std::string>, api::ObjectPtr>;

NamedBlobs BlobsOfSnapshot(const store::Snapshot& state) {
  NamedBlobs named;
  const api::ResourceInfo* const secrets = &api::ResourceOf<corev1::Secret>();
  for (const auto* kind :
       {&api::ResourceOf<batchv1::Job>(), secrets, &api::ResourceOf<corev1::Pod>()}) {
    state.Scan(store::Prefix(*kind), "", [&](absl::string_view, const api::ObjectPtr& object) {
      // A lease belongs to a transfer, which does not outlive a restore.
      if (kind == secrets && object->As<corev1::Secret>().type() == client::kBlobLeaseType) {
        return true;
      }
      for (std::string& id : client::BlobsNamedBy(*object)) {
        named.try_emplace({object->meta().namespace_(), std::move(id)}, object);
      }
      return true;
    });
  }
  return named;
}

// Fails only if the destination does. A failure to read the blob is stored in `*unreadable`.
absl::Status StoreOneBlob(const BackupJob& job, const std::string& name_space,
                          const std::string& id, BackupManifest* manifest,
                          absl::Status* unreadable) {
  if (job.sources.blobs == nullptr) {
    *unreadable = absl::NotFoundError("this server stores no blobs");
    return absl::OkStatus();
  }
  const absl::StatusOr<blobs::ExportedBlob> blob = job.sources.blobs->Export(name_space, id);
  *unreadable = blob.status();
  if (!blob.ok()) return absl::OkStatus();
  const std::string file = kBackupBlobPrefix + absl::StrReplaceAll(blob->key, {{"/", "."}});
  const int64_t size = blob->content->size();
  if (size == 0) {
    manifest->empty_blobs.push_back(file);
    return absl::OkStatus();
  }
  int64_t offset = 0;
  const auto content = [&]() -> absl::StatusOr<absl::string_view> {
    if (offset >= size) return absl::string_view();
    auto piece = blob->content->ReadAt(offset, size - offset);
    *unreadable = piece.status();
    if (piece.ok()) offset += static_cast<int64_t>(piece->size());
    return piece;
  };
  const absl::Status stored = BackupFiles(job, manifest).Store(file, content);
  return unreadable->ok() ? stored : absl::OkStatus();
}

absl::Status MakeBlobDirectory(const std::string& path) {
  if (mkdir(path.c_str(), 0700) == 0 || errno == EEXIST) return absl::OkStatus();
  return ErrnoStatus(errno, "create " + path);
}

absl::Status WriteBlobFile(const std::string& path, const runtime::ByteSource& content) {
  const UniqueFd file(open(path.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600));
  if (!file.valid()) return ErrnoStatus(errno, "create " + path);
  while (true) {
    SKIFF_ASSIGN_OR_RETURN(const absl::string_view piece, content());
    if (piece.empty()) return absl::OkStatus();
    SKIFF_RETURN_IF_ERROR(Annotate(runtime::WriteAllTo(file.get(), piece), path));
  }
}

// `file` is "blob-NAMESPACE.NAME"; a namespace has no dots.
absl::Status StageOneBlob(const std::string& file, const runtime::ByteSource& content,
                          const std::string& dir) {
  const std::pair<std::string, std::string> key =
      absl::StrSplit(absl::StripPrefix(file, kBackupBlobPrefix), absl::MaxSplits('.', 1));
  if (!IsBackupFileName(key.first) || !IsBackupFileName(key.second)) {
    return absl::DataLossError(absl::StrCat("backup.json is damaged: ", file, " is no blob"));
  }
  SKIFF_RETURN_IF_ERROR(MakeBlobDirectory(dir + "/" + key.first));
  return WriteBlobFile(absl::StrCat(dir, "/", key.first, "/", key.second), content);
}

}  // namespace

absl::Status StoreBackupBlobs(const BackupJob& job, BackupManifest* manifest) {
  int named_errors = 0;
  int named_omissions = 0;
  int lacking = 0;
  for (const auto& [blob, user] : BlobsOfSnapshot(job.state)) {
    if (job.cancellation->cancelled()) return absl::CancelledError("the cluster is stopping");
    absl::Status unreadable;
    SKIFF_RETURN_IF_ERROR(StoreOneBlob(job, blob.first, blob.second, manifest, &unreadable));
    if (unreadable.ok()) continue;
    manifest->missing["blob"] = ++lacking;
    // No repetition of the backup would find a blob that the cluster has lost.
    const bool lost = absl::IsNotFound(unreadable);
    if (++(lost ? named_omissions : named_errors) > kMostMissingBlobsNamed) continue;
    (lost ? manifest->warnings : manifest->errors)
        .push_back(absl::StrCat("a file of ", user->resource().kind, " ", blob.first, "/",
                                user->meta().name(), " (blob ", blob.second,
                                ") is not included: ", unreadable.message()));
  }
  if (named_errors > kMostMissingBlobsNamed || named_omissions > kMostMissingBlobsNamed) {
    manifest->warnings.push_back(absl::StrCat(lacking, " blobs in all are not included"));
  }
  return absl::OkStatus();
}

absl::Status StageBackupBlobs(BackupDestination* destination, const BackupManifest& manifest,
                              const std::string& staging) {
  const std::string dir = staging + kStagedBlobs;
  SKIFF_RETURN_IF_ERROR(MakeBlobDirectory(dir));
  for (const auto& [file, facts] : manifest.files) {
    if (!file.starts_with(kBackupBlobPrefix)) continue;
    SKIFF_RETURN_IF_ERROR(StageOneBlob(file, ReadBackupFile(destination, manifest, file), dir));
  }
  for (const std::string& file : manifest.empty_blobs) {
    SKIFF_RETURN_IF_ERROR(StageOneBlob(file, BackupTextSource(""), dir));
  }
  return absl::OkStatus();
}

std::vector<std::string> NewBlobPaths(const std::string& data_dir) {
  std::vector<std::string> paths;
  for (const std::string path : {blobs::kObjectsDir, blobs::kRestoredMarker}) {
    if (access((data_dir + path).c_str(), F_OK) != 0) paths.push_back(path.substr(1));
  }
  return paths;
}

absl::Status PublishBackupBlobs(const std::string& staging, const std::string& data_dir) {
  const std::string from = staging + kStagedBlobs;
  const std::string to = data_dir + blobs::kObjectsDir;
  SKIFF_RETURN_IF_ERROR(MakeBlobDirectory(to.substr(0, to.rfind('/'))));
  SKIFF_RETURN_IF_ERROR(MakeBlobDirectory(to));
  absl::Status listed;
  for (const std::string& name_space : ListDirectory(from, &listed)) {
    SKIFF_RETURN_IF_ERROR(MakeBlobDirectory(to + "/" + name_space));
    for (const std::string& name : ListDirectory(from + "/" + name_space, &listed)) {
      const std::string key = absl::StrCat("/", name_space, "/", name);
      if (rename((from + key).c_str(), (to + key).c_str()) != 0) {
        return ErrnoStatus(errno, absl::StrCat("move a restored blob to ", to, key));
      }
    }
  }
  SKIFF_RETURN_IF_ERROR(listed);
  return blobs::MarkRestored(data_dir);
}

}  // namespace skiff::operations
