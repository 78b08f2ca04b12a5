#include "runtime/image/image_source.h"

#include <archive.h>
#include <archive_entry.h>
#include <fcntl.h>
#include <simdjson.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <map>
#include <set>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "base/read_file.h"
#include "base/status.h"
#include "base/unique_fd.h"
#include "runtime/image/digest.h"
#include "runtime/image/manifest.h"
#include "runtime/image/tar_reader.h"

namespace skiff::runtime {
namespace {

namespace dom = simdjson::dom;

std::string Text(dom::element element, const char* key) {
  std::string_view out;
  if (element[key].get(out) != simdjson::SUCCESS) return "";
  return std::string(out);
}

// The files of the source by their names in it.
class Files {
 public:
  explicit Files(std::string directory) : directory_(std::move(directory)) {}

  void AddFile(std::string name, std::string path) { files_[std::move(name)] = std::move(path); }
  void AddLink(std::string name, std::string target) {
    links_[std::move(name)] = std::move(target);
  }

  // Empty if there is no such file.
  std::string Find(const std::string& written) const {
    std::string name = CleanTarName(written.c_str()).value_or("");
    for (int hops = 0; hops < 8; ++hops) {
      if (const auto it = files_.find(name); it != files_.end()) return it->second;
      const auto link = links_.find(name);
      if (link == links_.end()) break;
      name = Join(name, link->second);
    }
    if (directory_.empty() || name.empty()) return "";
    const std::string path = absl::StrCat(directory_, "/", name);
    struct stat info;
    return stat(path.c_str(), &info) == 0 && S_ISREG(info.st_mode) ? path : "";
  }

  absl::StatusOr<std::string> Read(const std::string& name) const {
    const std::string path = Find(name);
    if (path.empty()) return absl::InvalidArgumentError(absl::StrCat("it lacks the file ", name));
    return ReadFileContents(path);
  }

  absl::StatusOr<std::string> Blob(const std::string& digest) const {
    const std::vector<std::string> parts = absl::StrSplit(digest, ':');
    const std::string path =
        parts.size() == 2 ? Find(absl::StrCat("blobs/", parts[0], "/", parts[1])) : "";
    if (path.empty()) return absl::InvalidArgumentError(absl::StrCat("it lacks the blob ", digest));
    return path;
  }

 private:
  static std::string Join(const std::string& name, const std::string& target) {
    std::vector<std::string> parts = absl::StrSplit(name, '/');
    parts.pop_back();
    for (const absl::string_view part : absl::StrSplit(target, '/')) {
      if (part == "..") {
        if (!parts.empty()) parts.pop_back();
      } else if (!part.empty() && part != ".") {
        parts.emplace_back(part);
      }
    }
    return absl::StrJoin(parts, "/");
  }

