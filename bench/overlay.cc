// TCP between pods on two hosts: Skiff's overlay beside a VXLAN made by hand with `ip`. The hosts
// are network namespaces joined by a veth pair. The baseline has flannel's layout, a bridge and a
// VXLAN device on each host, without any netfilter rule. With IPv6 the baseline is Skiff's overlay
// with IPv4.
#include <sys/socket.h>

#include <thread>

#include "absl/strings/str_format.h"
#include "api/node_network.h"
#include "base/status.h"
#include "bench/api_in_process.h"
#include "bench/bench.h"
#include "bench/traffic.h"
#include "network/node_network.h"

namespace skiff::bench {
namespace {

using network::NetworkNamespace;

constexpr uint16_t kServerPort = 8080;
constexpr int kRoundTrips = 15'000;
constexpr size_t kStreamBytes = size_t{1} << 29;

// Host N (1 or 2) has the address 192.0.2.N and a pod at 10.99.N.2, or 2001:db8::N and a
// pod at fd00:99:0:N::2.
struct TwoHosts {
  bool ipv6 = false;
  std::unique_ptr<ApiInProcess> api;  // Null if the hosts are connected by hand.
  std::vector<NetworkNamespace> hosts;
  std::vector<NetworkNamespace> pods;
  std::vector<std::unique_ptr<network::NodeNetwork>> networks;

  ~TwoHosts() {
    for (const auto& network : networks) network->Stop(/*remove=*/true).IgnoreError();
  }

  Ip Underlay(int n) const { return *Ip::Parse(ipv6 ? "2001:db8::" : "192.0.2.0") + n; }
  IpPrefix PodSubnet(int n) const {
    return *IpPrefix::Parse(ipv6 ? absl::StrCat("fd00:99:0:", n, "::/64")
                                 : absl::StrCat("10.99.", n, ".0/24"));
  }

  absl::Status Create() {
    for (auto* list : {&hosts, &hosts, &pods, &pods}) {
      SKIFF_ASSIGN_OR_RETURN(NetworkNamespace space, NewNamespace());
      list->push_back(std::move(space));
    }
    SKIFF_RETURN_IF_ERROR(
        RunIn(hosts[0], "ip link add eth0 type veth peer name eth0 netns " + PathOf(hosts[1])));
    for (const int n : {1, 2}) {
      SKIFF_RETURN_IF_ERROR(
          RunIn(hosts[n - 1], absl::StrFormat("ip address add %s/%s dev eth0; ip link set eth0 up",
                                              Underlay(n).ToString(), ipv6 ? "64 nodad" : "24")));
    }
    return absl::OkStatus();
  }
};

absl::Status ConnectByHand(const TwoHosts& two, int n) {
  const std::string host = absl::StrFormat(
      "echo 1 > /proc/sys/net/ipv4/ip_forward; ip link add br0 mtu 1450 up type bridge; "
      "ip address add 10.99.%1$d.1/24 dev br0; "
      "ip link add pod mtu 1450 up master br0 type veth peer name eth0 mtu 1450 netns %3$s; "
      "ip link add vx0 up type vxlan id 1 dstport 4789 remote 192.0.2.%2$d dev eth0 udpcsum; "
      "ip address add 10.99.%1$d.0/32 dev vx0; "
      "ip route add 10.99.%2$d.0/24 via 10.99.%2$d.0 dev vx0 onlink",
      n, 3 - n, PathOf(two.pods[n - 1]));
  SKIFF_RETURN_IF_ERROR(RunIn(two.hosts[n - 1], host));
  return RunIn(two.pods[n - 1],
               absl::StrFormat("ip address add 10.99.%1$d.2/24 dev eth0; ip link set eth0 up; "
                               "ip route add default via 10.99.%1$d.1",
                               n));
}

absl::Status ConnectBySkiff(TwoHosts* two, int n, const std::string& dir, UvExecutor* loop) {
  if (two->api == nullptr) {
    SKIFF_ASSIGN_OR_RETURN(two->api, ApiInProcess::Open(dir + "/store"));
  }
  client::Client* const client = two->api->server();
  const network::NodeLayout layout{
      .node_name = absl::StrCat("host-", n),
      .state_dir = absl::StrCat(dir, "/", n),
      .pods = two->PodSubnet(n),
      .services = *IpPrefix::Parse(two->ipv6 ? "fd00:96::/112" : "10.96.0.0/16"),
      .underlay = two->Underlay(n)};
  auto node = std::make_unique<corev1::Node>();
  metav1::ObjectMeta* meta = node->mutable_metadata();
  meta->set_name(layout.node_name);
  (*meta->mutable_labels())[api::kPodNetworkLabel] = api::kPodNetworkLabelValue;
  (*meta->mutable_annotations())[api::kUnderlayAddressAnnotation] = layout.underlay.ToString();
  node->mutable_spec()->set_pod_cidr(layout.pods.ToString());
  node->mutable_spec()->add_pod_cidrs(layout.pods.ToString());
  std::vector<client::Write> writes;
  writes.push_back(client::Write::Create(std::move(node)));
  client->Commit(std::move(writes), loop, [](const absl::StatusOr<client::WriteResult>&) {});
  SKIFF_RETURN_IF_ERROR(two->hosts[n - 1].Run([&]() -> absl::Status {
    SKIFF_ASSIGN_OR_RETURN(auto network,
                           network::NodeNetwork::Open(layout, client, loop, Logger()));
    network->AwaitServices();
    two->networks.push_back(std::move(network));
    return absl::OkStatus();
  }));
  return two->pods[n - 1].Run(
      [&] { return two->networks.back()->pods()->Attach("pod", gettid()).status(); });
}

struct TcpSamples {
  std::vector<double> gigabits;
  std::vector<double> round_trips;

