#include "node/containers/pod_files.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <fstream>
#include <sstream>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "api/container_annotations.h"
#include "api/egress.h"
#include "api/peer_names.h"
#include "api/pod_isolation.h"
#include "api/validation/addresses.h"
#include "base/status.h"
#include "base/unique_fd.h"
#include "node/pods/pod_addresses.h"
#include "node/volumes/pod_disk.h"
#include "node/volumes/volume_files.h"

namespace skiff::node {
namespace {

// Beyond these a resolver does not look (resolv.conf(5)).
constexpr size_t kMostNameservers = 3;
constexpr size_t kMostSearches = 32;

struct Dns {
  std::vector<std::string> nameservers;
  std::vector<std::string> searches;
  std::vector<std::string> options;
};

void AddOnce(std::vector<std::string>* list, const std::string& item) {
  if (std::find(list->begin(), list->end(), item) == list->end()) list->push_back(item);
}

Dns Parse(const std::string& text) {
  Dns out;
  for (const absl::string_view line : absl::StrSplit(text, '\n')) {
    const std::vector<std::string> words =
        absl::StrSplit(line, absl::ByAnyChar(" \t\r"), absl::SkipEmpty());
    if (words.size() < 2) continue;
    const std::vector<std::string> rest(words.begin() + 1, words.end());
    if (words[0] == "nameserver") out.nameservers.push_back(rest[0]);
    if (words[0] == "search" || words[0] == "domain") out.searches = rest;  // The last one counts.
    if (words[0] == "options") out.options.insert(out.options.end(), rest.begin(), rest.end());
  }
  return out;
}

std::string NameOf(const std::string& option) { return option.substr(0, option.find(':')); }

void AddConfig(const corev1::PodDNSConfig& config, Dns* dns) {
  for (const std::string& server : config.nameservers()) AddOnce(&dns->nameservers, server);
  for (const std::string& search : config.searches()) AddOnce(&dns->searches, search);
  for (const corev1::PodDNSConfigOption& option : config.options()) {
    std::erase_if(dns->options,
                  [&](const std::string& known) { return NameOf(known) == option.name(); });
    dns->options.push_back(option.has_value() ? absl::StrCat(option.name(), ":", option.value())
                                              : option.name());
  }
}

std::string ReadFile(const std::string& path) {
  std::ifstream in(path, std::ios::binary);
  std::stringstream out;
  out << in.rdbuf();
  return out.str();
}

// 0.0.0.0 and :: also mean the loopback interface.
bool IsLoopbackNameserver(const std::string& server) {
  const auto address = api::IpAddress::ParseLoosely(server.substr(0, server.find('%')));
  if (!address) return false;
  const std::string text = address->ToString();
  return absl::StartsWith(text, "127.") || text == "0.0.0.0" || text == "::1" || text == "::";
}

// A pod reaches neither a name server of an IP family that it lacks, nor a link-local one on a link
// of the host.
bool IsReachableNameserver(const std::string& server, const PodPlaces& places) {
  if (absl::StrContains(server, '%') || absl::StartsWithIgnoreCase(server, "fe80:")) return false;
  return !places.secondary_pod_ip.empty() || IsIpv6Text(server) == IsIpv6Text(places.pod_ip);
}

// Cluster DNS asks an unreachable name server on a pod's behalf, so it takes that server's place in
// the order.
std::vector<std::string> ReachableNameservers(const std::vector<std::string>& servers,
                                              const PodPlaces& places) {
  const std::vector<std::string>& cluster_dns = places.cluster_dns;
  std::vector<std::string> out;
  for (const std::string& server : servers) {
    const bool replaced = !IsReachableNameserver(server, places) && !cluster_dns.empty();
    AddOnce(&out, replaced ? cluster_dns.front() : server);
  }
  return out;
}

// The machine's resolvers as pods can reach them: where a resolver listens on the machine's
// loopback, whom it asks.
std::string MachineResolvConf(bool host_network) {
  std::string text = ReadFile("/etc/resolv.conf");
  if (host_network) return text;
  const Dns dns = Parse(text);
  const bool local =
      std::all_of(dns.nameservers.begin(), dns.nameservers.end(), IsLoopbackNameserver);
  const std::string upstream = local ? ReadFile("/run/systemd/resolve/resolv.conf") : "";
  return upstream.empty() ? text : upstream;
}

bool ContainsResolvConf(const corev1::VolumeMount& mount) {
  const std::filesystem::path dir =
      (std::filesystem::path("/") / mount.mount_path() / "").lexically_normal();
  return dir == "/" || dir == "/etc/";
}

// Empty if it has none.
std::string FullName(const corev1::Pod& pod, const PodPlaces& places) {
  if (pod.spec().subdomain().empty() || !pod.spec().hostname_override().empty()) return "";
  return absl::StrCat(HostnameOf(pod), ".", pod.spec().subdomain(), ".",
                      pod.metadata().namespace_(), ".svc.", places.cluster_domain);
}

// In place, for containers that run have the file mounted.
absl::Status Write(const std::string& path, const std::string& content) {
  // They may have a lease on it, too, which would hold up who opens it.
  const int flags = O_WRONLY | O_CREAT | O_TRUNC | O_NONBLOCK | O_CLOEXEC;
  const UniqueFd fd(open(path.c_str(), flags, 0644));
  if (!fd.valid()) return ErrnoStatus(errno, path);
  SKIFF_RETURN_IF_ERROR(WriteAll(fd.get(), content, path));
  fchmod(fd.get(), 0644);  // Past the process's umask.
  return absl::OkStatus();
}

}  // namespace

std::string HostnameOf(const corev1::Pod& pod) {
  if (!pod.spec().hostname_override().empty()) return pod.spec().hostname_override();
  if (!pod.spec().hostname().empty()) return pod.spec().hostname();
  std::string name = pod.metadata().name().substr(0, 63);
  while (!name.empty() && (name.back() == '-' || name.back() == '.')) name.pop_back();
  return name;
}

std::string KernelNameOf(const corev1::Pod& pod, const PodPlaces& places) {
  const std::string full = pod.spec().set_hostname_as_fqdn() ? FullName(pod, places) : "";
  return full.empty() ? HostnameOf(pod) : full;
}

std::string HostsFile(const corev1::Pod& pod, const PodPlaces& places, const std::string& machine) {
  std::string out;
  if (pod.spec().host_network()) {
    out = absl::StrCat("# Kubernetes-managed hosts file (host network).\n", machine);
  } else {
    out =
        "# Kubernetes-managed hosts file.\n"
        "127.0.0.1\tlocalhost\n"
        "::1\tlocalhost ip6-localhost ip6-loopback\n"
        "fe00::0\tip6-localnet\n"
        "fe00::0\tip6-mcastprefix\n"
        "fe00::1\tip6-allnodes\n"
        "fe00::2\tip6-allrouters\n";
    const std::string full = FullName(pod, places);
    const std::string own = api::HasNoNetwork(pod.metadata()) ? "127.0.0.1" : places.pod_ip;
    for (const std::string& ip : AddressList(own, places.secondary_pod_ip)) {
      absl::StrAppend(&out, ip, "\t", full, full.empty() ? "" : "\t", HostnameOf(pod), "\n");
    }
  }
  const std::string gateways = api::PodAnnotation(pod, api::kHostGatewayAnnotation);
  for (const absl::string_view name :
       absl::StrSplit(gateways, absl::ByAnyChar(", \t\r\n"), absl::SkipEmpty())) {
    for (const std::string& ip : AddressList(places.host_ip, places.secondary_host_ip)) {
      absl::StrAppend(&out, ip, "\t", name, "\n");
    }
  }
  if (pod.spec().host_aliases().empty()) return out;
  absl::StrAppend(&out, "\n# Entries added by HostAliases.\n");
  for (const corev1::HostAlias& alias : pod.spec().host_aliases()) {
    absl::StrAppend(&out, alias.ip(), "\t", absl::StrJoin(alias.hostnames(), "\t"), "\n");
  }
  return out;
}

std::string ResolvConf(const corev1::Pod& pod, const PodPlaces& places,
                       const std::string& machine) {
  const bool no_network = api::HasNoNetwork(pod.metadata());
  const std::string policy = no_network ? "None" : pod.spec().dns_policy();
  const bool cluster = policy == "ClusterFirstWithHostNet" ||
                       (policy == "ClusterFirst" && !pod.spec().host_network());
  Dns dns;
  if (policy != "None") dns = Parse(machine);
  if (policy != "None" && !pod.spec().host_network() && !places.on_host && !places.host_resolvers) {
    // The pod's loopback is its own. Cluster DNS reaches the host's loopback on its behalf.
    std::erase_if(dns.nameservers, IsLoopbackNameserver);
    dns.nameservers = ReachableNameservers(dns.nameservers, places);
    if (dns.nameservers.empty()) dns.nameservers = places.cluster_dns;
  }
  if (cluster && !places.cluster_dns.empty() && !places.host_resolvers) {
    dns.nameservers = places.cluster_dns;
    const std::string& domain = places.cluster_domain;
    std::vector<std::string> searches = {absl::StrCat(pod.metadata().namespace_(), ".svc.", domain),
                                         absl::StrCat("svc.", domain), domain};
    if (pod.metadata().labels().contains(api::kPeerNames)) {
      // Busybox's nslookup fails unless a name exists in every search domain.
      searches = {absl::StrCat(pod.metadata().uid(), ".", api::kPeerSubdomain, ".", domain)};
    }
    for (const std::string& search : dns.searches) {
      if (search != ".") AddOnce(&searches, search);  // systemd-resolved writes "search .".
    }
    dns.searches = std::move(searches);
    dns.options = {"ndots:5"};
  }
  if (api::StartedFiltered(pod.metadata())) {
    // Each search domain would add a refused lookup to every allowed one.
    dns.searches.clear();
    dns.options.clear();
  }
  if (no_network && pod.spec().dns_config().nameservers().empty()) {
    // Resolvers then ask localhost, and musl's waits out its timeout even if the port is closed.
    dns.options = {"timeout:0", "attempts:1"};
  }
  AddConfig(pod.spec().dns_config(), &dns);
  if (dns.nameservers.size() > kMostNameservers) dns.nameservers.resize(kMostNameservers);
  if (dns.searches.size() > kMostSearches) dns.searches.resize(kMostSearches);
  std::string out;
  if (!dns.searches.empty())
    absl::StrAppend(&out, "search ", absl::StrJoin(dns.searches, " "), "\n");
  for (const std::string& server : dns.nameservers) {
    absl::StrAppend(&out, "nameserver ", server, "\n");
  }
  if (!dns.options.empty())
    absl::StrAppend(&out, "options ", absl::StrJoin(dns.options, " "), "\n");
  return out;
}

absl::StatusOr<std::vector<runtime::Mount>> MakePodFiles(const corev1::Pod& pod,
                                                         const corev1::Container& container,
                                                         const PodPlaces& places) {
  std::vector<runtime::Mount> out;
  if (places.files_dir.empty()) return out;
  // A `process` container needs only resolv.conf. Passing it inline saves two directories, but a
  // volume on /etc needs a source file to create the mount point from.
  const bool is_inline =
      places.on_host && std::none_of(container.volume_mounts().begin(),
                                     container.volume_mounts().end(), ContainsResolvConf);
  SKIFF_ASSIGN_OR_RETURN(const std::string dir, PlaceOnPodDisk(pod, places, places.files_dir));
  if (!is_inline && mkdir(dir.c_str(), 0755) != 0 && errno != EEXIST) {
    return ErrnoStatus(errno, dir);
  }
  const bool host = pod.spec().host_network();
  char machine_name[256] = "";
  if (host) gethostname(machine_name, sizeof machine_name - 1);
  struct File {
    const char* target;
    const char* name;
    std::string content;
  };
  const File files[] = {
      {"/etc/hosts", "hosts", HostsFile(pod, places, host ? ReadFile("/etc/hosts") : "")},
      {"/etc/hostname", "hostname",
       absl::StrCat(host ? machine_name : KernelNameOf(pod, places), "\n")},
      {"/etc/resolv.conf", "resolv.conf",
       ResolvConf(pod, places,
                  MachineResolvConf(host || places.on_host || places.host_resolvers))}};
  for (const File& file : files) {
    const bool taken =
        std::any_of(container.volume_mounts().begin(), container.volume_mounts().end(),
                    [&](const corev1::VolumeMount& mount) {
                      // No mount point can be created in a read-only /etc.
                      return mount.mount_path() == file.target ||
                             (mount.mount_path() == "/etc" && mount.read_only());
                    });
    if (taken || (places.on_host && absl::string_view(file.name) != "resolv.conf")) continue;
    runtime::Mount mount;
    mount.target = file.target;
    mount.optional = places.on_host;  // Nothing is created in the host's file system.
    mount.read_only = container.security_context().read_only_root_filesystem();
    if (is_inline) {
      mount.content = file.content;
    } else {
      mount.source = absl::StrCat(dir, "/", file.name);
      SKIFF_RETURN_IF_ERROR(Write(mount.source, file.content));
    }
    out.push_back(std::move(mount));
  }
  return out;
}

}  // namespace skiff::node
