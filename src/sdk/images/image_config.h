// Derives the OCI config of a new image from that of its base, and publishes the image.
//
// Threads: a plain value. Commit blocks on disk.
#pragma once

#include <string>
#include <vector>

#include "api/json_value.h"
#include "runtime/image/image_store.h"
#include "runtime/image/staging.h"

namespace skiff::sdk {

struct ImageNaming {
  std::string reference;  // Empty: `repository`, with the start of the image's ID as the tag.
  std::string repository = {};
  std::string alias = {};  // Optional. It finds the image, and is not listed.
  std::vector<std::string> more_references = {};
};

// "skiff.local/NAMESPACE/KIND". A namespace's users may name any image below
// "skiff.local/NAMESPACE".
std::string ClusterRepository(const std::string& name_space, absl::string_view kind);

// kInvalidArgument: `name` is no reference, or has a digest. Returns its full spelling.
absl::StatusOr<std::string> CheckNewImageName(const std::string& name);

class ImageConfig {
 public:
  // An image without layers, for this machine's platform.
  ImageConfig();
  // kInvalidArgument: it is no config.
  static absl::StatusOr<ImageConfig> Parse(const std::string& json);

  std::vector<std::string>& diff_ids() { return diff_ids_; }
  api::JsonValue& document() { return root_; }
  api::JsonValue& Section();  // The member "config".
  std::string working_dir() { return Section().TextOf("WorkingDir"); }

  // Appends to the history. `diff_id` is empty for a step that adds no layer.
  void AddStep(const std::string& description, const std::string& diff_id = "");
  void SetEnv(const std::string& name, const std::string& value);
  void SetWorkingDir(const std::string& directory);
  void SetCommand(const std::vector<std::string>& command);

  // Publishes the image as a loaded one, which is never garbage collected and which workers copy.
  // Its layers are in the store or in `staging`. Returns its reference.
  absl::StatusOr<std::string> Commit(runtime::ImageStore* store, const runtime::Staging& staging,
                                     const ImageNaming& naming);

 private:
  api::JsonValue root_ = api::JsonValue::Object();
  std::vector<std::string> diff_ids_;
};

}  // namespace skiff::sdk
