#include "runtime/image/image_store.h"

#include <fcntl.h>
#include <simdjson.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <map>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/image_reference.h"
#include "base/paths.h"
#include "base/pending_file.h"
#include "base/read_file.h"
#include "base/status.h"
#include "base/unique_fd.h"
#include "base/write_fully.h"
#include "runtime/file_tree.h"
#include "runtime/image/digest.h"
#include "runtime/image/image_index.h"
#include "runtime/image/layer_stack.h"
#include "runtime/image/staging.h"

namespace skiff::runtime {
namespace {

namespace dom = simdjson::dom;

absl::Status MakeDirectory(const std::string& path) {
  std::error_code error;
  CreateOwnedDirectories(path, error);
  if (error) return ErrnoStatus(error.value(), path);
  return absl::OkStatus();
}

// Written beside and renamed over, so that a reader or a crash sees the old content or the new.
absl::Status WriteFile(const std::string& path, absl::string_view content) {
  return ReplaceFileContents(path, content, FileSync::kData, {.temporary = path + ".tmp"});
}

// Held while the directory is changed: another process may load an image into the same store.
absl::StatusOr<UniqueFd> LockStore(const std::string& dir) {
  UniqueFd fd(open((dir + "/lock").c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600));
  if (!fd.valid() || TEMP_FAILURE_RETRY(flock(fd.get(), LOCK_EX)) != 0)
    return ErrnoStatus(errno, dir + "/lock");
  return fd;
}

std::vector<std::string> Strings(simdjson::simdjson_result<dom::element> list) {
  std::vector<std::string> out;
  dom::array items;
  if (list.get(items) != simdjson::SUCCESS) return out;
  for (const dom::element item : items) {
    std::string_view text;
    if (item.get(text) == simdjson::SUCCESS) out.emplace_back(text);
  }
  return out;
}

std::string Text(simdjson::simdjson_result<dom::element> value) {
  std::string_view out;
  return value.get(out) == simdjson::SUCCESS ? std::string(out) : std::string();
}

bool PathExists(const std::string& path) { return access(path.c_str(), F_OK) == 0; }

std::vector<std::filesystem::path> DirectoryEntries(const std::filesystem::path& dir) {
  std::vector<std::filesystem::path> out;
  std::error_code error;
  for (std::filesystem::directory_iterator it(dir, error), end; !error && it != end;
       it.increment(error)) {
    out.push_back(it->path());
  }
  return out;
}

// Returns the directories of the nodes that use the store: those beside it, and those of the
// clusters of `skiff image build`, whose data directories are builders/N in it and link to it.
std::vector<std::filesystem::path> NodesOfStore(std::filesystem::path store_dir) {
  if (store_dir.parent_path().parent_path().filename() == "builders" &&
      store_dir.parent_path().parent_path().parent_path().filename() == "images") {
    store_dir = store_dir.parent_path().parent_path().parent_path();
  }
  std::vector<std::filesystem::path> nodes = DirectoryEntries(store_dir.parent_path() / "nodes");
  for (const auto& builder : DirectoryEntries(store_dir / "builders")) {
    for (const auto& node : DirectoryEntries(builder / "nodes")) nodes.push_back(node);
  }
  return nodes;
}

// Returns the images of the containers that start on demand, whose pods name them by id.
std::set<std::string> ImagesOfKeptFiles(const std::filesystem::path& store_dir) {
  std::set<std::string> ids;
  for (const auto& node : NodesOfStore(store_dir)) {
    for (const auto& pod : DirectoryEntries(node / "kept")) {  // node/volumes/kept_files.h
      const std::string image = ReadFileContents(pod / "image").value_or("");
      if (IsSha256Digest(image)) ids.insert(image);
    }
  }
  return ids;
}

// Returns the ids of the images whose layers may be mounted. They are read from the container
// records of the nodes beside the store (nodes/NODE/linux/POD/CONTAINER/image and
// volume-images), so that another process, or Skiff being down, makes no difference.
std::set<std::string> ImagesInUse(const std::filesystem::path& store_dir) {
  std::set<std::string> ids = ImagesOfKeptFiles(store_dir);
  for (const auto& node : NodesOfStore(store_dir)) {
    for (const auto& pod : DirectoryEntries(node / "linux")) {
      for (const auto& container : DirectoryEntries(pod)) {
        if (!PathExists(container / "upper")) continue;
        const std::string record = ReadFileContents(container / "image").value_or("");
        if (!record.empty()) ids.insert(record.substr(0, record.find('\n')));
        const std::string volumes = ReadFileContents(container / "volume-images").value_or("");
        for (const absl::string_view id : absl::StrSplit(volumes, '\n', absl::SkipEmpty())) {
          ids.emplace(id);
        }
      }
    }
  }
  return ids;
}

bool IsHeldImage(const ImageIndex& index, const std::string& id) {
  return index.names().contains(absl::StrCat(kHeldImagePrefix, DigestHex(id)));
}

void EraseNamesOf(const std::string& id, ImageIndex* index) {
  std::erase_if(index->names(), [&](const auto& each) { return each.second.id == id; });
}

void DescribeNames(const ImageIndex& index, Image* image) {
  image->pulled = true;
  bool open_to_all = false;
  for (const auto& [name, entry] : index.names()) {
    if (entry.id != image->id) continue;
    (entry.alias ? image->digests : image->references).push_back(name);
    image->pulled = image->pulled && entry.pulled;
    image->credential_keys.insert(entry.credential_keys.begin(), entry.credential_keys.end());
    open_to_all = open_to_all || entry.credential_keys.empty();
  }
  if (open_to_all) image->credential_keys.clear();
}

std::string RepositoryDigestOf(const std::string& name, const ImageName& entry,
                               const Image& image) {
  const auto reference = ParseReference(name);
  if (!reference.ok() || IsSha256Digest(name)) return "";
  if (!reference->digest.empty()) return reference->Key();
  const std::string prefix = reference->Name() + "@";
  if (!entry.digest.empty()) return prefix + entry.digest;
  // Earlier versions recorded the digests of an image, but not which one a tag resolved to.
  for (const std::string& digest : image.digests) {
    if (digest.starts_with(prefix)) return digest;
  }
  return "";
}

}  // namespace

absl::StatusOr<std::unique_ptr<ImageStore>> ImageStore::Open(std::string dir) {
  if (dir.empty()) return absl::InvalidArgumentError("the image store needs a directory");
  SKIFF_RETURN_IF_ERROR(MakeDirectory(dir));
  std::error_code error;
  dir = std::filesystem::absolute(dir, error);
  if (error) return ErrnoStatus(error.value(), "the image store's directory");
  std::unique_ptr<ImageStore> store(new ImageStore(std::move(dir)));
  SKIFF_ASSIGN_OR_RETURN(const UniqueFd held, LockStore(store->dir_));
  Staging::RemoveAbandoned(store->dir_ + "/staging");
  SKIFF_RETURN_IF_ERROR(store->ReadIndex().status());
  return store;
}

// Read anew for each call: another process may have changed it.
absl::StatusOr<ImageIndex> ImageStore::ReadIndex() const {
  const auto text = ReadFileContents(dir_ + "/images");
  if (absl::IsNotFound(text.status())) return ImageIndex();
  SKIFF_RETURN_IF_ERROR(text.status());
  return ImageIndex::Parse(*text);
}

std::string ImageStore::ConfigPath(const std::string& id) const {
  return absl::StrCat(dir_, "/blobs/sha256/", DigestHex(id));
}

std::string ImageStore::LayerPath(const std::string& digest) const {
  return absl::StrCat(dir_, "/layers/", DigestHex(digest));
}

bool ImageStore::HasLayer(const std::string& diff_id) const {
  return PathExists(LayerPath(diff_id));
}

absl::StatusOr<std::string> ImageStore::ReadConfig(const std::string& id) const {
  return ReadFileContents(ConfigPath(id));
}

void ImageStore::MarkUsed(const std::string& id) const {
  utimensat(AT_FDCWD, ConfigPath(id).c_str(), nullptr, 0);
}

absl::StatusOr<std::unique_ptr<Staging>> ImageStore::NewStaging() {
  SKIFF_ASSIGN_OR_RETURN(const UniqueFd held, LockStore(dir_));
  for (const char* part : {"/staging", "/blobs/sha256", "/layers"}) {
    SKIFF_RETURN_IF_ERROR(MakeDirectory(dir_ + part));
  }
  return Staging::Make(dir_ + "/staging");
}

absl::Status ImageStore::Publish(const Staging& staging, const NewImage& image) {
  std::vector<std::string> layer_dirs;
  for (const std::string& diff_id : image.diff_ids) {
    const std::string& to = layer_dirs.emplace_back(LayerPath(diff_id));
    if (PathExists(to)) continue;
    const std::string from = absl::StrCat(staging.path(), "/", DigestHex(diff_id));
    if (!PathExists(from)) {
      return absl::AbortedError(
          absl::StrCat("the layer ", diff_id, " was removed from the store meanwhile: try again"));
    }
    for (const char* suffix : {".size", ".implicit", ""}) {
      if (rename((from + suffix).c_str(), (to + suffix).c_str()) != 0)
        return ErrnoStatus(errno, to);
    }
  }
  const std::string id = DigestOf(image.config);
  if (PathExists(ConfigPath(id))) {
    MarkUsed(id);
    return absl::OkStatus();
  }
  const std::string parents = LayerPath(id) + ".parents";
  if (!PathExists(parents)) {
    const std::string staged = staging.path() + "/parents";
    SKIFF_ASSIGN_OR_RETURN(const bool needed, BuildParentsLayer(layer_dirs, staged));
    if (needed) {
      SKIFF_RETURN_IF_ERROR(staging.Sync());
      if (rename(staged.c_str(), parents.c_str()) != 0) return ErrnoStatus(errno, parents);
    }
  }
  return WriteFile(ConfigPath(id), image.config);
}

absl::StatusOr<std::vector<Image>> ImageStore::Commit(const Staging& staging,
                                                      const std::vector<NewImage>& images) {
  // The content of a layer is on disk before its name is.
  if (!DirectoryEntries(staging.path()).empty()) SKIFF_RETURN_IF_ERROR(staging.Sync());
  SKIFF_ASSIGN_OR_RETURN(const UniqueFd held, LockStore(dir_));
  SKIFF_ASSIGN_OR_RETURN(const ImageIndex before, ReadIndex());
  ImageIndex index = before;
  absl::Status status;
  for (const NewImage& image : images) {
    if (status.ok()) status = Publish(staging, image);
    ImageName entry{DigestOf(image.config), false, image.pulled, image.credential_keys,
                    image.digest};
    for (const std::string& name : image.names) {
      const auto old = index.names().find(name);
      if (old != index.names().end() && old->second.id != entry.id &&
          (image.keep_replaced || ImagesOfKeptFiles(dir_).contains(old->second.id))) {
        index.Release(name, entry.id);
      }
      index.Put(name, entry);
    }
    if (image.names.empty()) index.Put(entry.id, entry);
    entry.alias = true;
    entry.digest.clear();
    for (const std::string& alias : image.aliases) index.Put(alias, entry);
  }
  if (const std::string text = index.Format(); status.ok() && text != before.Format()) {
    status = WriteFile(dir_ + "/images", text);
  }
  if (!status.ok()) {
    DiscardUnused(before, ImagesInUse(dir_), nullptr);
    return status;
  }
  std::vector<Image> out;
  std::set<std::string> seen;
  for (const NewImage& image : images) {
    const std::string id = DigestOf(image.config);
    if (!seen.insert(id).second) continue;
    SKIFF_ASSIGN_OR_RETURN(out.emplace_back(), ReadImage(index, id));
  }
  return out;
}

absl::StatusOr<Image> ImageStore::ReadImage(const ImageIndex& index, const std::string& id) const {
  SKIFF_ASSIGN_OR_RETURN(const std::string config, ReadConfig(id));
  dom::parser parser;
  dom::element root;
  if (parser.parse(config).get(root) != simdjson::SUCCESS) {
    return absl::DataLossError(absl::StrCat("image ", id, ": its stored config is not JSON"));
  }
  Image image;
  image.id = id;
  DescribeNames(index, &image);
  for (const std::string& diff_id : Strings(root["rootfs"]["diff_ids"])) {
    image.layer_dirs.push_back(LayerPath(diff_id));
    int64_t size = 0;
    const auto text = ReadFileContents(absl::StrCat(image.layer_dirs.back(), ".size"));
    if (text.ok() && absl::SimpleAtoi(*text, &size)) image.size_bytes += size;
  }
  if (const std::string parents = LayerPath(id) + ".parents"; PathExists(parents)) {
    image.parents_dir = parents;
  }
  const auto section = root["config"];
  image.entrypoint = Strings(section["Entrypoint"]);
  image.cmd = Strings(section["Cmd"]);
  for (const std::string& variable : Strings(section["Env"])) {
    image.env.push_back(absl::StrSplit(variable, absl::MaxSplits('=', 1)));
  }
  image.working_dir = Text(section["WorkingDir"]);
  image.user = Text(section["User"]);
  image.stop_signal = Text(section["StopSignal"]);
  if (dom::object volumes; section["Volumes"].get(volumes) == simdjson::SUCCESS) {
    for (const dom::key_value_pair volume : volumes) image.volumes.emplace_back(volume.key);
  }
  return image;
}

absl::StatusOr<Image> ImageStore::Find(absl::string_view reference) const {
  SKIFF_ASSIGN_OR_RETURN(const ImageIndex index, ReadIndex());
  SKIFF_ASSIGN_OR_RETURN(const std::vector<std::string> names, index.Resolve(reference));
  const ImageName& entry = index.names().at(names[0]);
  SKIFF_ASSIGN_OR_RETURN(Image image, ReadImage(index, entry.id));
  if (names.size() == 1) image.pulled = entry.pulled;
  image.repository_digest = RepositoryDigestOf(names[0], entry, image);
  return image;
}

std::vector<Image> ImageStore::List() const {
  const ImageIndex index = ReadIndex().value_or(ImageIndex());
  std::vector<Image> out;
  for (const std::string& id : index.Ids()) {
    if (auto image = ReadImage(index, id); image.ok()) out.push_back(*std::move(image));
  }
  return out;
}

absl::Status ImageStore::Forget(
    absl::FunctionRef<absl::Status(ImageIndex*, const std::set<std::string>&)> edit) {
  // It is deleted after the lock is released. On a full disk there is none.
  const std::unique_ptr<Staging> trash = NewStaging().value_or(nullptr);
  SKIFF_ASSIGN_OR_RETURN(const UniqueFd held, LockStore(dir_));
  SKIFF_ASSIGN_OR_RETURN(ImageIndex index, ReadIndex());
  const std::set<std::string> in_use = ImagesInUse(dir_);
  const size_t before = index.names().size();
  SKIFF_RETURN_IF_ERROR(edit(&index, in_use));
  if (index.names().size() != before) {
    const absl::Status written = WriteFile(dir_ + "/images", index.Format());
    // On a full disk the files go first. A name without its config counts as absent.
    if (!absl::IsResourceExhausted(written)) SKIFF_RETURN_IF_ERROR(written);
    if (!written.ok()) {
      DiscardUnused(index, in_use, nullptr);
      return WriteFile(dir_ + "/images", index.Format());
    }
  }
  DiscardUnused(index, in_use, trash.get());
  return absl::OkStatus();
}

absl::Status ImageStore::Remove(absl::string_view reference) {
  return Forget([&](ImageIndex* index, const std::set<std::string>& in_use) -> absl::Status {
    SKIFF_ASSIGN_OR_RETURN(const std::vector<std::string> names, index->Resolve(reference));
    Image rest;
    rest.id = index->names().at(names[0]).id;
    for (const std::string& name : names) index->names().erase(name);
    DescribeNames(*index, &rest);
    if (!rest.references.empty()) return absl::OkStatus();
    EraseNamesOf(rest.id, index);
    if (!in_use.contains(rest.id)) return absl::OkStatus();
    return absl::FailedPreconditionError(absl::StrCat(
        "cannot remove image \"", reference, "\": a container uses it; delete its pod first"));
  });
}

absl::Status ImageStore::Tag(const std::string& id, const std::string& name) {
  SKIFF_ASSIGN_OR_RETURN(const UniqueFd held, LockStore(dir_));
  SKIFF_ASSIGN_OR_RETURN(ImageIndex index, ReadIndex());
  SKIFF_RETURN_IF_ERROR(index.Tag(id, name));
  return WriteFile(dir_ + "/images", index.Format());
}

absl::Status ImageStore::Untag(const std::string& id, const std::vector<std::string>& names) {
  SKIFF_ASSIGN_OR_RETURN(const UniqueFd held, LockStore(dir_));
  SKIFF_ASSIGN_OR_RETURN(ImageIndex index, ReadIndex());
  for (const std::string& name : names) index.Untag(id, name);
  return WriteFile(dir_ + "/images", index.Format());
}

absl::StatusOr<std::vector<Image>> ImageStore::Prune(bool loaded_too) {
  std::vector<Image> removed;
  SKIFF_RETURN_IF_ERROR(Forget([&](ImageIndex* index, const std::set<std::string>& in_use) {
    for (Image& image : List()) {
      if (in_use.contains(image.id) || (!loaded_too && IsHeldImage(*index, image.id))) continue;
      if (!loaded_too && !image.pulled && !image.references.empty()) continue;
      EraseNamesOf(image.id, index);
      removed.push_back(std::move(image));
    }
    return absl::OkStatus();
  }));
  return removed;
}

absl::StatusOr<std::vector<Image>> ImageStore::Collect(absl::Time unused_since,
                                                       absl::FunctionRef<bool()> enough) {
  const auto last_used = [this](const std::string& id) {
    struct stat info {};
    return stat(ConfigPath(id).c_str(), &info) == 0 ? absl::TimeFromTimespec(info.st_mtim)
                                                    : absl::InfiniteFuture();
  };
  for (const std::string& id : ImagesInUse(dir_)) MarkUsed(id);
  std::multimap<absl::Time, std::string> candidates;
  for (const Image& image : List()) {
    if (image.pulled) candidates.emplace(last_used(image.id), image.id);
  }
  std::vector<Image> removed;
  for (const auto& candidate : candidates) {
    if (candidate.first >= unused_since || enough()) break;
    const std::string& id = candidate.second;
    SKIFF_RETURN_IF_ERROR(Forget([&](ImageIndex* index, const std::set<std::string>& in_use) {
      auto image = ReadImage(*index, id);
      if (image.ok() && image->pulled && !in_use.contains(id) && !IsHeldImage(*index, id) &&
          last_used(id) < unused_since) {
        EraseNamesOf(id, index);
        removed.push_back(*std::move(image));
      }
      return absl::OkStatus();
    }));
  }
  return removed;
}

void ImageStore::DiscardUnused(const ImageIndex& index, std::set<std::string> in_use,
                               const Staging* trash) {
  std::set<std::string> needed;
  in_use.merge(index.Ids());
  for (const std::string& id : in_use) {
    const auto image = ReadImage(index, id);
    if (absl::IsNotFound(image.status())) continue;
    if (!image.ok()) return;  // Better to keep too much than to guess.
    needed.insert(DigestHex(id));
    for (const std::string& dir : image->layer_dirs) {
      needed.insert(std::filesystem::path(dir).filename());
    }
  }
  // Configs go first, and a layer loses its name before its content: no partial layer is ever used.
  for (const char* part : {"/blobs/sha256", "/layers"}) {
    for (const std::filesystem::path& path : DirectoryEntries(dir_ + part)) {
      if (needed.contains(path.stem()) && path.extension() != ".tmp") continue;
      if (unlink(path.c_str()) == 0) continue;
      const std::string aside = absl::StrCat(trash != nullptr ? trash->path() : dir_ + "/staging",
                                             "/", path.filename().string());
      if (rename(path.c_str(), aside.c_str()) != 0) RemoveTree(path).IgnoreError();
      if (trash == nullptr) RemoveTree(aside).IgnoreError();
    }
  }
}

}  // namespace skiff::runtime
