#include "docker/networks/network_store.h"

#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "docker/objects/records.h"

namespace skiff::docker {

absl::Status NetworkStore::Load() {
  if (!by_name_.empty()) return absl::OkStatus();
  SKIFF_ASSIGN_OR_RETURN(const auto policies,
                         ListRecords(context_, "NetworkPolicy", kNetworkRecord));
  for (const Network& network : PredefinedNetworks()) by_name_.emplace(network.name, network);
  for (const api::ObjectPtr& policy : policies) {
    const Network network = NetworkOfPolicy(policy);
    if (!network.id.empty()) by_name_.emplace(network.name, network);
  }
  return absl::OkStatus();
}

absl::StatusOr<std::vector<Network>> NetworkStore::List() {
  const MutexLock lock(&mutex_);
  SKIFF_RETURN_IF_ERROR(Load());
  std::vector<Network> networks;
  for (const auto& [name, network] : by_name_) networks.push_back(network);
  return networks;
}

absl::StatusOr<Network> NetworkStore::Find(const std::string& name_or_id) {
  const MutexLock lock(&mutex_);
  SKIFF_RETURN_IF_ERROR(Load());
  const auto named = by_name_.find(name_or_id == "default" ? kBridgeNetwork : name_or_id);
  std::vector<const Network*> matches;
  for (const auto& [name, network] : by_name_) {
    if (network.id == name_or_id) return network;
    if (!name_or_id.empty() && absl::StartsWith(network.id, name_or_id)) {
      matches.push_back(&network);
    }
  }
  if (named != by_name_.end()) return named->second;
  if (matches.size() == 1) return *matches.front();
  if (matches.empty()) return absl::NotFoundError("network " + name_or_id + " not found");
  return absl::InvalidArgumentError(absl::StrCat("network ", name_or_id, " is ambiguous (",
                                                 matches.size(), " IDs have this prefix)"));
}

absl::Status NetworkStore::Isolate() {
  const MutexLock lock(&mutex_);
  // One transaction, because the base policy alone would cut off the containers on "bridge".
  std::vector<client::Write> writes;
  const auto add = [&](std::unique_ptr<networkingv1::NetworkPolicy> policy) {
    const ObjectRef name{"NetworkPolicy", context_.name_space, policy->metadata().name()};
    if (!context_.objects->Get(name).ok()) {
      writes.push_back(client::Write::Create(std::move(policy)));
    }
  };
  add(PolicyOf(PredefinedNetworks().front(), context_.name_space));
  add(BasePolicy(context_.name_space));
  if (!writes.empty()) SKIFF_RETURN_IF_ERROR(CommitRecords(context_, std::move(writes)).status());
  return absl::OkStatus();
}

absl::Status NetworkStore::Repair(const Network& network) {
  if (network.predefined()) return absl::OkStatus();
  SKIFF_RETURN_IF_ERROR(Isolate());
  const MutexLock lock(&mutex_);
  const auto found = by_name_.find(network.name);
  if (found == by_name_.end()) return absl::NotFoundError("network " + network.name + " not found");
  api::ObjectPtr& policy = found->second.policy;
  const absl::Status stored =
      context_.objects->Get({"NetworkPolicy", context_.name_space, policy->meta().name()}).status();
  if (!absl::IsNotFound(stored)) return stored;
  SKIFF_ASSIGN_OR_RETURN(policy,
                         CreateRecord(context_, PolicyOf(found->second, context_.name_space)));
  return absl::OkStatus();
}

absl::StatusOr<Network> NetworkStore::Create(Network network) {
  SKIFF_RETURN_IF_ERROR(Isolate());
  const MutexLock lock(&mutex_);
  SKIFF_RETURN_IF_ERROR(Load());
  if (by_name_.contains(network.name)) {
    return absl::AlreadyExistsError("network with name " + network.name + " already exists");
  }
  network.id = NewId();
  network.created = Now();
  SKIFF_ASSIGN_OR_RETURN(network.policy,
                         CreateRecord(context_, PolicyOf(network, context_.name_space)));
  by_name_.emplace(network.name, network);
  return network;
}

absl::Status NetworkStore::Remove(const Network& network) {
  const MutexLock lock(&mutex_);
  const auto found = by_name_.find(network.name);
  if (found == by_name_.end() || found->second.id != network.id) {
    return absl::NotFoundError("network " + network.name + " not found");
  }
  SKIFF_RETURN_IF_ERROR(DeleteRecord(context_, *found->second.policy));
  by_name_.erase(found);
  return absl::OkStatus();
}

std::vector<IpPrefix> NetworkStore::LocalSubnets() const {
  std::vector<IpPrefix> subnets;
  const absl::StatusOr<api::ObjectPtr> node = GetLocalNode(context_);
  if (!node.ok()) return subnets;
  for (const std::string& text : (*node)->As<corev1::Node>().spec().pod_cidrs()) {
    if (const auto subnet = IpPrefix::Parse(text); subnet.ok()) subnets.push_back(*subnet);
  }
  return subnets;
}

}  // namespace skiff::docker
