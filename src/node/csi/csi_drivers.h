// The CSI drivers that are registered on a node, and what they have said about themselves.
//
// Threads: the node's event loop.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>

#include "grpc/unix_client.h"
#include "node/plugins/plugin_registry.h"

namespace skiff::node {

struct CsiDriver {
  std::string socket;
  // The driver's pod sees the node's private kubelet directory at /var/lib/kubelet.
  bool sees_standard_paths = false;
  std::string node_id;
  int64_t max_volumes = 0;  // 0: no limit.
  std::map<std::string, std::string> topology;
  bool stages = false;
  bool expands = false;
  bool has_single_node_modes = false;
  bool applies_mount_group = false;
};
using CsiDriverMap = std::map<std::string, CsiDriver>;  // By name.

class CsiDrivers final : public PluginHandler {
 public:
  // `changed` gets the name of a driver that has registered or is gone.
  CsiDrivers(const NodeContext& node, UvExecutor* loop,
             std::function<void(const std::string&)> changed)
      : node_(node), loop_(loop), changed_(std::move(changed)) {}

  void Register(const RegisteredPlugin& plugin, std::function<void(absl::Status)> done) override;
  void Deregister(const std::string& name) override;
  void Stop() { asking_.clear(); }

  const CsiDriverMap& registered() const { return registered_; }

 private:
  void AskForCapabilities(const std::string& name, CsiDriver driver,
                          std::function<void(absl::Status)> done);
  absl::Status CheckTopology(const CsiDriver& driver) const;

  const NodeContext& node_;
  UvExecutor* const loop_;
  const std::function<void(const std::string&)> changed_;
  std::map<std::string, std::unique_ptr<grpc::UnixClient>>
      asking_;  // By driver, while it registers.
  CsiDriverMap registered_;
};

}  // namespace skiff::node
