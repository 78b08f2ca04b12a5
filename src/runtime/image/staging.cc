#include "runtime/image/staging.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <filesystem>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/strip.h"
#include "base/status.h"
#include "base/uv_executor.h"
#include "base/write_fully.h"
#include "runtime/file_tree.h"
#include "runtime/image/digest.h"
#include "runtime/image/layer_fetch.h"
#include "runtime/image/tree_packer.h"

namespace skiff::runtime {
namespace {

// Without root, UnpackLayer reads its source inside a user namespace, where `tar` may not work.
absl::StatusOr<UnpackedLayer> UnpackOnOwnThread(const ByteSource& tar, const std::string& dir,
                                                const EntryFilter& filter) {
  ByteQueue queue;
  absl::StatusOr<UnpackedLayer> layer;
  {
    ThreadPool thread(1);
    thread.Run([&] {
      layer = UnpackLayer(
          queue.AsSource(), dir, [&](int64_t) { return CheckDiskReserve(dir); }, filter);
      queue.Abandon();
    });
    absl::StatusOr<absl::string_view> piece = tar();
    while (piece.ok() && !piece->empty() && queue.Write(*piece)) piece = tar();
    queue.Close(piece.status());
  }
  return layer;
}

}  // namespace

std::string DigestHex(absl::string_view digest) {
  return std::string(absl::StripPrefix(digest, "sha256:"));
}

absl::StatusOr<std::unique_ptr<Staging>> Staging::Make(const std::string& parent) {
  std::string path = parent + "/XXXXXX";
  if (mkdtemp(path.data()) == nullptr) return ErrnoStatus(errno, parent);
  UniqueFd fd(open(path.c_str(), O_DIRECTORY | O_CLOEXEC));
  if (!fd.valid() || TEMP_FAILURE_RETRY(flock(fd.get(), LOCK_EX)) != 0)
    return ErrnoStatus(errno, path);
  return std::unique_ptr<Staging>(new Staging(std::move(path), std::move(fd)));
}

void Staging::RemoveAbandoned(const std::string& parent) {
  std::error_code error;
  for (std::filesystem::directory_iterator it(parent, error), end; !error && it != end;
       it.increment(error)) {
    const UniqueFd fd(open(it->path().c_str(), O_RDONLY | O_CLOEXEC));
    if (fd.valid() && flock(fd.get(), LOCK_EX | LOCK_NB) == 0) RemoveTree(it->path()).IgnoreError();
  }
}

Staging::~Staging() { RemoveTree(path_).IgnoreError(); }

absl::Status Staging::AddLayer(const std::string& diff_id, const ByteSource& tar,
                               const TarProgress& progress) const {
  const std::string hex = DigestHex(diff_id);
  const std::string dir = absl::StrCat(path_, "/", hex);
  if (mkdir(dir.c_str(), 0755) != 0) return ErrnoStatus(errno, dir);
  SKIFF_ASSIGN_OR_RETURN(const UnpackedLayer layer, UnpackLayer(tar, dir, progress));
  if (layer.diff_id != diff_id) {
    return absl::InvalidArgumentError(
        absl::StrCat("a layer has the content ", layer.diff_id, " where its image says ", diff_id));
  }
  SKIFF_RETURN_IF_ERROR(AddFile(hex + ".size", absl::StrCat(layer.size_bytes)));
  return AddFile(hex + ".implicit", absl::StrJoin(layer.implicit_dirs, std::string(1, '\0')));
}

absl::StatusOr<std::string> Staging::AddNewLayer(const ByteSource& tar,
                                                 const EntryFilter& filter) const {
  const std::string dir = path_ + "/new";
  if (mkdir(dir.c_str(), 0755) != 0) return ErrnoStatus(errno, dir);
  SKIFF_ASSIGN_OR_RETURN(UnpackedLayer layer, UnpackOnOwnThread(tar, dir, filter));
  SKIFF_RETURN_IF_ERROR(AddFile("new.size", absl::StrCat(layer.size_bytes)));
  SKIFF_RETURN_IF_ERROR(
      AddFile("new.implicit", absl::StrJoin(layer.implicit_dirs, std::string(1, '\0'))));
  if (filter) {  // The tar that was read is not that of the layer.
    SKIFF_ASSIGN_OR_RETURN(layer.diff_id, DigestOfSource(PackTree(dir)));
  }
  const std::string final_dir = absl::StrCat(path_, "/", DigestHex(layer.diff_id));
  SKIFF_RETURN_IF_ERROR(RemoveTree(final_dir));  // An image may hold a layer twice.
  for (const char* suffix : {".size", ".implicit", ""}) {
    if (rename((dir + suffix).c_str(), (final_dir + suffix).c_str()) != 0) {
      return ErrnoStatus(errno, final_dir);
    }
  }
  return layer.diff_id;
}

absl::StatusOr<UniqueFd> Staging::NewScratchFile() const {
  std::string path = path_ + "/scratch-XXXXXX";
  UniqueFd file(mkostemp(path.data(), O_CLOEXEC));
  if (!file.valid() || unlink(path.c_str()) != 0) return ErrnoStatus(errno, path_);
  return file;
}

absl::Status Staging::AddFile(const std::string& name, absl::string_view content) const {
  const UniqueFd fd(
      openat(fd_.get(), name.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600));
  if (!fd.valid()) return ErrnoStatus(errno, path_);
  return WriteFully(fd.get(), content) ? absl::OkStatus() : ErrnoStatus(errno, path_);
}

absl::Status Staging::Sync() const {
  return syncfs(fd_.get()) == 0 ? absl::OkStatus() : ErrnoStatus(errno, path_);
}

}  // namespace skiff::runtime
