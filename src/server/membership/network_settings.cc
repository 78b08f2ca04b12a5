#include "server/membership/network_settings.h"

#include <unistd.h>

#include <array>
#include <cerrno>
#include <optional>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/ipv4.h"
#include "base/read_file.h"
#include "base/secret_file.h"
#include "base/status.h"
#include "datadir/store_path.h"
#include "k8s.io/api/networking/v1/generated.pb.h"
#include "server/membership/member_identity.h"
#include "server/membership/members.h"
#include "store/snapshot_file.h"

namespace skiff::server {
namespace {

std::string NetworkFile(const std::string& home) { return home + "/network.json"; }

absl::Status StoreNetwork(const api::ClusterNetwork& network, const std::string& home) {
  const std::string path = NetworkFile(home);
  const std::string text = network.Encode();
  if (!text.empty()) return WriteSecretFile(path, text + "\n");
  if (unlink(path.c_str()) != 0 && errno != ENOENT) return ErrnoStatus(errno, path);
  return absl::OkStatus();
}

absl::StatusOr<api::ClusterNetwork> LoadNetwork(const std::string& home) {
  const std::string path = NetworkFile(home);
  const absl::StatusOr<std::string> text = ReadFileContents(path);
  if (absl::IsNotFound(text.status())) return api::ClusterNetwork();
  SKIFF_RETURN_IF_ERROR(text.status());
  absl::StatusOr<api::ClusterNetwork> network = api::ClusterNetwork::Decode(*text);
  if (network.ok() && !text->empty()) return network;
  return absl::DataLossError(
      absl::StrCat(path, " is damaged: ", network.ok() ? "it is empty" : network.status().message(),
                   "; put back a copy, or restore a snapshot with --replace"));
}

// Returns the settings of the cluster that a new member joins, or nothing if it starts a cluster.
absl::StatusOr<std::optional<api::ClusterNetwork>> JoinedNetwork(const ClusterOptions& options,
                                                                 const std::string& home) {
  if (!options.member) return std::nullopt;
  // An interrupted first start has saved the identity already. IdentifyMember reports errors.
  absl::StatusOr<MemberIdentity> identity = LoadIdentity(home + "/member");
  if (!identity.ok()) identity = DecodeToken(options.member->token);
  if (!identity.ok() || !identity->joined()) return std::nullopt;
  SKIFF_ASSIGN_OR_RETURN(api::ClusterNetwork network,
                         api::ClusterNetwork::Decode(identity->network));
  return network;
}

absl::StatusOr<api::ClusterNetwork> KeepNetwork(const api::ClusterNetwork& stored,
                                                const api::NetworkSettings& settings) {
  SKIFF_ASSIGN_OR_RETURN(api::ClusterNetwork wanted, stored.With(settings));
  if (wanted.Families() != stored.Families()) {
    return absl::FailedPreconditionError(absl::StrCat(
        "options cluster_cidr and service_cidr: the cluster was created with the IP families ",
        absl::StrJoin(stored.Families(), ","), " and cannot change to ",
        absl::StrJoin(wanted.Families(), ","),
        "; leave the options out, or create a new cluster in another data directory"));
  }
  const std::array<std::string, 3> rows[] = {
      {"cluster_cidr", stored.cluster_cidr, wanted.cluster_cidr},
      {"service_cidr", stored.service_cidr, wanted.service_cidr},
      {"service_node_port_range", stored.NodePortRange(), wanted.NodePortRange()},
      {"cluster_domain", stored.domain, wanted.domain}};
  for (const auto& [option, before, now] : rows) {
    if (before.empty() || before == now) continue;
    return absl::FailedPreconditionError(absl::StrCat(
        "option ", option, ": the cluster was created with ", before, " and cannot change to ", now,
        "; leave the option out, or create a new cluster in another data directory"));
  }
  return wanted;
}

// Adds the options that are not stored. It runs before a new cluster's settings are written, so
// that a refused start fixes nothing.
absl::StatusOr<api::ClusterNetwork> WithAddOnOptions(api::ClusterNetwork network,
                                                     const ClusterOptions& options) {
  SKIFF_ASSIGN_OR_RETURN(network.add_ons, api::AddOns::Parse(absl::StrJoin(options.disable, ","),
                                                             options.load_balancer_pool));
  network.add_ons.ingress_exclusive_hosts = options.ingress_exclusive_hosts;
  SKIFF_RETURN_IF_ERROR(network.add_ons.SetIngressTrustedProxies(options.ingress_trusted_proxies));
  const std::optional<api::AddressPool>& pool = network.add_ons.load_balancer_pool;
  if (pool && !network.HasIpv4()) {
    return absl::InvalidArgumentError(
        "option load_balancer_pool: the pool is IPv4 and the cluster is IPv6 only; leave the "
        "option out to serve LoadBalancer Services on the nodes' addresses");
  }
  for (const std::string& text : {network.PodCidrV4(), network.ServiceCidrV4()}) {
    const absl::StatusOr<Subnet> range = Subnet::Parse(text);
    if (pool && range.ok() && (pool->Contains(range->base) || range->Contains(pool->first))) {
      return absl::InvalidArgumentError(absl::StrCat(
          "option load_balancer_pool: \"", options.load_balancer_pool, "\" overlaps ", text,
          ", a range of pods or Services; choose unused addresses of the nodes' subnet"));
    }
  }
  return network;
}

}  // namespace

absl::StatusOr<api::ClusterNetwork> NetworkOf(const ClusterOptions& options,
                                              const std::optional<api::ClusterNetwork>& stored) {
  const api::NetworkSettings settings = {options.cluster_cidr, options.service_cidr,
                                         options.service_node_port_range, options.cluster_domain};
  SKIFF_ASSIGN_OR_RETURN(api::ClusterNetwork network, stored
                                                          ? KeepNetwork(*stored, settings)
                                                          : api::ClusterNetwork().With(settings));
  return WithAddOnOptions(std::move(network), options);
}

absl::StatusOr<api::ClusterNetwork> ResolveNetwork(const ClusterOptions& options,
                                                   const std::string& home) {
  if (options.data_dir.empty()) return NetworkOf(options, std::nullopt);
  if (datadir::HasStore(home)) {
    SKIFF_ASSIGN_OR_RETURN(const api::ClusterNetwork stored, LoadNetwork(home));
    return NetworkOf(options, stored);
  }
  SKIFF_ASSIGN_OR_RETURN(const std::optional<api::ClusterNetwork> joined,
                         JoinedNetwork(options, home));
  SKIFF_ASSIGN_OR_RETURN(api::ClusterNetwork network, NetworkOf(options, joined));
  SKIFF_RETURN_IF_ERROR(StoreNetwork(network, home));
  return network;
}

absl::StatusOr<api::ClusterNetwork> NetworkOfSnapshot(const std::string& snapshot_path) {
  const std::string key =
      store::Key(api::ResourceOf<networkingv1::ServiceCIDR>(), "", "kubernetes");
  SKIFF_ASSIGN_OR_RETURN(const api::ObjectPtr cidr, store::FindInSnapshot(snapshot_path, key));
  std::string text;
  if (cidr != nullptr && cidr->meta().annotations().contains(api::kNetworkAnnotation)) {
    text = cidr->meta().annotations().at(api::kNetworkAnnotation);
  }
  absl::StatusOr<api::ClusterNetwork> network = api::ClusterNetwork::Decode(text);
  SKIFF_RETURN_IF_ERROR(Annotate(
      network.status(), absl::StrCat(snapshot_path, ": annotation ", api::kNetworkAnnotation,
                                     " of ServiceCIDR kubernetes")));
  return network;
}

absl::Status RestoreNetwork(const std::string& snapshot_path, const std::string& home) {
  SKIFF_ASSIGN_OR_RETURN(const api::ClusterNetwork network, NetworkOfSnapshot(snapshot_path));
  return network.Encode().empty() ? absl::OkStatus() : StoreNetwork(network, home);
}

}  // namespace skiff::server
