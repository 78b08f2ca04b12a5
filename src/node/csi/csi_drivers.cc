#include "node/csi/csi_drivers.h"

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "api/local_path.h"
#include "grpc/status.h"
#include "node/csi/csi.pb.h"

namespace skiff::node {
namespace {

constexpr absl::Duration kCsiRegistrationTimeout = absl::Minutes(2);

bool IsCsiVersionOne(absl::string_view version) {
  return absl::StartsWith(absl::StripPrefix(version, "v"), "1.");
}

absl::Status CsiRegistrationError(absl::string_view method, const absl::Status& status) {
  return absl::UnavailableError(absl::StrCat(method, ": ", grpc::DescribeError(status)));
}

}  // namespace

void CsiDrivers::Register(const RegisteredPlugin& plugin, std::function<void(absl::Status)> done) {
  if (plugin.name == api::kLocalPathDriver) {
    return done(absl::InvalidArgumentError("the name belongs to Skiff's built-in driver"));
  }
  if (absl::c_none_of(plugin.versions, IsCsiVersionOne)) {
    return done(absl::InvalidArgumentError("the driver supports no CSI version 1.x"));
  }
  CsiDriver driver;
  driver.socket = plugin.endpoint;
  driver.sees_standard_paths = plugin.endpoint_is_mapped;
  auto& client = asking_[plugin.name] = std::make_unique<grpc::UnixClient>(loop_, plugin.endpoint);
  client->Call<csi::NodeInfo>(
      "/csi.v1.Node/NodeGetInfo", csi::Empty(), kCsiRegistrationTimeout,
      [this, name = plugin.name, driver,
       done = std::move(done)](const absl::StatusOr<csi::NodeInfo>& info) mutable {
        if (!info.ok()) return done(CsiRegistrationError("NodeGetInfo", info.status()));
        if (info->node_id().empty()) {
          return done(absl::InvalidArgumentError("NodeGetInfo returned no node_id"));
        }
        driver.node_id = info->node_id();
        driver.max_volumes = info->max_volumes_per_node();
        const auto& segments = info->accessible_topology().segments();
        driver.topology.insert(segments.begin(), segments.end());
        if (const absl::Status fits = CheckTopology(driver); !fits.ok()) return done(fits);
        AskForCapabilities(name, driver, done);
      });
}

void CsiDrivers::AskForCapabilities(const std::string& name, CsiDriver driver,
                                    std::function<void(absl::Status)> done) {
  using Capabilities = csi::NodeCapabilities;
  asking_.at(name)->Call<Capabilities>(
      "/csi.v1.Node/NodeGetCapabilities", csi::Empty(), kCsiRegistrationTimeout,
      [this, name, driver = std::move(driver),
       done = std::move(done)](const absl::StatusOr<Capabilities>& list) mutable {
        if (!list.ok()) return done(CsiRegistrationError("NodeGetCapabilities", list.status()));
        const auto has = [&list](Capabilities::Type type) {
          return absl::c_any_of(list->capabilities(),
                                [type](const auto& one) { return one.rpc().type() == type; });
        };
        driver.stages = has(Capabilities::STAGE_UNSTAGE_VOLUME);
        driver.expands = has(Capabilities::EXPAND_VOLUME);
        driver.has_single_node_modes = has(Capabilities::SINGLE_NODE_MULTI_WRITER);
        driver.applies_mount_group = has(Capabilities::VOLUME_MOUNT_GROUP);
        registered_[name] = driver;
        changed_(name);
        done(absl::OkStatus());
      });
}

// Volumes have node affinities to these labels, so a driver may not change them.
absl::Status CsiDrivers::CheckTopology(const CsiDriver& driver) const {
  const api::ObjectPtr node = node_.NodeObject();
  if (node == nullptr) return absl::UnavailableError("the node has not registered yet");
  for (const auto& [key, value] : driver.topology) {
    const auto label = node->meta().labels().find(key);
    if (label == node->meta().labels().end() || label->second == value) continue;
    return absl::FailedPreconditionError(absl::StrCat("the driver reports the topology ", key, "=",
                                                      value, ", but the node has the label ", key,
                                                      "=", label->second));
  }
  return absl::OkStatus();
}

void CsiDrivers::Deregister(const std::string& name) {
  asking_.erase(name);
  if (registered_.erase(name) > 0) changed_(name);
}

}  // namespace skiff::node
