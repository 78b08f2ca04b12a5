#include "node/config/device_config.h"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <set>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "api/pod_resources.h"
#include "api/validation/names.h"
#include "base/status.h"
#include "config/document.h"
#include "config/field.h"

namespace skiff::node {
namespace {

class DevicesParser {
 public:
  absl::StatusOr<DeviceConfig> Parse(const config::Field& root) {
    SKIFF_RETURN_IF_ERROR(root.CheckKeys({"resources"}));
    const config::Field resources = root.Member("resources");
    SKIFF_ASSIGN_OR_RETURN(const std::vector<std::string> names, resources.Keys());
    DeviceConfig out;
    for (const std::string& name : names) {
      if (!IsExtendedResourceName(name)) {
        return resources.Error(absl::StrCat(
            "has \"", name, "\", which is not an extended resource name such as example.com/gpu"));
      }
      SKIFF_ASSIGN_OR_RETURN(out[name], Resource(resources.Member(name)));
    }
    return out;
  }

 private:
  using DeviceNumber = std::pair<bool, uint64_t>;  // Block devices have numbers of their own.
  struct Use {
    std::string place;
    bool shared = false;
  };

  absl::StatusOr<DeviceResource> Resource(const config::Field& field) {
    SKIFF_RETURN_IF_ERROR(field.CheckKeys({"units", "sharedFiles", "mounts", "env", "idsEnv"}));
    DeviceResource out;
    SKIFF_ASSIGN_OR_RETURN(const auto units, field.Member("units").Items());
    if (units.empty()) return field.Member("units").Error("must list at least one unit");
    std::set<std::string> ids;
    for (const config::Field& unit : units) {
      SKIFF_ASSIGN_OR_RETURN(out.units.emplace_back(), Unit(unit));
      if (!ids.insert(out.units.back().id).second) {
        return unit.Error(absl::StrCat("repeats the id \"", out.units.back().id, "\""));
      }
    }
    SKIFF_ASSIGN_OR_RETURN(out.shared_files, Files(field.Member("sharedFiles"), /*shared=*/true));
    SKIFF_ASSIGN_OR_RETURN(const auto mounts, field.Member("mounts").Items());
    for (const config::Field& mount : mounts) {
      SKIFF_ASSIGN_OR_RETURN(out.mounts.emplace_back(), HostMount(mount));
    }
    const config::Field env = field.Member("env");
    SKIFF_ASSIGN_OR_RETURN(const std::vector<std::string> variables, env.Keys());
    for (const std::string& name : variables) {
      if (name.empty() || absl::StrContains(name, '=')) {
        return env.Error(absl::StrCat("has \"", name, "\", which is not a variable name"));
      }
      SKIFF_ASSIGN_OR_RETURN(out.env[name], env.Member(name).Text());
    }
    SKIFF_ASSIGN_OR_RETURN(out.ids_env, field.Member("idsEnv").Text());
    if (absl::StrContains(out.ids_env, '=')) {
      return field.Member("idsEnv").Error("must be a variable name");
    }
    return out;
  }

  absl::StatusOr<DeviceUnit> Unit(const config::Field& field) {
    SKIFF_RETURN_IF_ERROR(field.CheckKeys({"id", "files"}));
    DeviceUnit out;
    SKIFF_ASSIGN_OR_RETURN(out.files, Files(field.Member("files"), /*shared=*/false));
    if (out.files.empty()) return field.Member("files").Error("must list at least one device file");
    SKIFF_ASSIGN_OR_RETURN(out.id, field.Member("id").Text(out.files.front().container_path));
    return out;
  }

