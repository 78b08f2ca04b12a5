// The volumes, tmpfs mounts, secrets and configs of a Compose service.
#include <climits>
#include <filesystem>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "api/container_annotations.h"
#include "api/quantity.h"
#include "cli/compose/long_forms.h"
#include "cli/compose/membership.h"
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
  // Of a tmpfs. As in Docker, it does not allow execution unless the file says so.
  bool executable = false;
  std::map<std::string, std::string> attributes = {};  // mode, uid and gid.
};

std::optional<int32_t> ModeOf(const Field& field, absl::string_view written) {
  const std::string text(absl::StripPrefix(written, "0o"));
  constexpr int32_t kLargest = 07777;
  if (!text.empty() && text.size() <= 6 && text.find_first_not_of("01234567") == text.npos) {
    if (const int32_t mode = std::stoi(text, nullptr, 8); mode <= kLargest) return mode;
  }
  field.Fail("expected an octal number such as 0440");
  return std::nullopt;
}

void SetTmpfsMode(const Field& field, absl::string_view text, Mount* mount) {
  mount->attributes["mode"] = absl::StrFormat("%o", ModeOf(field, text).value_or(0));
}

// Whether a mount option takes rights away from the container, or protects the data.
bool IsRestrictiveOption(absl::string_view option) {
  const std::string name = absl::AsciiStrToLower(option.substr(0, option.find('=')));
  for (const char* known : {"ro", "readonly", "read_only", "read-only", "noexec", "nosuid", "nodev",
                            "nosymfollow", "mode", "nr_inodes", "nr_blocks", "xprtsec", "seal"}) {
    if (name == known) return true;
  }
  return absl::StartsWith(option, "sec=krb5");
}

// Warns of an option that has no effect, or fails if it is restrictive.
void IgnoreOption(const Field& field, absl::string_view option) {
  if (!field.Spend(1, 0)) return;
  if (IsRestrictiveOption(option)) {
    return field.Fail(absl::StrCat("Skiff cannot apply the option ", option,
                                   " here; remove it to mount without it"));
  }
  // The value may be a password.
  field.Note(absl::StrCat("the option ", option.substr(0, option.find('=')), " is ignored"));
}

api::QuantityProto BytesQuantity(int64_t bytes) {
  return api::Quantity::FromInt(bytes, api::Quantity::Format::kBinarySi).ToProto();
}

Mount ParseMount(const Field& item) {
  Mount out{item,
            item["type"].Text("volume"),
            item["source"].Text(),
            item["target"].Text(),
            item["read_only"].Bool(),
            item["tmpfs"]["size"].Bytes()};
  if (const Field mode = item["tmpfs"]["mode"]) SetTmpfsMode(mode, mode.Text(), &out);
  for (const Field& mode : item[kUnknownModesKey].Items()) IgnoreOption(item, mode.Text());
  return out;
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
    } else if (option == "exec" || option == "noexec") {
      out.executable = option == "exec";
    } else if (absl::ConsumePrefix(&option, "mode=")) {
      SetTmpfsMode(item, option, &out);
    } else if (absl::StartsWith(option, "uid=") || absl::StartsWith(option, "gid=")) {
      int32_t id = 0;
      if (!absl::SimpleAtoi(option.substr(4), &id) || id < 0) item.Fail("expected a numeric ID");
      out.attributes[std::string(option.substr(0, 3))] = absl::StrCat(id);
    } else if (option != "nosuid" && option != "nodev") {  // Every tmpfs has these.
      IgnoreOption(item, option);
    }
    if (!item.Spend(1, 0)) break;
  }
  return out;
}

