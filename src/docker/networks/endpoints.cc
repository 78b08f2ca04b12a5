#include "docker/networks/endpoints.h"

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "api/peer_names.h"
#include "docker/networks/network.h"
#include "docker/objects/records.h"

namespace skiff::docker {
namespace {

constexpr char kEndpointsAnnotation[] = "docker.skiff.dev/networks";

bool HasSeparator(absl::string_view name) { return name.find_first_of(" \n=") != name.npos; }

// The line of api::kPeerNames. On "bridge", only links lead to a container, by its short ID.
std::string PeerNamesLine(const ContainerRecord& container, const Endpoint& endpoint) {
  std::string line = LabelId(endpoint.network_id);
  if (endpoint.network_name == kBridgeNetwork) return line + " " + container.id.substr(0, 12);
  for (const std::string& name : DnsNamesOf(container, endpoint)) {
    if (HasSeparator(name)) continue;
    absl::StrAppend(&line, " ", name);
    if (!HasSeparator(endpoint.network_name)) {
      absl::StrAppend(&line, " ", name, ".", endpoint.network_name);
    }
  }
  return line;
}

}  // namespace

Endpoint ReadEndpointSettings(Settings* settings) {
  Endpoint endpoint;
  endpoint.aliases = settings->Strings("Aliases");
  endpoint.links = settings->Strings("Links");
  if (absl::c_any_of(endpoint.aliases, HasSeparator)) {
    settings->Invalid("Aliases", "a name has a space or an equals sign");
  }
  if (absl::c_any_of(endpoint.links, HasSeparator)) {
    settings->Invalid("Links", "a name has a space or an equals sign");
  }
  endpoint.driver_options = settings->Map("DriverOpts");
  for (const auto& [key, value] : endpoint.driver_options) {
    if (!absl::StartsWith(key, "com.docker.network.")) continue;
    settings->Invalid("DriverOpts", "Skiff does not support " + key);
  }
  settings->Refuse("IPAMConfig", "addresses come from the cluster's pod range");
  settings->Refuse("MacAddress", "containers are routed, and share no link");
  // A container has one interface, so there is no gateway to choose. The other members are results,
  // which a client may send back from an inspect reply.
  for (const char* name :
       {"GwPriority", "NetworkID", "EndpointID", "Gateway", "IPAddress", "IPPrefixLen",
        "IPv6Gateway", "GlobalIPv6Address", "GlobalIPv6PrefixLen", "DNSNames"}) {
    settings->Raw(name);
  }
  return endpoint;
}

std::pair<std::string, std::string> SplitLink(const std::string& link) {
  const std::pair<std::string, std::string> parts = absl::StrSplit(link, absl::MaxSplits(':', 1));
  const std::string name(absl::StripPrefix(parts.first, "/"));
  const std::string alias = parts.second.substr(parts.second.rfind('/') + 1);
  return {name, alias.empty() ? name : alias};
}

std::vector<std::string> DnsNamesOf(const ContainerRecord& container, const Endpoint& endpoint) {
  std::vector<std::string> names = {container.name};
  const auto add = [&names](const std::string& name) {
    if (!name.empty() && !absl::c_linear_search(names, name)) names.push_back(name);
  };
  absl::c_for_each(endpoint.aliases, add);
  add(container.id.substr(0, 12));
  add(Settings(container.config).String("Hostname"));
  return names;
}

std::vector<Endpoint> EndpointsOf(const metav1::ObjectMeta& pod) {
  std::vector<Endpoint> endpoints;
  const Json records = JsonAnnotation(pod, kEndpointsAnnotation);
  for (const Json& item : records.items()) {
    Settings record(item);
    endpoints.push_back({record.String("Id"), record.String("Name"), record.Strings("Aliases"),
                         record.Strings("Links"), record.Map("DriverOpts")});
  }
  return endpoints;
}

void SetEndpoints(const ContainerRecord& container, const std::vector<Endpoint>& endpoints,
                  metav1::ObjectMeta* pod) {
  auto& labels = *pod->mutable_labels();
  for (const Endpoint& old : EndpointsOf(*pod)) {
    labels.erase(kMemberLabelPrefix + LabelId(old.network_id));
  }
  std::vector<Json> records;
  std::vector<std::string> lines;
  std::vector<std::string> links;
  for (const Endpoint& endpoint : endpoints) {
    records.push_back(JsonObject({{"Id", endpoint.network_id},
                                  {"Name", endpoint.network_name},
                                  {"Aliases", endpoint.aliases},
                                  {"Links", endpoint.links},
                                  {"DriverOpts", endpoint.driver_options}}));
    if (endpoint.network_name == kHostNetwork || endpoint.network_name == kNoneNetwork) continue;
    labels[kMemberLabelPrefix + LabelId(endpoint.network_id)] = "true";
    labels[api::kPeerNames] = "true";
    lines.push_back(PeerNamesLine(container, endpoint));
    for (const std::string& link : endpoint.links) {
      const auto [name, alias] = SplitLink(link);
      links.push_back(absl::StrCat(alias, "=", name));
    }
  }
  auto& annotations = *pod->mutable_annotations();
  annotations[kEndpointsAnnotation] = ToJson(std::move(records)).ToString();
  annotations[api::kPeerNames] = absl::StrJoin(lines, "\n");
  annotations[api::kPeerLinksAnnotation] = absl::StrJoin(links, " ");
  if (links.empty()) annotations.erase(api::kPeerLinksAnnotation);
}

}  // namespace skiff::docker
