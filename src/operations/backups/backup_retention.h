// Decides which backups a new one supersedes.
//
// Threads: any; pure.
#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <vector>

#include "operations/backups/backup_manifest.h"

namespace skiff::operations {

// Returns the number of images in a BackupManifest::missing.
int MissingImageCount(const std::map<std::string, int>& missing);

// Returns the backups that `made` supersedes. `own` is this origin's, the oldest first. A partial
// backup never supersedes a successful one, nor one that has a volume which it lacks. A backup that
// lacks fewer images than all newer ones stays. `repeated` names the attempt that `made` repeats.
std::vector<std::string> SupersededBackups(const std::vector<StoredBackup>& own,
                                           const BackupManifest& made, size_t keep,
                                           const std::string& repeated);

}  // namespace skiff::operations
