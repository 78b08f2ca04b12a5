// The devices file of a node: its extended resources and their device files. docs/devices.md
// describes the format.
//
// Threads: any. The functions block on the disk.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "runtime/runtime.h"

namespace skiff::node {

struct DeviceFile {
  std::string host_path;
  std::string container_path;  // Below /dev.
};

// What a container gets for one in its resource limit.
struct DeviceUnit {
  std::string id;
  std::vector<DeviceFile> files;  // Never empty. The first host path identifies the unit on disk.
};

struct DeviceResource {
  std::vector<DeviceUnit> units;
  // Every container that has a unit also gets the following.
  std::vector<DeviceFile> shared_files;
  std::vector<runtime::Mount> mounts;
  std::map<std::string, std::string> env;
  std::string ids_env;  // The variable that lists the IDs of the container's units, or empty.
};

// By resource name, such as "example.com/gpu".
using DeviceConfig = std::map<std::string, DeviceResource>;

bool IsExtendedResourceName(const std::string& name);

// An empty path gives no resources. kNotFound: the file is missing. kInvalidArgument: it is
// malformed, names something that the host lacks, or puts one device into two units.
absl::StatusOr<DeviceConfig> ReadDevicesFile(const std::string& path);

// Returns the device node as the host has it now. kInvalidArgument: it is missing or no device.
absl::StatusOr<runtime::Device> InspectDevice(const DeviceFile& file);

}  // namespace skiff::node