// An entry of api::kTmpfsOptionsAnnotation.
std::string TmpfsEntry(const std::string& volume, const Mount& mount) {
  std::vector<std::string> options;
  if (!mount.executable) options.emplace_back("noexec");
  for (const auto& [name, value] : mount.attributes) options.push_back(name + "=" + value);
  return absl::StrCat(volume, ":", absl::StrJoin(options, ","));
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
  std::set<std::string> volume_targets;
  for (const Field& item : service["volumes"].Items()) {
    volume_targets.insert(CleanTarget(item["target"].Text()));
  }
  for (const Field& item : service["tmpfs"].Items()) {
    all.push_back(ParseTmpfs(item));
    if (volume_targets.contains(CleanTarget(all.back().target))) {
      item.Fail("`volumes` has a mount with the same target");
    }
  }
  // A mount of /dev/shm takes precedence.
  if (const Field size = service["shm_size"]; size.Bytes() > 0) {
    all.insert(all.begin(), {size, "tmpfs", "", "/dev/shm", false, size.Bytes()});
  }
  Mounts out;
  for (Mount& mount : all) {
    if (!absl::StartsWith(mount.target, "/") || mount.target.size() > PATH_MAX) {
      mount.field.Fail("the target must be an absolute path");
    }
    mount.target = CleanTarget(mount.target);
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
  bool bind = false;
  for (absl::string_view flag : absl::StrSplit(flags, ',', absl::SkipEmpty())) {
    if (flag == "ro") options["o"].Fail("mount the volume with :ro instead");
    bind = bind || flag == "bind" || flag == "rbind";
    if (absl::ConsumePrefix(&flag, "addr=")) {
      server = std::string(flag);
    } else if (flag != "bind" && flag != "rbind" && flag != "rw") {
      IgnoreOption(options["o"], flag);
    }
  }
  if (bind) {
    source->mutable_host_path()->set_path(device);
    source->mutable_host_path()->set_type("Directory");
  } else if (absl::StartsWith(type, "nfs") && absl::StrContains(device, ':')) {
    source->mutable_nfs()->set_server(server.empty() ? device.substr(0, device.find(':')) : server);
    source->mutable_nfs()->set_path(device.substr(device.find(':') + 1));
  } else if (type == "tmpfs") {
    options["type"].Fail("the data would be stored on disk; use the service's `tmpfs`");
  } else {
    options.Warn(
        "only bind and nfs mounts are supported; the default StorageClass is used instead");
    return false;
  }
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
  if (external) return;
  const std::string own_name = VolumeNameOf(volume.field, context->project);
  if (const auto known = context->shared_objects.find(key);
      known != context->shared_objects.end()) {
    if (!mount.field.Spend(0, own_name.size())) return;
    const std::string& other =
        known->second.Find("metadata")->Find("annotations")->TextOf(kNameAnnotation);
    if (other == own_name) return;
    return mount.field.Fail(
        absl::StrCat(own_name, " and ", other, " both need the name ", volume.name));
  }
  corev1::PersistentVolumeClaim claim;
  (*claim.mutable_metadata()->mutable_annotations())[kNameAnnotation] = own_name;
  claim.mutable_spec()->add_access_modes("ReadWriteOnce");
  (*claim.mutable_spec()->mutable_resources()->mutable_requests())["storage"] =
      BytesQuantity(kClaimBytes);
  context->shared_objects[key] = context->Manifest(volume.name, "", &claim);
}

void SetVolumeSource(const Mount& mount, Context* context, corev1::VolumeSource* source) {
  if (mount.type == "bind") {
    if (mount.source.empty()) mount.field.Fail("a bind mount needs a source");
    source->mutable_host_path()->set_path(mount.source);
    const Field create = mount.field["bind"]["create_host_path"];
    const bool creates = create.Bool(mount.field["bind"].is_mapping());
    std::error_code error;
    if (std::filesystem::exists(mount.source, error)) return;
    if (!creates) {
      // Without a type, the node would create the directory.
      if (create) source->mutable_host_path()->set_type("Directory");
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
  // Mounts are recursive, and so is read_only.
  if (const Field recursive = item["bind"]["recursive"]; recursive.Text() == "disabled") {
    recursive.Fail("Skiff cannot hide the mounts below the source");
  } else if (recursive.Text() == "writable") {
    recursive.Warn("the mounts below a read-only source are read-only too");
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
  const Field mode = use["mode"];
  return mode ? ModeOf(mode, mode.Text()).value_or(kReadableByAll) : kReadableByAll;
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
  std::vector<std::string> in_memory;
  for (const auto& [target, mount] : mounts) {
    if (!mount.field.Spend(1, 0)) return;
    corev1::VolumeSource* source = AddVolume(target, mount.read_only, spec);
    corev1::VolumeMount& added = *spec->mutable_containers(0)->mutable_volume_mounts()->rbegin();
    SetVolumeSource(mount, context, source);
    SetMountOptions(mount.field, &added);
    if (mount.type == "tmpfs") in_memory.push_back(TmpfsEntry(added.name(), mount));
    const bool no_copy = mount.field.is_mapping() && mount.field["volume"]["nocopy"].Bool();
    if (mount.type != "volume" || no_copy || added.has_sub_path()) continue;
    if (!source->has_empty_dir() && !source->has_persistent_volume_claim()) continue;
    seeded.push_back(added.name());
    if (context->options.portable && (mount.source.empty() || IsNested(target, mounts))) {
      AddCopyFromImage(target, spec);
    }
  }
  if (!seeded.empty()) SetAnnotation(api::kSeedVolumesAnnotation, absl::StrJoin(seeded, ","), pod);
  if (!in_memory.empty()) {
    SetAnnotation(api::kTmpfsOptionsAnnotation, absl::StrJoin(in_memory, " "), pod);
  }
  std::string digests;
  for (const Field& use : service["secrets"].Items()) AddFile(use, true, context, spec, &digests);
  for (const Field& use : service["configs"].Items()) AddFile(use, false, context, spec, &digests);
  // A changed file must replace the pods. Little of the digest is kept, since it is of secrets.
  if (!digests.empty()) SetAnnotation("skiff.dev/compose-files", ShortDigest(digests, 3), pod);
}

}  // namespace skiff::cli::compose
