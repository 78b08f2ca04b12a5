// Copies the loaded images of every server and worker into a backup.
//
// Threads: any but an event loop; blocks.
#pragma once

#include "operations/backups/backup_inventory.h"
#include "operations/backups/backup_writer.h"

namespace skiff::operations {

// What another machine does not deliver is recorded in `manifest` as missing, and is no error.
absl::Status StoreBackupImages(const BackupJob& job, const BackupInventory& inventory,
                               BackupManifest* manifest);

}  // namespace skiff::operations
