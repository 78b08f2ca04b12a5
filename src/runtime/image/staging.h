// A private directory in the image store, where a load or pull assembles layers before they are
// published. Its owner holds a flock on it, so that what a crash left can be told from what another
// process is working on.
//
// Threads: AddLayer from several at once, for different layers. Everything blocks on disk.
#pragma once

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "base/unique_fd.h"
#include "runtime/image/layer.h"

namespace skiff::runtime {

class Staging {
 public:
  // Makes a directory below `parent`. The caller holds the store's lock.
  static absl::StatusOr<std::unique_ptr<Staging>> Make(const std::string& parent);
  // Deletes the directories below `parent` that have no owner. The caller holds the store's lock.
  static void RemoveAbandoned(const std::string& parent);
  // Deletes the directory with all that is still in it.
  ~Staging();

  const std::string& path() const { return path_; }

  // Unpacks a layer to "<path>/<hex of diff_id>", beside its ".size" and ".implicit" files.
  // kInvalidArgument: the content is not `diff_id`; and the errors of UnpackLayer.
  absl::Status AddLayer(const std::string& diff_id, const ByteSource& tar,
                        const TarProgress& progress) const;
  // The same for a layer whose diff id is not known yet; returns it. `tar` is read on the calling
  // thread. kResourceExhausted: as CheckDiskReserve. Not from several threads at once.
  absl::StatusOr<std::string> AddNewLayer(const ByteSource& tar,
                                          const EntryFilter& filter = nullptr) const;
  // Returns an empty file that has no name.
  absl::StatusOr<UniqueFd> NewScratchFile() const;
  absl::Status AddFile(const std::string& name, absl::string_view content) const;
  // Waits until all that was added is on disk.
  absl::Status Sync() const;

 private:
  Staging(std::string path, UniqueFd fd) : path_(std::move(path)), fd_(std::move(fd)) {}

  const std::string path_;
  const UniqueFd fd_;
};

// "sha256:abc…" -> "abc…"
std::string DigestHex(absl::string_view digest);

}  // namespace skiff::runtime
