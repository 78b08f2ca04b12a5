#include "docker/networks/name_settings.h"

#include <utility>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "api/container_annotations.h"
#include "api/variable_references.h"
#include "base/ip_address.h"
#include "k8s.io/api/core/v1/generated.pb.h"

namespace skiff::docker {
namespace {

using TextPair = std::pair<std::string, std::string>;

void ApplyExtraHosts(Settings* host, corev1::Pod* pod) {
  std::vector<std::string> gateways;
  for (const std::string& entry : host->Strings("ExtraHosts")) {
    const TextPair parts = absl::StrSplit(entry, absl::MaxSplits(absl::ByAnyChar(":="), 1));
    const absl::string_view address = absl::StripSuffix(absl::StripPrefix(parts.second, "["), "]");
    if (address == "host-gateway") {
      gateways.push_back(parts.first);
    } else if (const std::optional<Ip> ip = Ip::Parse(address)) {
      corev1::HostAlias* alias = pod->mutable_spec()->add_host_aliases();
      alias->set_ip(ip->ToString());
      alias->add_hostnames(absl::AsciiStrToLower(parts.first));
    } else {
      host->Invalid("ExtraHosts", absl::StrCat("\"", entry, "\" is not NAME:ADDRESS"));
    }
  }
  if (gateways.empty()) return;
  (*pod->mutable_metadata()->mutable_annotations())[api::kHostGatewayAnnotation] =
      absl::StrJoin(gateways, ",");
}

}  // namespace

void ApplyNameSettings(Settings* host, bool needs_cluster_dns, corev1::Pod* pod) {
  ApplyExtraHosts(host, pod);
  corev1::PodSpec* spec = pod->mutable_spec();
  if (needs_cluster_dns) {
    host->Refuse("Dns", "with links or a user-defined network, a container needs cluster DNS");
  }
  for (const std::string& server : host->Strings("Dns")) {
    spec->set_dns_policy("None");
    spec->mutable_dns_config()->add_nameservers(server);
  }
  for (const std::string& search : host->Strings("DnsSearch")) {
    if (search != ".") spec->mutable_dns_config()->add_searches(absl::AsciiStrToLower(search));
  }
  for (const std::string& text : host->Strings("DnsOptions")) {
    const TextPair parts = absl::StrSplit(text, absl::MaxSplits(':', 1));
    corev1::PodDNSConfigOption* option = spec->mutable_dns_config()->add_options();
    option->set_name(parts.first);
    if (!parts.second.empty()) option->set_value(parts.second);
  }
}

void AddLinkVariables(const std::string& owner_name, const std::string& alias,
                      const Container& linked, corev1::Pod* pod) {
  corev1::Container* main = pod->mutable_spec()->mutable_containers(0);
  const std::string prefix = absl::StrReplaceAll(absl::AsciiStrToUpper(alias), {{"-", "_"}});
  const auto add = [&](const std::string& suffix, const std::string& value) {
    const std::string name = prefix + suffix;
    if (absl::c_any_of(main->env(), [&name](const auto& own) { return own.name() == name; }))
      return;
    corev1::EnvVar* variable = main->add_env();
    variable->set_name(name);
    variable->set_value(api::EscapeVariableReferences(value));
  };
  add("_NAME", absl::StrCat("/", owner_name, "/", alias));
  Settings config(linked.config);
  const std::string& address = alias;  // The address may be unknown yet, and may change.
  for (const std::string& exposed : config.Keys("ExposedPorts")) {
    TextPair port = absl::StrSplit(exposed, '/');
    if (port.second.empty()) port.second = "tcp";
    const std::string url = absl::StrCat(port.second, "://", address, ":", port.first);
    const std::string key =
        absl::StrCat("_PORT_", port.first, "_", absl::AsciiStrToUpper(port.second));
    add("_PORT", url);
    add(key, url);
    add(key + "_ADDR", address);
    add(key + "_PORT", port.first);
    add(key + "_PROTO", port.second);
  }
  for (const std::string& entry : config.Strings("Env")) {
    const TextPair variable = absl::StrSplit(entry, absl::MaxSplits('=', 1));
    if (variable.first != "HOME" && variable.first != "PATH") {
      add("_ENV_" + variable.first, variable.second);
    }
  }
}

}  // namespace skiff::docker
