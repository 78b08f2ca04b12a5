// The machines from which a backup reads loaded images.
//
// Threads: any but an event loop; all functions block.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "operations/backups/backup_writer.h"

namespace skiff::operations {

struct ImageHolder {
  struct Layer {
    std::string image_id;
    size_t index = 0;
    std::string diff_id;
  };
  std::string name;                    // For messages, such as "server b".
  std::string worker;                  // The name of its Node; empty for a server.
  absl::StatusOr<std::string> images;  // From node::DescribeLoadedImages.
  std::function<runtime::ByteSource(const Layer&)> open_layer;
};

// Returns this server, then the others, then the workers. `job` outlives them.
absl::StatusOr<std::vector<ImageHolder>> FindImageHolders(const BackupJob& job);

}  // namespace skiff::operations
