// Stored images, as the Engine API shows them.
//
// Threads: any; blocks on the disk.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "docker/http/json.h"
#include "runtime/image/image_store.h"

namespace skiff::docker {

// Whether a name of the store is one that a user gave. Skiff's own names for unnamed builds, cached
// steps and the like are not; an image that has only those is dangling.
bool IsUserTag(absl::string_view reference);
// Whether the image exists only as a cached step of a build.
bool IsBuildCache(const runtime::Image& image);
// Whether the image keeps the files of a stopped sandbox.
bool IsHeld(const runtime::Image& image);

struct ImageDescription {
  runtime::Image image;
  Json document;                  // Its configuration.
  std::vector<std::string> tags;  // Familiar names, as are the digests.
  std::vector<std::string> digests;
  StringMap labels;
  absl::Time created = absl::UnixEpoch();

  // An entry of GET /images/json. `containers` is -1 if they were not counted.
  Json Summary(int version, int64_t containers) const;
  Json Inspect(int version) const;
  Json History() const;
};

absl::StatusOr<ImageDescription> DescribeImage(const runtime::ImageStore& store,
                                               runtime::Image image);

// All images but the build cache and the files of stopped sandboxes, the newest first.
std::vector<ImageDescription> VisibleImages(const runtime::ImageStore& store);

// The unpacked size of one of Image::layer_dirs.
int64_t LayerBytes(const std::string& layer_dir);

}  // namespace skiff::docker
