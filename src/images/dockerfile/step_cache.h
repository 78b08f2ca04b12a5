// The cache of the steps that add a layer.
//
// A step's key is a hash of the layers below it and of all that decides its result. As for the
// steps of a definition, the key is an alias of an image in the store. That image has only files:
// the configuration is derived again by every build, so a changed LABEL or CMD rebuilds nothing.
//
// Keys include a random salt of the store. Any pod may name an alias, so it must not be
// predictable.
//
// Threads: one build's; blocks.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "images/dockerfile/build_environment.h"

namespace skiff::images {

// Returns the repository of the cached steps: "skiff.local/NAMESPACE/build-step".
std::string StepRepository(const std::string& name_space);
// Whether `reference` names a cached step of any namespace.
bool IsCachedStep(absl::string_view reference);

struct PrunedSteps {
  std::vector<std::string> ids;
  int64_t size_bytes = 0;  // Of the layers that no other image has.
};
// Removes the cached steps that no container uses. An empty `name_space` means all.
absl::StatusOr<PrunedSteps> PruneCachedSteps(runtime::ImageStore* store,
                                             const std::string& name_space);

// A root file system in the store.
struct RootFiles {
  runtime::Image image;        // Empty for scratch.
  std::string reference = {};  // Of an image without configuration; empty if none is known.
  std::string created = {};    // RFC 3339; may be empty.

  std::vector<std::string> DiffIds() const;
  // kAborted: a layer was removed from the store, so what was read of the tree may be wrong.
  absl::Status CheckPresent() const;
  // With the layer that corrects the attributes of parent directories.
  std::vector<std::string> Layers() const;
  sdk::SourceTree Tree() const { return sdk::SourceTree::OfLayers(Layers()); }
};

class StepCache {
 public:
  // Adds a layer to `staging` and returns its diff ID, or "" if the step adds none.
  using MakeLayer = absl::FunctionRef<absl::StatusOr<std::string>(const runtime::Staging& staging,
                                                                  const std::string& key)>;

  // With `rebuild`, a step is taken from the cache only if this object has built it.
  StepCache(const BuildEnvironment& environment, bool rebuild)
      : environment_(environment), rebuild_(rebuild) {}

  // Returns `parent` with the step's layer. `*was_cached` may be null.
  absl::StatusOr<RootFiles> Extend(const RootFiles& parent, const std::string& identity,
                                   MakeLayer make, bool* was_cached = nullptr);
  // Returns the name under which a pod can use the files.
  absl::StatusOr<std::string> ReferenceOf(const RootFiles& files);

 private:
  absl::StatusOr<RootFiles> Find(const std::string& alias) const;
  absl::StatusOr<std::string> Make(const RootFiles& parent, const std::string& alias,
                                   const std::string& key, MakeLayer make) const;

  const BuildEnvironment& environment_;
  const bool rebuild_;
  std::set<std::string> built_;
  std::string salt_;
};

// Appends a field to a step's identity, so that no two lists of fields give the same text.
void AddToIdentity(absl::string_view field, std::string* identity);

}  // namespace skiff::images
