// Gives the blob service the objects of this server's store, and the addresses of its peers.
//
// Threads: as blobs::ServerAccess.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "blobs/server_access.h"
#include "server/components/control_plane_component.h"

namespace skiff::server {

class PlaneAccess final : public blobs::ServerAccess {
 public:
  // `plane` has a single member. Both stay started while this object is used.
  PlaneAccess(Foundation base, const ControlPlaneComponent& plane) : base_(base), plane_(plane) {}

  absl::Status AwaitFresh() override;
  api::ObjectPtr Get(const api::ResourceInfo& resource, absl::string_view name_space,
                     absl::string_view name) override;
  void Scan(const std::vector<const api::ResourceInfo*>& resources, absl::string_view name_space,
            absl::FunctionRef<void(const api::Object&)> visit) override;
  absl::StatusOr<api::ObjectPtr> Commit(client::Write write) override;
  absl::Time Now() override { return base_.loops.front()->clock().Now(); }
  bool Leads() override { return plane_.single()->leads(); }
  absl::StatusOr<std::vector<std::string>> Peers() override;
  bool WorksWithoutPeers() override { return base_.settings.datastore() != nullptr; }
  absl::StatusOr<http::ClientTls> PeerTls() override;

 private:
  // Returns the names of the other servers on which the cluster's objects would survive this one.
  absl::StatusOr<std::vector<std::string>> OtherServers(const std::string& own) const;

  const Foundation base_;
  const ControlPlaneComponent& plane_;
  Mutex mutex_;
  std::optional<TlsIdentity> identity_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace skiff::server
