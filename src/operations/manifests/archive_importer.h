// Imports the image archives of a manifest directory. A file in the image store remembers what each
// archive held, so that a restart does not read unchanged archives again.
//
// Threads: one at a time. All calls block on the disk.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "operations/manifests/directory_scan.h"
#include "operations/manifests/reporter.h"
#include "runtime/image/image_store.h"

namespace skiff::operations::manifests {

class ArchiveImporter {
 public:
  ArchiveImporter(std::string root, runtime::ImageStore* store, Reporter* reporter);

  // Whether an earlier start has imported from this directory.
  bool used_before() const { return used_before_; }

  // Imports each archive that has the same signature in both scans, and that has changed or whose
  // images are no longer in the store.
  Problems Import(const DirectoryScan& scan, const DirectoryScan& previous);

 private:
  struct Archive {
    std::string signature;
    std::vector<std::string> names;
    absl::Status error;  // Why an archive with this signature cannot be imported.
  };
  bool IsImported(const Archive& archive) const;
  Archive Load(const std::string& path, const std::string& signature);
  void ForgetRemoved(const DirectoryScan& scan);
  void Save();

  const std::string root_;
  runtime::ImageStore* const store_;
  Reporter* const reporter_;
  const std::string state_path_;
  std::string saved_;
  bool used_before_ = false;
  std::map<std::string, Archive> archives_;
};

}  // namespace skiff::operations::manifests
