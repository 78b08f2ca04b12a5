// The ports that a container exposes and asks to have published.
//
// Threads: any; pure.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "base/ip_address.h"
#include "docker/containers/container.h"
#include "docker/http/json.h"

namespace skiff::docker {

struct ContainerPort {
  uint16_t number = 0;
  std::string protocol;  // "tcp", "udp" or "sctp".

  std::string ToString() const;  // "80/tcp"
  auto operator<=>(const ContainerPort&) const = default;
};

struct PortBinding {
  ContainerPort port;
  std::optional<Ip> host_ip;  // Unset: all addresses of both families.
  // The first free port of this range is published; any port if it is 0.
  uint16_t host_port = 0;
  uint16_t last_host_port = 0;
};

struct PortRequest {
  std::set<ContainerPort> exposed;
  std::vector<PortBinding> bindings;
};

// Parses "80", "53/udp" or "8000-8010/tcp". Returns no port for anything else.
std::vector<ContainerPort> ParseContainerPorts(absl::string_view text);

// Reads ExposedPorts, PortBindings and PublishAllPorts. kInvalidArgument names the setting.
absl::StatusOr<PortRequest> ParsePortRequest(const ContainerRecord& container);

// The form of NetworkSettings.Ports and of HostConfig.PortBindings, and its inverse.
Json BindingsToJson(const std::vector<PortBinding>& bindings);
std::vector<PortBinding> BindingsFromJson(const Json& json);

}  // namespace skiff::docker