  std::string directory_;
  std::map<std::string, std::string> files_;
  std::map<std::string, std::string> links_;
};

absl::StatusOr<Files> Unpack(int fd, const std::string& staging) {
  Files files("");
  int count = 0;
  const auto add = [&](archive* reader, archive_entry* entry) -> absl::Status {
    SKIFF_ASSIGN_OR_RETURN(std::string name, CleanTarName(archive_entry_pathname(entry)));
    if (const char* target = archive_entry_symlink(entry); target != nullptr) {
      files.AddLink(std::move(name), target);
    } else if (const char* twin = archive_entry_hardlink(entry); twin != nullptr) {
      if (const std::string found = files.Find(twin); !found.empty()) files.AddFile(name, found);
    } else if (archive_entry_filetype(entry) == AE_IFREG) {
      const std::string saved = absl::StrCat(staging, "/", count++);
      const UniqueFd out(open(saved.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
      if (!out.valid()) return ErrnoStatus(errno, saved);
      SKIFF_RETURN_IF_ERROR(Annotate(WriteTarContent(reader, entry, out.get()), name));
      files.AddFile(std::move(name), saved);
    }
    return absl::OkStatus();
  };
  SKIFF_RETURN_IF_ERROR(ReadTar(ReadFrom(fd), nullptr, add).status());
  return files;
}

absl::Status NotJson(absl::string_view name) {
  return absl::InvalidArgumentError(absl::StrCat(name, " is not the JSON it should be"));
}

absl::StatusOr<std::vector<ImageManifest>> DockerManifests(const Files& files) {
  SKIFF_ASSIGN_OR_RETURN(const std::string text, files.Read("manifest.json"));
  dom::parser parser;
  dom::array entries;
  if (parser.parse(text).get(entries) != simdjson::SUCCESS) return NotJson("manifest.json");
  std::vector<ImageManifest> out;
  for (const dom::element entry : entries) {
    ImageManifest manifest;
    const std::string config = Text(entry, "Config");
    manifest.config_path = files.Find(config);
    if (manifest.config_path.empty()) {
      return absl::InvalidArgumentError(absl::StrCat("it lacks the config ", config));
    }
    dom::array layers;
    if (entry["Layers"].get(layers) != simdjson::SUCCESS) return NotJson("manifest.json");
    for (const dom::element layer : layers) {
      std::string_view name;
      if (layer.get(name) != simdjson::SUCCESS) return NotJson("manifest.json");
      manifest.layer_paths.push_back(files.Find(std::string(name)));
      if (manifest.layer_paths.back().empty()) {
        return absl::InvalidArgumentError(absl::StrCat("it lacks the layer ", std::string(name)));
      }
    }
    dom::array tags;
    if (entry["RepoTags"].get(tags) == simdjson::SUCCESS) {
      for (const dom::element tag : tags) {
        std::string_view value;
        if (tag.get(value) == simdjson::SUCCESS) manifest.references.emplace_back(value);
      }
    }
    out.push_back(std::move(manifest));
  }
  return out;
}

// Collects the images below an OCI layout's index.json.
class LayoutReader {
 public:
  explicit LayoutReader(const Files* files) : files_(files) {}

  absl::StatusOr<std::vector<ImageManifest>> Read() {
    SKIFF_ASSIGN_OR_RETURN(const std::string text, files_->Read("index.json"));
    const auto index = ParseManifest(text);
    if (!index.ok() || !index->is_index) return NotJson("index.json");
    SKIFF_RETURN_IF_ERROR(ReadIndex(*index, ImageManifest()));
    if (!images_.empty()) return images_;
    return missing_.ok() || !foreign_.empty() ? NoMatchingPlatform(foreign_) : missing_;
  }

 private:
  // `above` has the name and the digests that lead to the index.
  absl::Status ReadIndex(const Manifest& index, const ImageManifest& above) {
    for (const Descriptor& each : index.manifests) {
      // `docker save` lists all platforms of an image but stores only those that it has.
      if (!each.platform.Rank() && files_->Blob(each.digest).ok()) {
        foreign_.push_back(each.platform);
      }
    }
    std::set<std::string> found;  // Of several platforms under one name, the best fit is taken.
    for (const Descriptor& each : RunnableManifests(index)) {
      const bool for_platform = !each.platform.architecture.empty();
      if (for_platform && found.contains(each.name) &&
          (!each.name.empty() || !above.digests.empty() || each.platform.Rank() > 0)) {
        continue;
      }
      const size_t before = images_.size();
      const absl::Status present = files_->Blob(each.digest).status();
      if (for_platform && !present.ok() && !above.digests.empty()) {
        missing_ = present;
        continue;
      }
      SKIFF_RETURN_IF_ERROR(ReadEntry(each, above));
      if (images_.size() > before) found.insert(each.name);
    }
    return absl::OkStatus();
  }

  absl::Status ReadEntry(const Descriptor& descriptor, ImageManifest image) {
    if (image.digests.size() >= 4) {
      return absl::InvalidArgumentError("its image indexes nest too deeply");
    }
    SKIFF_ASSIGN_OR_RETURN(const std::string path, files_->Blob(descriptor.digest));
    SKIFF_ASSIGN_OR_RETURN(const std::string text, ReadFileContents(path));
    if (DigestOf(text) != descriptor.digest) {
      return absl::InvalidArgumentError(
          absl::StrCat("the blob ", descriptor.digest, " has another content"));
    }
    SKIFF_ASSIGN_OR_RETURN(const Manifest manifest, ParseManifest(text));
    image.digests.push_back(descriptor.digest);
    if (!descriptor.name.empty()) image.references.push_back(descriptor.name);
    if (manifest.is_index) return ReadIndex(manifest, image);
    if (!manifest.IsImage()) return absl::OkStatus();
    image.config_digest = manifest.config.digest;
    SKIFF_ASSIGN_OR_RETURN(image.config_path, files_->Blob(image.config_digest));
    for (const Descriptor& layer : manifest.layers) {
      image.layer_digests.push_back(layer.digest);
      SKIFF_ASSIGN_OR_RETURN(image.layer_paths.emplace_back(), files_->Blob(layer.digest));
    }
    images_.push_back(std::move(image));
    return absl::OkStatus();
  }

  const Files* const files_;
  std::vector<ImageManifest> images_;
  std::vector<Platform> foreign_;
  absl::Status missing_;
};

absl::StatusOr<std::vector<ImageManifest>> ManifestsOf(const Files& files) {
  const bool has_index = !files.Find("index.json").empty();
  if (files.Find("manifest.json").empty()) {
    if (has_index) return LayoutReader(&files).Read();
    return absl::InvalidArgumentError(
        "neither an OCI image layout (no index.json) nor a docker save archive (no manifest.json)");
  }
  // An archive may be both; docker's manifest has the complete references.
  auto images = DockerManifests(files);
  if (!has_index) return images;
  auto layout = LayoutReader(&files).Read();
  if (!layout.ok()) return images;
  if (!images.ok()) return layout;
  for (ImageManifest& image : *images) {
    for (const ImageManifest& same : *layout) {
      if (same.config_path != image.config_path) continue;
      image.digests.insert(image.digests.end(), same.digests.begin(), same.digests.end());
      if (image.references.empty()) image.references = same.references;
    }
  }
  return images;
}

}  // namespace

absl::StatusOr<std::vector<ImageManifest>> ReadImageArchive(int fd, const std::string& staging) {
  SKIFF_ASSIGN_OR_RETURN(const Files files, Unpack(fd, staging));
  return ManifestsOf(files);
}

absl::StatusOr<std::vector<ImageManifest>> ReadImageSource(const std::string& path,
                                                           const std::string& staging) {
  const UniqueFd fd(open(path.c_str(), O_RDONLY | O_CLOEXEC));
  struct stat info;
  if (!fd.valid() || fstat(fd.get(), &info) != 0) return ErrnoStatus(errno, path);
  return S_ISDIR(info.st_mode) ? ManifestsOf(Files(path)) : ReadImageArchive(fd.get(), staging);
}

}  // namespace skiff::runtime
