#include "network/egress/name_server.h"

#include <algorithm>
#include <array>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "base/status.h"

namespace skiff::network::egress {
namespace {

constexpr size_t kMostWaitingLookups = 128;
constexpr absl::Duration kLookupPause = absl::Milliseconds(50);
constexpr size_t kMostNameConnectionsPerPod = 8;
constexpr absl::Duration kNameConnectionLifetime = absl::Seconds(10);
constexpr int kDatagramsPerTurn = 64;
constexpr size_t kLongestQuery = 1232;

// A dot inside a label becomes "?", so that it cannot pass for the end of one.
std::string TextOfName(absl::string_view wire) {
  std::string text;
  for (; wire.size() > 1; wire = dns::ParentName(wire)) {
    std::string label(dns::FirstLabel(wire));
    std::replace(label.begin(), label.end(), '.', '?');
    absl::StrAppend(&text, text.empty() ? "" : ".", label);
  }
  return text.empty() ? "." : text;
}

bool ResolvesAnyName(const FilteredPod& pod) {
  return pod.rules.mode == api::EgressRules::Mode::kPublic ||
         pod.rules.mode == api::EgressRules::Mode::kAll;
}

}  // namespace

NameServer::NameServer(std::string cluster_domain, UvExecutor* loop, FilteredPods* pods,
                       dns::Forwarder* forwarder)
    : cluster_suffix_("." + absl::AsciiStrToLower(absl::StripSuffix(cluster_domain, "."))),
      loop_(loop),
      pods_(pods),
      forwarder_(forwarder) {}

NameServer::~NameServer() {
  while (!connections_.empty()) Disconnect(connections_.begin()->first);
}

absl::Status NameServer::Listen(UniqueFd udp, UniqueFd tcp) {
  const int fd = udp.get();
  SKIFF_ASSIGN_OR_RETURN(
      std::unique_ptr<WatchedSocket> datagrams,
      WatchedSocket::Open(std::move(udp), loop_, [this, fd] { OnDatagrams(fd); }));
  udp_.push_back(std::move(datagrams));
  SKIFF_ASSIGN_OR_RETURN(
      std::unique_ptr<Acceptor> acceptor,
      Acceptor::Open(std::move(tcp), loop_, std::bind_front(&NameServer::OnConnection, this)));
  tcp_.push_back(std::move(acceptor));
  return absl::OkStatus();
}

void NameServer::Start() {
  for (const auto& socket : udp_) socket->Watch(/*readable=*/true, /*writable=*/false);
  for (const auto& acceptor : tcp_) acceptor->Start();
}

void NameServer::OnDatagrams(int socket) {
  for (int i = 0; i < kDatagramsPerTurn; ++i) {
    std::array<char, kLongestQuery> query;
    sockaddr_storage peer{};
    socklen_t peer_size = sizeof peer;
    const ssize_t size = recvfrom(socket, query.data(), query.size(), 0,
                                  reinterpret_cast<sockaddr*>(&peer), &peer_size);
    if (size < 0) return;
    const FilteredPodPtr pod = pods_->PodAt(Endpoint::Of(peer).address);
    if (pod == nullptr) continue;
    Answer(pod, {query.data(), static_cast<size_t>(size)}, dns::Transport::kUdp,
           [socket, peer, peer_size](const std::string& packet) {
             if (packet.empty()) return;
             sendto(socket, packet.data(), packet.size(), 0,
                    reinterpret_cast<const sockaddr*>(&peer), peer_size);
           });
  }
}

void NameServer::OnConnection(UniqueFd socket, const Ip& peer) {
  const FilteredPodPtr pod = pods_->PodAt(peer);
  if (pod == nullptr || pod->name_connections >= kMostNameConnectionsPerPod ||
      connections_.size() >= dns::MostSockets()) {
    return ResetOnClose(socket.get());
  }
  const uint64_t id = next_id_++;
  const auto on_query = [this, id, pod](absl::string_view query) {
    Answer(pod, query, dns::Transport::kTcp, [this, id](const std::string& packet) {
      const auto connection = connections_.find(id);
      if (connection != connections_.end()) connection->second.stream->Send(packet);
    });
  };
  const auto end = [this, id] { Disconnect(id); };
  auto stream = dns::MessageStream::Open(std::move(socket), loop_, {on_query, end});
  if (!stream.ok()) return;
  ++pod->name_connections;
  connections_[id] = {pod, *std::move(stream), loop_->PostAfter(kNameConnectionLifetime, end)};
}

void NameServer::Disconnect(uint64_t id) {
  const auto connection = connections_.find(id);
  loop_->Cancel(connection->second.timer);
  --connection->second.pod->name_connections;
  connections_.erase(connection);
}

// A pod that was created without rules appends the cluster's search domains to each name first.
bool NameServer::IsSearchOfAllowedName(const FilteredPod& pod, const std::string& name) const {
  if (!absl::EndsWith(name, cluster_suffix_)) return false;
  for (size_t dot = name.find('.'); dot != std::string::npos; dot = name.find('.', dot + 1)) {
    if (pod.rules.ListsName(name.substr(0, dot), std::nullopt)) return true;
  }
  return false;
}

void NameServer::Answer(const FilteredPodPtr& pod, absl::string_view packet,
                        dns::Transport transport, Reply reply) {
  const std::optional<dns::Query> query = dns::ParseQuery(packet, transport);
  if (!query) return reply("");
  const auto answer = [query = *query, reply = std::move(reply)](const dns::Response& response) {
    reply(dns::EncodeResponse(query, response));
  };
  if (query->error != dns::Rcode::kNoError) return answer({query->error});
  const dns::Question& question = query->question;
  const std::string name = TextOfName(question.name);
  const bool any_name = ResolvesAnyName(*pod);
  if (absl::EndsWith("." + name, cluster_suffix_) ||
      (!any_name && !pod->rules.ListsName(name, std::nullopt))) {
    if (!IsSearchOfAllowedName(*pod, name)) pods_->Refuse(pod, "dns", name);
    return answer({dns::Rcode::kNxDomain});
  }
  // An HTTPS record could make the client hide the site's name, or use other addresses.
  if (!any_name && question.type != dns::kTypeA && question.type != dns::kTypeAaaa) {
    return answer({});
  }
  Forward(pod, question, name, answer);
}

void NameServer::Forward(const FilteredPodPtr& pod, const dns::Question& question,
                         const std::string& name, const Respond& respond) {
  if (pod->lookups < MostLookupsOfPod()) {
    ++pod->lookups;
    forwarder_->Resolve(question, [this, pod, name, respond](dns::Response response) {
      --pod->lookups;
      respond(AdmitAddresses(pod.get(), name, std::move(response)));
    });
    return;
  }
  if (pod->waiting_lookups >= kMostWaitingLookups) return respond({dns::Rcode::kServFail});
  ++pod->waiting_lookups;
  loop_->PostAfter(kLookupPause, [this, alive = std::weak_ptr(alive_), pod, question, name,
                                  respond] {
    --pod->waiting_lookups;
    if (alive.expired()) return;
    // New rules may forbid the name.
    if (pod->number == 0 || !(ResolvesAnyName(*pod) || pod->rules.ListsName(name, std::nullopt))) {
      return respond({dns::Rcode::kNxDomain});
    }
    Forward(pod, question, name, respond);
  });
}

// An address that is not public stays in the response, and the table decides on it.
dns::Response NameServer::AdmitAddresses(FilteredPod* pod, const std::string& name,
                                         dns::Response response) {
  if (pod->number == 0 || !pod->rules.ListsName(name, std::nullopt)) return response;
  std::vector<Ip> addresses;
  for (const dns::Rr& record : response.answer) {
    const std::string bytes = dns::AddressBytesOf(record);
    if (bytes.empty() || !pods_->public_addresses().Contains(Ip::FromBytes(bytes))) continue;
    addresses.push_back(Ip::FromBytes(bytes));
  }
  if (!pods_->AddNamed(pod, name, addresses).ok()) return {dns::Rcode::kServFail};
  return response;
}

}  // namespace skiff::network::egress
