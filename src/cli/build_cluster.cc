#include "cli/build_cluster.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <iostream>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "cluster/local_cluster.h"
#include "images/command_pod.h"
#include "worker/nodes/images.h"

namespace skiff::cli {
namespace {

absl::StatusOr<std::unique_ptr<Cluster>> OpenBuildClusterIn(const std::string& directory) {
  ClusterOptions options;
  options.data_dir = directory;
  options.disable = {"ingress", "load-balancer", "metrics"};
  return Cluster::Open(std::move(options));
}

// Stops the pods and removes the network of the cluster in `directory`, and then its files.
absl::Status RemoveBuildCluster(std::unique_ptr<Cluster> cluster, const std::string& directory) {
  if (cluster != nullptr) SKIFF_RETURN_IF_ERROR(cluster->Close(/*stop_pods=*/true));
  cluster.reset();
  return worker::RemoveContainerFiles(directory);
}

}  // namespace

std::string CacheMountsDirectory(const runtime::ImageStore& store) {
  return store.dir() + "/build-caches";
}

BuildCluster::~BuildCluster() {
  if (!lock_.valid()) return;
  const absl::Status removed = RemoveBuildCluster(std::move(cluster_), directory_);
  if (!removed.ok()) std::cerr << "Warning: " << removed.message() << "\n";
}

absl::Status BuildCluster::ChooseDirectory() {
  const std::string parent = environment_.store->dir() + "/builders";
  mkdir(parent.c_str(), 0700);
  for (int slot = 0;; ++slot) {
    const std::string directory = absl::StrCat(parent, "/", slot);
    UniqueFd lock(open((directory + ".lock").c_str(),
                       O_RDWR | O_CLOEXEC | (lock_.valid() ? 0 : O_CREAT), 0600));
    if (!lock.valid()) return lock_.valid() ? absl::OkStatus() : ErrnoStatus(errno, parent);
    if (flock(lock.get(), LOCK_EX | LOCK_NB) != 0) {
      if (errno == EWOULDBLOCK) continue;
      return ErrnoStatus(errno, directory + ".lock");
    }
    if (access(directory.c_str(), F_OK) == 0) {
      const absl::Status removed =
          RemoveBuildCluster(OpenBuildClusterIn(directory).value_or(nullptr), directory);
      if (!removed.ok()) {
        std::cerr << "Warning: " << removed.message() << "\n";
        continue;
      }
    }
    if (lock_.valid()) continue;
    lock_ = std::move(lock);
    directory_ = directory;
  }
}

absl::Status BuildCluster::Open() {
  if (cluster_ != nullptr) return absl::OkStatus();
  SKIFF_RETURN_IF_ERROR(ChooseDirectory());
  if (mkdir(directory_.c_str(), 0700) != 0 ||
      symlink(environment_.store->dir().c_str(), (directory_ + "/images").c_str()) != 0) {
    return ErrnoStatus(errno, directory_);
  }
  SKIFF_ASSIGN_OR_RETURN(cluster_, OpenBuildClusterIn(directory_));
  return absl::OkStatus();
}

absl::StatusOr<std::string> BuildCluster::Run(const images::CommandStep& step,
                                              const runtime::Staging& staging,
                                              const runtime::EntryFilter& filter) {
  const auto work = [&](images::ImageTask task) {
    task.cancellation = environment_.cancellation;
    const std::string caches = CacheMountsDirectory(*environment_.store);
    return images::RunCommandInPod(task, {environment_.name_space, settings_, step, caches},
                                   staging, filter);
  };
  return static_cast<cluster::LocalCluster&>(*cluster_).images().RunAndWait(
      work, environment_.progress, absl::InfiniteDuration());
}

}  // namespace skiff::cli
