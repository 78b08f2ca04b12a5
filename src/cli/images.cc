// `skiff image`: the images of a data directory, whether or not a cluster runs over it.
#include "cluster/images.h"

#include <iomanip>
#include <iostream>

#include "base/status.h"
#include "cli/commands.h"
#include "cli/running_cluster.h"

namespace skiff::cli {
namespace {

absl::StatusOr<std::unique_ptr<runtime::ImageStore>> OpenImagesOf(const std::string& given) {
  SKIFF_ASSIGN_OR_RETURN(const std::string data_dir, FindDataDir(given));
  return cluster::OpenImages(data_dir);
}

}  // namespace

absl::Status ImageLoad(const std::string& data_dir, const std::string& file) {
  SKIFF_ASSIGN_OR_RETURN(const auto store, OpenImagesOf(data_dir));
  SKIFF_ASSIGN_OR_RETURN(const std::vector<runtime::Image> loaded, store->Load(file));
  for (const runtime::Image& image : loaded) {
    for (const std::string& reference : image.references) {
      std::cout << "loaded " << reference << " (" << image.id.substr(0, 19) << ", "
                << image.layer_dirs.size() << " layers, " << image.size_bytes / 1024 << " KiB)\n";
    }
  }
  return absl::OkStatus();
}

absl::Status ImageList(const std::string& data_dir) {
  SKIFF_ASSIGN_OR_RETURN(const auto store, OpenImagesOf(data_dir));
  std::cout << std::left << std::setw(50) << "IMAGE" << std::setw(16) << "ID"
            << "SIZE\n";
  for (const runtime::Image& image : store->List()) {
    for (const std::string& reference : image.references) {
      std::cout << std::left << std::setw(50) << reference << std::setw(16)
                << image.id.substr(7, 12) << image.size_bytes / 1024 << " KiB\n";
    }
  }
  return absl::OkStatus();
}

}  // namespace skiff::cli
