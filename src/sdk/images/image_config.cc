#include "sdk/images/image_config.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "base/image_reference.h"
#include "base/status.h"
#include "runtime/image/digest.h"
#include "runtime/image/image_puller.h"
#include "runtime/image/manifest.h"

namespace skiff::sdk {
namespace {

constexpr size_t kImageTagDigits = 32;

// Replaces a member of another type.
api::JsonValue& TypedMember(api::JsonValue& object, absl::string_view name, api::JsonValue empty) {
  api::JsonValue& member = object.Member(name);
  if (member.type() != empty.type()) member = std::move(empty);
  return member;
}

api::JsonValue ConfigStrings(const std::vector<std::string>& texts) {
  api::JsonValue list = api::JsonValue::Array();
  for (const std::string& text : texts) list.items().push_back(api::JsonValue::String(text));
  return list;
}

}  // namespace

std::string ClusterRepository(const std::string& name_space, absl::string_view kind) {
  return absl::StrCat(runtime::kClusterRegistry, "/", name_space, "/", kind);
}

absl::StatusOr<std::string> CheckNewImageName(const std::string& name) {
  SKIFF_ASSIGN_OR_RETURN(const ImageReference reference, ParseReference(name));
  if (reference.digest.empty() && !IsSha256Digest(name)) return reference.Key();
  return absl::InvalidArgumentError(
      absl::StrCat("the new image cannot be named by a digest, as in ", name, ": use a tag"));
}

ImageConfig::ImageConfig() {
  const runtime::Platform platform = runtime::NativePlatform();
  root_.Member("architecture") = api::JsonValue::String(platform.architecture);
  root_.Member("os") = api::JsonValue::String(platform.os);
  Section();
}

absl::StatusOr<ImageConfig> ImageConfig::Parse(const std::string& json) {
  ImageConfig out;
  SKIFF_ASSIGN_OR_RETURN(api::JsonValue root, api::JsonValue::Parse(json));
  if (!root.is_object()) return absl::InvalidArgumentError("the image's config is not an object");
  for (auto& [name, value] : root.entries()) out.root_.Member(name) = std::move(value);
  api::JsonValue& rootfs = TypedMember(out.root_, "rootfs", api::JsonValue::Object());
  SKIFF_ASSIGN_OR_RETURN(runtime::ImageLayers layers,
                         runtime::ParseImageLayers(json, rootfs.Member("diff_ids").items().size()));
  out.diff_ids_ = std::move(layers.diff_ids);
  return out;
}

api::JsonValue& ImageConfig::Section() {
  return TypedMember(root_, "config", api::JsonValue::Object());
}

void ImageConfig::AddStep(const std::string& description, const std::string& diff_id) {
  auto& history = TypedMember(root_, "history", api::JsonValue::Array()).items();
  // Other tools expect an entry for each layer, which a base need not have.
  size_t described = 0;
  for (const api::JsonValue& entry : history) {
    const api::JsonValue* const empty = entry.Find("empty_layer");
    if (empty == nullptr || !empty->boolean()) ++described;
  }
  for (; described < diff_ids_.size(); ++described) history.push_back(api::JsonValue::Object());
  api::JsonValue& entry = history.emplace_back(api::JsonValue::Object());
  entry.Member("created_by") = api::JsonValue::String(description);
  if (diff_id.empty()) {
    entry.Member("empty_layer") = api::JsonValue::Bool(true);
  } else {
    diff_ids_.push_back(diff_id);
  }
}

void ImageConfig::SetEnv(const std::string& name, const std::string& value) {
  auto& env = TypedMember(Section(), "Env", api::JsonValue::Array()).items();
  std::erase_if(env, [&](const api::JsonValue& old) { return old.text().starts_with(name + "="); });
  env.push_back(api::JsonValue::String(absl::StrCat(name, "=", value)));
}

void ImageConfig::SetWorkingDir(const std::string& directory) {
  Section().Member("WorkingDir") = api::JsonValue::String(directory);
}

void ImageConfig::SetCommand(const std::vector<std::string>& command) {
  Section().Member("Cmd") = ConfigStrings(command);
}

absl::StatusOr<std::string> ImageConfig::Commit(runtime::ImageStore* store,
                                                const runtime::Staging& staging,
                                                const ImageNaming& naming) {
  api::JsonValue& rootfs = TypedMember(root_, "rootfs", api::JsonValue::Object());
  rootfs.Member("type") = api::JsonValue::String("layers");
  rootfs.Member("diff_ids") = ConfigStrings(diff_ids_);
  runtime::NewImage image;
  image.config = root_.ToString();
  SKIFF_RETURN_IF_ERROR(runtime::ParseImageLayers(image.config, diff_ids_.size()).status());
  image.diff_ids = diff_ids_;
  const std::string tag =
      runtime::DigestHex(runtime::DigestOf(image.config)).substr(0, kImageTagDigits);
  SKIFF_ASSIGN_OR_RETURN(
      const std::string name,
      CheckNewImageName(naming.reference.empty() ? absl::StrCat(naming.repository, ":", tag)
                                                 : naming.reference));
  image.names = {name};
  for (const std::string& reference : naming.more_references) {
    SKIFF_ASSIGN_OR_RETURN(image.names.emplace_back(), CheckNewImageName(reference));
  }
  if (!naming.alias.empty()) image.aliases = {naming.alias};
  SKIFF_RETURN_IF_ERROR(store->Commit(staging, {image}).status());
  return name;
}

}  // namespace skiff::sdk
