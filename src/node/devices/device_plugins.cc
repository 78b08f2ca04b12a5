#include "node/devices/device_plugins.h"

#include <sys/stat.h>
#include <unistd.h>

#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "api/pod_resources.h"
#include "base/list_directory.h"
#include "base/status.h"
#include "grpc/unix_client.h"
#include "grpc/unix_server.h"
#include "node/devices/device_plugin.pb.h"

namespace skiff::node {
namespace {

constexpr char kPluginResourcesAnnotation[] = "skiff.dev/device-plugin-resources";
constexpr char kDevicePluginVersion[] = "v1beta1";
// A plugin may register shortly before it serves.
constexpr absl::Duration kPluginConnectTimeout = absl::Seconds(10);
constexpr absl::Duration kPluginConnectRetry = absl::Milliseconds(100);
constexpr absl::Duration kPluginListenRetry = absl::Seconds(1);
// How long the devices of a plugin that has stopped still count as capacity, as with a kubelet.
constexpr absl::Duration kStoppedPluginGrace = absl::Minutes(5);

// Plugins take the removal of their socket as the signal to register again.
void RemovePluginSockets(const std::string& dir) {
  for (const std::string& name : ListDirectory(dir)) {
    const std::string path = absl::StrCat(dir, "/", name);
    struct stat file {};
    if (lstat(path.c_str(), &file) == 0 && S_ISSOCK(file.st_mode)) unlink(path.c_str());
  }
}

}  // namespace

struct DevicePlugins::Connection {
  Connection(UvExecutor* executor, const std::string& socket)
      : loop(executor), client(std::make_unique<grpc::UnixClient>(executor, socket)) {
    plugin.socket = socket;
  }
  ~Connection() { loop->Cancel(timer); }

