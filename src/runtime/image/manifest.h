// The JSON documents of the OCI image specification and of Docker's schema 2: indexes, manifests
// and configs; and which platforms this machine runs.
//
// Threads: any.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"

namespace skiff::runtime {

struct Platform {
  std::string os;  // Each is empty if the document does not say.
  std::string architecture;
  std::string variant;

  std::string ToString() const;  // "linux/arm64/v8"
  // Returns 0 if this machine runs the platform natively, more for a worse fit (a 32-bit mode, an
  // emulator in binfmt_misc), and nothing if it cannot run it.
  std::optional<int> Rank() const;
};

Platform NativePlatform();

struct Descriptor {
  std::string media_type;
  std::string digest;  // "sha256:" and 64 digits, except in an index, where any text may stand.
  int64_t size = -1;   // -1 if the document does not say.
  Platform platform;
  std::string name;  // From the annotations: a reference, a bare tag, or empty.
};

// An index if `is_index`, otherwise an image manifest.
struct Manifest {
  bool is_index = false;
  std::vector<Descriptor> manifests;  // Without attestations and unknown media types.
  Descriptor config;
  std::vector<Descriptor> layers;

  // False for a Helm chart, a signature and other artifacts.
  bool IsImage() const;
};

// kInvalidArgument: malformed, or Docker's schema 1.
absl::StatusOr<Manifest> ParseManifest(const std::string& text);

// Returns the entries that this machine can run, the best fit first.
std::vector<Descriptor> RunnableManifests(const Manifest& index);
// kInvalidArgument that names this machine's platform and the offered ones.
absl::Status NoMatchingPlatform(const std::vector<Platform>& offered);

struct ImageLayers {
  Platform platform;
  std::vector<std::string> diff_ids;  // Lowest first; each is safe as a file name.
};
// kInvalidArgument: not JSON, a diff id that is no digest, or not `layer_count` layers.
absl::StatusOr<ImageLayers> ParseImageLayers(const std::string& config, size_t layer_count);

}  // namespace skiff::runtime
