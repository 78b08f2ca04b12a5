// The device plugins of a node: serves their registration on `kubelet.sock`, follows their device
// lists, and describes their resources in the Node.
//
// An annotation of the Node lists every resource that a plugin has ever offered. That is how a node
// knows, after a restart, that a pod has to wait for a plugin.
//
// Threads: the node's event loop.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "node/plugins/plugin_registry.h"

namespace skiff::grpc {
class UnixServer;
}  // namespace skiff::grpc

namespace skiff::node {

struct DevicePlugin {
  std::string socket;
  bool pre_start_required = false;
  bool has_preferences = false;
  bool connected = false;               // It has listed its devices, and its stream is open.
  std::map<std::string, bool> devices;  // By ID: whether the device is healthy.
};

// Returns the resources in the annotation.
std::set<std::string> PluginResourcesOf(const corev1::Node& node);

class DevicePlugins final : public PluginHandler {
 public:
  // `on_change` runs when the devices of a resource have changed.
  DevicePlugins(const NodeContext& node, UvExecutor* loop, std::function<void()> on_change);
  ~DevicePlugins();

  void Stop();

  // Whether a plugin offers the resource or has offered it.
  bool Manages(const std::string& resource) const;
  // Null unless the resource's plugin is connected.
  const DevicePlugin* Find(const std::string& resource) const;
  // Sets the annotation, and the capacity and allocatable amount of each resource in it.
  void Describe(corev1::Node* node) const;
  // Whether Describe would change the node.
  bool IsOutdated(const corev1::Node& node) const;

  void OnKubeletDir(const std::string& dir) override;
  void Register(const RegisteredPlugin& plugin, std::function<void(absl::Status)> done) override;
  void Deregister(const std::string& name) override;

 private:
  struct Connection;
  using Connections = std::map<std::string, std::unique_ptr<Connection>>;  // By resource.

  void Listen();
  absl::Status CheckPlugin(const RegisteredPlugin& plugin) const;
  void AskForOptions(const std::string& resource);
  void FinishRegistration(const std::string& resource, const absl::Status& result);
  void Follow(const std::string& resource);
  void Disconnect(const std::string& resource, absl::string_view why);

  const NodeContext& node_;
  UvExecutor* const loop_;
  const std::function<void()> on_change_;
  std::string dir_;  // The real device-plugins directory; empty until it is in use.
  std::unique_ptr<grpc::UnixServer> server_;
  Executor::TimerId listen_timer_ = 0;
  Connections registering_;
  Connections registered_;
};

}  // namespace skiff::node
