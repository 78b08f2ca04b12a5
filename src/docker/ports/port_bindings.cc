#include "docker/ports/port_bindings.h"

#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/status.h"
#include "docker/http/errors.h"

namespace skiff::docker {
namespace {

bool ParsePortRange(absl::string_view text, uint16_t* first, uint16_t* last) {
  const std::vector<absl::string_view> ends = absl::StrSplit(text, absl::MaxSplits('-', 1));
  uint32_t low = 0;
  uint32_t high = 0;
  if (!absl::SimpleAtoi(ends.front(), &low) || !absl::SimpleAtoi(ends.back(), &high) ||
      low > high || high > UINT16_MAX) {
    return false;
  }
  *first = static_cast<uint16_t>(low);
  *last = static_cast<uint16_t>(high);
  return true;
}

absl::Status InvalidBinding(absl::string_view what, absl::string_view text) {
  return absl::InvalidArgumentError(
      absl::StrCat("invalid HostConfig.PortBindings: \"", text, "\" is not ", what));
}

absl::StatusOr<PortBinding> ParseBinding(const ContainerPort& port, const Json& json) {
  Settings settings(json);
  PortBinding binding{port, std::nullopt};
  if (const std::string text = settings.String("HostIp"); !text.empty()) {
    binding.host_ip = Ip::Parse(text);
    if (!binding.host_ip) return InvalidBinding("an IP address", text);
  }
  if (const std::string text = settings.String("HostPort");
      !text.empty() && !ParsePortRange(text, &binding.host_port, &binding.last_host_port)) {
    return InvalidBinding("a port or a range of ports", text);
  }
  SKIFF_RETURN_IF_ERROR(Annotate(settings.Finish(), "HostConfig.PortBindings"));
  return binding;
}

absl::StatusOr<std::vector<PortBinding>> ParseBindings(const Json& json) {
  if (!json.is_null() && !json.is_object()) return InvalidBinding("an object", json.ToString());
  std::vector<PortBinding> bindings;
  for (const auto& [key, list] : json.entries()) {
    const std::vector<ContainerPort> ports = ParseContainerPorts(key);
    if (ports.size() != 1) return InvalidBinding("PORT/PROTOCOL", key);
    if (!list.is_null() && !list.is_array()) return InvalidBinding("an array", list.ToString());
    for (const Json& item : list.items()) {
      SKIFF_ASSIGN_OR_RETURN(bindings.emplace_back(), ParseBinding(ports.front(), item));
    }
    // As in Docker, a port that is listed without a binding gets any port of the host.
    if (list.items().empty()) bindings.push_back({ports.front(), std::nullopt});
  }
  return bindings;
}

}  // namespace

std::string ContainerPort::ToString() const { return absl::StrCat(number, "/", protocol); }

std::vector<ContainerPort> ParseContainerPorts(absl::string_view text) {
  const std::pair<absl::string_view, absl::string_view> parts =
      absl::StrSplit(text, absl::MaxSplits('/', 1));
  const std::string protocol = parts.second.empty() ? "tcp" : absl::AsciiStrToLower(parts.second);
  uint16_t first = 0;
  uint16_t last = 0;
  std::vector<ContainerPort> ports;
  if (!ParsePortRange(parts.first, &first, &last) || first == 0 ||
      (protocol != "tcp" && protocol != "udp" && protocol != "sctp")) {
    return ports;
  }
  for (int number = first; number <= last; ++number) {
    ports.push_back({static_cast<uint16_t>(number), protocol});
  }
  return ports;
}

absl::StatusOr<PortRequest> ParsePortRequest(const ContainerRecord& container) {
  PortRequest request;
  for (const std::string& key : Settings(container.config).Keys("ExposedPorts")) {
    const std::vector<ContainerPort> ports = ParseContainerPorts(key);
    if (ports.empty()) {
      return absl::InvalidArgumentError("invalid ExposedPorts: \"" + key +
                                        "\" is not PORT/PROTOCOL");
    }
    request.exposed.insert(ports.begin(), ports.end());
  }
  Settings host(container.host_config);
  SKIFF_ASSIGN_OR_RETURN(request.bindings, ParseBindings(host.Raw("PortBindings")));
  if (host.Bool("PublishAllPorts")) {
    std::set<ContainerPort> unbound = request.exposed;
    for (const PortBinding& binding : request.bindings) unbound.erase(binding.port);
    for (const ContainerPort& port : unbound) request.bindings.push_back({port, std::nullopt});
  }
  for (const PortBinding& binding : request.bindings) {
    if (binding.port.protocol != "sctp") continue;
    return Unsupported("HostConfig.PortBindings." + binding.port.ToString(),
                       "only TCP and UDP ports can be published");
  }
  return request;
}

Json BindingsToJson(const std::vector<PortBinding>& bindings) {
  Json json = Json::Object();
  for (const PortBinding& binding : bindings) {
    Json& list = json.Member(binding.port.ToString());
    if (list.is_null()) list = Json::Array();
    list.items().push_back(JsonObject({{"HostIp", binding.host_ip.value_or(Ip()).ToString()},
                                       {"HostPort", absl::StrCat(binding.host_port)}}));
  }
  return json;
}

std::vector<PortBinding> BindingsFromJson(const Json& json) {
  return ParseBindings(json).value_or(std::vector<PortBinding>());
}

}  // namespace skiff::docker
