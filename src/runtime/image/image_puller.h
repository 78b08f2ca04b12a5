// Pulls images from registries into an ImageStore, and collects unused ones when the disk fills.
//
// Threads: any, also several at once; every call but DiskIsFilling blocks. It starts threads only
// while a pull runs. The store outlives it.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/clock.h"
#include "base/mutex.h"
#include "runtime/image/image_store.h"
#include "runtime/image/layer_fetch.h"
#include "runtime/image/registry_config.h"

namespace skiff::runtime {

// The host in the names of built and saved images. It is never contacted.
inline constexpr char kClusterRegistry[] = "skiff.local";

struct PullRequest {
  std::string image;
  // From the pod's pull secrets. They are tried in order, and then the node's own.
  std::vector<RegistryCredential> credentials;
  PullProgress progress;       // Optional.
  bool cluster_only = false;   // No registry is asked (imagePullPolicy Never).
  bool keep_replaced = false;  // As in NewImage.
};

// Copies an image from another machine of the cluster into the store. kNotFound: none has it.
using ClusterImageSource = std::function<absl::StatusOr<Image>(
    const ImageReference& image, ImageStore* store, http::Cancellation* cancellation)>;

class ImagePuller {
 public:
  ImagePuller(ImageStore* store, RegistryConfig config)
      : store_(store), config_(std::move(config)) {}

  // Asks the mirrors and the registry what the name means now, and downloads what the store lacks.
  // Concurrent pulls of one name share the work. The error names each endpoint with its failure,
  // and nothing of the image stays. kInvalidArgument: also a malformed name; kCancelled.
  absl::StatusOr<Image> Pull(const PullRequest& request, http::Cancellation* cancellation);

  // Whether the store's file system is more than 85% full.
  bool DiskIsFilling() const;
  // Removes pulled images that were not used for two minutes, the least recently used first, until
  // the file system is less than 80% full. Returns them.
  absl::StatusOr<std::vector<Image>> CollectGarbage();

  // `source` is asked before any registry. Call it before the first pull.
  void SetClusterSource(ClusterImageSource source) { cluster_source_ = std::move(source); }

  ImageStore* store() const { return store_; }
  const RegistryConfig& config() const { return config_; }

 private:
  struct Flight;

  absl::StatusOr<Image> PullFromAny(const ImageReference& image, const PullRequest& request,
                                    http::Cancellation* cancellation);
  absl::StatusOr<Image> PullFrom(const RegistryEndpoint& endpoint, const ImageReference& image,
                                 const PullRequest& request, http::Cancellation* cancellation);
  // Whether trying again may help after `error`; it may have made room for that.
  bool MayRetryAfter(const absl::Status& error);

  ImageStore* const store_;
  const RegistryConfig config_;
  ClusterImageSource cluster_source_;
  const SystemClock clock_;  // The store's times of last use are the file system's.
  Mutex mutex_;
  CondVar finished_;
  std::map<std::string, std::shared_ptr<Flight>> flights_ ABSL_GUARDED_BY(mutex_);  // By name.
};

// Whether a pod that has `credentials` may use the stored image without asking its registry.
bool MayUseImage(const Image& image, const std::vector<RegistryCredential>& credentials);

}  // namespace skiff::runtime
