// The Service proxy at scale: new connections a second through a ClusterIP with 10,000 Services
// beside one Service, and the time from an endpoint change until traffic follows it. With IPv6 the
// peer is a cluster with as many IPv4 Services.
#include <fstream>
#include <thread>

#include "absl/strings/str_format.h"
#include "base/ip_address.h"
#include "base/status.h"
#include "bench/bench.h"
#include "bench/traffic.h"
#include "skiff/cluster.h"

namespace skiff::bench {
namespace {

using network::NetworkNamespace;

constexpr int kManyServices = 10'000;
constexpr int kConnectionsPerRound = 10'000;
constexpr int kEndpointChanges = 300;
constexpr uint16_t kFirstPort = 8080;
constexpr uint16_t kSecondPort = 8081;

// A cluster with a client pod and a server pod. Both only sleep; the benchmark opens sockets in
// their network namespaces.
class ServiceCluster {
 public:
  explicit ServiceCluster(IpFamily family)
      : family_(family),
        first_ip_(*Ip::Parse(family == IpFamily::kIpv4 ? "10.96.1.0" : "fd00:10:96::100")) {}
  ~ServiceCluster() {
    if (cluster_ != nullptr) cluster_->Close(/*stop_pods=*/true).IgnoreError();
  }

  absl::Status Start(const std::string& image, int services) {
    services_ = services;
    ClusterOptions options;
    if (family_ == IpFamily::kIpv6) {
      options.cluster_cidr = "fd00:10:244::/56";
      options.service_cidr = "fd00:10:96::/112";
    }
    SKIFF_ASSIGN_OR_RETURN(cluster_, Cluster::Open(options));
    SKIFF_RETURN_IF_ERROR(cluster_->LoadImage(image).status());
    SKIFF_ASSIGN_OR_RETURN(const NetworkNamespace server, StartPod("server"));
    client_ = StartPod("client");
    SKIFF_RETURN_IF_ERROR(client_.status());
    SKIFF_ASSIGN_OR_RETURN(first_, ListenIn(server, family_, kFirstPort));
    SKIFF_ASSIGN_OR_RETURN(second_, ListenIn(server, family_, kSecondPort));
    SKIFF_ASSIGN_OR_RETURN(const std::string pod, cluster_->Get({"pods", "default", "server"}));
    const size_t at = pod.find(R"("podIP":")") + 9;
    server_ip_ = pod.substr(at, pod.find('"', at) - at);
    for (int i = 0; i < services; ++i) {
      const std::string service =
          absl::StrFormat(R"({"apiVersion":"v1","kind":"Service","metadata":{"name":"s%d"},)"
                          R"("spec":{"clusterIP":"%s","ports":[{"port":80}]}})",
                          i, ClusterIpOf(i).ToString());
      SKIFF_RETURN_IF_ERROR(cluster_->Create(service).status());
      SKIFF_RETURN_IF_ERROR(SetEndpoint(i, kFirstPort));
    }
    SKIFF_RETURN_IF_ERROR(cluster_->Settle(absl::Minutes(2)));
    return AwaitTraffic(services - 1, first_);
  }

  // One connection at a time, to each of the last `targets` Services in turn.
  absl::StatusOr<double> ConnectionsPerSecond(int targets) {
    absl::Status status;
    const double ms = Milliseconds([&] {
      status = client_->Run([&]() -> absl::Status {
        for (int i = 0; i < kConnectionsPerRound; ++i) {
          SKIFF_ASSIGN_OR_RETURN(UniqueFd client,
                                 ConnectTo(ClusterIpOf(services_ - 1 - i % targets), 80));
          const UniqueFd accepted = AcceptWaiting(first_);
          client.Reset();
        }
        return absl::OkStatus();
      });
    });
    SKIFF_RETURN_IF_ERROR(status);
    return kConnectionsPerRound / ms * 1000;
  }

  // From the start of the API write until a connection arrives at the new endpoint.
  absl::StatusOr<double> EndpointChangeMs(int service) {
    absl::Status status;
    const double ms = Milliseconds([&] {
      status = SetEndpoint(service, kSecondPort);
      if (status.ok()) status = AwaitTraffic(service, second_);
    });
    SKIFF_RETURN_IF_ERROR(status);
    return ms;
  }

 private:
  Ip ClusterIpOf(int service) const { return first_ip_ + service; }

