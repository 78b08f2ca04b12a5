#include "network/proxy/port_claims.h"

#include <netinet/in.h>
#include <sys/resource.h>
#include <sys/socket.h>

#include <atomic>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "network/proxy/port_holder.h"

namespace skiff::network {
namespace {

constexpr size_t kMostPortEvents = 5;  // For one update of an object.

// The sockets of all nodes and clusters of the process, whose limit of open files they share.
std::atomic<size_t> reserved_port_count = 0;

size_t MostReservedPorts() {
  rlimit files{};
  getrlimit(RLIMIT_NOFILE, &files);
  return files.rlim_cur / 16;
}

absl::StatusOr<UniqueFd> BindHostPort(const NetworkNamespace& host, const Frontend& frontend) {
  const bool tcp = frontend.protocol == IPPROTO_TCP;
  SKIFF_ASSIGN_OR_RETURN(
      UniqueFd socket, host.Bind(tcp ? SOCK_STREAM : SOCK_DGRAM, frontend.address, frontend.port));
  // Only a listening socket keeps others with SO_REUSEADDR off the port.
  if (tcp && listen(socket.get(), 0) != 0) return ErrnoStatus(errno, "listen");
  return socket;
}

}  // namespace

class PortClaims::Socket {
 public:
  explicit Socket(UniqueFd fd) : fd_(std::move(fd)) { ++reserved_port_count; }
  ~Socket() { --reserved_port_count; }