  absl::Status Measure(const TwoHosts& two) {
    const Ip server_pod = two.PodSubnet(2).base + 2;
    SKIFF_ASSIGN_OR_RETURN(const UniqueFd listener,
                           ListenIn(two.pods[1], server_pod.family(), kServerPort));
    UniqueFd client;
    SKIFF_RETURN_IF_ERROR(two.pods[0].Run([&]() -> absl::Status {
      SKIFF_ASSIGN_OR_RETURN(client, ConnectTo(server_pod, kServerPort));
      return absl::OkStatus();
    }));
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
    const UniqueFd server = AcceptWaiting(listener);
    bool ok = server.valid();
    // Both ends are on this thread, so the figure has no wake-ups in it, only the packets' path.
    round_trips.push_back(kRoundTrips * 1000 / Milliseconds([&] {
                            char byte = 0;
                            for (int i = 0; ok && i < kRoundTrips; ++i) {
                              ok = write(client.get(), &byte, 1) == 1 &&
                                   read(server.get(), &byte, 1) == 1 &&
                                   write(server.get(), &byte, 1) == 1 &&
                                   read(client.get(), &byte, 1) == 1;
                            }
                          }));
    gigabits.push_back(kStreamBytes * 8e-6 /
                       Milliseconds([&] { ok = ok && Stream(client, server); }));
    return ok ? absl::OkStatus() : absl::UnavailableError("the TCP connection broke");
  }

  static bool Stream(const UniqueFd& client, const UniqueFd& server) {
    constexpr size_t kChunk = 256 << 10;
    size_t received = 0;
    std::thread receiver([&] {
      std::string buffer(kChunk, 0);
      for (ssize_t n = 1; n > 0 && received < kStreamBytes; received += std::max<ssize_t>(n, 0)) {
        n = read(server.get(), buffer.data(), buffer.size());
      }
    });
    const std::string chunk(kChunk, 'x');
    for (size_t sent = 0; sent < kStreamBytes; sent += kChunk) {
      if (send(client.get(), chunk.data(), kChunk, MSG_NOSIGNAL) != kChunk) break;
    }
    shutdown(client.get(), SHUT_WR);
    receiver.join();
    return received == kStreamBytes;
  }

  std::map<std::string, double> Figures() const {
    return {{"gigabits_per_second", Quantile(gigabits, 0.5)},
            {"round_trips_per_second", Quantile(round_trips, 0.5)}};
  }
};

double MedianRatio(std::vector<double> ours, const std::vector<double>& baseline) {
  for (size_t i = 0; i < ours.size(); ++i) ours[i] /= baseline[i];
  return Quantile(ours, 0.5);
}

absl::StatusOr<Result> MeasureOverlay(const Options& options, bool ipv6) {
  SKIFF_RETURN_IF_ERROR(IsolateNetwork());
  const Scratch scratch;
  const Scratch peer_scratch;
  UvExecutor loop("skiff-network");
  TwoHosts by_skiff;
  TwoHosts peer;
  by_skiff.ipv6 = ipv6;
  SKIFF_RETURN_IF_ERROR(by_skiff.Create());
  SKIFF_RETURN_IF_ERROR(peer.Create());
  for (const int n : {1, 2}) {
    SKIFF_RETURN_IF_ERROR(ConnectBySkiff(&by_skiff, n, scratch.path(), &loop));
    SKIFF_RETURN_IF_ERROR(ipv6 ? ConnectBySkiff(&peer, n, peer_scratch.path(), &loop)
                               : ConnectByHand(peer, n));
  }
  std::this_thread::sleep_for(std::chrono::seconds(1));  // Until the nodes have seen each other.
  TcpSamples ours;
  TcpSamples baseline;
  for (int round = 0; round < 3 * options.rounds; ++round) {
    SKIFF_RETURN_IF_ERROR(ours.Measure(by_skiff));
    SKIFF_RETURN_IF_ERROR(baseline.Measure(peer));
  }
  Result result;
  result.figures = ours.Figures();
  result.peer_name = ipv6 ? "IPv4" : "VXLAN made with ip";
  result.peer = baseline.Figures();
  result.ratios = {{"throughput", MedianRatio(ours.gigabits, baseline.gigabits)},
                   {"round_trips", MedianRatio(ours.round_trips, baseline.round_trips)}};
  result.ratio = std::min(result.ratios["throughput"], result.ratios["round_trips"]);
  return result;
}

}  // namespace

absl::StatusOr<Result> Overlay(const Options& options) {
  return MeasureOverlay(options, /*ipv6=*/false);
}

absl::StatusOr<Result> OverlayIpv6(const Options& options) {
  return MeasureOverlay(options, /*ipv6=*/true);
}

}  // namespace skiff::bench