  absl::StatusOr<NetworkNamespace> StartPod(const std::string& name) {
    const std::string marker =
        absl::StrFormat("skiff-bench-%d-%s-%s-%d", getpid(), name, FamilyName(family_), services_);
    const std::string pod = absl::StrFormat(
        R"({"apiVersion":"v1","kind":"Pod","metadata":{"name":"%s"},"spec":{"containers":[{"name":)"
        R"("c","image":"bench:v1",)"
        R"("command":["sh","-c","trap exit TERM; sleep 999 & wait","%s"]}]}})",
        name, marker);
    SKIFF_RETURN_IF_ERROR(cluster_->Create(pod).status());
    SKIFF_RETURN_IF_ERROR(
        cluster_->Wait({"pods", "default", name}, "condition=Ready", absl::Seconds(30)));
    const std::string file = cluster_->data_dir() + "/pid";
    SKIFF_ASSIGN_OR_RETURN(const NetworkNamespace host, NetworkNamespace::Current());
    SKIFF_RETURN_IF_ERROR(
        RunIn(host, absl::StrFormat("pgrep -f '^sh -c trap.*%s$' > %s", marker, file)));
    int64_t pid = 0;
    std::ifstream(file) >> pid;
    return NetworkNamespace::OfProcess(pid);
  }

  absl::Status SetEndpoint(int service, uint16_t port) {
    const std::string slice = absl::StrFormat(
        R"({"apiVersion":"discovery.k8s.io/v1","kind":"EndpointSlice","metadata":{"name":"s%d",)"
        R"("labels":{"kubernetes.io/service-name":"s%d"}},"addressType":"%s",)"
        R"("ports":[{"port":%d}],"endpoints":[{"addresses":["%s"]}]})",
        service, service, FamilyName(family_), port, server_ip_);
    return cluster_->Apply(slice).status();
  }

  absl::Status AwaitTraffic(int service, const UniqueFd& listener) {
    return client_->Run([&] {
      for (int attempt = 0; attempt < 50'000; ++attempt) {
        const auto client = ConnectTo(ClusterIpOf(service), 80);
        if (AcceptWaiting(listener).valid()) return absl::OkStatus();
        AcceptWaiting(first_);
        std::this_thread::sleep_for(std::chrono::microseconds(100));
      }
      return absl::DeadlineExceededError("traffic did not reach the Service's endpoint");
    });
  }

  const IpFamily family_;
  const Ip first_ip_;
  int services_ = 0;
  std::unique_ptr<Cluster> cluster_;
  absl::StatusOr<NetworkNamespace> client_;
  std::string server_ip_;
  UniqueFd first_;
  UniqueFd second_;
};

absl::StatusOr<Result> MeasureServices(const Options& options, IpFamily family) {
  SKIFF_RETURN_IF_ERROR(IsolateNetwork());
  SKIFF_ASSIGN_OR_RETURN(const NetworkNamespace host, NetworkNamespace::Current());
  const Scratch scratch;
  const std::string image = scratch.path() + "/image.tar";
  SKIFF_RETURN_IF_ERROR(
      RunIn(host, "sh " SKIFF_SOURCE_DIR "/examples/make-image.sh bench:v1 " + image));
  ServiceCluster many(family);
  ServiceCluster peer(IpFamily::kIpv4);
  const bool ipv6 = family == IpFamily::kIpv6;
  SKIFF_RETURN_IF_ERROR(many.Start(image, kManyServices));
  SKIFF_RETURN_IF_ERROR(peer.Start(image, ipv6 ? kManyServices : 1));
  std::vector<double> with_many;
  std::vector<double> with_peer;
  std::vector<double> ratios;
  for (int round = 0; round < 3 * options.rounds; ++round) {
    SKIFF_ASSIGN_OR_RETURN(with_many.emplace_back(), many.ConnectionsPerSecond(1));
    SKIFF_ASSIGN_OR_RETURN(with_peer.emplace_back(), peer.ConnectionsPerSecond(1));
    ratios.push_back(with_many.back() / with_peer.back());
  }
  std::vector<double> changes;
  for (int i = 0; i < kEndpointChanges; ++i) {
    SKIFF_ASSIGN_OR_RETURN(changes.emplace_back(),
                           many.EndpointChangeMs(i * (kManyServices / kEndpointChanges)));
  }
  // Last, because it leaves a conntrack entry for every connection.
  SKIFF_ASSIGN_OR_RETURN(const double spread, many.ConnectionsPerSecond(kManyServices));
  Result result;
  result.figures = {{"connections_per_second", Quantile(with_many, 0.5)},
                    {"connections_per_second_to_all_services", spread},
                    {"endpoint_change_p50_ms", Quantile(changes, 0.5)},
                    {"endpoint_change_p99_ms", Quantile(changes, 0.99)}};
  result.peer_name = ipv6 ? "IPv4" : "one Service";
  result.peer = {{"connections_per_second", Quantile(with_peer, 0.5)}};
  result.ratio = Quantile(ratios, 0.5);
  return result;
}

}  // namespace

absl::StatusOr<Result> Services(const Options& options) {
  return MeasureServices(options, IpFamily::kIpv4);
}

absl::StatusOr<Result> ServicesIpv6(const Options& options) {
  return MeasureServices(options, IpFamily::kIpv6);
}

}  // namespace skiff::bench
