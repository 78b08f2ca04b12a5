#include <sys/socket.h>

#include <vector>

#include "absl/strings/str_cat.h"
#include "base/run_on_loop.h"
#include "base/status.h"
#include "network/dns/resolver.h"
#include "network/dns/sockets.h"
#include "tests/fuzz/network.h"

namespace skiff::fuzz {
namespace {

namespace dns = network::dns;

void CheckDnsResponse(const dns::Query& query, absl::string_view packet,
                      absl::string_view response) {
  SKIFF_CHECK(response.size() >= 12 && response.size() <= query.max_response_bytes);
  SKIFF_CHECK(response.substr(0, 2) == packet.substr(0, 2) && (response[2] & 0x80) != 0);
}

// It has no upstream resolver, so it sends nothing and answers at once.
class DnsHarness {
 public:
  DnsHarness() {
    const auto name = [](const char* first) {
      return dns::WireName(absl::StrCat(first, ".default.svc.cluster.local"));
    };
    zone_.Add(dns::AddressRecord(name("web"), "10.96.0.7"));
    zone_.Add({dns::WireName("7.0.96.10.in-addr.arpa"), dns::kTypePtr, name("web")});
    zone_.Add({name("alias"), dns::kTypeCname, name("many")});
    zone_.Add({name("loop"), dns::kTypeCname, name("loop")});
    zone_.Add({name("outside"), dns::kTypeCname, dns::WireName("example.test")});
    zone_.Add({name("_http._tcp.web"), dns::kTypeSrv, std::string(6, '\1') + name("web")});
    for (int i = 0; i < 100; ++i) {
      zone_.Add(dns::AddressRecord(name("many"), absl::StrCat("10.1.0.", i)));
    }
    resolver_.MarkSynced();
  }
  ~DnsHarness() { loop_.Stop(); }

  void AsQuery(absl::string_view packet, dns::Transport transport) {
    std::vector<std::string> responses;
    RunOnLoop(&loop_, [&] {
      resolver_.Answer(packet, transport, [&](std::string one) { responses.push_back(one); });
    });
    SKIFF_CHECK(responses.size() == 1);
    const std::optional<dns::Query> query = dns::ParseQuery(packet, transport);
    if (query) CheckDnsResponse(*query, packet, responses[0]);
    SKIFF_CHECK(query || responses[0].empty());
    std::string repeated;
    if (transport == dns::Transport::kUdp && resolver_.AnswerRepeated(packet, &repeated)) {
      SKIFF_CHECK(repeated == responses[0]);
    }
  }

  void AsStream(absl::string_view bytes) {
    int ends[2];
    SKIFF_CHECK(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) == 0);
    const UniqueFd ours(ends[0]);
    SKIFF_CHECK(send(ends[0], bytes.data(), bytes.size(), MSG_DONTWAIT) == std::ssize(bytes));
    shutdown(ends[0], SHUT_WR);
    std::unique_ptr<dns::MessageStream> stream;
    Notification ended;
    const auto next_size = [&]() -> size_t {
      return 2 + (bytes.size() < 2 ? 0 : uint8_t(bytes[0]) << 8 | uint8_t(bytes[1]));
    };
    const auto on_message = [&](absl::string_view message) {
      SKIFF_CHECK(next_size() <= bytes.size() && message == bytes.substr(2, next_size() - 2));
      bytes.remove_prefix(next_size());
      stream->Send("");
    };
    RunOnLoop(&loop_, [&] {
      stream = *dns::MessageStream::Open(UniqueFd(ends[1]), &loop_,
                                         {on_message, [&] { ended.Notify(); }});
    });
    ended.WaitForNotification();
    RunOnLoop(&loop_, [&] { stream.reset(); });
    SKIFF_CHECK(next_size() > bytes.size());
  }

 private:
  UvExecutor loop_{"fuzz-dns"};
  Rng rng_{1};
  dns::Zone zone_{"cluster.local"};
  dns::Forwarder forwarder_{*dns::Upstreams::Make("/dev/null", {}), &loop_, Logger()};
  dns::Resolver resolver_{&zone_, &forwarder_, &rng_};
};

// The reply is to a query for the address of example.test, and goes on to that query's client.
void AsUpstreamReply(absl::string_view packet) {
  const dns::Question question{dns::WireName("example.test"), dns::kTypeA};
  const dns::UpstreamReply reply = dns::ParseUpstreamReply(packet, packet, question);
  if (reply.kind != dns::UpstreamReply::Kind::kComplete) return;
  for (const dns::Transport transport : {dns::Transport::kUdp, dns::Transport::kTcp}) {
    const std::string sent = dns::EncodeUpstreamQuery(question, /*edns=*/packet.size() % 2 == 0);
    const dns::Query query = *dns::ParseQuery(sent, transport);
    CheckDnsResponse(query, sent, dns::EncodeResponse(query, reply.response));
  }
}

}  // namespace

void Dns(absl::string_view input) {
  static DnsHarness harness;
  harness.AsQuery(input, dns::Transport::kUdp);
  harness.AsQuery(input, dns::Transport::kTcp);
  harness.AsStream(input);
  AsUpstreamReply(input);
}

}  // namespace skiff::fuzz
