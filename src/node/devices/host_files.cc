#include "node/devices/host_files.h"

#include <sys/stat.h>

#include <cerrno>
#include <filesystem>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "runtime/linux/mounts.h"

namespace skiff::node {
namespace {

absl::StatusOr<struct stat> StatHostFile(absl::string_view what, const std::string& path) {
  struct stat info {};
  if (!absl::StartsWith(path, "/")) {
    return absl::InvalidArgumentError(absl::StrCat(what, " \"", path, "\" is not absolute"));
  }
  if (stat(path.c_str(), &info) == 0) return info;
  const absl::Status error = ErrnoStatus(errno, path);
  return absl::InvalidArgumentError(absl::StrCat(what, " ", error.message()));
}

}  // namespace

absl::StatusOr<runtime::Device> ReadHostDeviceNode(const std::string& host_path) {
  SKIFF_ASSIGN_OR_RETURN(const struct stat info, StatHostFile("device", host_path));
  if (!S_ISCHR(info.st_mode) && !S_ISBLK(info.st_mode) && !S_ISFIFO(info.st_mode)) {
    return absl::InvalidArgumentError(absl::StrCat(host_path, " is not a device node"));
  }
  return runtime::Device{"", info.st_mode, info.st_rdev, info.st_uid, info.st_gid, host_path};
}

absl::Status AddDeviceNode(runtime::Device device, const std::string& path,
                           const std::string& permissions, runtime::ContainerSpec* spec) {
  if (permissions != "none" && permissions.find_first_not_of("rwm") != std::string::npos) {
    return absl::InvalidArgumentError(absl::StrCat("device ", path, " has the permissions \"",
                                                   permissions, "\"; use the letters r, w and m"));
  }
  device.path = runtime::CleanMountPath(path);
  device.readable = permissions.empty() || absl::StrContains(permissions, 'r');
  device.writable = permissions.empty() || absl::StrContains(permissions, 'w');
  std::erase_if(spec->devices, [&device](const auto& other) { return other.path == device.path; });
  spec->devices.push_back(std::move(device));
  return absl::OkStatus();
}

absl::Status AddHostDeviceNodes(const std::string& host_path, const std::string& path,
                                const std::string& permissions, runtime::ContainerSpec* spec) {
  SKIFF_ASSIGN_OR_RETURN(const struct stat info, StatHostFile("device", host_path));
  if (!S_ISDIR(info.st_mode)) {
    SKIFF_ASSIGN_OR_RETURN(runtime::Device device, ReadHostDeviceNode(host_path));
    return AddDeviceNode(std::move(device), path, permissions, spec);
  }
  bool any = false;
  std::error_code error;
  for (std::filesystem::recursive_directory_iterator it(host_path, error), end; !error && it != end;
       it.increment(error)) {
    const absl::StatusOr<runtime::Device> device = ReadHostDeviceNode(it->path());
    if (!device.ok()) continue;
    const std::string below = it->path().string().substr(host_path.size());
    SKIFF_RETURN_IF_ERROR(
        AddDeviceNode(*device, absl::StrCat(path, "/", below), permissions, spec));
    any = true;
  }
  if (any && !error) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat(
      "device directory ", host_path, ": ", error ? error.message() : "it has no device nodes"));
}

absl::Status CheckMountSource(const std::string& host_path) {
  return StatHostFile("mount source", host_path).status();
}

}  // namespace skiff::node
