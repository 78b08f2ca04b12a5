// The image store's table of names: which image each one means, and where it came from.
//
// The file has one line a name: "NAME ID", then the words "alias", "pulled" and
// "digest=DIGEST" if they apply, then the credential keys.
//
// Threads: a plain value.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

namespace skiff::runtime {

// With the hexadecimal ID as its tag, the name that keeps the image of a stopped sandbox. Such an
// image is removed only on request.
inline constexpr char kHeldImagePrefix[] = "skiff.local/stopped-sandboxes:";

struct ImageName {
  std::string id;
  bool alias = false;   // A digest that finds the image but that nobody chose as its name.
  bool pulled = false;  // False: loaded from a file.
  // Keys of the pull secrets that the registry has accepted. Empty: every pod may use the image.
  std::vector<std::string> credential_keys;
  std::string digest = {};  // Of the manifest or index that the name resolved to, if known.
};

class ImageIndex {
 public:
  using Names = std::map<std::string, ImageName>;

  static ImageIndex Parse(absl::string_view text);
  std::string Format() const;

  // Returns the names that `reference` means: one for a name, all of an image for its id or a
  // unique prefix of at least 12 digits. kNotFound; kInvalidArgument: it is no reference.
  absl::StatusOr<std::vector<std::string>> Resolve(absl::string_view reference) const;

  // Adds or moves a name. If it already means that image, the wider rights remain.
  void Put(const std::string& name, ImageName entry);

  // As in ImageStore. A new name gives no pod more rights to the image than it had.
  absl::Status Tag(const std::string& id, const std::string& name);
  void Untag(const std::string& id, const std::string& name);
  // Untags the image that has `name`, unless that is the image `next_id`.
  void Release(const std::string& name, const std::string& next_id);

  std::set<std::string> Ids() const;
  Names& names() { return names_; }
  const Names& names() const { return names_; }

 private:
  std::vector<std::string> NamesByIdPrefix(absl::string_view reference) const;

  Names names_;
};

}  // namespace skiff::runtime
