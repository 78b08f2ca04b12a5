#include "client/remote/watch_cache.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <fstream>
#include <set>
#include <sstream>

#include "absl/strings/str_cat.h"
#include "api/codec.h"
#include "base/fnv1a.h"
#include "base/pending_file.h"
#include "base/status.h"
#include "base/unique_fd.h"
#include "client/informer.h"
#include "client/remote/wire_format.h"

namespace skiff::client {
namespace {

// Objects' files are named by UID, because a namespace and a name together can be too long.
constexpr char kCompleteMarker[] = ".complete";
constexpr char kScratchFile[] = ".new";

absl::Status WriteCacheFile(const std::string& dir, const std::string& name,
                            absl::string_view bytes) {
  return ReplaceFileContents(absl::StrCat(dir, "/", name), bytes, FileSync::kNone,
                             {.temporary = absl::StrCat(dir, "/", kScratchFile)});
}

absl::StatusOr<api::ObjectPtr> ReadCacheFile(const api::ResourceInfo& resource,
                                             const std::string& path) {
  std::stringstream bytes;
  bytes << std::ifstream(path, std::ios::binary).rdbuf();
  return DecodeObject(*resource.prototype, bytes.str());
}

std::string ObjectFileName(const api::ResourceInfo& resource, const std::string& key) {
  return absl::StrCat(resource.qualified(), "-", absl::Hex(Fnv1a(key)));
}

}  // namespace

std::optional<WatchCache::Objects> WatchCache::Load() const {
  std::error_code error;
  if (!std::filesystem::exists(absl::StrCat(dir_, "/", kCompleteMarker), error))
    return std::nullopt;
  Objects out;
  for (const auto& entry : std::filesystem::directory_iterator(dir_, error)) {
    if (entry.path().filename().string().front() == '.') continue;
    const auto object = ReadCacheFile(resource_, entry.path());
    if (!object.ok()) return std::nullopt;
    api::ObjectPtr& slot = out[Informer::KeyOf(**object)];
    if (slot == nullptr || slot->revision() < (*object)->revision()) slot = *object;
  }
  if (error) return std::nullopt;
  return out;
}

absl::Status WatchCache::Store(const api::Object& object) {
  // Object::Protobuf would keep the encoding in memory for as long as the object lives.
  return WriteCacheFile(
      dir_, object.meta().uid(),
      api::EncodeProtobuf(object.message(), resource_.api_version(), resource_.kind));
}

absl::Status WatchCache::InvalidateOnError(absl::Status status) {
  if (status.ok()) return status;
  unlink(absl::StrCat(dir_, "/", kCompleteMarker).c_str());
  needs_replace_ = true;
  return status;
}

absl::Status WatchCache::Replace(const Objects& objects) {
  std::error_code error;
  std::filesystem::create_directories(dir_, error);
  std::set<std::string> kept = {kCompleteMarker};
  for (const auto& [key, object] : objects) {
    SKIFF_RETURN_IF_ERROR(InvalidateOnError(Store(*object)));
    kept.insert(object->meta().uid());
  }
  for (const auto& entry : std::filesystem::directory_iterator(dir_, error)) {
    if (!kept.contains(entry.path().filename().string())) unlink(entry.path().c_str());
  }
  needs_replace_ = false;
  return InvalidateOnError(WriteCacheFile(dir_, kCompleteMarker, ""));
}

absl::Status WatchCache::Apply(const WatchEvent& event) {
  if (event.type == EventType::kBookmark) return absl::OkStatus();
  if (event.type != EventType::kDeleted) return InvalidateOnError(Store(*event.object));
  const std::string path = absl::StrCat(dir_, "/", event.object->meta().uid());
  if (unlink(path.c_str()) == 0 || errno == ENOENT) return absl::OkStatus();
  return InvalidateOnError(ErrnoStatus(errno, path));
}

ObjectCache::ObjectCache(std::string dir, size_t capacity)
    : dir_(std::move(dir)), capacity_(capacity) {
  std::error_code error;
  std::multimap<std::filesystem::file_time_type, std::string> files;
  for (const auto& entry : std::filesystem::directory_iterator(dir_, error)) {
    files.emplace(entry.last_write_time(error), entry.path().filename());
  }
  for (const auto& [time, name] : files) {
    last_uses_[name] = ++uses_;
    RemoveLeastUsed();
  }
}

void ObjectCache::RemoveLeastUsed() {
  if (last_uses_.size() <= capacity_) return;
  const auto oldest =
      std::min_element(last_uses_.begin(), last_uses_.end(),
                       [](const auto& a, const auto& b) { return a.second < b.second; });
  unlink(absl::StrCat(dir_, "/", oldest->first).c_str());
  last_uses_.erase(oldest);
}

bool ObjectCache::Touch(const api::ResourceInfo& resource, const std::string& key) {
  const auto known = last_uses_.find(ObjectFileName(resource, key));
  if (known != last_uses_.end()) known->second = ++uses_;
  return known != last_uses_.end();
}

api::ObjectPtr ObjectCache::Load(const api::ResourceInfo& resource, const std::string& key) const {
  const auto object =
      ReadCacheFile(resource, absl::StrCat(dir_, "/", ObjectFileName(resource, key)));
  return object.ok() && Informer::KeyOf(**object) == key ? *object : nullptr;
}

absl::Status ObjectCache::Store(const api::ResourceInfo& resource, const std::string& key,
                                const api::ObjectPtr& object) {
  const std::string name = ObjectFileName(resource, key);
  absl::Status status;
  if (object != nullptr) {
    std::error_code error;
    std::filesystem::create_directories(dir_, error);
    status = WriteCacheFile(
        dir_, name, api::EncodeProtobuf(object->message(), resource.api_version(), resource.kind));
  }
  if (object == nullptr || !status.ok()) {
    unlink(absl::StrCat(dir_, "/", name).c_str());
    last_uses_.erase(name);
  } else {
    last_uses_[name] = ++uses_;
    RemoveLeastUsed();
  }
  return status;
}

}  // namespace skiff::client
