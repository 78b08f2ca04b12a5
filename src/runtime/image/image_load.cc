// Loading image files into the store: which of a file's images are taken, and under which names.
#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <map>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/strip.h"
#include "base/image_reference.h"
#include "base/read_file.h"
#include "base/status.h"
#include "runtime/image/digest.h"
#include "runtime/image/image_source.h"
#include "runtime/image/image_store.h"
#include "runtime/image/manifest.h"
#include "runtime/image/staging.h"
#include "runtime/image/tree_packer.h"

namespace skiff::runtime {
namespace {

struct LoadRequest {
  std::string path;  // Empty: `fd` is read.
  std::string name;
  int fd = STDIN_FILENO;
};

// "out/Web.oci.tar.gz" -> "web"
std::string RepositoryOfFile(const std::string& path) {
  if (path.empty()) return "";
  std::error_code ignored;
  const std::string file = std::filesystem::weakly_canonical(path, ignored).filename();
  absl::string_view stem = file;
  for (const char* suffix : {".gz", ".zst", ".xz", ".bz2", ".tgz", ".tar", ".oci"}) {
    absl::ConsumeSuffix(&stem, suffix);
  }
  return absl::AsciiStrToLower(stem);
}

bool HasTagOrDigest(absl::string_view name) {
  return absl::StrContains(name.substr(name.rfind('/') + 1), ':');
}

absl::Status NameImage(const ImageManifest& manifest, const LoadRequest& request, NewImage* image) {
  std::vector<std::string> written = manifest.references;
  bool name_used = request.name.empty();
  for (const std::string& tag : manifest.references) {
    // skopeo and umoci write only the tag, which cannot be told from a name like "busybox".
    if (!IsImageTag(tag) || HasTagOrDigest(request.name)) continue;
    written.push_back(absl::StrCat(
        request.name.empty() ? RepositoryOfFile(request.path) : request.name, ":", tag));
    name_used = true;
  }
  if (!name_used) written.push_back(request.name);
  std::set<std::string> repositories;
  for (const std::string& text : written) {
    // The layout specification allows any text, so one that is no reference is no error.
    const auto reference = ParseReference(text);
    if (!reference.ok()) continue;
    repositories.insert(reference->Name());
    image->names.push_back(reference->Key());
    if (!reference->digest.empty() && !reference->tag.empty()) {
      image->names.push_back(absl::StrCat(reference->Name(), ":", reference->tag));
    }
  }
  if (!manifest.digests.empty()) image->digest = manifest.digests.front();
  if (repositories.empty()) repositories.insert("");
  for (const std::string& repository : repositories) {
    for (const std::string& digest : manifest.digests) {
      image->aliases.push_back(absl::StrCat(repository, "@", digest));
    }
  }
  return request.name.empty() ? absl::OkStatus() : ParseReference(request.name).status();
}

absl::Status StageLayerFile(const ImageStore& store, const Staging& staging,
                            const ImageManifest& manifest, size_t i, const std::string& diff_id) {
  const std::string& path = manifest.layer_paths[i];
  if (!manifest.layer_digests.empty()) {
    SKIFF_ASSIGN_OR_RETURN(const std::string digest, DigestOfFile(path));
    if (digest != manifest.layer_digests[i]) {
      return absl::InvalidArgumentError(
          absl::StrCat("the layer ", manifest.layer_digests[i], " has another content"));
    }
  }
  const std::string staged = absl::StrCat(staging.path(), "/", DigestHex(diff_id));
  if (store.HasLayer(diff_id) || access(staged.c_str(), F_OK) == 0) return absl::OkStatus();
  const UniqueFd fd(open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (!fd.valid()) return ErrnoStatus(errno, path);
  return Annotate(staging.AddLayer(diff_id, ReadFrom(fd.get()), nullptr),
                  absl::StrCat("layer ", i + 1));
}

absl::StatusOr<std::vector<NewImage>> StageImages(ImageStore* store, const Staging& staging,
                                                  const LoadRequest& request) {
  SKIFF_ASSIGN_OR_RETURN(const std::unique_ptr<Staging> files, store->NewStaging());
  SKIFF_ASSIGN_OR_RETURN(const std::vector<ImageManifest> manifests,
                         request.path.empty() ? ReadImageArchive(request.fd, files->path())
                                              : ReadImageSource(request.path, files->path()));
  std::vector<NewImage> images;
  std::vector<Platform> foreign;
  std::map<std::string, std::string> ids;  // By name.
  for (const ImageManifest& manifest : manifests) {
    NewImage image;
    SKIFF_ASSIGN_OR_RETURN(image.config, ReadFileContents(manifest.config_path));
    const std::string id = DigestOf(image.config);
    if (!manifest.config_digest.empty() && manifest.config_digest != id) {
      return absl::InvalidArgumentError(
          absl::StrCat("the config ", manifest.config_digest, " has another content"));
    }
    SKIFF_ASSIGN_OR_RETURN(const ImageLayers layers,
                           ParseImageLayers(image.config, manifest.layer_paths.size()));
    if (!layers.platform.Rank()) {
      foreign.push_back(layers.platform);
      continue;
    }
    SKIFF_RETURN_IF_ERROR(NameImage(manifest, request, &image));
    for (const std::string& name : image.names) {
      if (ids.emplace(name, id).first->second == id || request.name.empty()) continue;
      return absl::InvalidArgumentError(absl::StrCat(
          "it holds several images, which cannot all be named ", name, ": leave the name out"));
    }
    image.diff_ids = layers.diff_ids;
    for (size_t i = 0; i < image.diff_ids.size(); ++i) {
      SKIFF_RETURN_IF_ERROR(StageLayerFile(*store, staging, manifest, i, image.diff_ids[i]));
    }
    images.push_back(std::move(image));
  }
  if (images.empty()) return NoMatchingPlatform(foreign);
  return images;
}

absl::StatusOr<std::vector<Image>> LoadImages(ImageStore* store, const LoadRequest& request) {
  SKIFF_ASSIGN_OR_RETURN(const std::unique_ptr<Staging> staging, store->NewStaging());
  SKIFF_ASSIGN_OR_RETURN(const std::vector<NewImage> images, StageImages(store, *staging, request));
  return store->Commit(*staging, images);
}

bool PacksTo(const std::string& layer_dir, const std::string& diff_id) {
  TreePacker packer(layer_dir);
  Sha256 digest;
  while (true) {
    const absl::StatusOr<std::string> piece = packer.Next();
    if (!piece.ok()) return false;
    if (piece->empty()) return digest.Finish() == diff_id;
    digest.Update(*piece);
  }
}

// Saving packs the layers again, which changes the ID. If `image` is exactly what saving a stored
// image gives, this makes it that image.
void RecognizeSavedImage(const ImageStore& store, NewImage* image) {
  if (store.Find(DigestOf(image->config)).ok()) return;
  for (const Image& stored : store.List()) {
    const std::string config = store.ReadConfig(stored.id).value_or("");
    const auto layers = ParseImageLayers(config, image->diff_ids.size());
    if (!layers.ok()) continue;
    std::map<std::string, std::string> repacked;
    for (size_t i = 0; i < image->diff_ids.size(); ++i) {
      repacked[layers->diff_ids[i]] = image->diff_ids[i];
    }
    const auto has_same_files = [&](const auto& ids) {
      return PacksTo(store.LayerPath(ids.first), ids.second);
    };
    if (absl::StrReplaceAll(config, repacked) != image->config ||
        !std::all_of(repacked.begin(), repacked.end(), has_same_files)) {
      continue;
    }
    image->config = config;
    image->diff_ids = layers->diff_ids;
    return;
  }
}

}  // namespace

absl::StatusOr<std::vector<Image>> ImageStore::Load(const std::string& path,
                                                    const std::string& name) {
  if (path.empty()) return ErrnoStatus(ENOENT, "image file \"\"");
  auto loaded = LoadImages(this, {path, name});
  if (!loaded.ok()) return Annotate(loaded.status(), absl::StrCat("image file ", path));
  return loaded;
}

absl::StatusOr<std::vector<Image>> ImageStore::LoadStandardInput(const std::string& name) {
  auto loaded = LoadImages(this, {"", name});
  if (!loaded.ok()) return Annotate(loaded.status(), "image archive on standard input");
  return loaded;
}

absl::StatusOr<std::vector<Image>> ImageStore::LoadStream(int fd) {
  SKIFF_ASSIGN_OR_RETURN(const std::unique_ptr<Staging> staging, NewStaging());
  SKIFF_ASSIGN_OR_RETURN(std::vector<NewImage> staged, StageImages(this, *staging, {.fd = fd}));
  std::map<std::string, std::set<std::string>> names;  // By id.
  for (NewImage& image : staged) {
    RecognizeSavedImage(*this, &image);
    image.keep_replaced = true;
    names[DigestOf(image.config)].insert(image.names.begin(), image.names.end());
  }
  SKIFF_ASSIGN_OR_RETURN(std::vector<Image> loaded, Commit(*staging, staged));
  for (Image& image : loaded)
    image.references.assign(names[image.id].begin(), names[image.id].end());
  return loaded;
}

}  // namespace skiff::runtime
