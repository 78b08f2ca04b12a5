// The nodes of a server's process, their image builds, and the graceful end of their pods.
//
// Threads: as Component. Between Start and Release, any thread may use the accessors.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "images/image_service.h"
#include "node/status/limitation_log.h"
#include "server/components/blobs_component.h"
#include "server/components/objects_component.h"
#include "server/serving/kubelet_ports.h"
#include "server/workers/cluster_nodes.h"
#include "server/workers/member_kubelet.h"
#include "worker/nodes/local_nodes.h"

namespace skiff::server {

// The local nodes, their kubelet servers, and the connections to the nodes of other machines.
class NodesComponent final : public Component {
 public:
  using PodRules = std::shared_ptr<const node::PodRules>;

  // Start reads `pod_rules`, which outlives this object.
  NodesComponent(Foundation base, const ControlPlaneComponent& plane, const BlobsComponent& blobs,
                 const PodRules& pod_rules)
      : base_(base), plane_(plane), blobs_(blobs), pod_rules_(pod_rules) {}

  absl::Status Start() override;
  void Interrupt(const absl::Status& why) override;
  absl::Status Stop(const StopRequest& request) override;
  void Release() override;

  // Waits until every local node is Ready and has an address, for 30 seconds each.
  absl::Status AwaitReady(sdk::Objects& objects) const;

  worker::LocalNodes* local() const { return local_.get(); }
  // Finds any node of the cluster.
  client::NodeDirectory* all() const;
  // As ClusterNodes::origin. Only a single member with a certificate authority has one.
  const std::string& origin() const { return remote_->origin(); }
  // Null unless the API is served with TLS.
  KubeletPorts* kubelet_ports() const { return kubelet_ports_.get(); }
  const PodRules& pod_rules() const { return pod_rules_; }
  // Also valid after Release.
  const node::LimitationLog& limitations() const { return limitations_; }

 private:
  worker::LocalNodesOptions Options();
  std::string ReachedAt() const;
  absl::Status BindKubeletServers(worker::LocalNodesOptions* nodes);
  bool IsReadyInStore(const std::string& name) const;

  const Foundation base_;
  const ControlPlaneComponent& plane_;
  const BlobsComponent& blobs_;
  const PodRules& pod_rules_;
  node::LimitationLog limitations_;
  std::unique_ptr<worker::LocalNodes> local_;
  std::unique_ptr<MemberKubelet> member_kubelet_;
  std::unique_ptr<KubeletPorts> kubelet_ports_;
  std::unique_ptr<ClusterNodes> remote_;  // Null if no other process can have nodes.
};

// Image builds and container snapshots.
class ImagesComponent final : public Component {
 public:
  ImagesComponent(Foundation base, const ObjectsComponent& objects, const NodesComponent& nodes)
      : base_(base), objects_(objects), nodes_(nodes) {}

  absl::Status Start() override;
  void Interrupt(const absl::Status& /*why*/) override {
    if (service_ != nullptr) service_->Cancel();
  }
  // Waits for the cancelled tasks. It may be called again.
  absl::Status Stop(const StopRequest& request) override;

  images::ImageService* service() const { return service_.get(); }

 private:
  const Foundation base_;
  const ObjectsComponent& objects_;
  const NodesComponent& nodes_;
  std::unique_ptr<images::ImageService> service_;
};

// Gives pods their preStop hooks and grace periods until the deadline. NodesComponent::Stop kills
// those that remain.
class PodShutdownComponent final : public Component {
 public:
  explicit PodShutdownComponent(const NodesComponent& nodes) : nodes_(nodes) {}

  absl::Status Start() override { return absl::OkStatus(); }
  absl::Status Stop(const StopRequest& request) override;

 private:
  const NodesComponent& nodes_;
};

}  // namespace skiff::server
