// Finds the kubelet of any node of the cluster: in this process, on a worker or in another member.
//
// Threads: any.
#pragma once

#include <map>
#include <memory>
#include <string>

#include "apiserver/rest/server.h"
#include "base/certificate.h"
#include "base/mutex.h"
#include "client/node_api.h"
#include "streaming/kubelet_dialer.h"

namespace skiff::server {

class ClusterNodes final : public client::NodeDirectory {
 public:
  // `local` and `server` outlive every call of Find.
  ClusterNodes(client::NodeDirectory* local, apiserver::Server* server, TlsIdentity api_authority,
               std::string origin);

  // See streaming/kubelet_caller.h.
  const std::string& origin() const { return origin_; }

  client::NodeApi* Find(absl::string_view node_name) override;

  // Ends the streams to other machines. Call it before the loops of their callers are destroyed.
  void Stop();

 private:
  absl::StatusOr<streaming::KubeletEndpoint> Resolve(const std::string& name) const;

  client::NodeDirectory* const local_;
  apiserver::Server* const server_;
  const TlsIdentity api_authority_;
  const std::string origin_;
  Mutex mutex_;
  bool stopped_ ABSL_GUARDED_BY(mutex_) = false;
  std::shared_ptr<streaming::KubeletDialer> dialer_ ABSL_GUARDED_BY(mutex_);  // Made on first use.
  std::map<std::string, std::unique_ptr<client::NodeApi>> remote_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace skiff::server
