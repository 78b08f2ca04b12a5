#include "node/plugins/plugin_registry.h"

#include <sys/inotify.h>
#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/backoff.h"
#include "base/list_directory.h"
#include "base/run_on_loop.h"
#include "base/status.h"
#include "base/watched_socket.h"
#include "grpc/unix_client.h"
#include "node/plugins/registration.pb.h"
#include "node/volumes/host_paths.h"

namespace skiff::node {
namespace {

constexpr absl::Duration kRegistrationTimeout = absl::Seconds(10);
// A socket exists shortly before its server listens, so the first retries are quick.
constexpr Backoff kRegistrationBackoff{absl::Milliseconds(25), absl::Minutes(1)};
constexpr absl::Duration kRegistryPollInterval = absl::Seconds(1);

}  // namespace

struct PluginRegistry::Socket {
  Socket(UvExecutor* loop, const std::string& path) : client(loop, path) {}

  grpc::UnixClient client;
  std::string identity;  // Tells this file from a later one at the same path.
  PluginKey plugin;      // Empty until GetInfo has succeeded.
  absl::Duration delay = kRegistrationBackoff.first;
  Executor::TimerId retry = 0;
  std::string logged_error;
};

PluginRegistry::PluginRegistry(const NodeContext& node, UvExecutor* loop)
    : node_(node), loop_(loop) {}

PluginRegistry::~PluginRegistry() = default;

void PluginRegistry::Start() {
  if (loop_ == nullptr || node_.options.host_paths == nullptr) return;
  // The caller waits, so that a plugin's container finds the node listening when it starts.
  node_.options.host_paths->OnKubeletDirUsed([this, loop = loop_, alive = node_.alive] {
    RunOnLoop(loop, [this, alive] {
      if (*alive && node_.running && dir_.empty()) BeginWatching();
    });
  });
}

void PluginRegistry::Stop() {
  if (dir_.empty()) return;
  loop_->Cancel(std::exchange(scan_timer_, 0));
  for (const auto& [path, socket] : sockets_) loop_->Cancel(socket->retry);
  sockets_.clear();
  inotify_ = nullptr;
}

void PluginRegistry::BeginWatching() {
  const std::string kubelet_dir = node_.options.host_paths->kubelet_dir().value_or("");
  dir_ = kubelet_dir + "/plugins_registry";
  for (const auto& [type, handler] : handlers_) handler->OnKubeletDir(kubelet_dir);
  Scan();
}

absl::Status PluginRegistry::OpenWatch() {
  if (inotify_ != nullptr) return absl::OkStatus();
  UniqueFd fd(inotify_init1(IN_NONBLOCK | IN_CLOEXEC));
  if (!fd.valid()) return ErrnoStatus(errno, "inotify_init1");
  const auto on_events = [this] {
    char events[4096];
    while (read(inotify_->fd(), events, sizeof events) > 0) continue;
    Scan();
  };
  SKIFF_ASSIGN_OR_RETURN(inotify_, WatchedSocket::Open(std::move(fd), loop_, on_events));
  inotify_->Watch(true, false);
  return absl::OkStatus();
}

void PluginRegistry::Scan() {
  absl::Status error = OpenWatch();
  mkdir(dir_.c_str(), 0755);  // An uninstall script may have removed it.
  std::map<std::string, std::string> found;
  ListSockets(dir_, &found, &error);
  for (const auto& [path, socket] : std::map(sockets_)) {
    const auto now = found.find(path);
    // A listing may have failed for lack of descriptors.
    const bool gone = now == found.end() && (error.ok() || access(path.c_str(), F_OK) != 0);
    if (gone || (now != found.end() && now->second != socket->identity)) Forget(socket);
  }
  for (const auto& [path, identity] : found) {
    if (sockets_.contains(path)) continue;
    const SocketPtr socket = sockets_[path] = std::make_shared<Socket>(loop_, path);
    socket->identity = identity;
    AskForInfo(socket);
  }
  const bool polled = scan_timer_ != 0;
  loop_->Cancel(std::exchange(scan_timer_, 0));
  if (error.ok()) return;
  if (!polled) node_.logger.Warning("cannot watch %s, so it is polled: %s", dir_, error.message());
  scan_timer_ = loop_->PostAfter(kRegistryPollInterval, [this] { Scan(); });
}

void PluginRegistry::ListSockets(const std::string& dir, std::map<std::string, std::string>* found,
                                 absl::Status* error) {
  constexpr uint32_t kEvents = IN_CREATE | IN_DELETE | IN_MOVE | IN_DELETE_SELF | IN_MOVE_SELF;
  if (inotify_ != nullptr && inotify_add_watch(inotify_->fd(), dir.c_str(), kEvents) < 0) {
    error->Update(ErrnoStatus(errno, "inotify_add_watch"));
  }
  for (const std::string& name : ListDirectory(dir, error)) {
    const std::string path = absl::StrCat(dir, "/", name);
    struct stat file {};
    if (name[0] == '.' || lstat(path.c_str(), &file) != 0) continue;
    if (S_ISDIR(file.st_mode)) ListSockets(path, found, error);
    if (S_ISLNK(file.st_mode) && stat(path.c_str(), &file) != 0) continue;
    if (!S_ISSOCK(file.st_mode)) continue;
    (*found)[path] = absl::StrCat(file.st_ino, " ", file.st_mtim.tv_sec, ".", file.st_mtim.tv_nsec);
  }
}

void PluginRegistry::Forget(const SocketPtr& socket) {
  const std::string& path = socket->client.socket_path();
  loop_->Cancel(socket->retry);
  sockets_.erase(path);
  const auto newest = newest_.find(socket->plugin);
  if (newest == newest_.end() || newest->second != path) return;
  newest_.erase(newest);
  node_.logger.Info("%s %s is deregistered", socket->plugin.first, socket->plugin.second);
  handlers_.at(socket->plugin.first)->Deregister(socket->plugin.second);
  // After a failed rolling update, an older instance of the plugin is still there.
  for (const auto& [other_path, other] : sockets_) {
    if (other->plugin == socket->plugin) AskForInfo(other);
  }
}

// The callbacks of a socket's client and its timer end with the socket, so they may lock `weak`
// without a check.
void PluginRegistry::AskForInfo(const SocketPtr& socket) {
  loop_->Cancel(socket->retry);
  socket->client.Call<registration::PluginInfo>(
      "/pluginregistration.Registration/GetInfo", registration::Empty(), kRegistrationTimeout,
      [this, weak = std::weak_ptr(socket)](const absl::StatusOr<registration::PluginInfo>& info) {
        if (!info.ok()) return RetryLater(weak.lock(), info.status());
        const auto& versions = info->supported_versions();
        Offer(weak.lock(), info->type(),
              {info->name(), info->endpoint(), {versions.begin(), versions.end()}});
      });
}

void PluginRegistry::Offer(const SocketPtr& socket, const std::string& type,
                           RegisteredPlugin plugin) {
  const std::string& path = socket->client.socket_path();
  const auto handler = handlers_.find(type);
  if (handler == handlers_.end()) {
    return Notify(socket, absl::UnimplementedError(absl::StrCat(
                              "Skiff does not support plugins of type \"", type, "\"")));
  }
  const absl::StatusOr<std::string> endpoint =
      plugin.endpoint.empty() ? path : node_.options.host_paths->Resolve(plugin.endpoint);
  if (!endpoint.ok()) return Notify(socket, endpoint.status());
  plugin.endpoint_is_mapped = IsPathWithin(NormalizedPath(plugin.endpoint), kKubeletDir) &&
                              !IsPathWithin(*endpoint, kKubeletDir);
  plugin.endpoint = *endpoint;
  socket->plugin = {type, plugin.name};
  const std::string previous = std::exchange(newest_[socket->plugin], path);
  handler->second->Register(
      plugin, [this, weak = std::weak_ptr(socket), previous](const absl::Status& result) {
        const SocketPtr offered = weak.lock();
        if (offered == nullptr) return;
        // A rejected plugin does not replace one that works.
        if (!result.ok() && sockets_.contains(previous)) newest_[offered->plugin] = previous;
        Notify(offered, result);
      });
}

void PluginRegistry::Notify(const SocketPtr& socket, const absl::Status& result) {
  registration::RegistrationStatus status;
  status.set_plugin_registered(result.ok());
  status.set_error(std::string(result.message()));
  socket->client.Call<registration::Empty>(
      "/pluginregistration.Registration/NotifyRegistrationStatus", status, kRegistrationTimeout,
      [this, weak = std::weak_ptr(socket), result](const absl::StatusOr<registration::Empty>& ack) {
        const SocketPtr told = weak.lock();
        if (!result.ok() || !ack.ok()) return RetryLater(told, result.ok() ? ack.status() : result);
        node_.logger.Info("%s %s is registered", told->plugin.first, told->plugin.second);
      });
}

void PluginRegistry::RetryLater(const SocketPtr& socket, const absl::Status& why) {
  const bool may_be_starting = absl::IsUnavailable(why) && socket->delay < absl::Seconds(1);
  if (!may_be_starting && socket->logged_error != why.message()) {
    socket->logged_error = std::string(why.message());
    node_.logger.Warning("cannot register the plugin at %s: %s", socket->client.socket_path(),
                         why.message());
  }
  loop_->Cancel(socket->retry);
  socket->retry = loop_->PostAfter(
      socket->delay, [this, weak = std::weak_ptr(socket)] { AskForInfo(weak.lock()); });
  socket->delay = kRegistrationBackoff.Next(socket->delay);
}

}  // namespace skiff::node
