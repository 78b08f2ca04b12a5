#include "docker/volumes/mount_request.h"

#include <filesystem>
#include <set>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "base/status.h"
#include "docker/http/errors.h"
#include "docker/objects/records.h"

namespace skiff::docker {
namespace {

constexpr int64_t kDefaultShmBytes = 64 << 20;
constexpr char kNoVolumePlugins[] = "plugins are out of scope; use the driver local";

bool IsOneOf(absl::string_view word, std::initializer_list<absl::string_view> words) {
  return absl::c_linear_search(words, word);
}

bool IsPropagation(absl::string_view word) {
  return IsOneOf(word, {"private", "rprivate", "slave", "rslave", "shared", "rshared"});
}

std::string CleanPath(const std::string& path) {
  std::string clean = std::filesystem::path(path).lexically_normal();
  while (clean.size() > 1 && clean.back() == '/') clean.pop_back();
  return clean;
}

MountRequest NewMount(const char* type, const std::string& target) {
  MountRequest mount;
  mount.type = type;
  mount.target = target;
  return mount;
}

// "TARGET", "SOURCE:TARGET" or "SOURCE:TARGET:OPTION,...".
absl::StatusOr<MountRequest> ParseBind(const std::string& text) {
  const std::vector<std::string> parts = absl::StrSplit(text, ':');
  if (parts.size() == 1) return NewMount("volume", text);
  const auto invalid = [&text](absl::string_view why) {
    return absl::InvalidArgumentError(
        absl::StrCat("invalid volume specification: '", text, "': ", why));
  };
  if (parts.size() > 3 || parts[0].empty()) return invalid("it is not SOURCE:TARGET[:OPTIONS]");
  const bool bind = parts[0].front() == '/';
  MountRequest mount = NewMount(bind ? "bind" : "volume", parts[1]);
  mount.source = parts[0];
  mount.creates_source = true;
  if (parts.size() == 3) mount.mode = parts[2];
  for (const absl::string_view option : absl::StrSplit(mount.mode, ',', absl::SkipEmpty())) {
    if (option == "ro") {
      mount.read_only = true;
    } else if (option == "nocopy" && !bind) {
      mount.no_copy = true;
    } else if (IsPropagation(option) && bind) {
      mount.propagation = std::string(option);
    } else if (!IsOneOf(option, {"rw", "z", "Z", "consistent", "cached", "delegated"})) {
      // Those have no effect in Docker either, on Linux without SELinux.
      return invalid(absl::StrCat("invalid mode: ", option));
    }
  }
  return mount;
}

// A number of bytes with an optional k, m or g, as tmpfs(5) has it.
bool ParseTmpfsSize(absl::string_view text, int64_t* bytes) {
  const size_t unit =
      text.empty() ? text.npos : absl::string_view("kmg").find(absl::ascii_tolower(text.back()));
  if (unit != text.npos) text.remove_suffix(1);
  const int shift = unit == text.npos ? 0 : 10 * static_cast<int>(unit + 1);
  if (!absl::SimpleAtoi(text, bytes) || *bytes < 0 || *bytes > (INT64_MAX >> shift)) return false;
  *bytes <<= shift;
  return true;
}

bool IsTmpfsNumber(absl::string_view option, absl::string_view key, absl::string_view digits,
                   size_t longest) {
  return absl::ConsumePrefix(&option, key) && !option.empty() && option.size() <= longest &&
         option.find_first_not_of(digits) == option.npos;
}

absl::StatusOr<MountRequest> ParseTmpfs(const std::string& target, const std::string& options) {
  MountRequest mount = NewMount("tmpfs", target);
  mount.listed = false;
  bool no_exec = true;
  for (const absl::string_view option : absl::StrSplit(options, ',', absl::SkipEmpty())) {
    absl::string_view size = option;
    if (option == "exec" || option == "noexec") {
      no_exec = option == "noexec";
    } else if (option == "ro" || option == "rw") {
      mount.read_only = option == "ro";
    } else if (IsTmpfsNumber(option, "mode=", "01234567", 4) ||
               IsTmpfsNumber(option, "uid=", "0123456789", 9) ||
               IsTmpfsNumber(option, "gid=", "0123456789", 9)) {
      mount.tmpfs_options.emplace_back(option);
    } else if (!(absl::ConsumePrefix(&size, "size=") && ParseTmpfsSize(size, &mount.size_bytes)) &&
               !IsOneOf(option, {"nosuid", "nodev", "relatime", "private", "rprivate"})) {
      return Unsupported(absl::StrCat("HostConfig.Tmpfs option ", option));
    }
  }
  if (no_exec) mount.tmpfs_options.emplace_back("noexec");
  return mount;
}

// An entry of HostConfig.Mounts. Errors go to `settings`.
MountRequest ReadMount(Settings* settings) {
  MountRequest mount = NewMount("", settings->String("Target"));
  mount.type = settings->String("Type");
  mount.source = settings->String("Source");
  mount.read_only = settings->Bool("ReadOnly");
  settings->String("Consistency");  // It has no effect on Linux.
  if (mount.type == "bind") {
    Settings options = settings->Object("BindOptions");
    mount.propagation = options.String("Propagation");
    mount.creates_source = options.Bool("CreateMountpoint");
    options.Bool("ReadOnlyForceRecursive");  // A read-only mount is always recursive.
    if (!mount.propagation.empty() && !IsPropagation(mount.propagation)) {
      options.Invalid("Propagation", "unknown mode " + mount.propagation);
    }
    if (!absl::StartsWith(mount.source, "/")) settings->Invalid("Source", "it must be absolute");
  } else if (mount.type == "volume") {
    Settings options = settings->Object("VolumeOptions");
    mount.no_copy = options.Bool("NoCopy");
    mount.sub_path = options.String("Subpath");
    mount.labels = options.Map("Labels");
    Settings driver = options.Object("DriverConfig");
    driver.AllowOnly("Name", "local", kNoVolumePlugins);
    mount.driver_options = driver.Map("Options");
  } else if (mount.type == "tmpfs") {
    Settings options = settings->Object("TmpfsOptions");
    mount.size_bytes = options.Int("SizeBytes");
    mount.tmpfs_options.emplace_back("noexec");
    if (const int64_t mode = options.Int("Mode") & 07777; mode != 0) {
      mount.tmpfs_options.push_back(absl::StrFormat("mode=%o", mode));
    }
    if (!mount.source.empty()) settings->Invalid("Source", "a tmpfs has none");
  } else {
    settings->Invalid("Type", "\"" + mount.type + "\" is not bind, volume or tmpfs");
  }
  return mount;
}

absl::Status CleanTargets(std::vector<MountRequest>* mounts) {
  std::set<std::string> targets;
  for (MountRequest& mount : *mounts) {
    mount.target = CleanPath(mount.target);
    if (!absl::StartsWith(mount.target, "/") || mount.target == "/") {
      return absl::InvalidArgumentError(absl::StrCat("invalid mount path: '", mount.target,
                                                     "': it must be absolute, and cannot be '/'"));
    }
    if (!targets.insert(mount.target).second) {
      return absl::InvalidArgumentError("Duplicate mount point: " + mount.target);
    }
    if (mount.type != "bind") continue;
    mount.source = CleanPath(mount.source);
    if (mount.propagation.empty()) mount.propagation = "rprivate";
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<MountRequests> ParseMountRequests(const ContainerRecord& container) {
  const Json json =
      SelectSettings("HostConfig", container.host_config,
                     {"Binds", "Mounts", "Tmpfs", "ShmSize", "VolumesFrom", "VolumeDriver"});
  Settings request(json);
  Settings host = request.Object("HostConfig");
  MountRequests out;
  for (const std::string& bind : host.Strings("Binds")) {
    SKIFF_ASSIGN_OR_RETURN(out.mounts.emplace_back(), ParseBind(bind));
  }
  for (Settings& mount : host.Objects("Mounts")) out.mounts.push_back(ReadMount(&mount));
  for (const auto& [target, options] : host.Map("Tmpfs")) {
    SKIFF_ASSIGN_OR_RETURN(out.mounts.emplace_back(), ParseTmpfs(target, options));
  }
  const int64_t shm_bytes = host.Int("ShmSize");
  if (shm_bytes < 0) host.Invalid("ShmSize", "it is negative");
  out.volumes_from = host.Strings("VolumesFrom");
  host.AllowOnly("VolumeDriver", "local", kNoVolumePlugins);
  SKIFF_RETURN_IF_ERROR(request.Finish());
  SKIFF_RETURN_IF_ERROR(CleanTargets(&out.mounts));
  const auto is_shm = [](const MountRequest& mount) { return mount.target == "/dev/shm"; };
  if (shm_bytes != 0 && shm_bytes != kDefaultShmBytes && absl::c_none_of(out.mounts, is_shm)) {
    SKIFF_ASSIGN_OR_RETURN(out.mounts.emplace_back(),
                           ParseTmpfs("/dev/shm", absl::StrCat("size=", shm_bytes)));
  }
  for (const std::string& path : Settings(container.config).Keys("Volumes")) {
    out.image_volumes.push_back(CleanPath("/" + path));
    if (out.image_volumes.back() == "/") {
      return absl::InvalidArgumentError("invalid Volumes: a volume cannot be mounted at '/'");
    }
  }
  return out;
}

Json MountToJson(const MountRequest& mount) {
  return JsonObject({{"Type", mount.type},
                     {"Source", mount.source},
                     {"Target", mount.target},
                     {"ReadOnly", mount.read_only},
                     {"Mode", mount.mode},
                     {"Propagation", mount.propagation},
                     {"Removable", mount.removable},
                     {"Subpath", mount.sub_path}});
}

MountRequest MountFromJson(const Json& json) {
  Settings record(json);
  MountRequest mount;
  mount.type = record.String("Type");
  mount.source = record.String("Source");
  mount.target = record.String("Target");
  mount.read_only = record.Bool("ReadOnly");
  mount.mode = record.String("Mode");
  mount.propagation = record.String("Propagation");
  mount.removable = record.Bool("Removable");
  mount.sub_path = record.String("Subpath");
  return mount;
}

}  // namespace skiff::docker
