// Names of container images, as people write them and as they mean them (the distribution project's
// "reference" grammar).
//
// Threads: any.
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

namespace skiff {

struct ImageReference {
  std::string registry;    // "docker.io", "localhost:5000"; in lower case.
  std::string repository;  // "library/busybox"
  std::string tag;         // "latest" if there is neither a tag nor a digest.
  std::string digest;

  std::string Name() const { return registry + "/" + repository; }
  // Returns the one spelling that identifies the image: a digest makes the tag irrelevant.
  std::string Key() const { return Name() + (digest.empty() ? ":" + tag : "@" + digest); }
};

// Fails like NormalizeReference.
absl::StatusOr<ImageReference> ParseReference(absl::string_view reference);

// "busybox" -> "docker.io/library/busybox:latest"; "r.example/x@sha256:…" stays. kInvalidArgument
// with Kubernetes' words (InvalidImageName) if it is no reference.
absl::StatusOr<std::string> NormalizeReference(absl::string_view reference);

// Whether it is "sha256:" and 64 lower-case hex digits: safe as a file name.
bool IsSha256Digest(absl::string_view digest);

// Whether `tag` may follow the colon of a reference.
bool IsImageTag(absl::string_view tag);

// Returns a registry's host in lower case, and "docker.io" for all of Docker Hub's hosts.
std::string CanonicalRegistry(absl::string_view host);

}  // namespace skiff
