// Container images on disk: OCI layouts and `docker save` archives in, unpacked layers out, ready
// to be an overlayfs's lower directories.
//
// On disk, under the store's directory: blobs/sha256/<hex> (configs; the modification time is when
// the image was last used), layers/<hex>/ (each layer unpacked once, by its diff id), images (the
// names: image_index.h), staging/ (staging.h). A layer appears under its final name only when it is
// whole, so a crash leaves nothing half-made that is used.
//
// Threads: any. Changes are serialised, between processes as well; lookups wait for no change, and
// unpacking holds no lock. Everything blocks on disk.
#pragma once

#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"

namespace skiff::runtime {

class ImageIndex;
class Staging;
struct ImageManifest;

struct Image {
  std::string id;                       // "sha256:<hex>" of its config.
  std::vector<std::string> references;  // "docker.io/library/web:v1"
  int64_t size_bytes = 0;               // Unpacked.
  std::vector<std::string> layer_dirs;  // Absolute, lowest first.
  std::vector<std::string> entrypoint;
  std::vector<std::string> cmd;
  std::vector<std::pair<std::string, std::string>> env;
  std::string working_dir;
  std::string user;  // "", "1000", "1000:1000", "nobody"
  std::string stop_signal;
  std::vector<std::string> volumes;  // The paths of its VOLUME instructions.
  std::string parents_dir;           // To be stacked on top (BuildParentsLayer); usually empty.
  std::vector<std::string> digests;  // "docker.io/library/web@sha256:…"; they also find it.
  // The name by which it was found came from a registry, not from a file. In a list: all its names.
  bool pulled = false;
  // Keys of the pull secrets with which it was pulled. Empty: every pod may use it.
  std::set<std::string> credential_keys;
  // "REPOSITORY@DIGEST" for the name by which it was found. Empty if it never had a manifest.
  std::string repository_digest;
};

// An image to be published. Its layers are in the store or in the Staging.
struct NewImage {
  std::string config;
  std::vector<std::string> diff_ids;
  std::vector<std::string> names;    // As ImageReference::Key spells them.
  std::vector<std::string> aliases;  // "NAME@DIGEST"
  bool pulled = false;
  std::vector<std::string> credential_keys;
  std::string digest;          // Of its outermost manifest or index; may be empty.
  bool keep_replaced = false;  // An image that loses its last name to this one stays, under its id.
};

class ImageStore {
 public:
  // Makes the directory if needed. An empty `dir` is an error.
  static absl::StatusOr<std::unique_ptr<ImageStore>> Open(std::string dir);

  // Reads an archive (tar, plain or compressed with gzip, zstd, xz or bzip2; OCI layout or docker
  // save) or an OCI layout directory. Returns what was loaded. kInvalidArgument: not an image, one
  // for another platform, truncated, digest mismatch, or an entry that would leave the layer's
  // root; nothing of it stays.
  //
  // An image that has only a bare tag is named after the file. `name`, if given, is another name
  // for the file's one image; without a tag of its own it takes the bare tags.
  absl::StatusOr<std::vector<Image>> Load(const std::string& path, const std::string& name = "");
  // The same for an archive on standard input.
  absl::StatusOr<std::vector<Image>> LoadStandardInput(const std::string& name);
  // The same for an archive that is read from `fd`, with NewImage::keep_replaced. The `references`
  // of the results are only the names in the archive.
  absl::StatusOr<std::vector<Image>> LoadStream(int fd);

  // By reference (normalised), or by id or its unique prefix of at least 12 digits. kNotFound.
  absl::StatusOr<Image> Find(absl::string_view reference) const;

  std::vector<Image> List() const;

  // Forgets the reference; layers that no image needs are deleted. kFailedPrecondition: it is the
  // last name of an image that a container uses.
  absl::Status Remove(absl::string_view reference);

  // Gives the stored image `id` the name `name`, as ImageReference::Key spells it. An image that
  // thereby loses its last name stays, under its id. kNotFound.
  absl::Status Tag(const std::string& id, const std::string& name);
  // Forgets names of the image `id`, and keeps the image, under its id if it has no other name.
  absl::Status Untag(const std::string& id, const std::vector<std::string>& names);

  // Removes the images that no container uses and that were pulled or have lost their names; with
  // `loaded_too`, all that no container uses. Returns them.
  absl::StatusOr<std::vector<Image>> Prune(bool loaded_too);

  // Removes pulled images that were last used before `unused_since`, the oldest first, until
  // `enough` returns true. Returns them.
  absl::StatusOr<std::vector<Image>> Collect(absl::Time unused_since,
                                             absl::FunctionRef<bool()> enough);
  void MarkUsed(const std::string& id) const;

  // The steps of a load or pull.
  absl::StatusOr<std::unique_ptr<Staging>> NewStaging();
  bool HasLayer(const std::string& diff_id) const;
  std::string LayerPath(const std::string& digest) const;
  absl::StatusOr<std::string> ReadConfig(const std::string& id) const;
  // Publishes all of the images or none. kAborted: a layer was removed meanwhile; start again.
  absl::StatusOr<std::vector<Image>> Commit(const Staging& staging,
                                            const std::vector<NewImage>& images);

  const std::string& dir() const { return dir_; }

 private:
  explicit ImageStore(std::string dir) : dir_(std::move(dir)) {}
  absl::StatusOr<ImageIndex> ReadIndex() const;
  absl::StatusOr<Image> ReadImage(const ImageIndex& index, const std::string& id) const;
  std::string ConfigPath(const std::string& id) const;
  absl::Status Publish(const Staging& staging, const NewImage& image);
  // Edits the names under the lock, then deletes what is no longer needed. `edit` is given the ids
  // of the images that containers use.
  absl::Status Forget(
      absl::FunctionRef<absl::Status(ImageIndex*, const std::set<std::string>&)> edit);
  // Moves the files that neither `index` nor `in_use` needs into `trash`; deletes them if it is
  // null.
  void DiscardUnused(const ImageIndex& index, std::set<std::string> in_use, const Staging* trash);

  const std::string dir_;
};

}  // namespace skiff::runtime
