// The blobs of Jobs' files, their HTTP routes, and the cache of this process's nodes.
//
// Threads: as Component. After Start, any thread may use the accessors.
#pragma once

#include <memory>

#include "blobs/backup_access.h"
#include "server/components/control_plane_component.h"

namespace skiff::blobs {
class BlobService;
class NodeCache;
}  // namespace skiff::blobs

namespace skiff::server {

class BlobRoutes;
class PlaneAccess;

class BlobsComponent final : public Component {
 public:
  BlobsComponent(Foundation base, const ControlPlaneComponent& plane);
  ~BlobsComponent() override;

  absl::Status Start() override;
  absl::Status Stop(const StopRequest& request) override;
  void Release() override;

  // These two are null if the members are simulated. Their calls fail after Stop.
  std::shared_ptr<blobs::BlobStore> store() const;
  blobs::BackupAccess* backup_access() const;
  // Valid until Release. Null if the nodes are simulated.
  blobs::NodeCache* cache() const { return cache_.get(); }
  BlobRoutes* routes() const { return routes_.get(); }

 private:
  const Foundation base_;
  const ControlPlaneComponent& plane_;
  std::unique_ptr<PlaneAccess> access_;
  std::shared_ptr<blobs::BlobService> service_;
  std::unique_ptr<BlobRoutes> routes_;
  std::unique_ptr<blobs::NodeCache> cache_;
};

}  // namespace skiff::server
