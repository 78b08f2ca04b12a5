// The volumes, tmpfs mounts, secrets and configs of a Compose service.
#include <climits>
#include <filesystem>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "api/container_annotations.h"
#include "api/quantity.h"
#include "cli/compose/long_forms.h"
#include "cli/compose/parts.h"

namespace skiff::cli::compose {
namespace {

constexpr int64_t kClaimBytes = int64_t{1} << 30;
constexpr size_t kFileDigestBytes = 16;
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
  return {item,
          item["type"].Text("volume"),
          item["source"].Text(),
          item["target"].Text(),
          item["read_only"].Bool(),
          item["tmpfs"]["size"].Bytes()};
}

// Of "PATH[:OPTION,...]".
Mount ParseTmpfs(const Field& item) {
  const std::pair<std::string, std::string> parts =
      absl::StrSplit(item.Text(), absl::MaxSplits(':', 1));
  Mount out{item, "tmpfs", "", parts.first};
  for (absl::string_view option : absl::StrSplit(parts.second, ',', absl::SkipEmpty())) {
    if (absl::ConsumePrefix(&option, "size=")) {
      out.size = item.BytesOf(option);
    } else if (option == "ro" || option == "rw") {
      out.read_only = option == "ro";
    } else if (option != "exec" && option != "mode=1777" && item.Spend(1, 0)) {
      item.Warn(absl::StrCat("the option ", option, " is ignored"));
    }
  }
  return out;
}

// The service's volumes, after those that it takes from others with `volumes_from`.
void AddVolumesOf(const Field& service, const Context& context, bool read_only, int depth,
                  std::vector<Mount>* out) {
  constexpr int kMaxDepth = 20;
  constexpr size_t kMountCost = 5;
  for (const Field& from : service["volumes_from"].Items()) {
    const std::pair<std::string, std::string> parts =
        absl::StrSplit(from.Text(), absl::MaxSplits(':', 1));
    const auto other = context.services.find(parts.first);
    if (depth == kMaxDepth) from.Fail("it leads to a cycle, or through more than 20 services");
    if (!parts.second.empty() && parts.second != "ro" && parts.second != "rw") {
      from.Fail("expected SERVICE[:ro]");
    }
    if (!from.Spend(kMountCost, from.Text().size()) || other == context.services.end()) return;
    AddVolumesOf(other->second, context, read_only || parts.second == "ro", depth + 1, out);
  }
  for (const Field& item : service["volumes"].Items()) {
    Mount mount = ParseMount(item);
    if (!item.Spend(kMountCost, mount.source.size() + mount.target.size())) return;
    if (depth > 0 && mount.type == "tmpfs") continue;
    if (depth > 0 && mount.source.empty()) item.Fail("volumes_from needs this volume to be named");
    mount.read_only = mount.read_only || read_only;
    out->push_back(std::move(mount));
  }
}

// By target; of several for one target, the last.
using Mounts = std::map<std::string, Mount, std::less<>>;

Mounts MountsOf(const Field& service, const Context& context) {
  std::vector<Mount> all;
  AddVolumesOf(service, context, /*read_only=*/false, 0, &all);
  for (const Field& item : service["tmpfs"].Items()) all.push_back(ParseTmpfs(item));
  if (const Field size = service["shm_size"]) {
    all.push_back({size, "tmpfs", "", "/dev/shm", false, size.Bytes()});
  }
  Mounts out;
  for (Mount& mount : all) {
    if (!absl::StartsWith(mount.target, "/") || mount.target.size() > PATH_MAX) {
      mount.field.Fail("the target must be an absolute path");
    }
    if (mount.target != "/") mount.target = std::string(absl::StripSuffix(mount.target, "/"));
    out.insert_or_assign(mount.target, mount);
  }
  return out;
}

Definition& DefinitionOf(const Field& use, const std::string& section, const std::string& key,
                         Context* context) {
  const std::string path = absl::StrCat(section, "/", key);
  if (const auto known = context->definitions.find(path); known != context->definitions.end()) {
    return known->second;
  }
  const Field all = context->root[section];
  if (!all.Has(key)) use.Fail(absl::StrCat("\"", key, "\" is not defined under ", section));
  auto& names = context->wanted_names[section];
  if (names.empty() && all.is_mapping()) {
    for (const auto& [other_key, other] : all.value().entries()) {
      const std::string& name = other.TextOf("name").empty() ? other_key : other.TextOf("name");
      names[DnsLabelOf(name)].insert(name);
    }
  }
  const std::string wanted = all[key]["name"].Text(key);
  for (const std::string& theirs : names[DnsLabelOf(wanted)]) {
    if (theirs == wanted) continue;
    use.Fail(absl::StrCat(wanted, " and ", theirs, " both need the name ", DnsLabelOf(wanted)));
    break;
  }
  return context->definitions.emplace(path, Definition{all[key], DnsLabelOf(wanted)}).first->second;
}

// The local driver's options are those of mount(8). Returns false if they ask for no such mount.
bool SetDriverSource(const Field& options, corev1::VolumeSource* source) {
  if (!options.is_mapping()) return false;
  const std::string device = options["device"].Text();
  const std::string type = options["type"].Text();
  const std::string flags = options["o"].Text();
  if (!options.Spend(0, device.size() + 32 * flags.size())) return false;
  std::string server;
  std::vector<absl::string_view> others;
  bool bind = false;
  for (absl::string_view flag : absl::StrSplit(flags, ',', absl::SkipEmpty())) {
    if (flag == "ro") options["o"].Fail("mount the volume with :ro instead");
    bind = bind || flag == "bind" || flag == "rbind";
    if (absl::ConsumePrefix(&flag, "addr=")) {
      server = std::string(flag);
    } else if (flag != "bind" && flag != "rbind" && flag != "rw") {
      others.push_back(flag);
    }
  }
  if (bind) {
    source->mutable_host_path()->set_path(device);
    source->mutable_host_path()->set_type("Directory");
  } else if (absl::StartsWith(type, "nfs") && absl::StrContains(device, ':')) {
    source->mutable_nfs()->set_server(server.empty() ? device.substr(0, device.find(':')) : server);
    source->mutable_nfs()->set_path(device.substr(device.find(':') + 1));
  } else {
    options.Warn(
        "only bind and nfs mounts are supported; the default StorageClass is used instead");
    return false;
  }
  if (!others.empty()) options["o"].Warn(absl::StrJoin(others, ",") + " is ignored");
  return true;
}

void SetNamedVolume(const Mount& mount, Context* context, corev1::VolumeSource* source) {
  const Definition& volume = DefinitionOf(mount.field, "volumes", mount.source, context);
  const bool external = volume.field["external"].Bool();
  if (!external && volume.field["driver"].Text("local") != "local") {
    volume.field["driver"].Warn("the default StorageClass is used instead");
  } else if (!external && SetDriverSource(volume.field["driver_opts"], source)) {
    return;
  }
  source->mutable_persistent_volume_claim()->set_claim_name(volume.name);
  const std::string key = "PersistentVolumeClaim/" + volume.name;
  if (external || context->shared_objects.contains(key)) return;
  corev1::PersistentVolumeClaim claim;
  claim.mutable_spec()->add_access_modes("ReadWriteOnce");
  (*claim.mutable_spec()->mutable_resources()->mutable_requests())["storage"] =
      BytesQuantity(kClaimBytes);
  context->shared_objects[key] = context->Manifest(volume.name, "", &claim);
}

void SetVolumeSource(const Mount& mount, Context* context, corev1::VolumeSource* source) {
  if (mount.type == "bind") {
    if (mount.source.empty()) mount.field.Fail("a bind mount needs a source");
    source->mutable_host_path()->set_path(mount.source);
    const bool creates = mount.field["bind"]["create_host_path"].Bool();
    std::error_code error;
    if (std::filesystem::exists(mount.source, error)) return;
    if (!creates) {
      return mount.field.Note(absl::StrCat(mount.source, " does not exist on this machine"));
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
    SetNamedVolume(mount, context, source);
  }
}

void SetMountOptions(const Field& item, corev1::VolumeMount* mount) {
  if (!item.is_mapping()) return;
  item["consistency"].Skip();      // It has an effect only on macOS.
  item["bind"]["selinux"].Skip();  // Containers have no SELinux label.
  if (const Field path = item["volume"]["subpath"]; path && path.Spend(0, path.Text().size())) {
    mount->set_sub_path(path.Text());
  }
  const Field propagation = item["bind"]["propagation"];
  if (absl::EndsWith(propagation.Text(), "shared")) {
    propagation.Warn("the container's own mounts do not reach the host");
  }
  if (propagation && !absl::EndsWith(propagation.Text(), "private")) {
    mount->set_mount_propagation("HostToContainer");
  }
}

bool IsNested(absl::string_view target, const Mounts& mounts) {
  for (size_t slash = 0; (slash = target.find('/', slash + 1)) != absl::string_view::npos;) {
    if (mounts.contains(target.substr(0, slash))) return true;
  }
  return false;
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

// Fills the volume that was added last, where the node does not. It needs a shell in the image.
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

struct FileContent {
  std::string source;
  std::string bytes;
};

FileContent ContentOf(const Field& definition, const Context& context) {
  if (definition["content"]) return {context.project.first_file, definition["content"].Text()};
  if (const Field name = definition["environment"]) {
    if (!definition[kInheritedContentKey]) {
      name.Fail(absl::StrCat("the variable ", name.Text(), " is not set"));
    }
    return {"$" + name.Text(), definition[kInheritedContentKey].Text()};
  }
  if (!definition["file"]) definition.Fail("it needs file, environment, content or external");
  if (!definition.Spend(0, 0)) return {};
  const auto content = context.inputs.Read(definition["file"].Text());
  if (!content.ok()) definition["file"].Fail(content.status().message());
  return {definition["file"].Text(), content.value_or("")};
}

// Returns the name of the Secret or ConfigMap, and appends a digest of its content to `digests`.
std::string FileObjectFor(const Field& use, const std::string& source, bool secret,
                          Context* context, std::string* digests) {
  Definition& file = DefinitionOf(use, secret ? "secrets" : "configs", source, context);
  if (file.field["external"].Bool()) return file.name;
  if (file.digest.empty()) {
    const FileContent content = ContentOf(file.field, *context);
    file.digest = ShortDigest(content.bytes, kFileDigestBytes);
    const auto add = [&](const char* kind, auto object, auto data) {
      (*(object.*data)())[kFileKey] = content.bytes;
      (*object.mutable_metadata()->mutable_annotations())[kSourceAnnotation] = content.source;
      context->shared_objects[kind + file.name] = context->Manifest(file.name, "", &object);
    };
    if (secret) add("Secret/", corev1::Secret(), &corev1::Secret::mutable_data);
    if (!secret) add("ConfigMap/", corev1::ConfigMap(), &corev1::ConfigMap::mutable_binary_data);
  }
  digests->append(file.digest);
  return file.name;
}

int32_t FileModeOf(const Field& use) {
  constexpr int32_t kReadableByAll = 0444;
  if (!use["mode"]) return kReadableByAll;
  const std::string text(absl::StripPrefix(use["mode"].Text(), "0o"));
  if (!text.empty() && text.size() <= 4 &&
      text.find_first_not_of("01234567") == std::string::npos) {
    return std::stoi(text, nullptr, 8);
  }
  use["mode"].Fail("expected an octal number such as 0440");
  return kReadableByAll;
}

void AddFile(const Field& use, bool secret, Context* context, corev1::PodSpec* spec,
             std::string* digests) {
  const std::string source = use["source"].Text();
  std::string target = use["target"].Text(source);
  if (!absl::StartsWith(target, "/")) target.insert(0, secret ? "/run/secrets/" : "/");
  const std::string name = FileObjectFor(use, source, secret, context, digests);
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
  const Mounts mounts = MountsOf(service, *context);
  std::vector<std::string> seeded;
  for (const auto& [target, mount] : mounts) {
    if (!mount.field.Spend(1, 0)) return;
    corev1::VolumeSource* source = AddVolume(target, mount.read_only, spec);
    corev1::VolumeMount& added = *spec->mutable_containers(0)->mutable_volume_mounts()->rbegin();
    SetVolumeSource(mount, context, source);
    SetMountOptions(mount.field, &added);
    const bool no_copy = mount.field.is_mapping() && mount.field["volume"]["nocopy"].Bool();
    if (mount.type != "volume" || no_copy || added.has_sub_path()) continue;
    if (!source->has_empty_dir() && !source->has_persistent_volume_claim()) continue;
    seeded.push_back(added.name());
    if (context->options.portable && (mount.source.empty() || IsNested(target, mounts))) {
      AddCopyFromImage(target, spec);
    }
  }
  if (!seeded.empty()) SetAnnotation(api::kSeedVolumesAnnotation, absl::StrJoin(seeded, ","), pod);
  std::string digests;
  for (const Field& use : service["secrets"].Items()) AddFile(use, true, context, spec, &digests);
  for (const Field& use : service["configs"].Items()) AddFile(use, false, context, spec, &digests);
  // A changed file must replace the pods. Little of the digest is kept, since it is of secrets.
  if (!digests.empty()) SetAnnotation("skiff.dev/compose-files", ShortDigest(digests, 3), pod);
}

}  // namespace skiff::cli::compose