  UvExecutor* const loop;
  std::unique_ptr<grpc::UnixClient> client;  // Null once the plugin has stopped.
  DevicePlugin plugin;
  Executor::TimerId timer = 0;
  // While it registers.
  std::function<void(absl::Status)> done;
  absl::Duration deadline;
};

std::set<std::string> PluginResourcesOf(const corev1::Node& node) {
  const auto names = node.metadata().annotations().find(kPluginResourcesAnnotation);
  if (names == node.metadata().annotations().end()) return {};
  std::set<std::string> out = absl::StrSplit(names->second, ',');
  std::erase_if(out, [](const std::string& name) { return !IsExtendedResourceName(name); });
  return out;
}

DevicePlugins::DevicePlugins(const NodeContext& node, UvExecutor* loop,
                             std::function<void()> on_change)
    : node_(node), loop_(loop), on_change_(std::move(on_change)) {}

DevicePlugins::~DevicePlugins() = default;

void DevicePlugins::Stop() {
  if (listen_timer_ != 0) loop_->Cancel(std::exchange(listen_timer_, 0));
  server_ = nullptr;
  registering_.clear();
  registered_.clear();
}

bool DevicePlugins::Manages(const std::string& resource) const {
  if (node_.options.devices.contains(resource)) return false;
  if (registered_.contains(resource)) return true;
  const api::ObjectPtr node = node_.NodeObject();
  return node != nullptr && PluginResourcesOf(node->As<corev1::Node>()).contains(resource);
}

const DevicePlugin* DevicePlugins::Find(const std::string& resource) const {
  const auto found = registered_.find(resource);
  const bool connected = found != registered_.end() && found->second->plugin.connected;
  return connected ? &found->second->plugin : nullptr;
}

void DevicePlugins::Describe(corev1::Node* node) const {
  std::set<std::string> names = PluginResourcesOf(*node);
  if (names.empty() && registered_.empty()) return;
  std::erase_if(names, [this](const auto& name) { return node_.options.devices.contains(name); });
  for (const auto& [name, connection] : registered_) names.insert(name);
  for (const std::string& name : names) {
    int64_t all = 0;
    int64_t healthy = 0;
    if (const auto found = registered_.find(name); found != registered_.end()) {
      const DevicePlugin& plugin = found->second->plugin;
      all = std::ssize(plugin.devices);
      for (const auto& [id, is_healthy] : plugin.devices) healthy += plugin.connected && is_healthy;
    }
    corev1::NodeStatus* status = node->mutable_status();
    (*status->mutable_capacity())[name] = api::Quantity::FromInt(all).ToProto();
    (*status->mutable_allocatable())[name] = api::Quantity::FromInt(healthy).ToProto();
  }
  auto& annotations = *node->mutable_metadata()->mutable_annotations();
  annotations[kPluginResourcesAnnotation] = absl::StrJoin(names, ",");
  if (names.empty()) annotations.erase(kPluginResourcesAnnotation);
}

bool DevicePlugins::IsOutdated(const corev1::Node& node) const {
  if (registered_.empty() && PluginResourcesOf(node).empty()) return false;
  corev1::Node current = node;
  Describe(&current);
  return PluginResourcesOf(current) != PluginResourcesOf(node) ||
         api::AmountsOf(current.status().capacity()) != api::AmountsOf(node.status().capacity()) ||
         api::AmountsOf(current.status().allocatable()) !=
             api::AmountsOf(node.status().allocatable());
}

void DevicePlugins::OnKubeletDir(const std::string& dir) {
  dir_ = dir + "/device-plugins";
  RemovePluginSockets(dir_);
  const auto serve = [this](const std::string& bytes, const grpc::UnixServer::Reply& reply) {
    deviceplugin::RegisterRequest request;
    if (!request.ParseFromString(bytes) || request.endpoint().empty()) {
      return reply(absl::InvalidArgumentError("the request is malformed or names no endpoint"));
    }
    const std::string& name = request.resource_name();
    Register({name, absl::StrCat(dir_, "/", request.endpoint()), {request.version()}},
             [this, name, reply](const absl::Status& result) {
               if (result.ok()) return reply(std::string());
               node_.logger.Warning("cannot register the device plugin for %s: %s", name,
                                    result.message());
               reply(result);
             });
  };
  server_ = std::make_unique<grpc::UnixServer>(
      loop_,
      std::map<std::string, grpc::UnixServer::Handler>{{"/v1beta1.Registration/Register", serve}});
  Listen();
}

void DevicePlugins::Listen() {
  const absl::Status status = server_->Listen(dir_ + "/kubelet.sock");
  if (status.ok()) return;
  if (listen_timer_ == 0) {
    node_.logger.Error("device plugins cannot register yet: %s", status.message());
  }
  listen_timer_ = loop_->PostAfter(kPluginListenRetry, [this] { Listen(); });
}

absl::Status DevicePlugins::CheckPlugin(const RegisteredPlugin& plugin) const {
  if (!absl::c_linear_search(plugin.versions, kDevicePluginVersion)) {
    return absl::InvalidArgumentError(
        absl::StrCat("the device plugin API version \"", absl::StrJoin(plugin.versions, ", "),
                     "\" is not supported; use ", kDevicePluginVersion));
  }
  if (!IsExtendedResourceName(plugin.name)) {
    return absl::InvalidArgumentError(absl::StrCat(
        "\"", plugin.name, "\" is not an extended resource name such as example.com/gpu"));
  }
  if (!node_.options.devices.contains(plugin.name)) return absl::OkStatus();
  return absl::AlreadyExistsError(absl::StrCat("the node's devices file has the resource ",
                                               plugin.name, "; remove it there first"));
}

void DevicePlugins::Register(const RegisteredPlugin& plugin,
                             std::function<void(absl::Status)> done) {
  if (const absl::Status checked = CheckPlugin(plugin); !checked.ok()) return done(checked);
  FinishRegistration(plugin.name, absl::AbortedError("another plugin registered for the resource"));
  auto connection = std::make_unique<Connection>(loop_, plugin.endpoint);
  connection->done = std::move(done);
  connection->deadline = loop_->clock().Monotonic() + kPluginConnectTimeout;
  registering_[plugin.name] = std::move(connection);
  AskForOptions(plugin.name);
}

void DevicePlugins::Deregister(const std::string& name) {
  FinishRegistration(name, absl::AbortedError("the plugin's socket was removed"));
  Disconnect(name, "its socket was removed");
}

void DevicePlugins::AskForOptions(const std::string& resource) {
  Connection* const connection = registering_.at(resource).get();
  connection->client->Call<deviceplugin::Options>(
      "/v1beta1.DevicePlugin/GetDevicePluginOptions", deviceplugin::Empty(), kPluginConnectTimeout,
      [this, resource, connection](const absl::StatusOr<deviceplugin::Options>& options) {
        if (absl::IsUnavailable(options.status()) &&
            loop_->clock().Monotonic() < connection->deadline) {
          connection->timer =
              loop_->PostAfter(kPluginConnectRetry, [this, resource] { AskForOptions(resource); });
          return;
        }
        if (options.ok()) {
          connection->plugin.pre_start_required = options->pre_start_required();
          connection->plugin.has_preferences = options->get_preferred_allocation_available();
        }
        FinishRegistration(resource, Annotate(options.status(), "GetDevicePluginOptions"));
      });
}

void DevicePlugins::FinishRegistration(const std::string& resource, const absl::Status& result) {
  auto entry = registering_.extract(resource);
  if (entry.empty()) return;
  const auto done = std::exchange(entry.mapped()->done, nullptr);
  if (result.ok()) {
    std::unique_ptr<Connection>& current = registered_[resource];
    if (current != nullptr) entry.mapped()->plugin.devices = current->plugin.devices;
    current = std::move(entry.mapped());
    Follow(resource);
  }
  done(result);
}

void DevicePlugins::Follow(const std::string& resource) {
  Connection* const connection = registered_.at(resource).get();
  node_.logger.Info("following the device plugin for %s", resource);
  connection->client->Stream<deviceplugin::DeviceList>(
      "/v1beta1.DevicePlugin/ListAndWatch", deviceplugin::Empty(), absl::InfiniteDuration(),
      [this, plugin = &connection->plugin](const deviceplugin::DeviceList& list) {
        std::map<std::string, bool> devices;
        for (const auto& device : list.devices()) {
          devices[device.id()] = device.health() == "Healthy";
        }
        if (std::exchange(plugin->connected, true) && devices == plugin->devices) return;
        plugin->devices = std::move(devices);
        on_change_();
      },
      [this, resource](const absl::Status& end) {
        Disconnect(resource, end.ok() ? "it ended ListAndWatch" : end.message());
      });
}

void DevicePlugins::Disconnect(const std::string& resource, absl::string_view why) {
  const auto found = registered_.find(resource);
  if (found == registered_.end() || found->second->client == nullptr) return;
  node_.logger.Warning("the device plugin for %s has stopped: %s", resource, why);
  Connection& connection = *found->second;
  connection.client = nullptr;
  connection.plugin.connected = false;
  connection.timer = loop_->PostAfter(kStoppedPluginGrace, [this, resource] {
    registered_.erase(resource);
    on_change_();
  });
  on_change_();
}

}  // namespace skiff::node
