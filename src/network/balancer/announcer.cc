#include "network/balancer/announcer.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "api/load_balancer.h"
#include "api/node_network.h"
#include "base/fnv1a.h"
#include "base/status.h"

namespace skiff::network {
namespace {

constexpr absl::Duration kHeartbeatPeriod = absl::Milliseconds(250);
constexpr absl::Duration kHeartbeatTimeout = absl::Milliseconds(1200);
constexpr absl::Duration kLinkRetry = absl::Seconds(1);
// A node listens for this many periods before it takes part, so that it claims nothing of others.
constexpr int kListeningTicks = 2;
// Nodes that start together have heard each other by then.
constexpr int kSettledTicks = 8;
constexpr int kAnnouncementRepeats = 5;
constexpr int kTicksBetweenRefreshes = 40;

// The UID keeps the nodes of two clusters on one link apart.
MacAddress HeartbeatIdOf(const api::Object& node) {
  const uint64_t hash = Fnv1a(node.meta().uid());
  MacAddress id{};
  for (size_t i = 0; i < id.size(); ++i) id[i] = static_cast<uint8_t>(hash >> (8 * i));
  return id;
}

// FNV alone ranks similar names alike, so its result is mixed as in SplitMix64.
uint64_t OwnerRank(const std::string& node, uint32_t address) {
  uint64_t hash = Fnv1a(node) ^ address;
  hash = (hash ^ hash >> 30) * 0xbf58476d1ce4e5b9;
  hash = (hash ^ hash >> 27) * 0x94d049bb133111eb;
  return hash ^ hash >> 31;
}

// Returns an empty string if none of `alive` is among `eligible`.
std::string OwnerAmong(const std::vector<std::string>& alive,
                       const std::optional<std::set<std::string>>& eligible, uint32_t address) {
  std::pair<uint64_t, std::string> best;
  for (const std::string& node : alive) {
    if (eligible && !eligible->contains(node)) continue;
    best = std::max(best, std::pair(OwnerRank(node, address), node));
  }
  return best.second;
}

}  // namespace

Announcer::Announcer(NodeNamespace* node, client::Client* client, UvExecutor* loop,
                     client::EventRecorder* events)
    : node_(node),
      loop_(loop),
      events_(events),
      nodes_(client, loop, api::ResourceOf<corev1::Node>(),
             {.label_selector = api::kPodNetworkLabel}) {
  nodes_.AddHandler([this](const auto& before, const auto& now) { OnNode(before, now); });
  nodes_.Start();
  tick_timer_ = loop_->PostAfter(absl::ZeroDuration(), [this] { Tick(); });
}

Announcer::~Announcer() {
  loop_->Cancel(tick_timer_);
  loop_->Cancel(election_timer_);
}

void Announcer::Set(const std::string& key, AnnouncedService service) {
  services_[key].service = std::move(service);
  ScheduleElection();
}

void Announcer::Remove(const std::string& key) {
  if (services_.erase(key) != 0) ScheduleElection();
}

void Announcer::CheckLinkAddress() {
  if (socket_ == nullptr) return;
  const auto addresses = node_->host_routing().Addresses();
  const auto is_announced = [this](const LinkAddress& one) {
    return one.address.v4() == link_address_;
  };
  if (!addresses.ok() || std::any_of(addresses->begin(), addresses->end(), is_announced)) return;
  socket_.reset();
  owned_.clear();
}

void Announcer::OnNode(const api::ObjectPtr& before, const api::ObjectPtr& now) {
  if (before != nullptr) node_names_.erase(HeartbeatIdOf(*before));
  if (now != nullptr) node_names_[HeartbeatIdOf(*now)] = now->meta().name();
  ScheduleElection();
}

void Announcer::OnPacket(const ArpPacket& packet) {
  if (packet.reply) return;
  if (packet.sender != packet.target) {
    if (!owned_.contains(packet.target)) return;
    socket_->Send({true, {}, packet.target, packet.sender_mac, packet.sender});
  } else if (const auto peer = node_names_.find(packet.target_mac); peer != node_names_.end()) {
    if (!heard_.insert_or_assign(peer->second, loop_->clock().Monotonic()).second) return;
    for (auto& [address, due] : owned_) due = kAnnouncementRepeats;
    ScheduleElection();
  } else if (const auto owned = owned_.find(packet.target); owned != owned_.end()) {
    // Another node has announced the address, as one does that has lost heartbeats for a moment.
    owned->second = std::max(owned->second, 1);
  }
}

// The pool's link is the one whose subnet has an address of the pool.
absl::Status Announcer::OpenLink() {
  SKIFF_ASSIGN_OR_RETURN(const std::vector<Route> routes, node_->host_routing().Routes());
  SKIFF_ASSIGN_OR_RETURN(const auto addresses, node_->host_routing().Addresses());
  for (const Route& route : routes) {
    const IpPrefix& subnet = route.destination;
    const auto own = std::find_if(addresses.begin(), addresses.end(), [&](const LinkAddress& one) {
      return one.link == route.link && subnet.Contains(one.address);
    });
    if (!route.gateway.IsUnspecified() || subnet.length == 0 || own == addresses.end() ||
        std::none_of(services_.begin(), services_.end(), [&](const auto& entry) {
          return subnet.Contains(Ip::V4(entry.second.service.address));
        })) {
      continue;
    }
    SKIFF_ASSIGN_OR_RETURN(socket_,
                           ArpSocket::Open(node_->host(), route.link, loop_,
                                           [this](const ArpPacket& packet) { OnPacket(packet); }));
    link_subnet_ = subnet;
    link_address_ = own->address.v4();
    ticks_ = 0;
    return absl::OkStatus();
  }
  return absl::NotFoundError("it has no link in that subnet");
}

void Announcer::Tick() {
  const std::string& name = node_->layout().node_name;
  const api::ObjectPtr own = nodes_.Get("/" + name);
  if (own != nullptr && socket_ == nullptr) {
    if (const absl::Status opened = OpenLink(); !opened.ok()) {
      for (auto& [key, entry] : services_) Report(&entry, std::string(opened.message()));
      tick_timer_ = loop_->PostAfter(kLinkRetry, [this] { Tick(); });
      return;
    }
  }
  tick_timer_ = loop_->PostAfter(kHeartbeatPeriod, [this] { Tick(); });
  if (own == nullptr || ++ticks_ <= kListeningTicks) return;
  if (!socket_->Send({false, {}, link_address_, HeartbeatIdOf(*own), link_address_})) {
    socket_.reset();
    owned_.clear();
    return;
  }
  socket_->Receive();  // After a stall of this loop, the other nodes' heartbeats are waiting.
  const absl::Duration oldest = loop_->clock().Monotonic() - kHeartbeatTimeout;
  const bool lost = std::erase_if(heard_, [&](const auto& one) { return one.second < oldest; }) > 0;
  if (lost || ticks_ <= kSettledTicks) Elect();
  if (ticks_ == kSettledTicks + kTicksBetweenRefreshes) {
    ticks_ = kSettledTicks;
    for (auto& [address, due] : owned_) due = std::max(due, 1);
  }
  Announce();
}

void Announcer::ScheduleElection() {
  if (election_timer_ != 0) return;
  election_timer_ = loop_->PostAfter(absl::ZeroDuration(), [this] {
    election_timer_ = 0;
    if (socket_ != nullptr && ticks_ > kListeningTicks) Elect();
  });
}

void Announcer::Elect() {
  const std::string& name = node_->layout().node_name;
  std::vector<std::string> alive;
  for (const auto& [key, node] : nodes_.objects()) {
    const metav1::ObjectMeta& meta = node->meta();
    if ((meta.name() == name || heard_.contains(meta.name())) &&
        !meta.labels().contains(api::kExcludeFromLoadBalancersLabel)) {
      alive.push_back(meta.name());
    }
  }
  const std::map<uint32_t, int> before = std::exchange(owned_, {});
  for (auto& [key, entry] : services_) {
    const AnnouncedService& service = entry.service;
    const std::string owner = OwnerAmong(alive, service.nodes, service.address);
    if (!link_subnet_.Contains(Ip::V4(service.address))) {
      Report(&entry, absl::StrCat("it announces the subnet ", link_subnet_.ToString(), " only"));
    } else if (!owner.empty()) {
      entry.problem.clear();
    } else if (ticks_ >= kSettledTicks &&
               (alive.empty() || OwnerAmong(alive, std::nullopt, service.address) == name)) {
      Report(&entry, alive.empty() ? "every node on the link is excluded from load balancers"
                                   : "externalTrafficPolicy is Local, and no node on the link has "
                                     "a ready endpoint");
    }
    if (owner != name || !link_subnet_.Contains(Ip::V4(service.address))) continue;
    const auto kept = before.find(service.address);
    owned_[service.address] = kept != before.end() ? kept->second : kAnnouncementRepeats;
    if (kept != before.end()) continue;
    events_->Record(*service.object, "Normal", "Announcing",
                    absl::StrCat("Node ", name, " announces ", FormatIpv4(service.address)));
  }
}

// Gratuitous ARP, in the form of RFC 5227, section 2.3.
void Announcer::Announce() {
  for (auto& [address, due] : owned_) {
    if (due == 0) continue;
    --due;
    socket_->Send({false, {}, address, {}, address});
  }
}

void Announcer::Report(Entry* entry, std::string problem) {
  if (entry->problem == problem) return;
  entry->problem = std::move(problem);
  events_->Record(*entry->service.object, "Warning", "NotAnnounced",
                  absl::StrCat("Node ", node_->layout().node_name, " cannot announce ",
                               FormatIpv4(entry->service.address), ": ", entry->problem));
}

}  // namespace skiff::network
