#include "server/components/blobs_component.h"

#include "base/status.h"
#include "blobs/node_cache.h"
#include "server/components/plane_access.h"
#include "server/workers/blob_routes.h"

namespace skiff::server {

BlobsComponent::BlobsComponent(Foundation base, const ControlPlaneComponent& plane)
    : base_(base), plane_(plane) {}

BlobsComponent::~BlobsComponent() = default;

absl::Status BlobsComponent::Start() {
  const ClusterOptions& options = base_.context.options;
  const std::string& data_dir = base_.files.home().path();
  const std::vector<std::string> keys = base_.files.keys().Ids();
  const bool encrypts = !keys.empty() && keys.front() != store::SecretKeys::kPlaintext;
  blobs::BlobServiceOptions service{.data_dir = data_dir,
                                    .encrypts = encrypts,
                                    .has_peers = base_.credentials.identity().has_value(),
                                    .logger = base_.context.Log("blobs")};
  if (!options.blob_config.empty()) {
    if (plane_.single() == nullptr) {
      return absl::InvalidArgumentError("blob_config cannot be used with several `members`");
    }
    SKIFF_ASSIGN_OR_RETURN(service.bucket, blobs::OpenBucket(options.blob_config));
  }
  if (plane_.single() != nullptr) {
    access_ = std::make_unique<PlaneAccess>(base_, plane_);
    service.server = access_.get();
    SKIFF_ASSIGN_OR_RETURN(service_, blobs::BlobService::Start(std::move(service)));
  }
  routes_ = std::make_unique<BlobRoutes>(service_);
  if (options.runtime == RuntimeKind::kFake) return absl::OkStatus();
  blobs::NodeCacheOptions cache{.dir = data_dir + blobs::kNodeCacheDir,
                                .store = service_,
                                .empties_on_close = encrypts,
                                .logger = base_.context.Log("blobs")};
  // The cache is not encrypted, and shares a disk with the blobs that are.
  if (encrypts) cache.longest_idle = absl::Minutes(1);
  cache_ = std::make_unique<blobs::NodeCache>(std::move(cache));
  return absl::OkStatus();
}

absl::Status BlobsComponent::Stop(const StopRequest& /*request*/) {
  if (service_ != nullptr) service_->Stop();
  if (routes_ != nullptr) routes_->Stop();
  return absl::OkStatus();
}

void BlobsComponent::Release() { cache_.reset(); }

std::shared_ptr<blobs::BlobStore> BlobsComponent::store() const { return service_; }

blobs::BackupAccess* BlobsComponent::backup_access() const { return service_.get(); }

}  // namespace skiff::server
