// DNS queries a second: the cluster DNS server beside dnsmasq with the same records. Both use one
// thread and loopback UDP, and take turns under the same client.
#include <netinet/in.h>
#include <sys/socket.h>

#include <cerrno>
#include <fstream>
#include <future>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/str_cat.h"
#include "base/run_on_loop.h"
#include "base/status.h"
#include "bench/api_in_process.h"
#include "bench/bench.h"
#include "network/dns/cluster_dns.h"
#include "network/dns/message.h"

namespace skiff::bench {
namespace {

constexpr int kDnsServices = 1000;
constexpr int kDnsWindow = 64;  // Queries in flight.

std::string DnsName(int service) {
  return absl::StrCat("s", service, ".default.svc.cluster.local");
}
std::string DnsIp(int service) {
  return absl::StrCat("10.96.", 1 + service / 250, ".", service % 250);
}

// Binds a loopback socket to `*address`, or to a free port, which it stores there.
absl::StatusOr<UniqueFd> BindLoopback(int type, sockaddr_in* address) {
  UniqueFd fd(socket(AF_INET, type | SOCK_CLOEXEC, 0));
  address->sin_family = AF_INET;
  address->sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  socklen_t size = sizeof *address;
  auto* generic = reinterpret_cast<sockaddr*>(address);
  if (bind(fd.get(), generic, size) != 0 || getsockname(fd.get(), generic, &size) != 0) {
    return ErrnoStatus(errno, "bind");
  }
  return fd;
}

// A closed-loop client that asks for the address of each Service in turn and checks each answer.
class DnsClient {
 public:
  // With `vary_case` almost no query repeats byte for byte, which defeats caches of whole packets.
  DnsClient(const sockaddr_in& server, bool vary_case)
      : server_(server), vary_case_(vary_case), socket_(socket(AF_INET, SOCK_DGRAM, 0)) {
    for (int i = 0; i < kDnsServices; ++i) {
      std::string& query = queries_.emplace_back(network::dns::EncodeUpstreamQuery(
          {network::dns::WireName(DnsName(i)), network::dns::kTypeA}, /*edns=*/false));
      query[0] = static_cast<char>(i >> 8);
      query[1] = static_cast<char>(i & 0xff);
    }
  }