  absl::StatusOr<std::vector<DeviceFile>> Files(const config::Field& field, bool shared) {
    SKIFF_ASSIGN_OR_RETURN(const auto items, field.Items());
    std::vector<DeviceFile> out;
    for (const config::Field& item : items) {
      DeviceFile& file = out.emplace_back();
      if (item.is_string()) {
        SKIFF_ASSIGN_OR_RETURN(file.host_path, item.Path());
        file.container_path = file.host_path;
      } else {
        SKIFF_RETURN_IF_ERROR(item.CheckKeys({"hostPath", "containerPath"}));
        SKIFF_ASSIGN_OR_RETURN(file.host_path, item.Member("hostPath").Path());
        SKIFF_ASSIGN_OR_RETURN(file.container_path,
                               item.Member("containerPath").Path(file.host_path));
      }
      SKIFF_RETURN_IF_ERROR(Claim(item, file, shared));
    }
    return out;
  }

  // Compares device numbers, because several paths can lead to one device.
  absl::Status Claim(const config::Field& field, const DeviceFile& file, bool shared) {
    const absl::StatusOr<runtime::Device> device = InspectDevice(file);
    if (!device.ok()) return Annotate(device.status(), field.place());
    if (!absl::StartsWith(file.container_path, "/dev/")) {
      return field.Error("needs a containerPath below /dev");
    }
    const DeviceNumber number(S_ISBLK(device->mode), device->number);
    const auto [use, first] = uses_.emplace(number, Use{field.place(), shared});
    if (!first && !(shared && use->second.shared)) {
      return field.Error(absl::StrCat("is the same device as ", use->second.place,
                                      "; list it in one unit, or only under sharedFiles"));
    }
    if (container_paths_.emplace(file.container_path, number).first->second != number) {
      return field.Error(absl::StrCat("has the containerPath of another device, ",
                                      file.container_path, "; give each device its own"));
    }
    return absl::OkStatus();
  }

  static absl::StatusOr<runtime::Mount> HostMount(const config::Field& field) {
    SKIFF_RETURN_IF_ERROR(field.CheckKeys({"hostPath", "containerPath", "readOnly"}));
    runtime::Mount out;
    SKIFF_ASSIGN_OR_RETURN(out.source, field.Member("hostPath").Path());
    SKIFF_ASSIGN_OR_RETURN(out.target, field.Member("containerPath").Path(out.source));
    SKIFF_ASSIGN_OR_RETURN(out.read_only, field.Member("readOnly").Flag(true));
    out.optional = true;  // A process pod cannot get new mount points.
    if (access(out.source.c_str(), F_OK) == 0) return out;
    return field.Error(absl::StrCat("names ", out.source, ", which this host does not have"));
  }

  std::map<DeviceNumber, Use> uses_;
  std::map<std::string, DeviceNumber> container_paths_;
};

absl::StatusOr<DeviceConfig> ParseDevicesFile(const std::string& path) {
  SKIFF_ASSIGN_OR_RETURN(const api::JsonValue root, config::ReadDocument(path));
  return DevicesParser().Parse({&root, ""});
}

}  // namespace

bool IsExtendedResourceName(const std::string& name) {
  return !api::IsNativeResource(name) && !absl::StartsWith(name, "requests.") &&
         api::CheckQualifiedName("requests." + name).empty();
}

absl::StatusOr<DeviceConfig> ReadDevicesFile(const std::string& path) {
  if (path.empty()) return DeviceConfig();
  auto config = ParseDevicesFile(path);
  if (!config.ok()) return Annotate(config.status(), "devices file " + path);
  return config;
}

absl::StatusOr<runtime::Device> InspectDevice(const DeviceFile& file) {
  struct stat info {};
  if (stat(file.host_path.c_str(), &info) != 0) {
    return absl::InvalidArgumentError(
        absl::StrCat("device ", file.host_path, ": ", strerror(errno),
                     "; attach it and load its driver, or take it out of the devices file"));
  }
  if (!S_ISCHR(info.st_mode) && !S_ISBLK(info.st_mode)) {
    return absl::InvalidArgumentError(absl::StrCat(
        file.host_path, " is not a character or block device; list other files under mounts"));
  }
  return runtime::Device{file.container_path, info.st_mode, info.st_rdev,
                         info.st_uid,         info.st_gid,  file.host_path};
}

}  // namespace skiff::node
