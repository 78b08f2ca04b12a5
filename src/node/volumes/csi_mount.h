// One CSI volume of one pod: its paths, which are a kubelet's, and its record on disk. The record
// is written before the driver is first called and removed after the last call, so a restarted node
// can unpublish and unstage the volumes of pods that the API no longer has.
//
// Threads: any. The functions for records block on the disk.
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "base/log.h"

namespace skiff::node {

struct CsiMount {
  std::string pod_uid;
  std::string name;  // Of the PersistentVolume, or of the pod's volume if it is inline.
  std::string driver;
  std::string handle;
  std::string claim;   // Empty for an inline volume.
  bool block = false;  // The volume is a raw block device.
  // Names a block volume's staging directory. Empty in older records, which used a digest.
  std::string staging_name;

  bool is_inline() const { return claim.empty(); }
  // A local-path volume with an enforced size, for which the node only carries out expansion.
  bool is_built_in() const;
  bool IsSameVolume(const CsiMount& other) const {
    return driver == other.driver && handle == other.handle;
  }

  // These are relative to the kubelet directory, and begin with a slash.
  std::string TargetPath() const;
  std::string StagingPath() const;
  std::string DeviceLinkPath() const;  // Of a block volume: the pod's link to the target path.
};

absl::Status WriteCsiRecord(const std::string& state_dir, const CsiMount& mount);
absl::Status RemoveCsiRecord(const std::string& state_dir, const CsiMount& mount);
// Logs and skips the records that cannot be read.
std::vector<CsiMount> ReadCsiRecords(const std::string& state_dir, const Logger& logger);

// Detaches what drivers have mounted in the kubelet directory, as a reboot would. Call it after the
// node's pods, and so its drivers, have been stopped. The records stay.
absl::Status DetachCsiMounts(const std::string& kubelet_dir);

}  // namespace skiff::node
