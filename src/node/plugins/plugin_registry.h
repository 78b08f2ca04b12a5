// Watches the kubelet's `plugins_registry` directory, runs the registration protocol with each
// socket in it, and passes the plugin to the handler of its type. Sockets register independently,
// so a stale one delays no other. Nothing is watched until the kubelet directory is in use.
//
// Threads: the node's event loop.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/uv_executor.h"
#include "node/pods/node_context.h"

namespace skiff {
class WatchedSocket;
}

namespace skiff::node {

inline constexpr char kCsiPluginType[] = "CSIPlugin";
inline constexpr char kDevicePluginType[] = "DevicePlugin";

struct RegisteredPlugin {
  std::string name;
  std::string endpoint;  // The real path of the socket that serves the plugin's API.
  std::vector<std::string> versions;
  bool endpoint_is_mapped = false;  // The plugin named a standard path for a private one.
};

class PluginHandler {
 public:
  // Called once, when the node's real kubelet directory comes into use, before any Register.
  virtual void OnKubeletDir(const std::string& /*dir*/) {}
  // Validates and adopts a plugin, which replaces one of the same name. Call `done` once, now or
  // later. The plugin is told of an error, and Register is called again with a growing delay.
  virtual void Register(const RegisteredPlugin& plugin, std::function<void(absl::Status)> done) = 0;
  // The socket of the newest Register for this name is gone. That Register may not have finished.
  // Not called when the node stops.
  virtual void Deregister(const std::string& name) = 0;

 protected:
  ~PluginHandler() = default;
};

class PluginRegistry {
 public:
  // `loop` is null in a simulation, which has no plugins.
  PluginRegistry(const NodeContext& node, UvExecutor* loop);
  ~PluginRegistry();

  // Call before Start. The handler must live until Stop.
  void AddHandler(const std::string& type, PluginHandler* handler) { handlers_[type] = handler; }
  void Start();
  // Closes all connections. No handler is called afterwards.
  void Stop();

 private:
  struct Socket;
  using SocketPtr = std::shared_ptr<Socket>;
  using PluginKey = std::pair<std::string, std::string>;  // Type and name.

  void BeginWatching();
  absl::Status OpenWatch();
  void Scan();
  // Watches `dir` and its subdirectories, and adds the identity of each socket in them to `found`.
  void ListSockets(const std::string& dir, std::map<std::string, std::string>* found,
                   absl::Status* error);
  void Forget(const SocketPtr& socket);
  void AskForInfo(const SocketPtr& socket);
  void Offer(const SocketPtr& socket, const std::string& type, RegisteredPlugin plugin);
  void Notify(const SocketPtr& socket, const absl::Status& result);
  void RetryLater(const SocketPtr& socket, const absl::Status& why);

  const NodeContext& node_;
  UvExecutor* const loop_;
  std::map<std::string, PluginHandler*> handlers_;  // By type.
  std::string dir_;                                 // Empty until it is watched.
  std::unique_ptr<WatchedSocket> inotify_;
  Executor::TimerId scan_timer_ = 0;          // Set while the directory has to be polled.
  std::map<std::string, SocketPtr> sockets_;  // By path.
  std::map<PluginKey, std::string> newest_;   // The socket that each plugin last registered from.
};

}  // namespace skiff::node
