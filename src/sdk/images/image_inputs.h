// The files that an image build takes from its caller: a root file system, and what it copies.
//
// Threads: LocalInputs from any, also several at once. Calls block on disk.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/mutex.h"
#include "runtime/image/byte_stream.h"
#include "sdk/images/image_config.h"
#include "skiff/images.h"

namespace skiff::sdk {

struct BuildInput {
  std::string path;  // On the caller's machine.
  bool is_rootfs = false;
  // Of a pip_install step, whose `path` is only a label.
  std::vector<std::string> requirements = {};
  std::vector<std::string> wheels = {};

  bool is_for_pip() const { return !requirements.empty() || !wheels.empty(); }
  auto operator<=>(const BuildInput&) const = default;
};

// Returns the source of a copy step, or the local files of a pip_install step.
std::optional<BuildInput> InputOfStep(const ImageStep& step);

// Returns the root file system or the build context, if there is one, and then the input of each
// step that has one.
std::vector<BuildInput> InputsOfDefinition(const ImageDefinition& definition);

// An input is a tar: a packed directory or file, or the archive of a root file system as it is.
class BuildInputs {
 public:
  virtual ~BuildInputs() = default;
  virtual absl::StatusOr<std::string> Digest(const BuildInput& input) = 0;
  // False if only the digests are known.
  virtual bool HasContent() const { return true; }
  // Whether the inputs' paths may be opened on this machine.
  virtual bool IsLocal() const { return false; }
  virtual absl::StatusOr<runtime::ByteSource> Open(const BuildInput& input) = 0;
};

// Inputs on this machine. Files whose inodes have not changed are not read again for their digest.
class LocalInputs final : public BuildInputs {
 public:
  absl::StatusOr<std::string> Digest(const BuildInput& input) override;
  bool IsLocal() const override { return true; }
  absl::StatusOr<runtime::ByteSource> Open(const BuildInput& input) override;

 private:
  struct Known {
    std::string fingerprint;
    std::string digest;
  };
  Mutex mutex_;
  std::map<BuildInput, Known> known_ ABSL_GUARDED_BY(mutex_);
};

// Writes an input to `fd`, unless that is -1, for an upload to a server. Returns its digest.
absl::StatusOr<std::string> PackBuildInput(const BuildInput& input, int fd);
absl::StatusOr<std::string> PackBuildInput(const runtime::ByteSource& source, int fd);

// Makes an image whose only layer is `tar`, which may be compressed. Returns its reference.
absl::StatusOr<std::string> ImportRootfs(runtime::ImageStore* store, const runtime::ByteSource& tar,
                                         ImageConfig config, const ImageNaming& naming);

}  // namespace skiff::sdk
