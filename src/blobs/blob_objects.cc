#include "blobs/blob_objects.h"

#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/clock.h"
#include "base/list_directory.h"
#include "base/paths.h"
#include "base/pending_file.h"
#include "base/sync_directory.h"
#include "blobs/backup_access.h"
#include "blobs/blob_readers.h"
#include "client/run_data.h"
#include "runtime/file_tree.h"

namespace skiff::blobs {
namespace {

constexpr char kStagingDir[] = "/blobs/staging";
constexpr size_t kMostCachedBucketNames = 4096;

std::string ParentOf(const std::string& path) { return path.substr(0, path.rfind('/')); }

absl::Status MakeDurableDirectory(const std::string& path) {
  if (path.empty() || access(path.c_str(), F_OK) == 0) return absl::OkStatus();
  SKIFF_RETURN_IF_ERROR(MakeDurableDirectory(ParentOf(path)));
  if (mkdir(path.c_str(), 0700) != 0 && errno != EEXIST) return ErrnoStatus(errno, path);
  return SyncDirectory(ParentOf(path));
}

int64_t PlainSizeOf(const StoredObject& object) {
  return client::BlobSize(object.blob.second).value_or(0);
}

}  // namespace

absl::Status MarkRestored(const std::string& data_dir) {
  const std::string marker = AbsolutePathOf(data_dir) + kRestoredMarker;
  SKIFF_RETURN_IF_ERROR(MakeDurableDirectory(ParentOf(marker)));
  return ReplaceFileContents(marker, "", FileSync::kFileAndDirectory);
}

std::string StoredObject::Key() const {
  return absl::StrCat(blob.first, "/", blob.second, ".", token, encrypted ? ".enc" : "");
}

std::optional<StoredObject> StoredObject::Parse(absl::string_view key) {
  const std::vector<std::string> parts = absl::StrSplit(key, absl::ByAnyChar("/."));
  if (parts.size() < 3 || !client::BlobSize(parts[1])) return std::nullopt;
  StoredObject object{{parts[0], parts[1]}, parts[2], parts.size() > 3};
  return object.Key() == key ? std::optional(object) : std::nullopt;
}

StagedBlob::StagedBlob(std::string name_space, UniqueFd fd, std::string path,
                       const std::string& cluster_key)
    : object_{{std::move(name_space), ""}, RandomHex(16), !cluster_key.empty()},
      fd_(std::move(fd)),
      path_(std::move(path)),
      file_(fd_.get(), "cannot write the blob", ParentOf(path_)) {
  if (!object_.encrypted) return;
  encryptor_.emplace(ObjectKey(cluster_key, object_.token),
                     [this](absl::string_view chunk) { return file_.Write(chunk); });
}

StagedBlob::~StagedBlob() { unlink(path_.c_str()); }

absl::Status StagedBlob::Write(absl::string_view data) {
  hash_.Update(data);
  size_ += std::ssize(data);
  return encryptor_ ? encryptor_->Write(data) : file_.Write(data);
}

absl::StatusOr<BlobRef> StagedBlob::Seal() {
  if (encryptor_) SKIFF_RETURN_IF_ERROR(encryptor_->Flush());
  object_.blob.second = IdOfDigest(hash_.Finish(), size_);
  object_.verified = true;
  return object_.blob;
}

BlobObjects::BlobObjects(std::string data_dir, std::unique_ptr<Bucket> bucket, bool encrypts,
                         BlobRecords* records, http::Cancellation* closing)
    : data_dir_(std::move(data_dir)),
      bucket_(std::move(bucket)),
      encrypts_(encrypts),
      records_(records),
      closing_(closing) {}

absl::Status BlobObjects::Load() {
  was_used_ = access((data_dir_ + "/blobs").c_str(), F_OK) == 0;
  if (!was_used_) return absl::OkStatus();
  SKIFF_RETURN_IF_ERROR(runtime::RemoveTree(data_dir_ + kStagingDir));
  {
    const MutexLock lock(&restore_mutex_);
    restored_ = access((data_dir_ + kRestoredMarker).c_str(), F_OK) == 0;
  }
  absl::Status error;
  const std::string dir = data_dir_ + kObjectsDir;
  const MutexLock lock(&mutex_);
  for (const std::string& name_space : ListDirectory(dir, &error)) {
    for (const std::string& name : ListDirectory(absl::StrCat(dir, "/", name_space), &error)) {
      std::optional<StoredObject> object = StoredObject::Parse(absl::StrCat(name_space, "/", name));
      if (!object) continue;
      // A process died between storing a replacement and deleting the earlier object.
      const auto [kept, is_new] = local_.emplace(object->blob, *object);
      if (is_new) continue;
      if (object->encrypted == encrypts_) std::swap(kept->second, *object);
      unlink(PathOf(*object).c_str());
    }
  }
  return error;
}

std::string BlobObjects::PathOf(const StoredObject& object) const {
  return absl::StrCat(data_dir_, kObjectsDir, "/", object.Key());
}

absl::Status BlobObjects::FinishRestore() {
  const MutexLock lock(&restore_mutex_);
  if (!restored_) return absl::OkStatus();
  SKIFF_RETURN_IF_ERROR(records_->ReplaceFolder());
  const std::string marker = data_dir_ + kRestoredMarker;
  if (unlink(marker.c_str()) != 0 && errno != ENOENT) return ErrnoStatus(errno, marker);
  SKIFF_RETURN_IF_ERROR(SyncDirectory(ParentOf(marker)));
  restored_ = false;
  return absl::OkStatus();
}

absl::StatusOr<std::string> BlobObjects::Folder() {
  SKIFF_RETURN_IF_ERROR(FinishRestore());
  SKIFF_ASSIGN_OR_RETURN(BlobSettings settings, records_->Settings());
  return std::move(settings.folder);
}

absl::StatusOr<std::unique_ptr<StagedBlob>> BlobObjects::Stage(const std::string& name_space,
                                                               int64_t size) {
  SKIFF_RETURN_IF_ERROR(CheckSpace(data_dir_, std::max<int64_t>(size, 0)));
  BlobSettings settings;
  if (encrypts_) {
    SKIFF_ASSIGN_OR_RETURN(settings, records_->Settings());
  }
  SKIFF_RETURN_IF_ERROR(MakeDurableDirectory(data_dir_ + kStagingDir));
  std::string path = absl::StrCat(data_dir_, kStagingDir, "/", RandomHex(8));
  UniqueFd fd(open(path.c_str(), O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
  if (!fd.valid()) return ErrnoStatus(errno, path);
  return std::make_unique<StagedBlob>(name_space, std::move(fd), std::move(path), settings.key);
}

absl::Status BlobObjects::CommitLocally(StagedBlob* staged) {
  const std::string path = PathOf(staged->object_);
  if (fdatasync(staged->fd_.get()) != 0) return ErrnoStatus(errno, "cannot write the blob");
  SKIFF_RETURN_IF_ERROR(MakeDurableDirectory(ParentOf(path)));
  if (rename(staged->path_.c_str(), path.c_str()) != 0) return ErrnoStatus(errno, path);
  absl::Status synced = SyncDirectory(ParentOf(path));
  if (!synced.ok()) unlink(path.c_str());
  return synced;
}

absl::Status BlobObjects::Commit(StagedBlob* staged, http::Cancellation* cancellation) {
  StoredObject object = staged->object_;
  object.in_bucket = has_bucket();
  if (object.in_bucket) {
    SKIFF_ASSIGN_OR_RETURN(const std::string folder, Folder());
    SKIFF_RETURN_IF_ERROR(bucket_->Put(folder + object.Key(), staged->fd_.get(),
                                       staged->file_.written(), cancellation));
  } else {
    SKIFF_RETURN_IF_ERROR(CommitLocally(staged));
  }
  std::string replaced;
  {
    const MutexLock lock(&mutex_);
    if (const auto old = local_.extract(object.blob)) replaced = PathOf(old.mapped());
    seen_in_bucket_.erase(object.blob);
    object.use = ++uses_;
    if (!object.in_bucket) local_[object.blob] = object;
  }
  if (!replaced.empty()) unlink(replaced.c_str());
  return absl::OkStatus();
}

absl::Status BlobObjects::CopyFrom(const BlobRef& blob, BlobReader* source,
                                   http::Cancellation* cancellation) {
  SKIFF_ASSIGN_OR_RETURN(const auto staged, Stage(blob.first, source->size()));
  SKIFF_RETURN_IF_ERROR(CopyBlob(source, "", [&](absl::string_view data) {
    return cancellation->cancelled() ? absl::CancelledError("the copy was cancelled")
                                     : staged->Write(data);
  }));
  SKIFF_ASSIGN_OR_RETURN(const BlobRef copied, staged->Seal());
  if (copied == blob) return Commit(staged.get(), cancellation);
  return absl::DataLossError(absl::StrCat("the blob ", DigestOfId(blob.second), " is damaged"));
}

bool BlobObjects::KeepLocal(const BlobRef& blob) {
  const MutexLock lock(&mutex_);
  const auto found = local_.find(blob);
  if (found != local_.end()) found->second.use = ++uses_;
  return found != local_.end();
}

absl::StatusOr<StoredObject> BlobObjects::Find(const BlobRef& blob, bool remembered) {
  {
    const MutexLock lock(&mutex_);
    if (!remembered) seen_in_bucket_.erase(blob);
    for (const auto* known : {&local_, &seen_in_bucket_}) {
      if (const auto found = known->find(blob); found != known->end()) return found->second;
    }
  }
  std::vector<StoredObject> listed;
  if (has_bucket()) {
    const std::string prefix = absl::StrCat(blob.first, "/", blob.second, ".");
    SKIFF_ASSIGN_OR_RETURN(listed, ListBucket(prefix));
    SKIFF_ASSIGN_OR_RETURN(const BlobSettings settings, records_->Settings());
    for (const std::string& folder : settings.earlier_folders) {
      if (!listed.empty()) break;
      SKIFF_ASSIGN_OR_RETURN(listed, ListBucket(prefix, folder));
    }
  }
  if (listed.empty()) {
    return absl::NotFoundError(
        absl::StrCat("namespace ", blob.first, " has no blob ", DigestOfId(blob.second)));
  }
  const MutexLock lock(&mutex_);
  if (seen_in_bucket_.size() >= kMostCachedBucketNames) seen_in_bucket_.clear();
  return seen_in_bucket_[blob] = listed.back();
}

// An object that is gone may have been replaced, which the next Find then learns.
absl::StatusOr<std::string> BlobObjects::ReadBucket(const StoredObject& object, int64_t offset,
                                                    size_t bytes) {
  SKIFF_ASSIGN_OR_RETURN(const std::string own, Folder());
  const std::string& folder = object.earlier_folder.empty() ? own : object.earlier_folder;
  auto range = bucket_->Read(folder + object.Key(), offset, bytes, closing_);
  if (!absl::IsNotFound(range.status())) return range;
  const MutexLock lock(&mutex_);
  seen_in_bucket_.erase(object.blob);
  return range;
}

absl::StatusOr<std::unique_ptr<BlobReader>> BlobObjects::OpenStored(const StoredObject& object) {
  if (!object.in_bucket) return ReadFile(PathOf(object), object.verified && !object.encrypted);
  const int64_t size = PlainSizeOf(object);
  return ReadRanges(
      object.encrypted ? EncryptedSize(size) : size,
      [this, object](int64_t offset, size_t bytes) { return ReadBucket(object, offset, bytes); });
}

absl::StatusOr<std::unique_ptr<BlobReader>> BlobObjects::Open(const StoredObject& object) {
  SKIFF_ASSIGN_OR_RETURN(std::unique_ptr<BlobReader> stored, OpenStored(object));
  if (object.encrypted) {
    SKIFF_ASSIGN_OR_RETURN(const BlobSettings settings, records_->Settings());
    return Decrypt(std::move(stored), ObjectKey(settings.key, object.token), PlainSizeOf(object));
  }
  if (stored->size() == PlainSizeOf(object)) return stored;
  return absl::DataLossError(absl::StrCat(PathOf(object), " has the wrong size"));
}

std::vector<StoredObject> BlobObjects::ListLocal() {
  std::vector<StoredObject> objects;
  const MutexLock lock(&mutex_);
  objects.reserve(local_.size());
  for (const auto& [blob, object] : local_) objects.push_back(object);
  return objects;
}

absl::StatusOr<std::vector<StoredObject>> BlobObjects::ListBucket(
    const std::string& prefix, const std::string& earlier_folder) {
  SKIFF_ASSIGN_OR_RETURN(const std::string own, Folder());
  const std::string& folder = earlier_folder.empty() ? own : earlier_folder;
  SKIFF_ASSIGN_OR_RETURN(std::vector<BucketObject> listed,
                         bucket_->List(folder + prefix, closing_));
  // Times may have a resolution of a second, so the wanted form decides first.
  const auto rank = [this](const BucketObject& of) {
    return std::tuple(of.key.ends_with(".enc") == encrypts_, of.modified,
                      absl::string_view(of.key));
  };
  absl::c_sort(listed, [&](const auto& a, const auto& b) { return rank(a) < rank(b); });
  std::vector<StoredObject> objects;
  for (const BucketObject& each : listed) {
    if (std::optional<StoredObject> object = StoredObject::Parse(each.key.substr(folder.size()))) {
      object->in_bucket = true;
      object->earlier_folder = earlier_folder;
      objects.push_back(*std::move(object));
    }
  }
  return objects;
}

absl::Status BlobObjects::Remove(const StoredObject& object) {
  {
    const MutexLock lock(&mutex_);
    seen_in_bucket_.erase(object.blob);
    if (!object.in_bucket) {
      const auto found = local_.find(object.blob);
      if (found == local_.end() || found->second.use != object.use) return absl::OkStatus();
      local_.erase(found);
    }
  }
  if (object.in_bucket) {
    SKIFF_ASSIGN_OR_RETURN(const std::string folder, Folder());
    return bucket_->Remove(folder + object.Key(), closing_);
  }
  const std::string path = PathOf(object);
  return unlink(path.c_str()) == 0 || errno == ENOENT ? absl::OkStatus() : ErrnoStatus(errno, path);
}

absl::Status BlobObjects::AbortStaleBucketUploads() {
  SKIFF_ASSIGN_OR_RETURN(const std::string folder, Folder());
  return bucket_->AbortUploadsBefore(folder, SystemClock().Now() - absl::Hours(24), closing_);
}

}  // namespace skiff::blobs