  absl::StatusOr<double> QueriesPerSecond(double seconds) {
    const timeval timeout = {5, 0};
    setsockopt(socket_.get(), SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
    if (connect(socket_.get(), reinterpret_cast<const sockaddr*>(&server_), sizeof server_) != 0) {
      return ErrnoStatus(errno, "connect");
    }
    const absl::Duration start = clock_.Monotonic();
    const absl::Duration end = start + absl::Seconds(seconds);
    int64_t answered = 0;
    for (int in_flight = 0; in_flight > 0 || clock_.Monotonic() < end;) {
      if (clock_.Monotonic() < end) {
        SKIFF_ASSIGN_OR_RETURN(const int sent, Send(kDnsWindow - in_flight));
        in_flight += sent;
      }
      if (in_flight == 0) break;
      SKIFF_ASSIGN_OR_RETURN(const int received, Receive());
      in_flight -= received;
      answered += received;
    }
    return answered / absl::ToDoubleSeconds(clock_.Monotonic() - start);
  }

 private:
  mmsghdr* Prepare(int slot, void* bytes, size_t size) {
    data_[slot] = {bytes, size};
    headers_[slot] = {};
    headers_[slot].msg_hdr.msg_iov = &data_[slot];
    headers_[slot].msg_hdr.msg_iovlen = 1;
    return &headers_[slot];
  }

  absl::StatusOr<int> Send(int count) {
    for (int i = 0; i < count; ++i) {
      std::string& query = queries_[next_++ % queries_.size()];
      uint64_t bits = vary_case_ ? rng_.Next() : 0;
      for (size_t at = 12; bits != 0 && at < query.size(); ++at, bits >>= 1) {
        if (query[at] >= 'A' && (bits & 1) != 0) query[at] ^= 0x20;
      }
      Prepare(i, query.data(), query.size());
    }
    const int sent = sendmmsg(socket_.get(), headers_, count, 0);
    if (sent < 0) return ErrnoStatus(errno, "send DNS queries");
    return sent;
  }

  absl::StatusOr<int> Receive() {
    for (int i = 0; i < kDnsWindow; ++i) Prepare(i, responses_[i], sizeof responses_[i]);
    const int count = recvmmsg(socket_.get(), headers_, kDnsWindow, MSG_WAITFORONE, nullptr);
    if (count < 0) return ErrnoStatus(errno, "receive DNS responses");
    for (int i = 0; i < count; ++i) {
      const uint8_t* response = responses_[i];
      const size_t size = headers_[i].msg_len;
      const int service = response[0] << 8 | response[1];
      // The one answer is last in the packet, and ends with the address.
      if (size < 16 || response[7] != 1 || response[size - 2] != 1 + service / 250 ||
          response[size - 1] != service % 250) {
        return absl::InternalError(absl::StrCat("wrong answer for ", DnsName(service)));
      }
    }
    return count;
  }

  const sockaddr_in server_;
  const bool vary_case_;
  const UniqueFd socket_;
  SystemClock clock_;
  Rng rng_{1};
  std::vector<std::string> queries_;
  size_t next_ = 0;
  iovec data_[kDnsWindow];
  mmsghdr headers_[kDnsWindow];
  uint8_t responses_[kDnsWindow][512];
};

absl::Status CreateDnsServices(ApiInProcess* api) {
  for (int i = 0; i < kDnsServices; ++i) {
    auto service = std::make_unique<corev1::Service>();
    service->mutable_metadata()->set_name(absl::StrCat("s", i));
    service->mutable_metadata()->set_namespace_("default");
    service->mutable_spec()->set_cluster_ip(DnsIp(i));
    service->mutable_spec()->add_ports()->set_port(80);
    std::promise<bool> created;
    api->Create(std::move(service), [&created](bool ok) { created.set_value(ok); });
    if (!created.get_future().get()) return absl::InternalError("cannot create a Service");
  }
  return absl::OkStatus();
}

// Returns the pid. The records are host-record lines, which dnsmasq keeps in its hash table.
absl::StatusOr<int> StartDnsmasq(const std::string& dir, sockaddr_in* address) {
  SKIFF_RETURN_IF_ERROR(BindLoopback(SOCK_STREAM, address).status());
  std::ofstream config(dir + "/dnsmasq.conf");
  config << "no-resolv\nno-hosts\nbind-interfaces\nlisten-address=127.0.0.1\npid-file=\n"
         << "log-facility=-\nuser=root\ngroup=root\ncache-size=10000\nlocal=/cluster.local/\nport="
         << ntohs(address->sin_port) << "\n";
  for (int i = 0; i < kDnsServices; ++i) {
    config << "host-record=" << DnsName(i) << "," << DnsIp(i) << "\n";
  }
  config.close();
  const int pid = Spawn({"dnsmasq", "--keep-in-foreground", "--conf-file=" + dir + "/dnsmasq.conf"},
                        dir + "/dnsmasq.log");
  for (int tries = 0; tries < 100; ++tries) {
    if (DnsClient(*address, false).QueriesPerSecond(0.01).ok()) return pid;
    usleep(100'000);
  }
  End(pid);
  return absl::FailedPreconditionError("dnsmasq does not answer: apt install dnsmasq-base");
}

absl::StatusOr<Result> CompareDns(const sockaddr_in& ours, const sockaddr_in& peer,
                                  const Options& options) {
  Result result;
  result.peer_name = "dnsmasq";
  for (const bool vary_case : {false, true}) {
    std::vector<double> our_rates;
    std::vector<double> peer_rates;
    std::vector<double> ratios;
    for (int round = 0; round < options.rounds; ++round) {
      SKIFF_ASSIGN_OR_RETURN(our_rates.emplace_back(),
                             DnsClient(ours, vary_case).QueriesPerSecond(options.seconds));
      SKIFF_ASSIGN_OR_RETURN(peer_rates.emplace_back(),
                             DnsClient(peer, vary_case).QueriesPerSecond(options.seconds));
      ratios.push_back(our_rates.back() / peer_rates.back());
    }
    const std::string name = vary_case ? "unique_queries_per_s" : "queries_per_s";
    result.figures[name] = Quantile(our_rates, 0.5);
    result.peer[name] = Quantile(peer_rates, 0.5);
    result.ratios[name] = Quantile(ratios, 0.5);
  }
  result.ratio = result.ratios["queries_per_s"];
  return result;
}

}  // namespace

absl::StatusOr<Result> Dns(const Options& options) {
  const Scratch scratch;
  sockaddr_in peer{};
  SKIFF_ASSIGN_OR_RETURN(const int dnsmasq, StartDnsmasq(scratch.path(), &peer));
  const absl::Cleanup end_peer = [dnsmasq] { End(dnsmasq); };
  UvExecutor loop("bench-dns");
  SKIFF_ASSIGN_OR_RETURN(const auto api, ApiInProcess::Open(scratch.path() + "/store"));
  SKIFF_RETURN_IF_ERROR(CreateDnsServices(api.get()));
  sockaddr_in ours{};
  SKIFF_ASSIGN_OR_RETURN(UniqueFd tcp, BindLoopback(SOCK_STREAM, &ours));
  SKIFF_ASSIGN_OR_RETURN(UniqueFd udp, BindLoopback(SOCK_DGRAM, &ours));
  network::dns::ClusterDns dns({.resolv_conf = "/dev/null"}, api->server(), &loop, Logger());
  const absl::Cleanup stop = [&] { RunOnLoop(&loop, [&] { dns.Stop(); }); };
  absl::Status serving;
  RunOnLoop(&loop, [&] { serving = dns.Serve(std::move(udp), std::move(tcp)); });
  SKIFF_RETURN_IF_ERROR(serving);
  return CompareDns(ours, peer, options);
}

}  // namespace skiff::bench
