// The operations on one pod's CSI volume. Each is safe to repeat after a failure at any step. They
// remove only empty directories, and so never delete a volume's data.
//
// Threads: any but an event loop, one operation at a time for a volume; they block for minutes at
// most.
#pragma once

#include <memory>
#include <string>

#include "node/csi/csi_calls.h"
#include "node/csi/csi_drivers.h"
#include "node/volumes/csi_mount.h"

namespace skiff::node {

// What operations have achieved for one mount.
struct CsiProgress {
  bool recorded = false;        // The record exists, so the driver may have been called.
  bool published = false;       // By this process; after a restart the calls are repeated.
  bool needs_fs_group = false;  // The node must apply the pod's fsGroup.
  bool republishes = false;     // The CSIDriver asks for NodePublishVolume at intervals.
  int64_t capacity_bytes = 0;   // Of the claim when the mount was made or last expanded.
  // An error of NodeExpandVolume after which the call must not be repeated for this mount.
  absl::Status expansion_rejection;
};

struct CsiJob {
  std::shared_ptr<CsiCalls> calls;
  const Clock* clock = nullptr;
  std::string node_name;
  std::string state_dir;
  std::string kubelet_dir;
  CsiDriver driver;  // Empty for the built-in driver.
  CsiMount mount;
  api::ObjectPtr pod;   // May be null for TearDownCsiMount.
  bool staged = false;  // This pod or another has the volume published.
  bool shared = false;  // Another pod has a record of the volume, which therefore stays staged.
};

// Checks that the volume is attached, then stages and publishes it. IsCsiWait is true of the error
// while the volume is not attached.
absl::Status PublishCsiMount(const CsiJob& job, CsiProgress* progress);

// Expands the file system of a published volume if its claim asks for that, and updates the claim's
// status. Returns the claim if this completed its expansion, and otherwise null.
absl::StatusOr<api::ObjectPtr> ExpandCsiMount(const CsiJob& job, CsiProgress* progress);

// Unpublishes the volume, unstages it unless it is shared, and removes the record.
absl::Status TearDownCsiMount(const CsiJob& job);

// An error that is part of a normal start, and worth an event only if it lasts.
absl::Status CsiWait(absl::string_view message);
bool IsCsiWait(const absl::Status& status);

}  // namespace skiff::node
