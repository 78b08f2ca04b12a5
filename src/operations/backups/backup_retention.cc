#include "operations/backups/backup_retention.h"

#include <algorithm>
#include <set>

namespace skiff::operations {

int MissingImageCount(const std::map<std::string, int>& missing) {
  return missing.contains("image") ? missing.at("image") : 0;
}

std::vector<std::string> SupersededBackups(const std::vector<StoredBackup>& own,
                                           const BackupManifest& made, size_t keep,
                                           const std::string& repeated) {
  std::set<std::string> lacking;
  for (const BackupVolume& volume : made.volumes) {
    if (volume.state == "failed") lacking.insert(volume.file());
  }
  const bool complete = made.errors.empty();
  // The new backup counts first, even if the clock was set back.
  size_t newer_complete = complete ? 1 : 0;
  size_t newer = 1;
  int fewest_missing = MissingImageCount(made.missing);
  std::vector<std::string> out;
  for (auto it = own.rbegin(); it != own.rend(); ++it) {
    if (it->name == made.name) continue;
    const auto is_in_made = [&](const auto& file) { return made.files.contains(file.first); };
    if (it->name == repeated && (it->state == "partial" || (complete && it->succeeded())) &&
        std::ranges::all_of(it->manifest.files, is_in_made)) {
      out.push_back(it->name);
    } else if (it->succeeded()) {
      ++newer;
      const int missing = MissingImageCount(it->manifest.missing);
      const bool needed = missing < fewest_missing;
      if (needed) fewest_missing = missing;
      if (++newer_complete > keep && complete && !needed) out.push_back(it->name);
    } else if (it->state == "partial" && ++newer > keep &&
               std::none_of(lacking.begin(), lacking.end(),
                            [&](const auto& file) { return it->manifest.files.contains(file); })) {
      out.push_back(it->name);
    }
  }
  return out;
}

}  // namespace skiff::operations
