// Assigns the devices of plugins to containers.
//
// A pod gets the devices of all its containers before the first one starts. They are recorded in
// its volumes directory, so that a container restarts with the same devices even while the plugin
// is away. A new sandbox, as after a reboot, needs the plugin again: the pod waits for it, and gets
// the same devices if they are healthy.
//
// Threads: the node's event loop.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "node/devices/device_plugins.h"

namespace skiff::node {

namespace deviceplugin {
class PodAllocations;
}

class DeviceAllocator {
 public:
  using SpecEdit = std::function<absl::Status(runtime::ContainerSpec*)>;

  DeviceAllocator(const NodeContext& node, UvExecutor* loop, const DevicePlugins& plugins);
  ~DeviceAllocator();

  // Whether Prepare must precede the start of the pod's containers.
  bool Concerns(const PodRecord& pod) const;
  // Allocates what the pod lacks, and calls PreStartContainer for the container. Calls `done` once,
  // possibly at once, unless Stop comes first. For IsDeviceShortage errors, wait and call again.
  void Prepare(const std::string& uid, const std::string& container,
               std::function<void(absl::Status)> done);
  // Returns a function for a pool, which records the pod's devices on disk and adds the container's
  // to its spec.
  SpecEdit EditFor(const std::string& uid, const std::string& container) const;

  // Sets `allocatedResourcesStatus` of the containers that have devices.
  void DescribeHealth(const std::string& uid, corev1::PodStatus* status);
  // Syncs the pods that have devices, so that their status follows a change of health.
  void SyncOwners();
  void Forget(const std::string& uid) { pods_.erase(uid); }
  void Stop();

 private:
  class Preparation;

  // Reads the records of the pods that an earlier process has started, once.
  absl::Status Load();
  std::set<std::string> UsedByOthers(const std::string& uid, const std::string& resource) const;

  const NodeContext& node_;
  UvExecutor* const loop_;
  const DevicePlugins& plugins_;
  bool loaded_ = false;
  std::map<std::string, std::shared_ptr<deviceplugin::PodAllocations>> pods_;  // By uid.
  std::map<std::string, std::shared_ptr<Preparation>> preparations_;           // By uid.
  // The resources whose plugin is being asked for a preference. Other pods wait, so that the
  // devices that it prefers are still free.
  std::set<std::string> consulted_;
};

}  // namespace skiff::node
