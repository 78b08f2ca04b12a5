#include "network/simulated_network.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "api/validation/addresses.h"

namespace skiff::network {
namespace {

constexpr int kFirst = 2;   // After the network's own and the gateway's.
constexpr int kLast = 254;  // The one after is for broadcasts.

std::vector<std::string> SplitSimulatedSubnets(const std::string& subnets) {
  return absl::StrSplit(subnets, ',');
}

std::string SimulatedAddress(const std::string& subnet, int number) {
  auto address = api::IpAddress::ParseLoosely(subnet.substr(0, subnet.find('/')));
  if (!address) return "";
  address->bytes.back() = static_cast<uint8_t>(number);
  return address->ToString();
}

}  // namespace

SimulatedNetwork::SimulatedNetwork(const std::string& subnets)
    : subnets_(SplitSimulatedSubnets(subnets)) {}

absl::StatusOr<PodAddress> SimulatedNetwork::Attach(const std::string& pod_uid, int64_t) {
  MutexLock lock(&mutex_);
  auto lease = leases_.find(pod_uid);
  if (lease == leases_.end()) {
    std::set<int> taken;
    for (const auto& [uid, host] : leases_) taken.insert(host);
    int host = kFirst;
    while (taken.contains(host)) ++host;
    if (host > kLast) {
      return absl::ResourceExhaustedError(absl::StrCat("every address of the pod subnet ",
                                                       subnets_[0], " is taken: ", taken.size(),
                                                       " pods have one each; delete some"));
    }
    lease = leases_.emplace(pod_uid, host).first;
  }
  PodAddress address;
  address.ip = SimulatedAddress(subnets_[0], lease->second);
  if (subnets_.size() > 1) address.secondary_ip = SimulatedAddress(subnets_[1], lease->second);
  address.gateway = SimulatedAddress(subnets_[0], 1);
  return address;
}

absl::Status SimulatedNetwork::Detach(const std::string& pod_uid) {
  MutexLock lock(&mutex_);
  leases_.erase(pod_uid);
  return absl::OkStatus();
}

absl::Status SimulatedNetwork::Retain(const std::set<std::string>& pod_uids) {
  MutexLock lock(&mutex_);
  std::erase_if(leases_, [&](const auto& lease) { return !pod_uids.contains(lease.first); });
  return absl::OkStatus();
}

SimulatedNetwork::Leases SimulatedNetwork::Save() const {
  MutexLock lock(&mutex_);
  return leases_;
}

void SimulatedNetwork::Restore(Leases leases) {
  MutexLock lock(&mutex_);
  leases_ = std::move(leases);
}

}  // namespace skiff::network