 private:
  UniqueFd fd_;
};

// The state of one call of Update.
struct PortClaims::Round {
  const std::string& owner;
  size_t sockets = 0;  // Those that the owner holds.
  std::optional<absl::StatusOr<HostNetwork>> host;
};

PortClaims::PortClaims(const NodeNamespace* node, const NodeLayout* layout,
                       client::EventRecorder* events)
    : node_(node), layout_(layout), events_(events) {}

PortClaims::~PortClaims() = default;

// The routes of a port on all addresses share one claim, which has the unspecified address. `keys`
// gets the claim of each route, or the port 0 if the route needs none.
PortClaims::Claims PortClaims::WantedBy(const std::vector<PortRoute>& routes,
                                        std::vector<Frontend>* keys) const {
  Claims wanted;
  for (const PortRoute& route : routes) {
    if (route.reserves_port) wanted[route.frontend].needs_socket = true;
  }
  for (const PortRoute& route : routes) {
    Frontend key = route.frontend;
    const Frontend everywhere{Ip::Any(layout_->family()), key.protocol, key.port};
    if (route.on_node && !route.reserves_port && wanted.contains(everywhere)) key = everywhere;
    const bool misplaced = !route.is_cluster_ip && IsPodOrServiceAddress(key.address, *layout_);
    if (route.on_node || misplaced) wanted.try_emplace(key);
    keys->push_back(route.on_node || misplaced ? key : Frontend());
  }
  return wanted;
}

bool PortClaims::Update(const std::string& owner, const api::ObjectPtr& object,
                        std::vector<PortRoute>* routes) {
  std::vector<Frontend> keys;
  Claims claims = WantedBy(*routes, &keys);
  Round round{owner};
  if (auto earlier = claims_.extract(owner)) {
    for (auto& [frontend, claim] : earlier.mapped()) {
      Release(owner, frontend);
      const auto kept = claims.find(frontend);
      if (kept == claims.end() || kept->second.needs_socket != claim.needs_socket) continue;
      round.sockets += claim.socket != nullptr ? 1 : 0;
      kept->second = std::move(claim);
    }
  }
  bool settled = true;
  std::vector<const Claims::value_type*> changed;
  for (auto& entry : claims) {
    const State before = entry.second.state;
    Decide(entry.first, &entry.second, &round);
    const State now = entry.second.state;
    settled = settled && (now == State::kGranted || now == State::kNotReserved);
    if (now != before && now != State::kGranted) changed.push_back(&entry);
  }
  if (!changed.empty()) Report(*object, changed);

  std::vector<PortRoute> allowed;
  for (size_t i = 0; i < keys.size(); ++i) {
    const State state = keys[i].port == 0 ? State::kGranted : claims.at(keys[i]).state;
    PortRoute& route = (*routes)[i];
    if (state == State::kGranted || state == State::kNotReserved ||
        (state == State::kHeldByProgram && route.frontend.address == layout_->host_address())) {
      allowed.push_back(std::move(route));
    }
  }
  *routes = std::move(allowed);
  if (!claims.empty()) claims_[owner] = std::move(claims);
  return settled;
}

void PortClaims::Decide(const Frontend& frontend, Claim* claim, Round* round) {
  const auto refuse = [claim](State state, std::string cause) {
    *claim = {state, claim->needs_socket, nullptr, std::move(cause)};
  };
  if (IsPodOrServiceAddress(frontend.address, *layout_)) {
    return refuse(State::kForeignAddress, "the address is in the range of pods or Services");
  }
  if (frontend.address.is_v6() && frontend.address.IsLoopback()) {
    return refuse(State::kForeignAddress, "Linux does not forward connections to ::1");
  }
  if (!IsOwnAddress(frontend.address, round)) {
    return refuse(State::kForeignAddress, "the node does not have that address");
  }
  if (const std::string* holder = HolderOf(frontend, round->owner)) {
    return refuse(State::kHeldByObject, absl::StrCat("the port is in use by ", *holder));
  }
  holders_[{frontend.protocol, frontend.port}][frontend.address] = round->owner;
  if (!claim->needs_socket || frontend.protocol == IPPROTO_SCTP) {
    claim->state = State::kGranted;
  } else if (claim->socket == nullptr) {
    Bind(frontend, claim, round);
  }
}

void PortClaims::Bind(const Frontend& frontend, Claim* claim, Round* round) {
  // One object gets half of the sockets at most, so that a large range leaves some for others.
  const size_t most = MostReservedPorts();
  const bool may_keep = reserved_port_count < most && round->sockets < most / 2;
  if (claim->state == State::kNotReserved && !may_keep) return;
  absl::StatusOr<UniqueFd> bound = BindHostPort(node_->host(), frontend);
  if (!bound.ok()) {
    claim->state = State::kHeldByProgram;
    claim->cause = std::string(bound.status().message());
    return;
  }
  claim->state = may_keep ? State::kGranted : State::kNotReserved;
  if (!may_keep) return;
  claim->socket = std::make_shared<Socket>(*std::move(bound));
  ++round->sockets;
}

// bind(2) cannot decide this: it accepts multicast and broadcast addresses, the addresses of the
// machine's other nodes, and with ip_nonlocal_bind any address.
bool PortClaims::IsOwnAddress(const Ip& address, Round* round) const {
  const NodeLayout& node = *layout_;
  if (address.IsUnspecified() || address == node.host_address() || address == node.node_address() ||
      address.IsLoopback()) {
    return true;
  }
  if (!round->host) {
    absl::StatusOr<Rtnetlink> routing = Rtnetlink::Open(node_->host());
    round->host = routing.ok() ? HostNetwork::Read(&*routing, node.is_v6()) : routing.status();
  }
  if (!round->host->ok()) return false;
  const absl::StatusOr<Link> link = (*round->host)->LinkWith(address);
  return link.ok() && !absl::StartsWith(link->name, kHostLinkPrefix);
}

const std::string* PortClaims::HolderOf(const Frontend& frontend,
                                        const std::string& other_than) const {
  const auto port = holders_.find({frontend.protocol, frontend.port});
  if (port == holders_.end()) return nullptr;
  if (frontend.address.IsUnspecified()) {
    for (const auto& [address, owner] : port->second) {
      if (owner != other_than) return &owner;
    }
  }
  for (const Ip& address : {Ip::Any(layout_->family()), frontend.address}) {
    const auto holder = port->second.find(address);
    if (holder != port->second.end() && holder->second != other_than) return &holder->second;
  }
  return nullptr;
}

void PortClaims::Release(const std::string& owner, const Frontend& frontend) {
  const auto port = holders_.find({frontend.protocol, frontend.port});
  if (port == holders_.end()) return;
  const auto holder = port->second.find(frontend.address);
  if (holder != port->second.end() && holder->second == owner) port->second.erase(holder);
  if (port->second.empty()) holders_.erase(port);
}

void PortClaims::Report(const api::Object& object,
                        const std::vector<const Claims::value_type*>& changed) {
  const NodeLayout& node = *layout_;
  const auto warn = [&](const char* reason, const std::string& text) {
    events_->Record(object, "Warning", reason, absl::StrCat("Node ", node.node_name, text));
  };
  size_t not_reserved = 0;
  size_t refused = 0;
  for (const auto* entry : changed) {
    const auto& [frontend, claim] = *entry;
    not_reserved += claim.state == State::kNotReserved ? 1 : 0;
    if (claim.state == State::kNotReserved || ++refused > kMostPortEvents) continue;
    std::string text = absl::StrCat(" cannot publish ", frontend.ToString(), ": ", claim.cause);
    const bool by_program = claim.state == State::kHeldByProgram;
    const std::string holder = by_program ? ProcessWithPort(node_->host(), frontend) : "";
    absl::StrAppend(&text, holder.empty() ? "" : ", by ", holder,
                    claim.state == State::kForeignAddress ? ". Choose another address"
                                                          : ". Free the port or choose another");
    if (by_program && frontend.address.IsUnspecified()) {
      absl::StrAppend(&text, "; meanwhile it is served at ", node.host_address().ToString());
    }
    warn("PortUnavailable", text);
  }
  if (refused > kMostPortEvents) {
    warn("PortUnavailable",
         absl::StrCat(" cannot publish ", refused - kMostPortEvents, " more ports"));
  }
  if (not_reserved == 0) return;
  warn("PortNotReserved",
       absl::StrCat(
           " publishes ", not_reserved, " ports without reserving them, so a program that ",
           "binds one later gets neither an error nor traffic. Skiff reserves at most ",
           MostReservedPorts(), " ports, and half as many for one object; to reserve more, ",
           "raise its limit of open files (ulimit -n)"));
}

}  // namespace skiff::network
