#include "images/dockerfile/step_cache.h"

#include <openssl/rand.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <map>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "base/clock.h"
#include "base/read_file.h"
#include "base/status.h"
#include "runtime/image/digest.h"
#include "runtime/image/image_puller.h"
#include "sdk/images/image_config.h"

namespace skiff::images {
namespace {

constexpr size_t kMostDockerfileLayers = 499;

absl::StatusOr<std::string> CacheSaltOf(runtime::ImageStore* store) {
  const std::string path = store->dir() + "/build-salt";
  if (auto salt = ReadFileContents(path); !absl::IsNotFound(salt.status())) return salt;
  std::string salt(32, '\0');
  if (RAND_bytes(reinterpret_cast<unsigned char*>(salt.data()), static_cast<int>(salt.size())) !=
      1) {
    return absl::InternalError("cannot draw the salt of the build cache");
  }
  SKIFF_ASSIGN_OR_RETURN(const auto staging, store->NewStaging());
  SKIFF_RETURN_IF_ERROR(staging->AddFile("salt", salt));
  SKIFF_RETURN_IF_ERROR(staging->Sync());
  // The first of several builds wins.
  if (link((staging->path() + "/salt").c_str(), path.c_str()) != 0 && errno != EEXIST) {
    return ErrnoStatus(errno, path);
  }
  return ReadFileContents(path);
}

}  // namespace

std::string StepRepository(const std::string& name_space) {
  return sdk::ClusterRepository(name_space, "build-step");
}

bool IsCachedStep(absl::string_view reference) {
  const std::vector<std::string> parts = absl::StrSplit(reference, '/');
  return parts.size() == 3 && absl::StartsWith(reference, StepRepository(parts[1]) + ":");
}

absl::StatusOr<PrunedSteps> PruneCachedSteps(runtime::ImageStore* store,
                                             const std::string& name_space) {
  PrunedSteps out;
  std::map<std::string, int64_t> layer_sizes;
  for (const runtime::Image& image : store->List()) {
    for (const std::string& reference : image.references) {
      if (!IsCachedStep(reference) ||
          !(name_space.empty() || reference.starts_with(StepRepository(name_space)))) {
        continue;
      }
      for (const std::string& layer : image.layer_dirs) {
        int64_t size = 0;
        if (layer_sizes.contains(layer)) continue;
        if (absl::SimpleAtoi(ReadFileContents(layer + ".size").value_or(""), &size)) {
          layer_sizes[layer] = size;
        }
      }
      const absl::Status removed = store->Remove(reference);
      if (absl::IsFailedPrecondition(removed) || absl::IsNotFound(removed)) continue;
      SKIFF_RETURN_IF_ERROR(removed);
      out.ids.push_back(image.id);
    }
  }
  for (const auto& [layer, size] : layer_sizes) {
    if (access(layer.c_str(), F_OK) != 0) out.size_bytes += size;
  }
  return out;
}

void AddToIdentity(absl::string_view field, std::string* identity) {
  absl::StrAppend(identity, field.size(), ":", field);
}

std::vector<std::string> RootFiles::DiffIds() const {
  std::vector<std::string> out;
  for (const std::string& directory : image.layer_dirs) {
    out.push_back("sha256:" + std::filesystem::path(directory).filename().string());
  }
  return out;
}

absl::Status RootFiles::CheckPresent() const {
  for (const std::string& layer : Layers()) {
    if (access(layer.c_str(), F_OK) == 0) continue;
    return absl::AbortedError("the source was removed from the store meanwhile: build again");
  }
  return absl::OkStatus();
}

std::vector<std::string> RootFiles::Layers() const {
  std::vector<std::string> layers = image.layer_dirs;
  if (!image.parents_dir.empty()) layers.push_back(image.parents_dir);
  return layers;
}

absl::StatusOr<RootFiles> StepCache::Find(const std::string& alias) const {
  RootFiles out;
  SKIFF_ASSIGN_OR_RETURN(out.image, environment_.store->Find(alias));
  for (const std::string& reference : out.image.references) {
    if (IsCachedStep(reference)) out.reference = reference;
  }
  if (out.reference.empty()) return absl::NotFoundError("the step was removed from the cache");
  SKIFF_ASSIGN_OR_RETURN(const std::string json, environment_.store->ReadConfig(out.image.id));
  SKIFF_ASSIGN_OR_RETURN(const api::JsonValue config, api::JsonValue::Parse(json));
  out.created = config.TextOf("created");
  return out;
}

absl::StatusOr<std::string> StepCache::Make(const RootFiles& parent, const std::string& alias,
                                            const std::string& key, MakeLayer make) const {
  SKIFF_ASSIGN_OR_RETURN(const auto staging, environment_.store->NewStaging());
  SKIFF_ASSIGN_OR_RETURN(const std::string diff_id, make(*staging, key));
  sdk::ImageConfig config;
  config.diff_ids() = parent.DiffIds();
  config.AddStep("cached step", diff_id);
  if (config.diff_ids().size() > kMostDockerfileLayers) {
    return absl::InvalidArgumentError("an image may have 499 layers: combine some steps");
  }
  config.document().Member("created") = api::JsonValue::String(
      absl::FormatTime("%Y-%m-%dT%H:%M:%E9SZ", SystemClock().Now(), absl::UTCTimeZone()));
  return config.Commit(environment_.store, *staging,
                       {"", StepRepository(environment_.name_space), alias});
}

absl::StatusOr<RootFiles> StepCache::Extend(const RootFiles& parent, const std::string& identity,
                                            MakeLayer make, bool* was_cached) {
  if (salt_.empty()) {
    SKIFF_ASSIGN_OR_RETURN(salt_, CacheSaltOf(environment_.store));
  }
  const std::string key =
      runtime::DigestOf(absl::StrCat(salt_, absl::StrJoin(parent.DiffIds(), " "), "\n", identity));
  const std::string alias = absl::StrCat(StepRepository(environment_.name_space), "-cache@", key);
  const bool may_reuse = !rebuild_ || !built_.insert(key).second;
  if (may_reuse) {
    if (absl::StatusOr<RootFiles> cached = Find(alias); cached.ok()) {
      if (was_cached != nullptr) *was_cached = true;
      return cached;
    }
  }
  const auto make_image = [&]() -> absl::StatusOr<std::string> {
    if (may_reuse) {  // Another build may have finished it meanwhile.
      if (const auto cached = Find(alias); cached.ok()) return cached->reference;
    }
    return Make(parent, alias, key, make);
  };
  SKIFF_ASSIGN_OR_RETURN(const std::string reference, environment_.in_turn
                                                          ? environment_.in_turn(alias, make_image)
                                                          : make_image());
  return Find(reference);
}

absl::StatusOr<std::string> StepCache::ReferenceOf(const RootFiles& files) {
  if (!files.reference.empty()) return files.reference;
  SKIFF_ASSIGN_OR_RETURN(
      const RootFiles plain,
      StepCache(environment_, /*rebuild=*/false)
          .Extend(files, "files",
                  [](const runtime::Staging&, const std::string&) { return std::string(); }));
  return plain.reference;
}

}  // namespace skiff::images
