// The volumes, tmpfs mounts, secrets and configs of a Compose service.
#include <openssl/sha.h>

#include <algorithm>
#include <filesystem>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "api/quantity.h"
#include "base/read_file.h"
#include "cli/compose/parts.h"

namespace skiff::cli::compose {
namespace {

constexpr int64_t kClaimBytes = int64_t{1} << 30;
constexpr char kFileKey[] = "content";
constexpr char kCopyMount[] = "/skiff-volume";
// As Docker does for a new volume, this copies the image's directory $0 into it.
constexpr char kCopyScript[] =
    R"(if [ -d "$0" ] && [ -z "`ls -A /skiff-volume`" ]; then cp -a "$0/." /skiff-volume/; fi)";

struct Mount {
  Field field;
  std::string type;  // bind, volume or tmpfs.
  std::string source;
  std::string target;
  bool read_only = false;
  std::optional<int64_t> size;
};

api::QuantityProto BytesQuantity(int64_t bytes) {
  return api::Quantity::FromInt(bytes, api::Quantity::Format::kBinarySi).ToProto();
}

Mount ParseMount(const Field& item) {
  Mount out{item};
  if (item.is_mapping()) {
    out = {item,
           item["type"].Text("volume"),
           item["source"].Text(),
           item["target"].Text(),
           item["read_only"].Bool(),
           item["tmpfs"]["size"].Bytes()};
    return out;
  }
  const std::vector<std::string> parts = absl::StrSplit(item.Text(), ':');
  if (parts.size() > 3) item.Fail("expected [SOURCE:]TARGET[:MODE]");
  out.source = parts.size() > 1 ? parts[0] : "";
  out.target = parts[parts.size() > 1 ? 1 : 0];
  out.type = out.source.find_first_of("./~") == 0 ? "bind" : "volume";
  const std::string modes = parts.size() > 2 ? parts[2] : "rw";
  for (const absl::string_view mode : absl::StrSplit(modes, ',')) {
    out.read_only = out.read_only || mode == "ro";
    if (mode != "ro" && mode != "rw") item.Warn(absl::StrCat("the mode ", mode, " is ignored"));
  }
  return out;
}

// By target; of several for one target, the last.
std::map<std::string, Mount> MountsOf(const Field& service) {
  std::vector<Mount> all;
  for (const Field& item : service["volumes"].Items()) all.push_back(ParseMount(item));
  for (const Field& item : service["tmpfs"].Items()) {
    const std::vector<std::string> parts = absl::StrSplit(item.Text(), ':');
    if (parts.size() > 1) item.Warn("the options after the path are ignored");
    all.push_back({item, "tmpfs", "", parts[0]});
  }
  if (const Field size = service["shm_size"]) {
    all.push_back({size, "tmpfs", "", "/dev/shm", false, size.Bytes()});
  }
  std::map<std::string, Mount> out;
  for (Mount& mount : all) {
    if (!absl::StartsWith(mount.target, "/"))
      mount.field.Fail("the target must be an absolute path");
    if (mount.target != "/") mount.target = std::string(absl::StripSuffix(mount.target, "/"));
    out.insert_or_assign(mount.target, mount);
  }
  return out;
}

// The definition of a volume, secret or config, and the name of its object.
std::pair<Field, std::string> Definition(const Field& use, const char* section,
                                         const std::string& name, const Context& context) {
  const Field all = context.root[section];
  if (!all.Has(name)) use.Fail(absl::StrCat("\"", name, "\" is not defined under ", section));
  const std::string wanted = all[name]["name"].Text(name);
  if (const api::JsonValue* defined = context.project.document.Find(section)) {
    for (const auto& [key, other] : defined->entries()) {
      const std::string theirs = other.TextOf("name").empty() ? key : other.TextOf("name");
      if (theirs == wanted || DnsLabelOf(theirs) != DnsLabelOf(wanted)) continue;
      use.Fail(absl::StrCat(wanted, " and ", theirs, " both need the name ", DnsLabelOf(wanted)));
    }
  }
  return {all[name], DnsLabelOf(wanted)};
}

std::string ClaimFor(const Mount& mount, Context* context) {
  const auto [definition, name] = Definition(mount.field, "volumes", mount.source, *context);
  if (definition["external"].Bool()) return name;
  if (definition["driver"].Text("local") != "local") {
    definition["driver"].Warn("the default StorageClass is used instead");
  }
  corev1::PersistentVolumeClaim claim;
  claim.mutable_spec()->add_access_modes("ReadWriteOnce");
  (*claim.mutable_spec()->mutable_resources()->mutable_requests())["storage"] =
      BytesQuantity(kClaimBytes);
  context->shared_objects["PersistentVolumeClaim/" + name] = context->Manifest(name, "", &claim);
  return name;
}

void SetVolumeSource(const Mount& mount, Context* context, corev1::VolumeSource* source) {
  if (mount.type == "bind") {
    const std::string path = context->HostPath(mount.source);
    source->mutable_host_path()->set_path(path);
    std::error_code error;
    if (std::filesystem::exists(path, error)) return;
    if (mount.field.is_mapping() && !mount.field["bind"]["create_host_path"].Bool()) {
      return mount.field.Warn(absl::StrCat(path, " does not exist on this machine"));
    }
    source->mutable_host_path()->set_type("DirectoryOrCreate");
  } else if (mount.type == "tmpfs") {
    source->mutable_empty_dir()->set_medium("Memory");
    if (mount.size) *source->mutable_empty_dir()->mutable_size_limit() = BytesQuantity(*mount.size);
  } else if (mount.type != "volume") {
    mount.field.Fail("the type must be bind, volume or tmpfs");
  } else if (mount.source.empty()) {
    source->mutable_empty_dir();
  } else {
    source->mutable_persistent_volume_claim()->set_claim_name(ClaimFor(mount, context));
  }
}

// Mounts a new volume in the container. Returns the volume's source.
corev1::VolumeSource* AddVolume(const std::string& target, bool read_only, corev1::PodSpec* spec) {
  corev1::Volume* volume = spec->add_volumes();
  volume->set_name(absl::StrCat("volume-", spec->volumes_size()));
  corev1::VolumeMount* mount = spec->mutable_containers(0)->add_volume_mounts();
  mount->set_name(volume->name());
  mount->set_mount_path(target);
  if (read_only) mount->set_read_only(true);
  return volume->mutable_volume_source();
}

// Fills the volume that was added last.
void AddCopyFromImage(const std::string& target, corev1::PodSpec* spec) {
  const std::string& volume = spec->volumes().rbegin()->name();
  corev1::Container* copy = spec->add_init_containers();
  copy->set_name("fill-" + volume);
  copy->set_image(spec->containers(0).image());
  copy->set_image_pull_policy(spec->containers(0).image_pull_policy());
  for (const char* word : {"/bin/sh", "-c", kCopyScript, target.c_str()}) copy->add_command(word);
  copy->mutable_security_context()->set_run_as_user(0);
  corev1::VolumeMount* mount = copy->add_volume_mounts();
  mount->set_name(volume);
  mount->set_mount_path(kCopyMount);
}

std::string ContentOf(const Field& definition, const Context& context) {
  if (definition["content"]) return definition["content"].Text();
  if (const Field name = definition["environment"]) {
    const auto found = context.project.variables.find(name.Text());
    if (found != context.project.variables.end()) return found->second;
    name.Fail(absl::StrCat("the variable ", name.Text(), " is not set"));
    return "";
  }
  if (!definition["file"]) definition.Fail("it needs file, environment, content or external");
  const auto content = ReadFileContents(context.HostPath(definition["file"].Text()));
  if (!content.ok()) definition["file"].Fail(content.status().message());
  return content.value_or("");
}

// Returns the name of the Secret or ConfigMap, and appends its content to `contents`.
std::string FileObjectFor(const Field& use, const std::string& source, bool secret,
                          Context* context, std::string* contents) {
  const auto [definition, name] = Definition(use, secret ? "secrets" : "configs", source, *context);
  if (definition["external"].Bool()) return name;
  const std::string content = ContentOf(definition, *context);
  absl::StrAppend(contents, content.size(), ":", content);
  if (secret) {
    corev1::Secret object;
    (*object.mutable_data())[kFileKey] = content;
    context->shared_objects["Secret/" + name] = context->Manifest(name, "", &object);
  } else {
    corev1::ConfigMap object;
    (*object.mutable_binary_data())[kFileKey] = content;
    context->shared_objects["ConfigMap/" + name] = context->Manifest(name, "", &object);
  }
  return name;
}

int32_t FileModeOf(const Field& use) {
  constexpr int32_t kReadableByAll = 0444;
  if (!use.is_mapping() || !use["mode"]) return kReadableByAll;
  const std::string text(absl::StripPrefix(use["mode"].Text(), "0o"));
  if (!text.empty() && text.size() <= 4 &&
      text.find_first_not_of("01234567") == std::string::npos) {
    return std::stoi(text, nullptr, 8);
  }
  use["mode"].Fail("expected an octal number such as 0440");
  return kReadableByAll;
}

void AddFile(const Field& use, bool secret, Context* context, corev1::PodSpec* spec,
             std::string* contents) {
  const std::string source = (use.is_mapping() ? use["source"] : use).Text();
  std::string target = use.is_mapping() ? use["target"].Text(source) : source;
  if (!absl::StartsWith(target, "/")) target.insert(0, secret ? "/run/secrets/" : "/");
  const std::string name = FileObjectFor(use, source, secret, context, contents);
  corev1::VolumeSource* volume = AddVolume(target, /*read_only=*/true, spec);
  spec->mutable_containers(0)->mutable_volume_mounts()->rbegin()->set_sub_path(kFileKey);
  if (secret) {
    volume->mutable_secret()->set_secret_name(name);
    volume->mutable_secret()->set_default_mode(FileModeOf(use));
  } else {
    volume->mutable_config_map()->mutable_local_object_reference()->set_name(name);
    volume->mutable_config_map()->set_default_mode(FileModeOf(use));
  }
}

}  // namespace

void ConvertMounts(const Field& service, Context* context, corev1::PodTemplateSpec* pod) {
  corev1::PodSpec* spec = pod->mutable_spec();
  const std::map<std::string, Mount> mounts = MountsOf(service);
  for (const auto& entry : mounts) {
    const Mount& mount = entry.second;
    SetVolumeSource(mount, context, AddVolume(mount.target, mount.read_only, spec));
    // The copy needs a shell in the image, so it is made only where it is the volume's purpose.
    const bool nested = std::any_of(mounts.begin(), mounts.end(), [&mount](const auto& outer) {
      return absl::StartsWith(mount.target, outer.first + "/");
    });
    const bool no_copy = mount.field.is_mapping() && mount.field["volume"]["nocopy"].Bool();
    if (mount.type == "volume" && !no_copy && (mount.source.empty() || nested)) {
      AddCopyFromImage(mount.target, spec);
    }
  }
  std::string contents;
  for (const Field& use : service["secrets"].Items()) AddFile(use, true, context, spec, &contents);
  for (const Field& use : service["configs"].Items()) AddFile(use, false, context, spec, &contents);
  if (contents.empty()) return;
  // A changed file must replace the pods. Little of the digest is kept, since it is of secrets.
  unsigned char digest[SHA256_DIGEST_LENGTH];
  SHA256(reinterpret_cast<const unsigned char*>(contents.data()), contents.size(), digest);
  (*pod->mutable_metadata()->mutable_annotations())["skiff.dev/compose-files"] =
      absl::BytesToHexString({reinterpret_cast<const char*>(digest), 3});
}

}  // namespace skiff::cli::compose
