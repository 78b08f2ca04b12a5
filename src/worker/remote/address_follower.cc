#include "worker/remote/address_follower.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "client/remote/worker_protocol.h"
#include "worker/nodes/worker_addresses.h"

namespace skiff::worker {

AddressFollower::AddressFollower(ServerLink* link, LocalNodes* nodes, bool fixed, Logger logger)
    : link_(link),
      nodes_(nodes),
      fixed_(fixed),
      logger_(std::move(logger)),
      address_(link->identity().node_ip),
      candidate_(address_) {}

absl::Status AddressFollower::Start() {
  const IpFamily family = Ip::Parse(address()).value_or(Ip()).family();
  SKIFF_ASSIGN_OR_RETURN(watch_, network::AddressWatch::Start(family, [this] { return Check(); }));
  return absl::OkStatus();
}

std::string AddressFollower::address() const {
  MutexLock lock(&mutex_);
  return address_;
}

absl::StatusOr<std::string> AddressFollower::Candidate() const {
  const std::string current = address();
  if (IsLocalIp(current)) return current;
  if (fixed_) {
    return absl::FailedPreconditionError(
        "restore it, or restart the worker with another --node-ip or without that option");
  }
  absl::StatusOr<std::string> found;
  for (const std::string& server : link_->identity().servers) {
    found = LocalIpTowards(server, current);
    if (found.ok()) break;
  }
  return found;
}

bool AddressFollower::Check() {
  const std::string current = address();
  const absl::StatusOr<std::string> candidate = Candidate();
  const std::string wanted = candidate.value_or("");
  // A connection from an address that is gone fails only after a long timeout.
  const bool changed = std::exchange(candidate_, wanted) != wanted;
  if (changed) link_->Reconnect();
  if (wanted == current && !suspended_) {
    if (!std::exchange(problem_, "").empty()) logger_.Warning("the node IP %s is back", current);
    return true;
  }
  if (!candidate.ok()) {
    Report(absl::StrCat("this machine no longer has the node IP ", current,
                        ", so the node is not Ready; ", candidate.status().message()));
  }
  // The next check knows whether the new connections reach a server.
  if (changed || link_->offline()) return false;
  if (!std::exchange(suspended_, true)) nodes_->SuspendWorker();
  if (!candidate.ok()) {
    released_ = released_ || link_->ReleaseAddress().ok();
    return false;
  }
  if (const absl::Status moved = MoveTo(wanted); !moved.ok()) {
    Report(absl::StrCat("cannot move the node from ", current, " to ", wanted, ": ",
                        moved.message(), "; trying again"));
    return false;
  }
  logger_.Warning("the node IP is now %s; it was %s", wanted, wanted == current ? "lost" : current);
  problem_.clear();
  suspended_ = released_ = false;
  MutexLock lock(&mutex_);
  address_ = wanted;
  return true;
}

absl::Status AddressFollower::MoveTo(const std::string& address) {
  SKIFF_RETURN_IF_ERROR(link_->ClaimAddress(address));
  link_->CloseKubelet();
  SKIFF_ASSIGN_OR_RETURN(streaming::KubeletSocket kubelet, streaming::BindKubeletSocket(address));
  SKIFF_RETURN_IF_ERROR(nodes_->MoveWorker(
      address, kubelet.port,
      {{client::kKubeletAddressAnnotation, client::JoinHostPort(address, kubelet.port)}}));
  return link_->ServeKubelet(std::move(kubelet.socket), nodes_);
}

void AddressFollower::Report(const std::string& problem) {
  if (std::exchange(problem_, problem) != problem) logger_.Error("%s", problem);
}

}  // namespace skiff::worker
