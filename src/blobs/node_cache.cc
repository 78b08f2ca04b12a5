#include "blobs/node_cache.h"

#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>

#include "absl/algorithm/container.h"
#include "absl/cleanup/cleanup.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "base/list_directory.h"
#include "base/read_file.h"
#include "blobs/blob_readers.h"
#include "blobs/file_sink.h"
#include "client/run_data.h"
#include "runtime/file_tree.h"
#include "runtime/image/digest.h"
#include "runtime/rootless/id_mapping.h"

namespace skiff::blobs {
namespace {

constexpr char kCachedFile[] = "/file";
constexpr char kCachedTree[] = "/tree";
constexpr char kEntryUsers[] = "/users";
constexpr char kEntryLayers[] = "/layers";
constexpr char kEntryPartial[] = "/partial";

std::string ShortHash(absl::string_view text) {
  return IdOfDigest(runtime::DigestOf(text), 0).substr(0, 24);
}

absl::Status RemoveCached(const std::string& path) {
  if (access(path.c_str(), F_OK) != 0) return absl::OkStatus();
  return runtime::AsFileOwner([&path] { return runtime::RemoveTree(path); });
}

absl::Status MakePrivateDirectories(const std::string& path) {
  if (mkdir(path.c_str(), 0700) == 0 || errno == EEXIST) return absl::OkStatus();
  if (errno != ENOENT) return ErrnoStatus(errno, path);
  SKIFF_RETURN_IF_ERROR(MakePrivateDirectories(path.substr(0, path.rfind('/'))));
  return MakePrivateDirectories(path);
}

// Creates a file with mode 755 from what `fill` writes.
absl::Status WriteCachedFile(const std::string& path, const Heartbeat& heartbeat,
                             absl::FunctionRef<absl::Status(const ByteSink&)> fill) {
  const UniqueFd fd(open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0755));
  if (!fd.valid() || fchmod(fd.get(), 0755) != 0) return ErrnoStatus(errno, path);
  FileSink file(fd.get(), path, path.substr(0, path.rfind('/')));
  return fill([&](absl::string_view data) {
    if (heartbeat) SKIFF_RETURN_IF_ERROR(heartbeat());
    return file.Write(data);
  });
}

absl::Status CopyMember(const ArchiveEntry& member, ArchiveReader* reader, const ByteSink& sink) {
  if (member.type == EntryType::kDirectory) {
    ArchiveWriter writer(sink);
    return CopyDirectory(member, reader, &writer);
  }
  if (member.type != EntryType::kFile) return absl::NotFoundError("it is a symbolic link");
  while (true) {
    SKIFF_ASSIGN_OR_RETURN(const absl::string_view piece, reader->ReadContent());
    if (piece.empty()) return absl::OkStatus();
    SKIFF_RETURN_IF_ERROR(sink(piece));
  }
}

// All links to a file have one owner. The first layer chooses it, and other owners get a copy.
absl::Status PlaceFileInLayer(const CachedInput& input, const std::string& target,
                              const FileOwner& owner, bool first_layer,
                              const Heartbeat& heartbeat) {
  struct stat info {};
  if (stat(input.path.c_str(), &info) != 0) return ErrnoStatus(errno, input.path);
  const bool owned = !owner || *owner == std::pair(info.st_uid, info.st_gid);
  if ((!owned && !first_layer) || link(input.path.c_str(), target.c_str()) != 0) {
    SKIFF_ASSIGN_OR_RETURN(const std::unique_ptr<BlobReader> source, ReadFile(input.path));
    SKIFF_RETURN_IF_ERROR(WriteCachedFile(
        target, heartbeat, [&](const ByteSink& sink) { return CopyBlob(source.get(), "", sink); }));
  }
  const bool done = !owner || chown(target.c_str(), owner->first, owner->second) == 0;
  return done ? absl::OkStatus() : ErrnoStatus(errno, target);
}

absl::Status FillLayer(const CachedInput& input, const std::string& root, const std::string& path,
                       const FileOwner& owner, bool first_layer, const Heartbeat& heartbeat) {
  if (mkdir(root.c_str(), 0755) != 0) return ErrnoStatus(errno, root);
  const UniqueFd fd(open(root.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!fd.valid() || fchmod(fd.get(), 0755) != 0 ||
      (owner && fchown(fd.get(), owner->first, owner->second) != 0)) {
    return ErrnoStatus(errno, root);
  }
  const std::string directory = input.is_tree ? path : path.substr(0, path.rfind('/'));
  SKIFF_RETURN_IF_ERROR(OpenOrCreateDirectories(fd.get(), directory, owner).status());
  if (!input.is_tree) return PlaceFileInLayer(input, root + path, owner, first_layer, heartbeat);
  SKIFF_ASSIGN_OR_RETURN(const std::unique_ptr<BlobReader> archive, ReadFile(input.path));
  const auto on_progress = [&](int64_t /*at*/) {
    return heartbeat ? heartbeat() : absl::OkStatus();
  };
  return Unpack(archive.get(), root + path, {.owner = owner, .on_progress = on_progress}).status();
}

// Removes the links to directories that are gone, and returns whether any remain.
bool HasUsersOnDisk(const std::string& entry_dir) {
  bool used = false;
  absl::Status error;
  for (const std::string& name : ListDirectory(entry_dir + kEntryUsers, &error)) {
    const std::string link = absl::StrCat(entry_dir, kEntryUsers, "/", name);
    if (access(link.c_str(), F_OK) == 0 || errno != ENOENT) {
      used = true;
    } else {
      unlink(link.c_str());
    }
  }
  return used || !error.ok();
}

}  // namespace

NodeCache::NodeCache(NodeCacheOptions options)
    : options_(std::move(options)),
      boot_(ShortHash(ReadFileContents("/proc/sys/kernel/random/boot_id").value_or(""))) {
  const std::vector<std::string> names = ListDirectory(options_.dir);
  for (const std::string& name : names) Use(name);
  if (!names.empty()) sweeper_.RunWithin(options_.sweep_period).IgnoreError();
}

NodeCache::~NodeCache() {
  sweeper_.Stop();
  if (!options_.empties_on_close) return;
  for (const auto& [name, idle] : Unused()) Evict(name);
}

std::shared_ptr<const std::string> NodeCache::Use(const std::string& name) {
  const MutexLock lock(&mutex_);
  Entry& entry = entries_[name];
  entry.last_use = SystemClock().Monotonic();
  std::shared_ptr<const std::string> handle = entry.users.lock();
  if (handle == nullptr) entry.users = handle = std::make_shared<const std::string>(name);
  return handle;
}

absl::Status NodeCache::Exclusively(const std::string& name, const Heartbeat& heartbeat,
                                    absl::FunctionRef<absl::Status()> work) {
  for (bool acquired = false; !acquired;) {
    if (heartbeat) SKIFF_RETURN_IF_ERROR(heartbeat());
    const MutexLock lock(&mutex_);
    acquired =
        released_.AwaitFor(&mutex_, absl::Milliseconds(500),
                           [&]() ABSL_NO_THREAD_SAFETY_ANALYSIS { return !entries_[name].busy; });
    if (acquired) entries_[name].busy = true;
  }
  absl::Status status = work();
  const MutexLock lock(&mutex_);
  entries_[name].busy = false;
  released_.NotifyAll();
  return status;
}

absl::StatusOr<CachedInput> NodeCache::Fetch(const CacheRequest& request,
                                             const Heartbeat& heartbeat) {
  const std::string id = request.blob.empty() ? IdOfDigest(runtime::DigestOf(request.inline_blob),
                                                           std::ssize(request.inline_blob))
                                              : request.blob;
  // The ID comes from a Secret that a user may have written, and becomes the name of a directory.
  if (!client::BlobSize(id)) return absl::InvalidArgumentError("the ID of its blob is malformed");
  const std::string name =
      absl::StrJoin({request.name_space, id, ShortHash(request.member), boot_}, ".");
  const std::string dir = absl::StrCat(options_.dir, "/", name);
  CachedInput input{.entry = Use(name)};
  SKIFF_RETURN_IF_ERROR(sweeper_.RunWithin(options_.sweep_period));
  const auto is_cached = [&] {
    for (const char* file : {kCachedFile, kCachedTree}) {
      struct stat info {};
      if (stat((dir + file).c_str(), &info) != 0) continue;
      input = {dir + file, file == kCachedTree, info.st_size, input.entry};
      return true;
    }
    return false;
  };
  SKIFF_RETURN_IF_ERROR(Exclusively(name, heartbeat, [&]() -> absl::Status {
    if (is_cached()) return absl::OkStatus();
    SKIFF_RETURN_IF_ERROR(Download(request, dir, heartbeat));
    return is_cached() ? absl::OkStatus() : absl::UnavailableError(dir + " was removed");
  }));
  return input;
}

absl::Status NodeCache::Download(const CacheRequest& request, const std::string& dir,
                                 const Heartbeat& heartbeat) {
  std::unique_ptr<BlobReader> blob = ReadMemory(request.inline_blob);
  if (!request.blob.empty()) {
    if (store() == nullptr) return absl::UnimplementedError("this cluster stores no blobs");
    SKIFF_ASSIGN_OR_RETURN(blob, store()->Open(request.name_space, request.blob, heartbeat));
  }
  ArchiveReader archive(blob.get());
  ArchiveEntry member{.type = EntryType::kFile};
  if (!request.member.empty()) {
    SKIFF_ASSIGN_OR_RETURN(member, archive.Find(request.member));
  }
  const std::string partial = dir + kEntryPartial;
  const std::string whole = dir + (member.type == EntryType::kFile ? kCachedFile : kCachedTree);
  SKIFF_RETURN_IF_ERROR(MakePrivateDirectories(dir));
  SKIFF_RETURN_IF_ERROR(RemoveCached(partial));
  const absl::Cleanup discard = [&partial] { unlink(partial.c_str()); };
  const bool is_all = request.member.empty() || request.is_tree;
  const std::string local = is_all ? blob->verified_file() : "";
  if (local.empty() || chmod(local.c_str(), 0755) != 0 ||
      link(local.c_str(), partial.c_str()) != 0) {
    SKIFF_RETURN_IF_ERROR(MakeSpace(is_all ? blob->size() : member.size));
    SKIFF_RETURN_IF_ERROR(WriteCachedFile(partial, heartbeat, [&](const ByteSink& sink) {
      return is_all ? CopyBlob(blob.get(), request.blob, sink) : CopyMember(member, &archive, sink);
    }));
  }
  return rename(partial.c_str(), whole.c_str()) == 0 ? absl::OkStatus() : ErrnoStatus(errno, whole);
}

absl::Status NodeCache::KeepFor(const CachedInput& input, const std::string& user_dir) {
  const std::string users = input.path.substr(0, input.path.rfind('/')) + kEntryUsers;
  SKIFF_RETURN_IF_ERROR(MakePrivateDirectories(users));
  const std::string link = absl::StrCat(users, "/", ShortHash(user_dir));
  const bool linked = symlink(user_dir.c_str(), link.c_str()) == 0 || errno == EEXIST;
  return linked ? absl::OkStatus() : ErrnoStatus(errno, link);
}

absl::StatusOr<std::string> NodeCache::Layer(const CachedInput& input, const std::string& path,
                                             const FileOwner& owner, const Heartbeat& heartbeat) {
  const std::string dir = absl::StrCat(options_.dir, "/", *input.entry);
  const std::string layers = dir + kEntryLayers;
  const std::string key = owner ? absl::StrCat(owner->first, ":", owner->second, path) : path;
  std::string layer = absl::StrCat(layers, "/", ShortHash(key));
  if (access(layer.c_str(), F_OK) == 0) return layer;
  SKIFF_RETURN_IF_ERROR(Exclusively(*input.entry, heartbeat, [&]() -> absl::Status {
    if (access(layer.c_str(), F_OK) == 0) return absl::OkStatus();
    const std::string partial = dir + kEntryPartial;
    const bool first = ListDirectory(layers).empty();
    SKIFF_RETURN_IF_ERROR(RemoveCached(partial));
    SKIFF_RETURN_IF_ERROR(MakePrivateDirectories(layers));
    if (input.is_tree) SKIFF_RETURN_IF_ERROR(MakeSpace(input.size));
    absl::Status status = FillLayer(input, partial, path, owner, first, heartbeat);
    if (status.ok() && rename(partial.c_str(), layer.c_str()) != 0) {
      status = ErrnoStatus(errno, layer);
    }
    if (!status.ok()) RemoveCached(partial).IgnoreError();
    return status;
  }));
  return layer;
}

absl::Status NodeCache::MakeSpace(int64_t bytes) {
  std::multimap<absl::Duration, std::string, std::greater<>> by_idle_time;
  if (CheckSpace(options_.dir, bytes).ok()) return absl::OkStatus();
  for (const auto& [name, idle] : Unused()) by_idle_time.emplace(idle, name);
  for (const auto& [idle, name] : by_idle_time) {
    Evict(name);
    if (CheckSpace(options_.dir, bytes).ok()) return absl::OkStatus();
  }
  return CheckSpace(options_.dir, bytes);
}

std::map<std::string, absl::Duration> NodeCache::Unused() {
  std::map<std::string, absl::Duration> unused;
  const absl::Duration now = SystemClock().Monotonic();
  {
    const MutexLock lock(&mutex_);
    for (const auto& [name, entry] : entries_) {
      if (!entry.busy && entry.users.expired()) unused[name] = now - entry.last_use;
    }
  }
  std::erase_if(unused, [this](const auto& entry) {
    if (!HasUsersOnDisk(absl::StrCat(options_.dir, "/", entry.first))) return false;
    Use(entry.first);
    return true;
  });
  return unused;
}

void NodeCache::Evict(const std::string& name) {
  {
    const MutexLock lock(&mutex_);
    const auto found = entries_.find(name);
    if (found == entries_.end() || found->second.busy || !found->second.users.expired()) return;
    found->second.busy = true;
  }
  const std::string dir = absl::StrCat(options_.dir, "/", name);
  bool removed = false;
  if (!HasUsersOnDisk(dir)) {
    // A kill must not leave a part of a layer under its name.
    const std::string partial = dir + kEntryPartial;
    absl::Status status = RemoveCached(partial);
    if (status.ok() && rename((dir + kEntryLayers).c_str(), partial.c_str()) != 0 &&
        errno != ENOENT) {
      status = ErrnoStatus(errno, dir);
    }
    if (status.ok()) status = RemoveCached(dir);
    if (!status.ok()) options_.logger.Warning("cannot delete a cached blob: %s", status.message());
    removed = status.ok();
  }
  const MutexLock lock(&mutex_);
  entries_[name].busy = false;
  if (removed && entries_[name].users.expired()) entries_.erase(name);
  released_.NotifyAll();
}

absl::Duration NodeCache::Sweep() {
  MakeSpace(0).IgnoreError();
  std::map<std::string, std::multimap<std::string, std::string>> doubtful;  // By namespace and ID.
  for (const auto& [name, idle] : Unused()) {
    const std::vector<std::string> parts = absl::StrSplit(name, '.');
    if (parts.size() != 4 || parts[3] != boot_ || idle > options_.longest_idle ||
        store() == nullptr) {
      Evict(name);
    } else {
      doubtful[parts[0]].emplace(parts[1], name);
    }
  }
  for (const auto& [name_space, names] : doubtful) {
    std::vector<std::string> ids;
    for (const auto& [id, name] : names) ids.push_back(id);
    const auto named = store()->StillNamed(name_space, ids);
    if (!named.ok()) continue;
    for (const auto& [id, name] : names) {
      if (!absl::c_linear_search(*named, id)) Evict(name);
    }
  }
  const MutexLock lock(&mutex_);
  return entries_.empty() ? absl::InfiniteDuration() : options_.sweep_period;
}

}  // namespace skiff::blobs
