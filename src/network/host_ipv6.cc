#include "network/host_ipv6.h"

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/list_directory.h"
#include "base/read_file.h"
#include "network/node_layout.h"

namespace skiff::network {
namespace {

constexpr char kIpv6Settings[] = "/proc/sys/net/ipv6/conf/";

// Returns an empty string if there is no such setting.
std::string Ipv6SettingOf(const std::string& link, const char* name) {
  return ReadFileContents(absl::StrCat(kIpv6Settings, link, "/", name)).value_or("");
}

}  // namespace

absl::Status CheckIpv6IsEnabled() {
  const std::string disabled = Ipv6SettingOf("all", "disable_ipv6");
  if (disabled == "0\n") return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat("the cluster has an IPv6 range, but IPv6 is disabled on this machine; ",
                   disabled.empty() ? "boot a kernel with IPv6 and without ipv6.disable=1"
                                    : "enable it (sysctl net.ipv6.conf.all.disable_ipv6=0)",
                   ", or create the cluster with IPv4 ranges only"));
}

std::vector<std::string> AcceptRaSettingsToRaise(const NetworkNamespace& host) {
  std::vector<std::string> settings;
  const auto collect = [&] {
    absl::Status listed;
    if (Ipv6SettingOf("all", "forwarding") != "0\n") return listed;
    // The list includes "default", for the links that appear later.
    for (const std::string& link : ListDirectory(kIpv6Settings, &listed)) {
      if (link != "all" && link != "lo" && !absl::StartsWith(link, kHostLinkPrefix) &&
          Ipv6SettingOf(link, "accept_ra") == "1\n" && Ipv6SettingOf(link, "forwarding") == "0\n") {
        settings.push_back(absl::StrCat("ipv6/conf/", link, "/accept_ra"));
      }
    }
    return listed;
  };
  host.Run(collect).IgnoreError();  // Writing the setting for forwarding fails for the same cause.
  return settings;
}

}  // namespace skiff::network
